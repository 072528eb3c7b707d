"""Runs a *case*: in some state, client 1 is preempted inside a call, and client 2 makes its calls there."""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Sequence
from itertools import groupby
from typing import NamedTuple, TypeVar

from dscheck.testing.concurrency.objects.snapshots import are_equivalent
from dscheck.testing.concurrency.scheduling.schedules import Choices
from dscheck.testing.concurrency.search.pairs import PairChoices, Preemption
from dscheck.testing.concurrency.search.probes import Prefix, Prober
from dscheck.testing.concurrency.search.program_check import ProgramChecker, ProgramFailed

_C = TypeVar("_C", bound=Choices)


class Case(NamedTuple):
    """The calls of two clients after a prefix. The one that is preempted is `first[0]`."""

    prefix: Prefix
    first: tuple[int, ...]
    second: tuple[int, ...]

    def extend(self, client: int, calls: tuple[int, ...]) -> Case:
        """Return the case in which a client, numbered from 0, makes more calls."""
        return (
            self._replace(second=self.second + calls) if client else self._replace(first=self.first + calls)
        )

    def list_smaller(self, prober: Prober) -> Iterator[Case]:
        """Yield the case with fewer raced calls, with a shorter prefix, and with simpler arguments."""
        prefix, first, second = self
        for at in range(len(second)) if len(second) > 1 else ():
            yield Case(prefix, first, second[:at] + second[at + 1 :])
        for at in range(1, len(first)):
            yield Case(prefix, first[:at] + first[at + 1 :], second)
        start = 0
        for _, group in groupby(prefix, lambda one: prober.calls[one][0]):
            end = start + len(list(group))
            cuts = (start, end), ((start + end) // 2, end), (end - 1, end), (start, start + 1)
            for low, high in dict.fromkeys(cuts):
                yield Case(prefix[:low] + prefix[high:], first, second)
            start = end
        names = [call[0] for call in prober.calls[: len(prober.client_calls)]]
        simplest = {one: names.index(names[one]) for one in (*first, *second)}
        for changes in (simplest, *({one: simplest[one]} for one in simplest)):
            if (simpler := Case(*(tuple(changes.get(one, one) for one in calls) for calls in self))) != self:
                yield simpler


class CaseFailed(Exception):  # noqa: N818 - a test result, not an error
    """A run of a case violates the criterion."""

    def __init__(self, case: Case, failure: ProgramFailed) -> None:
        self.case, self.failure = case, failure


class Race:
    """Runs and checks one case under different schedules."""

    def __init__(self, case: Case, prober: Prober, checker: ProgramChecker) -> None:
        self._case, self._prober, self._checker = case, prober, checker
        self._trial = checker.begin(prober.build_program(*case))
        self._position = len(self._trial.program[0]) - len(case.first)
        self._references: list[tuple[PairChoices, list[object]]] = []
        """The sequential runs, each with its outcomes."""

    def check(self, choices: _C) -> _C:
        """Run a schedule. Raises CaseFailed if that is a violation."""
        try:
            self._checker.check_schedule(self._trial, choices)
        except ProgramFailed as failure:
            raise CaseFailed(self._case, failure) from None
        return choices

    def run(self, preemption: Preemption | None = None, *, observes: bool = False) -> PairChoices:
        """Check a schedule with at most one preemption. If `observes`, take a fingerprint at its end."""
        return self.check(PairChoices(self._position, preemption, self._prober.observe if observes else None))

    def find_damage(self, run: PairChoices) -> frozenset[Hashable] | None:
        """Return the parts in which a run ends unlike the orders with its results, or None if one agrees."""
        if run.final is None:
            return None
        damage: frozenset[Hashable] = frozenset()
        for order in range(2):
            reference, outcomes = self._run_in_order(order)
            if reference.final and are_equivalent(self._list_outcomes(run, (0, 1)), outcomes):
                if reference.final.key == run.final.key:
                    return None
                damage |= run.final.list_differences(reference.final) | (
                    run.final.held ^ reference.final.held
                )
        return damage

    def _run_in_order(self, first_client: int) -> tuple[PairChoices, list[object]]:
        if first_client == len(self._references):
            prefix, first, second = self._case
            race = Race(Case(prefix, second, first), self._prober, self._checker) if first_client else self
            run = race.run(observes=True)
            self._references.append((run, race._list_outcomes(run, (first_client, 1 - first_client))))
        return self._references[first_client]

    def _list_outcomes(self, run: PairChoices, clients: Sequence[int]) -> list[object]:
        raced = [call for call in run.operations if call.client or call.index >= self._position]
        return [(call.outcome, call.was_cancelled) for one in clients for call in raced if call.client == one]
