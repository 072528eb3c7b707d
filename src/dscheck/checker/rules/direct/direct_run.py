"""`DirectRun`: the part of a direct run that is not in cells: messages, counters, faults and operations.

Reading or assigning a variable never gets here, since the engine handles that. For the rest, the run only
lists what the method does, and sets `has_effects`:

    s.send(peer, Vote())      adds the message to `sent`
    s.acks += 1               binds the counter, whose commit adds its new value to `written`

Afterwards, `take_writes` and `encode_messages` return the changes to the state slots. One object serves all
runs of an executor.
"""

from collections.abc import Callable, Hashable, Iterator, Sequence
from itertools import repeat
from typing import TYPE_CHECKING, Any

from dscheck._engine import Packed, call_with_states, encode_key
from dscheck.checker.notation.held_objects import Bindings
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.precision import label_message_class, label_variable
from dscheck.checker.notation.run import Place, Run, running
from dscheck.checker.notation.values import key
from dscheck.checker.rules.direct.cells import Cells, Unsupported
from dscheck.checker.rules.runs.step_run import detach
from dscheck.checker.rules.runs.tracked_run import TrackedRun

if TYPE_CHECKING:
    from dscheck.checker.notation.layout import Layout
    from dscheck.checker.notation.messages import Message
    from dscheck.checker.notation.network import MessageFilter
    from dscheck.checker.notation.operations import Event
    from dscheck.checker.rules.audits.surroundings import Surroundings
    from dscheck.checker.rules.encoding import Encoding
    from dscheck.checker.rules.networks import Scanner
    from dscheck.checker.rules.runs.slot_run import Effects
    from dscheck.checker.rules.slot import Observation


Changes = list[tuple[int, int]]
"""(slot, value code) pairs."""


