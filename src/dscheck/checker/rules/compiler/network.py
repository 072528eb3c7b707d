"""Describes the network to the engine's `Compiler`. Its counterpart is network.rs, which defines *selection*.

There is a cell for each class of messages and each node that has a handler for it. So a run that calls
`in_flight(Vote, dst=s1)` reads one cell, and its result is reused whatever else is sent. In a FIFO network,
all channels to a node are one cell.
"""

from collections.abc import Hashable, Iterable, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from dscheck._engine import NotCompiled
from dscheck.checker.notation.codec import pack
from dscheck.checker.notation.members import with_subclasses
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.network import NETWORK_KINDS
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.precision import label_message_class
from dscheck.checker.rules.compiler import functions, objects
from dscheck.common.errors import ModelError, recording_raised

if TYPE_CHECKING:
    from dscheck.checker.rules.direct.direct_run import DirectRun
    from dscheck.checker.rules.instances import Instance
    from dscheck.checker.rules.slot import Slot


class Selection(NamedTuple):
    classes: tuple[type[Message], ...]
    cells: tuple[int, ...]


class CompiledNetwork:
    def __init__(self, model: Model, run: DirectRun) -> None:
        self._model, self._run, self._kind = model, run, NETWORK_KINDS[model.network]
        self._other_cell = run.cells.count
        """The cell for the classes that are defined during the search."""
        self._cells: dict[Hashable, int] = {}
        for cls in with_subclasses([Message]):
            for node in model.layout.nodes:
                if model._behaviour.find_handler(cls, type(node)):
                    self._cells.setdefault(self._identify_cell(cls, node), self._count_cells())

    def _count_cells(self) -> int:
        return self._other_cell + 1 + len(self._cells)

    def _identify_cell(self, cls: type | None, dst: Node) -> Hashable:
        return id(dst) if self._kind.is_ordered else (cls, id(dst))

    def _find_cell(self, cls: type | None, dst: Node) -> int:
        return self._cells.get(self._identify_cell(cls, dst), self._other_cell)

    def describe(self) -> tuple[int, bool]:
        """Return the number of cells, with those of the variables, and whether delivery removes a message."""
        return self._count_cells(), self._kind.removes_delivered

    def find_slot_cell(self, slot: int) -> int | None:
        """Return None for a slot that is not of the network."""
        place: Any = self._run.cells.slots[slot].place
        if not self._run.cells.encoding.network.has(place):
            return None
        if self._kind.is_ordered:
            _, dst, *_ = place.key
            return self._find_cell(None, dst)
        return self._find_cell(type(place.key), place.key.dst)

    def list_messages(self, slot: Slot, stored: Any) -> tuple[Message, ...]:
        """The slot holds the queue of a channel, or counts the copies of the message that is its key."""
        messages: Any = stored if self._kind.is_ordered else [slot.place.key] * stored
        return tuple(map(self._run.intern_message, messages))

    def _select(self, classes: Sequence[type[Message]], nodes: Iterable[Node]) -> Selection:
        cells = {self._find_cell(cls, node) for node in nodes for cls in classes}
        return Selection(tuple(classes), tuple(sorted(cells)))

    def select_in_flight(self, arguments: list[Any], keywords: dict[str, Any]) -> Selection:
        """Takes the arguments of `Model.in_flight`."""
        view = functions.call_pure(Model.in_flight, arguments, keywords)
        dst, nodes = keywords.get("dst"), self._model.layout.nodes
        is_node = any(dst is node for node in nodes)
        is_unique = is_node and all(objects.is_compared_by_identity(cls) for cls in {*map(type, nodes)})
        return self._select(view.list_classes(), [keywords["dst"]] if is_unique else nodes)

    def describe_received(self, instance: Instance, message: Message | None) -> tuple[str, Sequence[Any]]:
        """Return the variant of `Received` in program.rs for a step in the current state, and its fields."""
        if message is None:
            return ("batch", self._describe_inbox(instance)) if instance.takes_batch else ("nothing", ())
        message = self._run.intern_message(message)
        if instance.kind == "receive":
            return "message", (message,)
        return "duplicate", (message, self._run.cells.find_cell(self._model.layout.budgets["duplicate"]))

    def _describe_inbox(self, instance: Instance) -> Sequence[Any]:
        model, layout, (node,) = self._model, self._model.layout, instance.args
        (handler,) = (one for one in model.declared("receive") if one.name == instance.name)
        listed = dict.fromkeys(cls for root in handler.options["messages"] for cls in with_subclasses([root]))
        classes = [cls for cls in listed if model._behaviour.find_handler(cls, type(node)) is handler]
        side = self._run.read(layout.partition) if layout.partition else None
        cut_off = [src for src in layout.nodes if side is not None and (src in side) != (node in side)]
        return node, self._select(classes, [node]), *cut_off

    def address(self, sender: Node, to: Node, message: Message) -> Message:
        try:
            with recording_raised([]):
                Node.send(sender, to, message)
            return self._run.sent[-1]
        except ModelError, AttributeError:
            raise NotCompiled("it sends an invalid message") from None
        finally:
            self._run.clear()

    def unseal(self, message: Message) -> Any:
        """Return a copy of a message if the engine can copy it exactly, or else the message as a constant."""
        packed, name = message._packed, label_message_class(type(message))
        if packed is None:
            return message
        if name in self._model.layout.precision.exact:
            raise NotCompiled("it reads a message that needs plain sets")
        if packed.has_objects:
            return message
        copy = packed.thaw()
        return copy if pack(copy, name) == packed else message  # otherwise it has a container twice
