"""Decides whether the iterations of a loop commute, from their accesses and their ways to leave it.

    for job, size in self.jobs.items():
        total += size                       commutes, unless the loop also reads `total`
        self.done[job] = True               commutes, since each iteration has its own key
        last = job                          does not, which matters only if `last` is read afterwards

Two accesses to one part commute if both read it, or if both have the same *mode*, other than ORDERED.
"""

from __future__ import annotations

import ast
from collections import defaultdict
from collections.abc import Hashable, Iterator
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import NamedTuple

from dscheck.checker.rules.audits.key_uses.summaries import Part, Summary


class Mode(Enum):
    """A mode may also be the name of a method such as `add`, or the expression that is assigned."""

    READ = auto()
    OWN_KEY = auto()
    SUM = auto()
    ORDERED = auto()


class Exit(Enum):
    """An exit may also be the text of the constant that is returned."""

    FAILURE = auto()
    """An exception, or a violated invariant. Either ends the search."""
    DISABLED = auto()
    BREAK = auto()
    ORDERED = auto()
    """One whose effect depends on the iteration."""


class Access(NamedTuple):
    part: Hashable
    mode: Hashable
    is_write: bool


@dataclass(eq=False)
class Loop:
    frame: Summary | None = None
    bound: frozenset[str] = frozenset()
    """The locals that it assigns."""
    orders: set[str] = field(default_factory=set)
    key: str | None = None
    """The local that has another key of a dict in each iteration."""
    source: str = ""
    """The text of that dict's expression."""
    created: set[Summary] = field(default_factory=set)
    outer: set[Summary] = field(default_factory=set)
    """Those that an iteration has got from outside, even if it creates some of their objects too."""
    accesses: defaultdict[Summary, set[Access]] = field(default_factory=lambda: defaultdict(set))
    exits: set[Hashable] = field(default_factory=set)

    def is_shared(self, summary: Summary) -> bool:
        """Return whether several iterations may use one of its objects."""
        return summary not in self.created or summary in self.outer

    def is_key(self, frame: Summary, node: ast.expr | None) -> bool:
        return frame is self.frame and isinstance(node, ast.Name) and node.id == self.key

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
                if may_skip or len(modes) > 1 or Mode.ORDERED in modes:
                    yield summary, part