class DirectRun(Run):
    def __init__(
        self, encoding: Encoding, abstract: Encoding | None, surroundings: Surroundings | None
    ) -> None:
        """`abstract` is the encoding of the abstract model, if a refinement is checked.

        `surroundings` has what an inspection of the model's code found; None if there was none.
        """
        # Equal items of lists and tuples may become one object only if that code never compares identities.
        merges_items = surroundings is not None and not surroundings.may_compare_identity
        self.cells = Cells(encoding, encoding, merges_items)
        self.abstract = Cells(abstract, encoding, merges_items) if abstract else None
        self.key_orders = encoding.key_orders
        self.has_effects = False
        """Whether the method has done anything besides using cells, so that `clear` must follow it."""
        self.written: dict[Place, Any] = {}
        self.sent: list[Message] = []
        """Identical messages are one object, in all runs."""
        self.taken: list[Message] = []
        self.recorded: list[Event] = []
        self.delivered: Message | None = None
        self._encoding, self._state = encoding, self.cells.state
        self._bindings: Bindings | None = None
        self._is_before = False
        self._messages: dict[Hashable, Message] = {}
        self._effects: dict[Hashable, tuple[Effects, object]] = {}
        """The effects on the network, by the ids of the taken and the sent messages."""
        self._scanners: dict[MessageFilter, tuple[int, Scanner]] = {}
        """For each filter: the number of slots so far, and the scanner for these."""
        self._in_flight: dict[MessageFilter, tuple[int, list[Message]]] = {}
        """For each filter: `DirectState.loads` at its last scan, and the result."""
        self.choose = self._state.choose  # type: ignore[method-assign, assignment]
        self.all_cells = [self.cells, self.abstract] if self.abstract else [self.cells]
        self._attributes = {
            owner: self._list_attributes(owner, writers)
            for cells in self.all_cells
            for owner, writers in cells.writers.items()
        }

    def _list_attributes(self, owner: Any, writers: dict[str, Any]) -> dict[str, Any]:
        attributes = {**vars(owner), "_plain_writers": writers}
        # Unless the user has overridden these two methods, they are replaced by caching versions. `in_flight`
        # returns a view of the network, so it fits every state.
        if getattr(type(owner), "send", None) is Node.send:
            attributes["send"] = self._memoize_send(owner)
        if getattr(type(owner), "in_flight", None) is Model.in_flight:
            attributes["in_flight"] = _memoize(owner.in_flight)
        return attributes

    def call_installed[T](self, function: Callable[[], T]) -> T:
        """Call a function, which may run many methods, with this as the current run."""
        owners = list(self._attributes)
        originals = [vars(owner) for owner in owners]
        # `map` is lazy, and each `list` runs it in one call of built-in code, which Ctrl-C cannot interrupt.
        restore = map(object.__setattr__, owners, repeat("__dict__"), originals)
        # `running` would leave the restoring to `bindings`, which this run drops after each method.
        restore_type = self._encoding.layout.type_substitutes.bind()
        try:
            list(map(object.__setattr__, owners, repeat("__dict__"), self._attributes.values()))
            with running(self):
                return call_with_states([cells.state for cells in self.all_cells], function)
        finally:
            list(restore)
            restore_type()
            self.clear()

    def find_layout(self) -> Layout:
        return self._encoding.layout

    def clear(self) -> None:
        self.has_effects, self._bindings = False, None
        for effects in (self.written, self.sent, self.taken, self.recorded):
            effects.clear()

    def take_writes(self, cells: Cells) -> Changes:
        """Commit the counters, and return the changes to the slots of one model that are in no cell."""
        if self._bindings is not None:
            self._bindings.commit(self)
        slots, writes = cells.encoding.slots, []
        for place in [place for place in self.written if place.owner.layout is cells.encoding.layout]:
            slot = slots[place]
            cells.state.read_slot(slot.number)  # a write is listed only if it differs from this
            if (number := cells.intern(slot, self.written.pop(place))) != cells.numbers[slot.number]:
                writes.append((slot.number, number))
        return writes

    def note_copy(self) -> None:
        raise Unsupported

    # -- counters, and the state of faults and of the network

    @property
    def bindings(self) -> Bindings:
        if self._bindings is None:
            self._bindings, self.has_effects = Bindings(), True
        return self._bindings

    @bindings.setter
    def bindings(self, _: Bindings) -> None:
        """Ignore the assignment: each method gets new bindings, at their first use."""

    def read(self, place: Place) -> Any:
        if place in self.written:
            return self.written[place]
        self._reject_exact(place)
        slots, is_own = self._encoding.slots, place.owner.layout is self._encoding.layout
        if not is_own:
            return place.owner.layout.default(place)
        if (cell := self.cells.find_cell(place)) is not None:  # the budget of a fault
            return self._state.read_cell(cell)
        if slots.has(place) and (number := slots[place].number) < len(self.cells.numbers):
            return self._state.read_slot(number)
        self._state.note_other_read()
        return slots.decode(place, 0)

    def write(self, place: Place, value: Hashable) -> None:
        if (cell := self.cells.find_cell(place)) is not None:
            self._state.assign(cell, value)
        else:
            self._reject_exact(place)
            self.written[place], self.has_effects = value, True

    def _reject_exact(self, place: Place) -> None:
        """Reject a variable that needs plain sets, which the engine does not build."""
        if (exact := place.owner.layout.precision.exact) and label_variable(place.owner, place.name) in exact:
            raise Unsupported

    def thaw_message(self, packed: Packed, message: Message) -> Any:
        if (exact := self._encoding.layout.precision.exact) and label_message_class(type(message)) in exact:
            raise Unsupported
        return super().thaw_message(packed, message)

    def view(self, place: Place, name: Hashable, function: Callable[[Any], Hashable]) -> Any:
        return function(self.read(place))

    def operate(self, place: Place, name: Hashable, function: Callable[[Any], Hashable]) -> None:
        self.write(place, function(self.read(place)))

    def _reject_proxy(self, *_: Any, **__: Any) -> Any:
        """Reject the use of a proxy, which a method may have kept from a tracked run."""
        raise Unsupported

    contains = put = size = members = _reject_proxy

    def choose(self, options: Sequence[Any]) -> Any:
        return self._state.choose(options)

    def evaluate_before(self, function: Callable[[], Any]) -> Any:
        # The caller must be a step property, and not inside `before` already.
        if self._is_before or not self._state.switch_state():
            raise Unsupported
        bindings, self._bindings, self._is_before = self._bindings, None, True
        try:
            result = function()
            result = result if isinstance(result, Node) else detach(result)
        finally:
            has_only_read = self._state.discard()
            self._state.switch_state()
            self._bindings, self._is_before = bindings, False
        if not has_only_read:
            raise Unsupported
        return result

    # -- messages and operations

    def send(self, message: Message) -> None:
        self.has_effects = True
        self.sent.append(self.intern_message(message))

    def intern_message(self, message: Message) -> Message:
        return self._messages.setdefault(key(message), message)

    def _memoize_send(self, node: Node) -> Callable[[Node, Message], None]:
        """Return a `Node.send` that validates and addresses each distinct message only once."""
        known: dict[bytes, tuple[Message, Message]] = {}  # the message as given and as sent

        def send(to: Node, m: Message) -> None:
            if (entry := known.get(identity := encode_key((to, m)))) is None:
                Node.send(node, to, m)
                known[identity] = m, self.sent[-1]
            else:
                self.has_effects = True
                self.sent.append(entry[1])

        return send

    def take(self, message: Message) -> None:
        self.has_effects = True
        self.taken.append(message)

    def record(self, event: Event) -> None:
        self.has_effects = True
        self.recorded.append(event)

    def check_recorded(self) -> None:
        """Raise the error of a tracked run if no monitor accepts one of the events."""
        self._track()

    def encode_messages(self) -> tuple[Effects, bool]:
        """Return the effects on the network and the monitors, and whether they may send a new message.

        A run without client operations is cached by its messages. If it is found there, an earlier run has
        sent the same messages, so none is new.
        """
        identity = (*map(id, self.taken), None, *map(id, self.sent))  # identical messages are one object
        if not self.recorded and (known := self._effects.get(identity)):
            effects, _ = known
            return effects, False
        effects = self._track().effects()
        if not self.recorded:
            self._effects[identity] = effects, self.taken.copy()  # keeps the ids valid
        return effects, True

    def _track(self) -> TrackedRun:
        """Return a tracked run with this run's changes to the network and the monitors."""
        run = TrackedRun(self._encoding, self._observe)
        for message in self.taken:
            run.take(message)
        for message in self.sent:
            run.send(message)
        for event in self.recorded:
            run.record(event)
        return run

    def _observe(self, observation: Observation) -> int:
        self._state.note_other_read()
        return observation.evaluate(self.cells.numbers)

    def copies_in_flight(self, message: Message) -> list[Message]:
        return self._track().copies_in_flight(message)

    def is_in_flight(self, message: Message) -> bool:
        return self._track().is_in_flight(message)

    def count_in_flight(self, message_filter: MessageFilter) -> int:
        return len(self._select(message_filter))

    def list_in_flight(self, message_filter: MessageFilter) -> Iterator[Message]:
        return iter(self._select(message_filter))

    def _select(self, message_filter: MessageFilter) -> list[Message]:
        self._state.note_other_read()
        # The loaded slots do not show what this run itself has sent or taken.
        if self.sent or self.taken:
            return list(self._track().list_in_flight(message_filter))
        loads, messages = self._in_flight.get(message_filter, (-1, []))
        if loads != self._state.loads:
            messages = self._scan(message_filter)
            self._in_flight[message_filter] = self._state.loads, messages
        return messages

    def _scan(self, message_filter: MessageFilter) -> list[Message]:
        numbers, known = self.cells.numbers, self._scanners.get(message_filter)
        if known is None or known[0] != len(numbers):  # there are new slots
            scanner = self._encoding.network.create_scanner(message_filter)
            self.cells.add_new_slots()
            known = self._scanners[message_filter] = len(numbers), scanner
        return known[1](numbers)


def _memoize[T](function: Callable[..., T]) -> Callable[..., T]:
    known: dict[bytes, tuple[T, object]] = {}

    def call(kind: Any = None, /, **wanted: Any) -> T:
        if (entry := known.get(identity := encode_key((kind, wanted)))) is None:
            entry = known[identity] = function(kind, **wanted), wanted
        return entry[0]

    return call
