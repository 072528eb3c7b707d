"""Decides whether the iterations of a loop commute, from their accesses and their ways to leave it.

    for job, size in self.jobs.items():
        total += size                       commutes, unless the loop also reads `total`
        self.done[job] = True               commutes, since each iteration has its own key
        last = job                          does not, which matters only if `last` is read afterwards

Two accesses to one part commute if both read it, or if both have the same *mode*, other than ORDERED.
"""

import ast
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterator
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import NamedTuple

from dscheck.checker.notation.constants import VariableOwner
from dscheck.checker.notation.precision import HolderName
from dscheck.checker.rules.audits.key_uses.summaries import Distinct, Frame, Part, Summary, Value


class Basic(Enum):
    READ = auto()
    OWN_KEY = auto()
    SUM = auto()
    ORDERED = auto()


@dataclass(frozen=True)
class Calls:
    """The mode of a method whose calls commute with each other, such as `add`."""

    method: str


@dataclass(frozen=True)
class Assigns:
    """The mode of an assignment. It commutes with itself if its expression is invariant."""

    expression: ast.expr


Mode = Basic | Calls | Assigns


class Exit(Enum):
    FAILURE = auto()
    """An exception, or a violated invariant. Either ends the search, unless an `Attempt` catches it."""
    DISABLED = auto()
    BREAK = auto()
    ORDERED = auto()
    """An exit whose effect depends on the iteration."""


@dataclass(frozen=True)
class Returns:
    """The exit by `return` with a constant."""

    text: str


class Access(NamedTuple):
    part: Hashable
    mode: Mode
    is_write: bool


@dataclass(eq=False)
class Loop:
    """What the iterations of a loop do. Without orders, it only records the effects of some code."""

    frame: Summary | None = None
    bound: frozenset[str] = frozenset()
    """The locals that it assigns."""
    orders: set[HolderName] = field(default_factory=set)
    key: str | None = None
    """The local that has another key of a dict in each iteration."""
    pair: str | None = None
    """The local that has a tuple with such a key as its first part."""
    source: str = ""
    """The text of that dict's expression."""
    created: set[Summary] = field(default_factory=set)
    outer: set[Summary] = field(default_factory=set)
    """The summaries that an iteration has got from outside, even if it creates some of their objects too."""
    accesses: defaultdict[Summary, set[Access]] = field(default_factory=lambda: defaultdict(set))
    exits: set[Exit | Returns] = field(default_factory=set)
    raised: set[type] = field(default_factory=set)
    """The classes of the exceptions that may leave it. BaseException stands for any."""

    def is_shared(self, summary: Summary) -> bool:
        """Return whether several iterations may use one of its objects."""
        return summary not in self.created or summary in self.outer

    def is_key(self, frame: Summary, node: ast.expr | None) -> bool:
        return frame is self.frame and isinstance(node, ast.Name) and node.id == self.key

    def forget(self, names: frozenset[str]) -> None:
        """Note that its body assigns these locals."""
        if self.key in names:
            self.key = None
        if self.pair in names:
            self.pair = None

    def find_distinct(self, item: ast.expr | None) -> Distinct:
        """Return what differs between the values of an expression in two iterations."""
        match item:
            case ast.Name(self.key):
                return Distinct.ITEM
            case ast.Name(self.pair) | ast.Tuple([ast.Name(self.key), *_]):
                return Distinct.FIRST
        return Distinct.NOTHING

    def is_invariant(self, frame: Summary, node: ast.expr) -> bool:
        """Return whether all iterations get the same value, provided that none changes what it reads."""
        match node:
            case ast.Name(name):
                return frame is self.frame and name not in self.bound
            case ast.Attribute(owner):
                return self.is_invariant(frame, owner)
        return isinstance(node, ast.Constant)

    @property
    def has_competing_exits(self) -> bool:
        return len(self.exits) > 1 or Exit.ORDERED in self.exits

    def list_conflicts(self) -> Iterator[tuple[Summary, Hashable]]:
        """Yield the parts whose values may depend on the order, in the loop or after it."""
        may_skip = bool(self.exits - {Exit.FAILURE, Exit.DISABLED})
        for summary, accesses in self.accesses.items():
            for part in {access.part for access in accesses if access.is_write}:
                modes = {one.mode for one in accesses if part is Part.ANY or one.part in (part, Part.ANY)}
                if may_skip or len(modes) > 1 or Basic.ORDERED in modes:
                    yield summary, part


@dataclass(eq=False)
class Attempt:
    """The body of a `try` or `with`, whose exceptions need not end the search."""

    depth: int
    """The number of loops around it."""
    caught: tuple[type, ...] = ()
    """The exceptions that surely do not leave it."""
    orders: defaultdict[type, set[HolderName]] = field(default_factory=lambda: defaultdict(set))
    """By the class of an exception: the orders of the containers whose listing it may interrupt."""
    loops: defaultdict[type, set[Loop]] = field(default_factory=lambda: defaultdict(set))
    """By the class of an exception: the loops that it may interrupt."""
    used: set[Summary] = field(default_factory=set)

    def list_held(self) -> Value:
        """Return what an exception may refer to."""
        return frozenset(one for one in self.used if not issubclass(one.cls, Frame | VariableOwner))

    def list_interrupted(self, classes: tuple[type, ...]) -> set[HolderName]:
        """Return the orders that decide how far the body has got when it raises one of these exceptions."""
        orders: set[HolderName] = set()
        for raised, loops in self.loops.items():
            if any(issubclass(raised, cls) or issubclass(cls, raised) for cls in classes):
                orders.update(self.orders[raised], *(loop.orders for loop in loops if raised in loop.raised))
        return orders


@dataclass(eq=False)
class LazyCode:
    """What the code of an iterator does. It is analysed where it is created, and runs where it is used."""

    effects: Loop = field(default_factory=Loop)
    checks: dict[Hashable, Callable[[], None]] = field(default_factory=dict)
    """For each local of an enclosing function that it reads: a test that its value is still the same."""
