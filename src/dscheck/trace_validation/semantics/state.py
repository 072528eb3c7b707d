"""States as differences from a shared base, so that a step costs only what it touches.

The state after a long log is large, and the search may have several alternatives for it. They share a `Base`,
and each has a `delta` with the rest. `Base.absorb` moves what they all agree on into the base:

>>> base = Base({"term": 1, "vote": 0})
>>> states = [State({"term": 2, "vote": 1}), State({"term": 2, "vote": 2})]
>>> base.absorb(states)
{'term': 2}
>>> base.cells, [state.delta for state in states]
({'term': 2, 'vote': 0}, [{'vote': 1}, {'vote': 2}])

A cell that is not stored holds 0.

The search for a run that matches the log may backtrack. It calls `Base.mark` at a point to which it may
return, and `absorb` as it advances. `undo` restores the base of that point, so that the deltas which the
search saved there are valid again. `forget` ends this, when no return is needed any more.
"""

from collections.abc import Callable, Hashable, Iterator, Sequence
from dataclasses import dataclass, field
from random import Random
from typing import TYPE_CHECKING, Any, NamedTuple

from dscheck.checker.notation.codec import unpack
from dscheck.checker.notation.entries import join_entries
from dscheck.checker.notation.items import Items
from dscheck.checker.notation.run import Collection, Place
from dscheck.checker.notation.values import key
from dscheck.trace_validation.semantics.large_values import Entries

if TYPE_CHECKING:
    from dscheck.checker.notation.operations import Event
    from dscheck.checker.rules.instances import Instance
    from dscheck.trace_validation.semantics.guesses import GuessCounts

Cell = Any
Cells = dict[Cell, Any]


class Location(NamedTuple):
    file: str
    """Empty if there is only one."""
    line: int

    def __str__(self) -> str:
        return f"{self.file}, line {self.line:,}" if self.file else f"line {self.line:,}"


@dataclass(slots=True)
class Move:
    """A step of a behaviour, or an assignment from the log."""

    step: Instance | None
    """None for an assignment."""
    where: Location
    """The line of the log that it belongs to, or that it comes before."""
    is_hidden: bool
    old: Cells
    """The previous value of each cell that it wrote."""
    picks: Sequence[int] = ()
    chosen: Sequence[Any] = ()
    copies: Cells = field(default_factory=dict)
    """The new value of each `Envelope` that it wrote."""
    recorded: Sequence[Event] = ()
    changed: Sequence[Cell] = ()
    """The written cells whose values may differ from the old ones."""
    entries: Sequence[Place] = ()
    """The entries of dicts that it changed."""


@dataclass(frozen=True, slots=True, eq=False)
class Write:
    """The last change of a variable or of a dict's entry, for the report.

    It has the `step`, `where` and `is_hidden` of its move, but not the old values, so that those can be
    freed.
    """

    cell: Cell
    step: Instance | None
    where: Location
    is_hidden: bool
    number: int


@dataclass(slots=True)
class Path:
    """The moves that led to a state, as a linked list from the last one. Old links may have been cut off."""

    move: Move
    parent: Path | None
    earlier_writes: Entries | None = None
    """Set on the oldest link that `cut` kept: for each variable and entry, its last dropped `Write`."""
    dropped: int = 0
    """On that link, the number of dropped moves."""

    def __iter__(self) -> Iterator[Path]:
        link: Path | None = self
        while link is not None:
            yield link
            link = link.parent

    def find_last_write(self, is_wanted: Callable[[Cell], bool]) -> Write | None:
        writes = (write for cell, write in _collect_writes(list(self)).items() if is_wanted(cell))
        return min(writes, key=lambda write: (-write.number, str(write.cell)), default=None)

    def cut(self, length: int) -> None:
        """Drop all but the last `length` moves, and keep a summary of the others for `find_last_write`.

        With the moves 0 to 4, `cut(2)` keeps 3 and 4. The link of move 3 gets `dropped` = 3, and the last
        `Write` of each variable among the moves 0 to 2.
        """
        links = list(self)
        if dropped := links[length:]:
            last = links[length - 1]
            last.parent, last.earlier_writes = None, _collect_writes(dropped)
            last.dropped = dropped[-1].dropped + len(dropped)


