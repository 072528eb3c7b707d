"""What the assertions of one or many runs have shown.

>>> counts = AssertionCounts({"`assert paid`": 2, "`assert shipped`": 0})
>>> print(*counts.list_exercises())
2 assertions: 1 reached
>>> print(*counts.list_warnings())
never reached: `assert shipped`
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

from dscheck.common.account import Doubt, Exercise
from dscheck.histories.assertion_names import ASSERTION_DOUBTS, ASSERTIONS, REACHED_ASSERTIONS
from dscheck.recording.systems.findings import FindingError

MISSING_MODEL: Final = Doubt(
    "the run was recorded for a data type of your own", "give the same `--model` again"
)


class FailedAssertionError(FindingError):
    """Its arguments are the lines of the report. The first identifies the assertion, and has no values."""

    level = ASSERTIONS

    def __str__(self) -> str:
        return "\n".join(self.args)


class InconclusiveAssertionError(FailedAssertionError):
    """The way in which the workload was run may explain the failure, so the run ends undecided.

    Its arguments are the reason and the remedy.
    """

    @classmethod
    def from_failure(cls, lines: Sequence[str], doubt: Doubt) -> InconclusiveAssertionError:
        return cls(f"{lines[0]} ({'; '.join(lines[1:])}), but {doubt.reason}", doubt.remedy)

    @property
    def doubt(self) -> Doubt:
        return Doubt(*self.args)


@dataclass
class AssertionCounts:
    invariants: dict[str, int] = field(default_factory=dict)
    """How often each assertion that can fail was reached, by label."""
    goals: dict[str, int] = field(default_factory=dict)
    """How often each `sometimes` or `reachable` of a program was reported as true."""
    exits: dict[str, int] = field(default_factory=dict)
    """How often each node of a role with `restarts` has exited by itself."""
    doubts: tuple[Doubt, ...] = ()
    """Why the assertions alone cannot show that the run is correct."""

    def __add__(self, other: AssertionCounts) -> AssertionCounts:
        return AssertionCounts(
            _add(self.invariants, other.invariants),
            _add(self.goals, other.goals),
            _add(self.exits, other.exits),
            tuple(dict.fromkeys(self.doubts + other.doubts)),
        )

    def to_hints(self) -> dict[str, Any]:
        """Return the hints for the history's header."""
        if not self.invariants:
            return {}
        hints: dict[str, Any] = {REACHED_ASSERTIONS: sum(count > 0 for count in self.invariants.values())}
        if self.doubts:
            hints[ASSERTION_DOUBTS] = [
                {"reason": doubt.reason, "remedy": doubt.remedy, "is_vacuity": doubt.is_vacuity}
                for doubt in self.doubts
            ]
        return hints

    def list_exercises(self) -> Iterator[Exercise]:
        for unit, counts in (("assertion", self.invariants), ("`sometimes` condition", self.goals)):
            if counts:
                yield Exercise(unit, len(counts), {"reached": sum(count > 0 for count in counts.values())})
        if self.exits:
            parts = {f"of {node}": count for node, count in self.exits.items()}
            yield Exercise("tolerated exit", sum(parts.values()), parts)

    def list_warnings(self) -> Iterator[str]:
        for title, counts in (("never reached", self.invariants), ("never true", self.goals)):
            yield from (f"{title}: {label}" for label, count in counts.items() if not count)


def _add(left: dict[str, int], right: dict[str, int]) -> dict[str, int]:
    return {label: left.get(label, 0) + right.get(label, 0) for label in left | right}
