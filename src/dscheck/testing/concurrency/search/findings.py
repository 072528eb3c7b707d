"""Collects the distinct outcomes of a test's failing runs, each with the best run that shows it.

The search does not depend on `accept=`: it records accepted outcomes like all others, and they are set aside
only afterwards. So a test that accepts all that its report has listed repeats the same runs, and passes.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import cached_property

from dscheck.common.errors import ControlFlow
from dscheck.testing.concurrency.checking.outcomes import RaceOutcome
from dscheck.testing.concurrency.checking.violations import FailedRun
from dscheck.testing.concurrency.objects.operations import Program, get_setup
from dscheck.testing.scheduling.budget import Budget


class SearchEnded(ControlFlow):
    """Ends the search at its first failure, if the test asks for that."""


class ProgramFailed(Exception):  # noqa: N818 - a test result, not an error
    """During shrinking, a program has shown the wanted outcome."""


@dataclass(frozen=True, eq=False)
class Finding:
    outcome: RaceOutcome
    is_crash: bool
    run: FailedRun
    origin: object
    """What the search built the program from, if its `shrink` needs that."""
    shrink: Callable[[Finding, Budget], None]
    """Checks smaller programs, as the stage that found this one would."""

    @cached_property
    def weight(self) -> tuple[bool, int, int]:
        """Less is better for a report."""
        return (
            self.run.has_impossible_switch,
            len(self.run.violation.symptoms),
            _count_calls(self.run.program),
        )

    def makes_redundant(self, other: Finding) -> bool:
        return self.outcome.covers(other.outcome) and self.weight[0] <= other.weight[0]


class Findings:
    """The findings of one test. With `stops_early`, `add` raises SearchEnded for one that is not accepted."""

    def __init__(self, accepted: Sequence[RaceOutcome], *, stops_early: bool) -> None:
        self.accepted = list(dict.fromkeys(accepted))
        self.matched: set[RaceOutcome] = set()
        """The accepted entries that have covered the outcome of some run."""
        self.wanted: RaceOutcome | None = None
        """During shrinking, the outcome for which `add` raises ProgramFailed."""
        self.wants_possible_switches = False
        """Whether it does so only for a run that the interpreter can make."""
        self._stops_early = stops_early
        self._findings: dict[RaceOutcome, Finding] = {}

    @property
    def has_races(self) -> bool:
        """Whether any finding needs a race, even an accepted one."""
        return any(not finding.run.violation.headline for finding in self._findings.values())

    def list_failures(self) -> list[Finding]:
        """Return the findings that are not accepted: races and then crashes first, otherwise the simplest."""
        failures = [finding for finding in self._findings.values() if not self._is_accepted(finding.outcome)]
        return sorted(
            failures, key=lambda one: (bool(one.run.violation.headline), not one.is_crash, one.weight)
        )

    def may_improve(self, outcome: RaceOutcome, program: Program, symptoms: int, *, is_crash: bool) -> bool:
        """Return whether a run with this outcome, among its number of `symptoms`, is worth a logged rerun."""
        if self.wanted and outcome.covers(self.wanted):
            return True
        if self.wanted and not is_crash:  # a test that passes does not shrink, and would not see it again
            return False
        known = [finding for finding in self._findings.values() if finding.outcome.covers(outcome)]
        if known:
            self._note_match(outcome)
        if (same := self._findings.get(outcome)) and (symptoms, _count_calls(program)) < same.weight[1:]:
            return True
        return all(finding.run.has_impossible_switch for finding in known)

    def improves(self, new: Finding) -> bool:
        if self._is_wanted(new):
            return True
        if same := self._findings.get(new.outcome):
            return new.weight < same.weight
        return not any(finding.makes_redundant(new) for finding in self._findings.values())

    def add(self, findings: Sequence[Finding]) -> None:
        for new in findings:
            self._note_match(new.outcome)
            same = self._findings.get(new.outcome)
            if not same or new.weight <= same.weight:
                kept = (old for old in self._findings.values() if old is same or not new.makes_redundant(old))
                self._findings = {finding.outcome: finding for finding in (*kept, new)}
        if wanted := next(filter(self._is_wanted, findings), None):
            self.wanted = wanted.outcome
            self.wants_possible_switches |= not wanted.run.has_impossible_switch
            raise ProgramFailed
        if self._stops_early and not self.wanted and self.list_failures():
            raise SearchEnded

    def _is_wanted(self, finding: Finding) -> bool:
        is_excluded = self.wants_possible_switches and finding.run.has_impossible_switch
        return self.wanted is not None and finding.outcome.covers(self.wanted) and not is_excluded

    def _is_accepted(self, outcome: RaceOutcome) -> bool:
        return any(entry.covers(outcome) for entry in self.accepted)

    def _note_match(self, outcome: RaceOutcome) -> None:
        self.matched.update(entry for entry in self.accepted if entry.covers(outcome))


def _count_calls(program: Program) -> int:
    return sum(map(len, program)) + len(get_setup(program))
