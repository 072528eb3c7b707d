"""The cells of a model's state, and the conversion between those and the slots of a `System`.

The model has a cell for each variable, and one for the partition. Each node has these, in this order:

    its channels    on a FIFO network, a list for each sender; or else a set of messages or a dict of counts
    its variables
    `up`            if nodes can restart

States are converted by reading and assigning the variables in a run. So the notation checks each value as it
checks one that a step has assigned.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Any, Final, NamedTuple

from dscheck._engine import NotCompiled
from dscheck.checker.notation.codec import copy_value
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.run import Place, running
from dscheck.checker.notation.variables import ObjectVariable, variables_of
from dscheck.checker.rules.compiled_model import CompiledModel
from dscheck.checker.rules.decoded_run import DecodedRun
from dscheck.checker.rules.native.words import Words
from dscheck.checker.rules.runs.tracked_run import TrackedRun, observe_state
from dscheck.checker.rules.slot import State, number_at

UP: Final = "up"
PARTITION: Final = "the partition"


class Cell(NamedTuple):
    owner: Any
    name: str
    """Empty for a channel."""
    place: Place | None = None
    """For a cell that a fault step maintains."""
    sender: Node | None = None
    """For a FIFO channel."""


class Cells:
    def __init__(self, system: CompiledModel, words: Words) -> None:
        """Raises NotCompiled."""
        self._system, self._words, model = system, words, system.model
        self.model = model
        self.all = list(self._list_own(model))
        self.offsets: dict[type, dict[str, int]] = {type(model): _number_names(self.all)}
        """By class: the position of each variable among the cells of an owner."""
        for position, node in enumerate(model.layout.nodes):
            words.add_node(node, len(self.all), position)
            own = [*self._list_channels(node), *self._list_own(node)]
            self.offsets[type(node)] = _number_names(own)
            self.all += own
        self._slot_count = 0
        self._slots: dict[tuple[Any, str], list[int]] = {}
        """The slots of each variable, by its owner and name."""
        self._read_words: dict[tuple[int, ...], int] = {}
        """A cache, by the cell's number and the codes of its slots."""

    def _list_channels(self, node: Node) -> list[Cell]:
        model = self._system.model
        if not model.declared("receive"):
            return []
        senders = model.layout.nodes if model.network == "fifo" else [None]
        return [Cell(node, "", sender=sender) for sender in senders]

    def _list_own(self, owner: Any) -> Iterator[Cell]:
        layout = self._system.model.layout
        budgets = {place.name: place for place in layout.budgets.values() if place.owner is owner}
        for name, variable in variables_of(type(owner)).items():
            if isinstance(variable, ObjectVariable) and variable.holds_counters:
                raise NotCompiled(f"{type(owner).__name__}.{name} is a counter")
            yield Cell(owner, name, budgets.get(name))
        if owner in layout.up:
            yield Cell(owner, UP, layout.up[owner])
        if owner is layout.model and layout.partition is not None:
            yield Cell(owner, PARTITION, layout.partition)

    def list_groups(self) -> list[int]:
        """Return a number for each cell, which is equal for those that accept the same values."""
        numbers: dict[tuple[type, str], int] = {}
        return [numbers.setdefault((type(cell.owner), cell.name), len(numbers)) for cell in self.all]

    def list_slots(self, cell: Cell) -> list[int]:
        for slot in self._system.encoding.slots.all(self._slot_count):
            self._slots.setdefault((slot.place.owner, slot.place.name), []).append(slot.number)
            self._slot_count += 1
        if cell.name:
            return self._slots.get((cell.owner, cell.place.name if cell.place else cell.name), [])
        slots = self._system.encoding.slots
        return [slots[place].number for place in self._system.encoding.network.places() if slots.has(place)]

    # -- from slots

    def read(self, state: State) -> list[int]:
        """Return the words of a state. Raises NotCompiled."""
        messages = self._system.view(state).messages()
        return [
            self.read_variable(number, state) if cell.name else self._read_channel(cell, messages)
            for number, cell in enumerate(self.all)
        ]

    def read_variable(self, number: int, state: State) -> int:
        cell = self.all[number]
        key = number, *(number_at(state, slot) for slot in self.list_slots(cell))
        if key not in self._read_words:
            with self._system.model.layout.lock, running(run := DecodedRun(self._system.encoding, state)):
                value = run.read(cell.place) if cell.place else copy_value(getattr(cell.owner, cell.name))
            self._read_words[key] = self._words.freeze(value)
        return self._read_words[key]

    def read_declared(self, cls: type, name: str) -> int:
        """Return the word of the value that a class of nodes declares for a variable."""
        number = next(n for n, cell in enumerate(self.all) if type(cell.owner) is cls and cell.name == name)
        return self.read_variable(number, self._system.encoding.default)

    def _read_channel(self, cell: Cell, messages: Sequence[Message]) -> int:
        own = [one for one in messages if one.dst is cell.owner and cell.sender in (None, one.src)]
        network = self._system.model.network
        return self._words.freeze(
            own if network == "fifo" else dict(Counter(own)) if network == "bag" else set(own)
        )

    # -- to slots

    def write(self, words: Sequence[int]) -> list[int]:
        """Return the state with these words. Raises ModelError for a value that a variable refuses."""
        return self._assign(
            [(cell, self._thaw(cell, word)) for cell, word in zip(self.all, words, strict=True)]
        )

    def write_alone(self, number: int, word: int) -> list[list[int]]:
        """Return the declared state with this value in one cell; for a channel, one for each message."""
        cell = self.all[number]
        value = self._thaw(cell, word)
        return [self._assign([(cell, one)]) for one in ([value] if cell.name else ([m] for m in value))]

    def _thaw(self, cell: Cell, word: int) -> Any:
        value = self._words.thaw(word)
        return value if cell.name or type(value) is not dict else list(Counter(value).elements())

    def _assign(self, values: Sequence[tuple[Cell, Any]]) -> list[int]:
        system, encoding = self._system, self._system.encoding
        with system.model.layout.lock, running(run := TrackedRun(encoding, observe_state(encoding.default))):
            for cell, value in values:
                if cell.place:
                    run.write(cell.place, value)
                elif cell.name:
                    setattr(cell.owner, cell.name, value)
                else:
                    for message in value:
                        run.send(message)
        state = encoding.slots.apply(encoding.default, *run.effects())
        system.register_messages(run.sent)  # raises if one has no handler
        return state


def _number_names(cells: Sequence[Cell]) -> dict[str, int]:
    return {cell.name: offset for offset, cell in enumerate(cells) if cell.name}
