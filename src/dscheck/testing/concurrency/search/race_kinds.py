"""The ways to race the calls of one case. Each is a stream.

    check_pair              client 2 makes its call at a point inside client 1's call
    check_triples           it makes a further call there
    check_two_preemptions   client 1 interrupts it in turn
    check_events            a timer, a cancellation or one of the object's own threads interrupts a call

A race may corrupt the object although both calls return the right results. So if a run looks wrong in other
ways, `_examine` follows it up with a further call or a second preemption.
"""

from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Sequence
from contextlib import suppress
from functools import partial
from itertools import product
from random import Random
from typing import Final

from dscheck.testing.concurrency.checking.repeatability import NondeterminismError
from dscheck.testing.concurrency.clients import SetupBlockedError
from dscheck.testing.concurrency.search.exploration import Explorer
from dscheck.testing.concurrency.search.footprints import (
    Accesses,
    Footprint,
    Point,
    Rank,
    rank_preemption,
)
from dscheck.testing.concurrency.search.pairs import PairChoices, Preemption
from dscheck.testing.concurrency.search.probes import Prober
from dscheck.testing.concurrency.search.program_check import ProgramChecker
from dscheck.testing.concurrency.search.programs import is_failing
from dscheck.testing.concurrency.search.races import Case, CaseFailed, Race
from dscheck.testing.concurrency.search.streams import Stream
from dscheck.testing.scheduling.budget import Budget, Work
from dscheck.testing.scheduling.schedules import Choices

Check = Callable[[Case], Stream]
_RUNS_PER_TURN: Final = 3
_MAX_FOLLOW_UPS: Final = 2
"""The number of runs of two methods that are followed up for the same reason."""
ITEMS_PER_CASE: Final = 20
"""For the budget, looking at this many points or pairs of probes costs as much as ranking one case."""
_MAX_SAMPLE: Final = 20
"""The number of second preemptions, or of sequences of two further calls, that are tried after a run."""


