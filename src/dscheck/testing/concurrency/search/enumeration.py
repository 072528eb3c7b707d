"""The systematic search: races of two or three calls, in each state that the exploration has found.

The budget rarely suffices for all cases and preemptions. So it is shared, first among the kinds of race by
their weights, then equally among the pairs of methods, and then among their pairs of behaviours.

A run is *suspicious* if its results are right, but it took a branch that no call takes alone, or left a state
that no sequential order does. It is followed up with a further call or a second preemption.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from itertools import product
from random import Random
from typing import Final, TypeVar

from dscheck.testing.concurrency.budget import Budget
from dscheck.testing.concurrency.checking.oracles import NondeterminismError
from dscheck.testing.concurrency.clients import SetupBlockedError
from dscheck.testing.concurrency.execution import Subject
from dscheck.testing.concurrency.objects.operations import takes_result
from dscheck.testing.concurrency.scheduling.schedules import Choices
from dscheck.testing.concurrency.search.exploration import Explorer
from dscheck.testing.concurrency.search.footprints import (
    Accesses,
    Footprint,
    Point,
    Rank,
    may_come_between,
    rank_preemption,
    sees_partial_update,
)
from dscheck.testing.concurrency.search.pairs import PairChoices, Preemption
from dscheck.testing.concurrency.search.probes import Probe, Prober
from dscheck.testing.concurrency.search.program_check import ProgramChecker, ProgramFailed
from dscheck.testing.concurrency.search.programs import CallStrategies, is_failing
from dscheck.testing.concurrency.search.races import Case, CaseFailed, Race
from dscheck.testing.concurrency.search.statistics import Coverage
from dscheck.testing.concurrency.search.streams import Stream, Streams

_T = TypeVar("_T")
_Check = Callable[[Case], Stream]
_Group = list[list[Case]]
"""The cases of two members, by their behaviours."""

_MAX_EXPLORATION_SECONDS: Final = 3.5
"""The work of finding states before they are raced."""
_MAX_FAILURE_SECONDS: Final = 1.5
"""After the first failure, the work of finding others."""
_SHRINKING_SECONDS: Final = 1.0
_RUNS_PER_TURN: Final = 3
_MAIN_WEIGHT: Final = 10
_FOLLOW_UP_WEIGHT: Final = 6
_MAX_FOLLOW_UPS: Final = 2
"""The number of runs of two members that are followed up for the same reason."""
_MAX_SAMPLE: Final = 20
"""The number of second preemptions, or of sequences of two further calls, that are tried after a run."""


class PairSearch:
    """Races the calls of some members, and collects a failure for each pair of them."""

    def __init__(
        self,
        subject: Subject,
        checker: ProgramChecker,
        strategies: CallStrategies,
        members: Sequence[str],
        max_calls: int,
    ) -> None:
        self.failures: dict[frozenset[str], ProgramFailed] = {}
        calls = [call for name in members for call in strategies.list_examples(name)]
        self._work, self._checker, self._members = subject.work, checker, members
        self._prober = Prober(subject, checker, calls, max_calls)
        self._explorer = Explorer(subject, checker, self._prober, strategies)
        self._random = Random(0)
        self._streams = Streams(self._work)
        self._by_kind: dict[Hashable, Streams] = {}
        self._seen: set[tuple[Probe, Probe]] = set()
        self._grouped_states = 0
        self._suspicions: Counter[Hashable] = Counter()
        self._uncovered: dict[tuple[str, ...], _Group] = {}
        """The ordered pairs of members whose likely preemptions have run in no case, with their cases."""
        self._pairs: set[frozenset[str]] = set()

    def run(self, budget: Budget, extended: Budget, raise_budget: Callable[[], float]) -> Coverage:
        """Search until the budget is spent. A search that is too short for a verdict may use `extended`.

        If most pairs are not covered by then, it goes on for the seconds that `raise_budget` returns.
        """
        self._explorer.begin(extended)
        self._streams.add(self._advance(_take(budget, _MAX_EXPLORATION_SECONDS)), _MAIN_WEIGHT)
        has_failed = False
        while not self._streams.has_ended:
            if (extended if self._is_short else budget).is_spent:
                is_behind = 2 * self._count_covered() < len(self._pairs)
                if self.failures or self._is_short or not is_behind or not (more := raise_budget()):
                    break
                budget, extended = Budget(self._work, more), Budget(self._work, more + extended.remaining)
            next(self._streams)
            if self.failures and not has_failed:
                budget, has_failed = Budget(self._work, _take(budget, _MAX_FAILURE_SECONDS)), True
        last_steps = self._cover_in_order()
        while not (self.failures or self._count_covered() or extended.is_spent) and self._uncovered:
            next(last_steps)
        states, was_cut = self._explorer.states, extended.is_spent or not self._streams.has_ended
        pairs = len(self._members) * (len(self._members) + 1) // 2
        return Coverage(self._count_covered(), pairs, len(states), max(map(len, states), default=0), was_cut)

    def _advance(self, seconds: float) -> Stream:
        """In turn, find more states for this long, and run the likeliest preemptions in them."""
        every, few, first, later = slice(None), slice(3), slice(1), slice(1, None)
        kinds = (
            (6, every, partial(self._check_triples, sees_partial_update)),
            (3, every, self._check_events),
            (3, later, partial(self._check_pair, Rank.LIKELY)),
            (3, few, partial(self._check_triples, may_come_between)),
            (2, few, partial(self._check_pair, Rank.POSSIBLE)),
            (1, first, self._check_two_preemptions),
            (1, first, partial(self._check_pair, Rank.UNLIKELY)),
        )
        while True:
            yield from self._explorer.run(Budget(self._work, seconds))
            groups = self._group_new_cases()
            for (weight, cases, check), group in product(kinds, groups):
                self._plan(check, weight, self._spread(check, group, cases))
            yield from Streams(self._work, map(self._cover, groups))
            if self._explorer.has_ended or self.failures:
                return

    def _plan(self, kind: Hashable, weight: int, stream: Stream) -> None:
        """Add a stream to those of its kind, which together have this weight."""
        streams = self._by_kind.setdefault(kind, Streams(self._work))
        if streams.has_ended:
            self._streams.add(streams, weight)
        streams.add(stream)

    @property
    def _is_short(self) -> bool:
        return not self.failures and (self._checker.statistics.is_short or not self._pairs)

    def _count_covered(self) -> int:
        return len(self._pairs.difference(map(frozenset, self._uncovered)))

    def _group_new_cases(self) -> list[_Group]:
        """Return the cases of two calls in the new states. Equal probes in two states give one case."""
        calls, numbers = self._prober.calls, self._prober.client_calls
        keys = [repr(calls[one][1:2]) for one in numbers]  # the first argument is often a key
        seconds = [one for one in numbers if not takes_result(calls[one])]  # client 2 has no result yet
        pairs = [pair for pair in product(numbers, seconds) if self._may_race(*pair)]
        groups: defaultdict[tuple[str, ...], dict[Hashable, list[Case]]] = defaultdict(dict)
        states, seen = list(self._explorer.states.items())[self._grouped_states :], self._seen
        self._grouped_states += len(states)
        for (prefix, probes), (first, second) in product(states, pairs):
            if (one := probes.get(first)) and (other := probes.get(second)) and (one, other) not in seen:
                seen.add((one, other))
                kind = one.behaviour, other.behaviour, keys[first] == keys[second]
                group = groups[calls[first][0], calls[second][0]]
                group.setdefault(kind, []).append(Case(prefix, (first,), (second,)))
        self._work.add_cases(len(states) * len(pairs) // 20)
        if not self._pairs:
            self._pairs = set(map(frozenset, groups))
            self._uncovered = {names: list(group.values()) for names, group in groups.items()}
        # the simplest behaviours come first, and then those that were hardest to reach
        return [[first, *reversed(rest)] for first, *rest in map(dict.values, groups.values())]

    def _may_race(self, first: int, second: int) -> bool:
        """A call may rightly share another's error, so calls with `Raises` meet only their own kind."""
        return is_failing(self._prober.calls[first]) == is_failing(self._prober.calls[second])

    def _name_calls(self, case: Case) -> tuple[str, ...]:
        return tuple(self._prober.calls[calls[0]][0] for calls in (case.first, case.second))

    def _name_pair(self, case: Case) -> frozenset[str]:
        return frozenset(self._name_calls(case))

    def _cover(self, group: _Group) -> Stream:
        """Run the likely preemptions of one case for each pair of behaviours."""
        yield from self._spread(partial(self._check_pair, Rank.LIKELY), group, slice(1))
        self._uncovered.pop(self._name_calls(group[0][0]), None)

    def _cover_in_order(self) -> Stream:
        """Like `_cover`, but finish each case before the next, so that some pair is covered soon."""
        for names, group in list(self._uncovered.items()):
            for alike in group:
                yield from self._check_all(partial(self._check_pair, Rank.LIKELY), alike[:1])
            self._uncovered.pop(names, None)
            yield

    def _spread(self, check: _Check, group: _Group, cases: slice) -> Stream:
        yield from Streams(self._work, (self._check_all(check, alike[cases]) for alike in group))

    def _check_all(self, check: _Check, cases: Sequence[Case]) -> Stream:
        """Check cases with the same behaviours, until their members fail or a case has nothing to run."""
        for case in cases:
            turns = 0
            try:
                for _ in check(case) if self._name_pair(case) not in self.failures else ():
                    turns += 1
                    yield
                    if self._name_pair(case) in self.failures:
                        return
            except CaseFailed as failed:
                smallest = self._shrink(failed, Budget(self._work, _SHRINKING_SECONDS))
                self.failures.setdefault(self._name_pair(smallest.case), smallest.failure)
            except (SetupBlockedError, NondeterminismError):
                if not self._prober.build_program(*case).setup:  # else the state cannot be reached reliably
                    raise
            if not turns:
                return

    def _get_footprints(self, case: Case) -> Iterator[tuple[Footprint, Footprint]]:
        """Yield the footprints of the clients' first calls, unless the state cannot be reached again."""
        second = self._prober.probe(case.prefix, case.second[0])
        if second and (first := self._prober.probe(case.prefix, case.first[0], with_points=True)):
            self._work.add_cases(1 + len(first.footprint.points) // 20)
            yield first.footprint, second.footprint

    def _select(self, case: Case, rank: Rank) -> list[Preemption]:
        return self._order(
            point
            for first, second in self._get_footprints(case)
            for point in first.points
            if rank_preemption(point, second) is rank
        )

    def _order(self, points: Iterable[Point]) -> list[Preemption]:
        """Put the points in rare branches first. Otherwise the order is random, as a race spans several."""
        frequencies = self._prober.frequencies
        ordered = sorted(self._shuffle(list(points)), key=lambda point: frequencies[point.place])
        return [point.preemption for point in ordered]

    def _shuffle(self, items: Sequence[_T]) -> list[_T]:
        return self._random.sample(items, len(items))

    def _take_turns(self, run: Callable[[_T], object], items: Sequence[_T]) -> Stream:
        """Make a run for each item, and yield between turns."""
        for number, item in enumerate(items):
            if number and number % _RUNS_PER_TURN == 0:
                yield
            run(item)

    def _preempt(self, case: Case, preemptions: Sequence[Preemption]) -> Stream:
        if preemptions and max(len(case.first), len(case.second)) <= self._prober.max_calls:
            yield from self._take_turns(Race(case, self._prober, self._checker).run, preemptions)
            yield

    def _check_pair(self, rank: Rank, case: Case) -> Stream:
        """Run the preemptions of a rank."""
        if preemptions := self._select(case, rank):
            race = Race(case, self._prober, self._checker)
            yield from self._take_turns(partial(self._examine, case, race), preemptions)
            if rank is Rank.LIKELY:
                self._uncovered.pop(self._name_calls(case), None)
            yield

    def _check_events(self, case: Case) -> Stream:
        """Run the preemptions by timers, cancellations and the object's own threads and tasks."""
        for first, second in self._get_footprints(case):
            if not (first.is_alone and second.is_alone):
                race = Race(case, self._prober, self._checker)
                known = {point.preemption for point in first.points}
                events = [one for one in race.run().alternatives if one not in known]
                yield from self._take_turns(partial(self._examine, case, race), self._shuffle(events))
                yield

    def _check_triples(self, is_likely: Callable[[Point, Accesses, Accesses], bool], case: Case) -> Stream:
        """Let client 2 make a further call before the preempted one goes on."""
        probes = self._explorer.states[case.prefix]
        for first, second in self._get_footprints(case) if not self.failures else ():
            points = [point for point in first.points if second.may_run_at(point)]
            for third in sorted(self._shuffle(list(probes)), key=case.second.count) if points else ():
                self._work.add_cases(1 + len(points) // 20)
                footprint, accesses = probes[third].footprint, self._prober.accesses[third]
                likely = (one for one in points if is_likely(one, second.total, accesses))
                if self._may_race(case.first[0], third):
                    preemptions = self._order(filter(footprint.may_run_at, likely))
                    yield from self._preempt(case.extend(1, (third,)), preemptions)

    def _check_two_preemptions(self, case: Case) -> Stream:
        for preemption in self._select(case, Rank.LIKELY):
            yield from self._preempt_again(preemption, case)

    def _preempt_again(self, preemption: Preemption, case: Case) -> Stream:
        """After a preemption, deviate once more, usually by switching back to client 1."""
        race = Race(case, self._prober, self._checker)
        schedules = self._shuffle(list(race.run(preemption).extend_schedule()))[:_MAX_SAMPLE]
        yield from self._take_turns(race.check, list(map(Choices, schedules)))
        yield

    def _examine(self, case: Case, race: Race, preemption: Preemption) -> None:
        """Run a preemption, and plan follow-ups if the run is suspicious."""
        run, checks = race.run(preemption, observes=True), list[_Check]()
        if (damage := race.find_damage(run)) is not None and self._is_new(case, damage):
            checks.append(partial(self._expose, damage, run, preemption))
        if (branches := self._prober.find_new_instructions(run.operations)) and self._is_new(case, branches):
            checks += [partial(self._interrupt_longer, preemption), partial(self._preempt_again, preemption)]
        for check in checks:
            self._plan("follow-ups", _FOLLOW_UP_WEIGHT, self._check_all(check, [case]))

    def _is_new(self, case: Case, reason: Hashable) -> bool:
        self._suspicions[key := (self._name_pair(case), reason, len(case.prefix))] += 1
        return self._suspicions[key] <= _MAX_FOLLOW_UPS

    def _expose(
        self, damage: frozenset[Hashable], run: PairChoices, preemption: Preemption, case: Case
    ) -> Stream:
        """Let the client that ends last use the damaged parts, and then also what such a call changes."""
        accesses, numbers = self._prober.accesses, self._prober.client_calls
        users = [one for one in numbers if not damage or not damage.isdisjoint(accesses[one].used)]
        pairs = [pair for pair in product(users, numbers) if accesses[pair[0]].affects(accesses[pair[1]])]
        client = max(run.operations, key=lambda call: call.completed or 0).client
        for calls in [*zip(users), *self._shuffle(pairs)[:_MAX_SAMPLE]]:
            yield from self._preempt(case.extend(client, calls), [preemption])

    def _interrupt_longer(self, preemption: Preemption, case: Case) -> Stream:
        """Let client 2 go on with each call that depends on the pair, beginning with the pair's own."""
        accesses, (first,), (second,) = self._prober.accesses, case.first, case.second
        pair = accesses[first].join(accesses[second])
        for third in dict.fromkeys([first, second, *self._shuffle(self._prober.client_calls)]):
            if pair.conflicts(accesses[third]) and self._may_race(first, third):
                yield from self._preempt(case.extend(1, (third,)), [preemption])

    def _shrink(self, failed: CaseFailed, budget: Budget) -> CaseFailed:
        """Return a failure with fewer calls, or else this one."""
        try:
            smaller = (
                one
                for one in failed.case.list_smaller(self._prober)
                if self._may_race(one.first[0], one.second[0])
            )
            for case, rank in product(smaller, (Rank.LIKELY, Rank.POSSIBLE)):
                with suppress(SetupBlockedError, NondeterminismError):
                    for _ in self._preempt(case, self._select(case, rank)) if not budget.is_spent else ():
                        if budget.is_spent:
                            break
        except CaseFailed as again:
            return self._shrink(again, budget)
        return failed


def _take(budget: Budget, seconds: float) -> float:
    """Return these seconds, but at most a quarter of what remains of a budget."""
    return min(seconds, budget.remaining / 4)
