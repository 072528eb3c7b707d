"""Runs and checks a case, and makes smaller ones.

If `Prober.calls` are `put("a", 0)`, `get("a")` and `clear()`, then `Case(prefix=(0,), first=(1,),
second=(2,))` means: after the `put`, run `clear()` in the middle of the `get`. A `Choices` object has the
record of its run afterwards, and so is also called `run` here.
"""

from collections.abc import Hashable, Iterator, Sequence
from itertools import groupby
from typing import NamedTuple

from dscheck.testing.concurrency.objects.equivalence import are_equivalent
from dscheck.testing.concurrency.search.findings import ProgramFailed
from dscheck.testing.concurrency.search.pairs import PairChoices, Preemption
from dscheck.testing.concurrency.search.probes import Prefix, Prober
from dscheck.testing.concurrency.search.program_check import ProgramChecker
from dscheck.testing.scheduling.schedules import Choices


class Case(NamedTuple):
    prefix: Prefix
    first: tuple[int, ...]
    second: tuple[int, ...]

    def extend(self, client: int, calls: tuple[int, ...]) -> Case:
        return (
            self._replace(second=self.second + calls) if client else self._replace(first=self.first + calls)
        )

    def list_smaller(self, prober: Prober) -> Iterator[Case]:
        prefix, first, second = self
        if len(second) > 1:
            for position in range(len(second)):
                yield Case(prefix, first, second[:position] + second[position + 1 :])
        for position in range(1, len(first)):
            yield Case(prefix, first[:position] + first[position + 1 :], second)

        # Of consecutive calls of one method, remove all, the second half, the last, or the first.
        start = 0
        for _, group in groupby(prefix, lambda number: prober.calls[number][0]):
            end = start + len(list(group))
            cuts = (start, end), ((start + end) // 2, end), (end - 1, end), (start, start + 1)
            for low, high in dict.fromkeys(cuts):
                yield Case(prefix[:low] + prefix[high:], first, second)
            start = end

        # Of the calls of one method in `prober.calls`, the earliest has the simplest arguments. Substitute it
        # for all raced calls at once, and then for each alone. The same call changes in the prefix too.
        names = [call[0] for call in prober.calls[: len(prober.client_calls)]]
        simplest = {number: names.index(names[number]) for number in (*first, *second)}
        for changes in (simplest, *({number: simplest[number]} for number in simplest)):
            simpler = Case(*(tuple(changes.get(number, number) for number in calls) for calls in self))
            if simpler != self:
                yield simpler


class CaseFailed(Exception):  # noqa: N818 - a test result, not an error
    """During shrinking, a run of a case has shown the wanted outcome."""

    def __init__(self, case: Case) -> None:
        self.case = case


class Race:
    def __init__(self, case: Case, prober: Prober, checker: ProgramChecker) -> None:
        self._case, self._prober, self._checker = case, prober, checker
        self._program_check = checker.begin(prober.build_program(*case), case)
        self._position = len(self._program_check.program[0]) - len(case.first)
        """The index of the preempted call among those of client 1, which may also make the prefix."""
        self._sequential_runs: list[tuple[PairChoices, list[object]]] = []
        """The run in which client 1 goes first and the one in which client 2 does, each with its outcomes."""

    def check[C: Choices](self, choices: C) -> C:
        """Run a schedule. During shrinking, this may raise CaseFailed."""
        try:
            self._checker.check_schedule(self._program_check, choices)
        except ProgramFailed:
            raise CaseFailed(self._case) from None
        return choices

    def run(self, preemption: Preemption | None = None, *, observes: bool = False) -> PairChoices:
        """Check a schedule with at most one preemption. If `observes`, keep its final state in `final`."""
        return self.check(PairChoices(self._position, preemption, self._prober.observe if observes else None))

    def find_damage(self, run: PairChoices) -> frozenset[Hashable] | None:
        """Return how a run's final state differs from those of the sequential orders with the same outcomes.

        A race may corrupt the object although all results are right. Two overlapping calls of `increment()`
        may both return None, and leave `count` at 1 where either sequential order leaves 2. The damage is
        then the attribute `count`.

        Return None if such an order ends in the same state, or if the run's final state is unknown. Otherwise
        return the attributes and locks that differ. That set is empty if neither order has the same outcomes.
        """
        if run.final is None:
            return None
        damage: frozenset[Hashable] = frozenset()
        for first_client in range(2):
            sequential, outcomes = self._run_in_order(first_client)
            if sequential.final and are_equivalent(self._list_outcomes(run, (0, 1)), outcomes):
                if sequential.final.key == run.final.key:
                    return None
                damage |= run.final.list_differences(sequential.final) | (
                    run.final.held ^ sequential.final.held
                )
        return damage

    def _run_in_order(self, first_client: int) -> tuple[PairChoices, list[object]]:
        """Return the sequential run in which this client, from 0, goes first, and its outcomes.

        The runs are cached, and must be requested in the order 0, 1. A schedule always starts with client 1,
        so the second run swaps the calls of the two clients. Its outcomes are swapped back.
        """
        if first_client == len(self._sequential_runs):
            prefix, first, second = self._case
            race = Race(Case(prefix, second, first), self._prober, self._checker) if first_client else self
            run = race.run(observes=True)
            self._sequential_runs.append((run, race._list_outcomes(run, (first_client, 1 - first_client))))
        return self._sequential_runs[first_client]

    def _list_outcomes(self, run: PairChoices, clients: Sequence[int]) -> list[object]:
        raced = [call for call in run.operations if call.client or call.index >= self._position]
        return [
            (call.outcome, call.was_cancelled)
            for client in clients
            for call in raced
            if call.client == client
        ]