class Racer:
    """Races cases.

    `on_covered` gets the names of a case's two methods once its likely preemptions have run. `add_follow_up`
    gets the streams that should run later.
    """

    def __init__(
        self,
        work: Work,
        checker: ProgramChecker,
        prober: Prober,
        explorer: Explorer,
        *,
        on_covered: Callable[[tuple[str, ...]], None],
        add_follow_up: Callable[[Stream], None],
    ) -> None:
        self._work, self._checker, self._prober, self._explorer = work, checker, prober, explorer
        self._on_covered, self._add_follow_up = on_covered, add_follow_up
        self._random = Random(0)
        self._follow_up_counts: Counter[Hashable] = Counter()

    def check_all(self, check: Check, cases: Sequence[Case]) -> Stream:
        """Check cases with the same behaviours, one after another.

        This stops at a case that has nothing to run, since the other cases probably have nothing either.
        """
        for case in cases:
            turns = 0
            try:
                for _ in check(case):
                    turns += 1
                    yield
            except SetupBlockedError, NondeterminismError:
                # With a setup, the error is taken to mean that the state cannot be reached reliably, and only
                # this case is given up.
                if not self._prober.build_program(*case).setup:
                    raise
            if not turns:
                return

    def check_pair(self, rank: Rank, case: Case) -> Stream:
        if preemptions := self._list_preemptions(case, rank):
            race = Race(case, self._prober, self._checker)
            yield from self._take_turns(partial(self._examine, case, race), preemptions)
            if rank is Rank.LIKELY:
                self._on_covered(self.name_calls(case))
            yield

    def check_events(self, case: Case) -> Stream:
        if (footprints := self._find_footprints(case)) is None:
            return
        first, second = footprints
        # Unless only the two clients could run, the points lack some preemptions. A run without preemption
        # lists them.
        if not (first.is_alone and second.is_alone):
            race = Race(case, self._prober, self._checker)
            known = {point.preemption for point in first.points}
            events = [preemption for preemption in race.run().alternatives if preemption not in known]
            yield from self._take_turns(partial(self._examine, case, race), self._shuffle(events))
            yield

    def check_triples(self, is_likely: Callable[[Point, Accesses, Accesses], bool], case: Case) -> Stream:
        """Let client 2 make a further call before the preempted one goes on. `is_likely` selects points.

        It gets a point of client 1's call, and the accesses of client 2's two calls. Points are left out if
        client 1 holds a lock there that either call needs (`may_run_at`).
        """
        probes = self._explorer.states[case.prefix]
        if (footprints := self._find_footprints(case)) is None:
            return
        first, second = footprints
        points = [point for point in first.points if second.may_run_at(point)]
        if not points:
            return
        for third in sorted(self._shuffle(list(probes)), key=case.second.count):  # a repetition comes last
            self._work.add_cases(1 + len(points) // ITEMS_PER_CASE)
            footprint, accesses = probes[third].footprint, self._prober.accesses[third]
            likely = (point for point in points if is_likely(point, second.total, accesses))
            if self.may_race(case.first[0], third):
                preemptions = self._order_points(filter(footprint.may_run_at, likely))
                yield from self._preempt(case.extend(1, (third,)), preemptions)

    def check_two_preemptions(self, case: Case) -> Stream:
        for preemption in self._list_preemptions(case, Rank.LIKELY):
            yield from self._preempt_again(preemption, case)

    def may_race(self, first: int, second: int) -> bool:
        """Return whether both calls or neither have an argument that is a function that raises.

        Consider `cache.get_or_compute(key, f)` with a failing `f`, and the same call with a working one. If
        they overlap, the object may compute once and rightly give the error to both. No sequential run has
        that result, so the race would be a false violation.
        """
        return is_failing(self._prober.calls[first]) == is_failing(self._prober.calls[second])

    def name_calls(self, case: Case) -> tuple[str, ...]:
        return tuple(self._prober.calls[calls[0]][0] for calls in (case.first, case.second))

    def _name_pair(self, case: Case) -> frozenset[str]:
        return frozenset(self.name_calls(case))

    def _find_footprints(self, case: Case) -> tuple[Footprint, Footprint] | None:
        second = self._prober.probe(case.prefix, case.second[0])
        if second and (first := self._prober.probe(case.prefix, case.first[0], with_points=True)):
            self._work.add_cases(1 + len(first.footprint.points) // ITEMS_PER_CASE)
            return first.footprint, second.footprint
        return None

    def _list_preemptions(self, case: Case, rank: Rank) -> list[Preemption]:
        if (footprints := self._find_footprints(case)) is None:
            return []
        first, second = footprints
        return self._order_points(point for point in first.points if rank_preemption(point, second) is rank)

    def _order_points(self, points: Iterable[Point]) -> list[Preemption]:
        """Return the preemptions at these points, with those in rare branches first.

        Otherwise the order is random. Neighbouring points tend to show the same race, so it is best to spread
        the first tries.
        """
        frequencies = self._prober.frequencies
        ordered = sorted(self._shuffle(list(points)), key=lambda point: frequencies[point.instruction])
        return [point.preemption for point in ordered]

    def _shuffle[T](self, items: Sequence[T]) -> list[T]:
        return self._random.sample(items, len(items))

    def _take_turns[T](self, run: Callable[[T], object], items: Sequence[T]) -> Stream:
        for number, item in enumerate(items):
            if number and number % _RUNS_PER_TURN == 0:
                yield
            run(item)

    def _preempt(self, case: Case, preemptions: Sequence[Preemption]) -> Stream:
        """Run these preemptions without follow-ups. A case that exceeds `max_calls` is skipped."""
        if preemptions and max(len(case.first), len(case.second)) <= self._prober.max_calls:
            yield from self._take_turns(Race(case, self._prober, self._checker).run, preemptions)
            yield

    # -- follow-ups and shrinking

    def _examine(self, case: Case, race: Race, preemption: Preemption) -> None:
        """Run a preemption, and plan follow-ups if the run is suspicious, in one of two ways.

        the run                                follow-ups
        ends unlike a sequential order         `_expose_damage`: add calls that may reveal the state
        executes instructions that no probe    `_interrupt_longer`: add a call to client 2;
        of that method did                     `_preempt_again`: add a second preemption
        """
        run, checks = race.run(preemption, observes=True), list[Check]()
        if (damage := race.find_damage(run)) is not None and self._may_follow_up(case, damage):
            checks.append(partial(self._expose_damage, damage, run, preemption))
        branches = self._prober.find_new_instructions(run.operations)
        if branches and self._may_follow_up(case, branches):
            checks += [partial(self._interrupt_longer, preemption), partial(self._preempt_again, preemption)]
        for check in checks:
            self._add_follow_up(self.check_all(check, [case]))

    def _may_follow_up(self, case: Case, reason: Hashable) -> bool:
        """Count a suspicious run by its pair, reason and prefix length; return whether few were like it."""
        key = self._name_pair(case), reason, len(case.prefix)
        self._follow_up_counts[key] += 1
        return self._follow_up_counts[key] <= _MAX_FOLLOW_UPS

    def _expose_damage(
        self, damage: frozenset[Hashable], run: PairChoices, preemption: Preemption, case: Case
    ) -> Stream:
        """Repeat a run with further calls that may turn a wrong state into a wrong result.

        `damage` names the attributes and locks that ended unlike in a sequential order. The client that ends
        last adds a call that uses one of them, or such a call and another that reads what it changes.

        `damage` is empty if neither sequential order has the run's results, so that there is no state to
        compare with. Then every call is tried.
        """
        accesses, numbers = self._prober.accesses, self._prober.client_calls
        users = [number for number in numbers if not damage or not damage.isdisjoint(accesses[number].used)]
        singles = [(user,) for user in users]
        pairs = [
            (user, later) for user in users for later in numbers if accesses[user].affects(accesses[later])
        ]
        client = max(run.operations, key=lambda call: call.completed or 0).client
        for calls in [*singles, *self._shuffle(pairs)[:_MAX_SAMPLE]]:
            yield from self._preempt(case.extend(client, calls), [preemption])

    def _interrupt_longer(self, preemption: Preemption, case: Case) -> Stream:
        """Repeat a preemption with one more call of client 2.

        Each call that conflicts with the case's two calls is tried, beginning with those two themselves.
        """
        accesses, (first,), (second,) = self._prober.accesses, case.first, case.second
        pair = accesses[first].join(accesses[second])
        for third in dict.fromkeys([first, second, *self._shuffle(self._prober.client_calls)]):
            if pair.conflicts(accesses[third]) and self.may_race(first, third):
                yield from self._preempt(case.extend(1, (third,)), [preemption])

    def _preempt_again(self, preemption: Preemption, case: Case) -> Stream:
        race = Race(case, self._prober, self._checker)
        schedules = self._shuffle(list(race.run(preemption).extend_schedule()))[:_MAX_SAMPLE]
        yield from self._take_turns(race.check, list(map(Choices, schedules)))
        yield

    def shrink(self, failed: Case, budget: Budget) -> None:
        """Try cases with fewer calls, as long as one shows the outcome that the findings want."""
        try:
            smaller = (
                candidate
                for candidate in failed.list_smaller(self._prober)
                if self.may_race(candidate.first[0], candidate.second[0])
            )
            for case, rank in product(smaller, (Rank.LIKELY, Rank.POSSIBLE)):
                if budget.is_spent:
                    break
                with suppress(SetupBlockedError, NondeterminismError):
                    for _ in self._preempt(case, self._list_preemptions(case, rank)):
                        if budget.is_spent:
                            break
        except CaseFailed as again:
            self.shrink(again.case, budget)
