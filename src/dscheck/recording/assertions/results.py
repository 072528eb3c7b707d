"""What the assertions of one or many runs have shown.

>>> paid, shipped = Label("`assert paid`", "paid"), Label("`assert shipped`", "shipped")
>>> counts = AssertionCounts({paid: 2, shipped: 0})
>>> print(*counts.list_exercises())
2 assertions: 1 reached
>>> [(doubt.reason, doubt.name) for doubt in counts.find_unreached()]
[('never reached: `assert shipped`', 'never-reached:shipped')]
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple

from dscheck.common.account import Doubt, Exercise, name_doubt
from dscheck.histories.assertion_names import ASSERTION_DOUBTS, ASSERTIONS, REACHED_ASSERTIONS
from dscheck.recording.systems.findings import FindingError

MISSING_MODEL: Final = Doubt(
    "the run was recorded for a data type of your own", "give the same `--model` again", name="missing-model"
)


class Label(NamedTuple):
    text: str
    """The assertion as reports show it."""
    subject: str
    """Its condition or message, for the name of a doubt."""


class FailedAssertionError(FindingError):
    """Its arguments are the lines of the report. The first identifies the assertion, and has no values."""

    level = ASSERTIONS

    def __str__(self) -> str:
        return "\n".join(self.args)


class InconclusiveAssertionError(FailedAssertionError):
    """The way in which the workload was run may explain the failure, so the run ends undecided.

    Its arguments are the reason, the remedy and the name of the doubt.
    """

    @classmethod
    def from_failure(cls, lines: Sequence[str], doubt: Doubt) -> InconclusiveAssertionError:
        return cls(f"{lines[0]} ({'; '.join(lines[1:])}), but {doubt.reason}", doubt.remedy, doubt.name)

    @property
    def doubt(self) -> Doubt:
        reason, remedy, name = self.args[:3]
        return Doubt(reason, remedy, name=name)


@dataclass
class AssertionCounts:
    invariants: dict[Label, int] = field(default_factory=dict)
    """How often each assertion that can fail was reached."""
    goals: dict[Label, int] = field(default_factory=dict)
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
                {"reason": one.reason, "remedy": one.remedy, "is_vacuity": one.is_vacuity, "name": one.name}
                for one in self.doubts
            ]
        return hints

    def list_exercises(self) -> Iterator[Exercise]:
        for unit, counts in (("assertion", self.invariants), ("`sometimes` condition", self.goals)):
            if counts:
                yield Exercise(unit, len(counts), {"reached": sum(count > 0 for count in counts.values())})
        if self.exits:
            parts = {f"of {node}": count for node, count in self.exits.items()}
            yield Exercise("tolerated exit", sum(parts.values()), parts)

    def find_unreached(self) -> Iterator[Doubt]:
        """Yield a doubt for each assertion that no run has tested."""
        remedy = "let the workload or a fault lead there, or run for longer"
        for title, counts in (("never reached", self.invariants), ("never true", self.goals)):
            for label, count in counts.items():
                if not count:
                    name = name_doubt(title.replace(" ", "-"), label.subject)
                    yield Doubt(f"{title}: {label.text}", remedy, name=name)


def _add[Key](left: dict[Key, int], right: dict[Key, int]) -> dict[Key, int]:
    return {key: left.get(key, 0) + right.get(key, 0) for key in left | right}