def _collect_writes(links: Sequence[Path]) -> Entries:
    """Return the last `Write` of each variable and entry. `links` is a whole path, newest link first."""
    oldest = links[-1]
    moves = {
        cell: (number, link.move)
        for number, link in enumerate(reversed(links), oldest.dropped)
        for cell in (*link.move.changed, *link.move.entries)
    }
    writes = oldest.earlier_writes or Entries()
    for cell, (number, move) in moves.items():
        if is_variable(cell):
            writes = writes.replace(cell, Write(cell, move.step, move.where, move.is_hidden, number))
    return writes


@dataclass(frozen=True, slots=True, eq=False)
class Violation:
    """A property that a run has violated. The deltas are valid only until the base changes."""

    instance: Instance
    before: Cells | None
    """The delta before the violating step; None for an initial state or an assignment."""
    after: State


@dataclass(slots=True)
class State:
    delta: Cells
    path: Path | None = None
    guesses: GuessCounts = field(default_factory=dict)
    violation: Violation | None = None
    """The first violation on the path. Such a state is kept only with `Request.tolerant_from`."""

    def copy(self) -> State:
        """Return the same state, whose guesses can be replaced. The delta is shared."""
        return State(self.delta, self.path, self.guesses, self.violation)


def is_variable(cell: Cell) -> bool:
    return isinstance(cell, Place | Collection)


def decode(cell: Cell, value: Any) -> Any:
    if isinstance(cell, Collection) and cell.empty is not None:
        return join_entries(cell, value.items())
    if isinstance(cell, Collection):
        return frozenset(place.key for place in value)
    return list(map(unpack, value)) if isinstance(value, Items) else unpack(value)


@dataclass
class Base:
    """The values that the current states share. While `is_undoable`, changes can be undone."""

    cells: Cells
    is_undoable: bool = False
    _trail: list[tuple[Cells, int]] = field(default_factory=list)
    """The undo log: for each `absorb`, the previous values of the cells, and the previous fingerprint."""
    _fingerprint: int = 0
    _tokens: dict[Hashable, int] = field(default_factory=dict)
    """A random number for each pair of a cell and a value that has been hashed."""
    _random: Random = field(default_factory=lambda: Random(0))

    def get(self, state: State, cell: Cell) -> Any:
        return state.delta[cell] if cell in state.delta else self.cells.get(cell, 0)

    def fingerprint(self, delta: Cells) -> int:
        """Return a 128-bit Zobrist hash of the state with this delta.

        Each pair of a cell and a value has a random *token*. If the base has term = 1 and the delta has term
        = 2, the hash is that of the base XOR token(term, 1) XOR token(term, 2). So its cost depends only on
        the size of `delta`.

        Hashes from before and after an `absorb` are comparable only while `is_undoable`, since only then is
        the base's hash updated. No hashes are comparable across `forget`, which discards the tokens.
        """
        fingerprint = self._fingerprint
        for cell, value in delta.items():
            if value is not (shared := self.cells.get(cell, 0)):
                fingerprint ^= self._get_token(cell, value) ^ self._get_token(cell, shared)
        return fingerprint

    def _get_token(self, cell: Cell, value: Any) -> int:
        identity = cell, _identify(cell, value)
        if (token := self._tokens.get(identity)) is None:
            token = self._tokens[identity] = self._random.getrandbits(128)
        return token

    def absorb(self, states: Sequence[State]) -> Cells:
        """Move the cells on which all the states agree into the base, and return them."""
        first, *others = states
        common = first.delta
        for other in others:
            common = {cell: value for cell, value in common.items() if _agrees(other.delta, cell, value)}
        if self.is_undoable:
            self._trail.append(({cell: self.cells.get(cell, 0) for cell in common}, self._fingerprint))
            self._fingerprint = self.fingerprint(common)
        self.cells.update(common)
        for state in states:
            state.delta = (
                {cell: value for cell, value in state.delta.items() if cell not in common} if others else {}
            )
        return common

    def mark(self) -> int:
        self.is_undoable = True
        return len(self._trail)

    def undo(self, mark: int) -> None:
        while len(self._trail) > mark:
            cells, self._fingerprint = self._trail.pop()
            self.cells.update(cells)

    def forget(self) -> None:
        self.is_undoable = False
        self._trail.clear()
        self._tokens.clear()


def _identify(cell: Cell, value: Any) -> Hashable:
    """Return a key that is equal for equal values.

    For a place, `key` includes the type, so that 1 and True differ. In other cells, an empty set or channel
    must equal a missing one, which is 0.
    """
    return key(value) if isinstance(cell, Place) else value or 0


def _agrees(delta: Cells, cell: Cell, value: Any) -> bool:
    return cell in delta and (delta[cell] is value or _identify(cell, delta[cell]) == _identify(cell, value))
