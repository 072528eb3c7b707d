"""The systematic search: races of two or three calls, in each state that `exploration` has found.

For a cache, a case might be:

    prefix (the state)   put("a", 0)
    client 1             get("a"), preempted between `if key in self.items` and `self.items[key]`
    client 2             clear(), which runs at that point

The probes of its calls show which preemptions are likely to fail. Cases whose calls have the same behaviours,
such as "hit" or "miss", are probably redundant, so most kinds of race try only the first few of them.

The budget is shared first among the kinds of race, then equally among the pairs of methods, and then among
their behaviours. A pair of methods is covered once the likely preemptions of one of its cases have run.
"""

from collections import defaultdict
from collections.abc import Callable, Hashable, Sequence
from functools import partial
from itertools import product
from typing import Final, NamedTuple

from dscheck.testing.concurrency.execution.subject import Subject
from dscheck.testing.concurrency.objects.operations import takes_result
from dscheck.testing.concurrency.search.exploration import Explorer
from dscheck.testing.concurrency.search.findings import Finding
from dscheck.testing.concurrency.search.footprints import (
    Rank,
    may_come_between,
    sees_partial_update,
)
from dscheck.testing.concurrency.search.probes import Probe, Prober
from dscheck.testing.concurrency.search.program_check import ProgramChecker
from dscheck.testing.concurrency.search.programs import CallStrategies
from dscheck.testing.concurrency.search.race_kinds import ITEMS_PER_CASE, Check, Racer
from dscheck.testing.concurrency.search.races import Case
from dscheck.testing.concurrency.search.statistics import Coverage
from dscheck.testing.concurrency.search.streams import Stream, Streams
from dscheck.testing.scheduling.budget import Budget

_Group = list[list[Case]]
"""The cases of two methods, in lists of those whose calls have the same behaviours."""

_MAX_EXPLORATION_SECONDS: Final = 3.5
"""The work of finding states before they are raced."""
_SHRINKING_SECONDS: Final = 1.0
_MAIN_WEIGHT: Final = 10
"""The weight of finding states and covering pairs, relative to those of the other kinds of race."""
_FOLLOW_UP_WEIGHT: Final = 6


class _Kind(NamedTuple):
    weight: int
    cases: slice
    """Which of the cases with the same behaviours it tries."""
    check: Check


class PairSearch:
    """Races the calls of `members`. `max_calls` limits the calls of one client."""

    def __init__(
        self,
        subject: Subject,
        checker: ProgramChecker,
        strategies: CallStrategies,
        members: Sequence[str],
        max_calls: int,
    ) -> None:
        calls = [call for name in members for call in strategies.list_examples(name)]
        self._work, self._checker, self._members = subject.work, checker, members
        self._strategies = strategies
        self._prober = Prober(subject, checker, calls, max_calls)
        self._explorer = Explorer(subject, checker, self._prober, strategies)
        self._racer = Racer(
            self._work,
            checker,
            self._prober,
            self._explorer,
            on_covered=self._mark_covered,
            add_follow_up=partial(self._add_stream, "follow-ups", _FOLLOW_UP_WEIGHT),
        )
        self._streams = Streams(self._work)
        self._streams_by_kind: dict[Hashable, Streams] = {}
        self._seen: set[tuple[Probe, Probe]] = set()
        self._grouped_states = 0
        """The number of the explorer's states whose cases have been listed."""
        self._uncovered: dict[tuple[str, ...], _Group] = {}
        """The ordered pairs of methods whose likely preemptions have run in no case, with their cases."""
        self._pairs: set[frozenset[str]] = set()

    def run(
        self,
        budget: Budget,
        extended: Budget,
        raise_budget: Callable[[], float],
        prolong: Callable[[], float],
    ) -> Coverage:
        """Search until `budget` is spent, then cover the remaining pairs, and return how far the search got.

        Args:
            budget: The usual budget.
            extended: A larger one, which applies as long as too little has run, or a pair is uncovered.
            raise_budget: Called if the budget ends with most pairs uncovered. Returns further seconds, or 0.
            prolong: Called if `extended` ends with any pair uncovered. Returns further seconds, or 0.
        """
        self._explorer.begin(extended)
        self._streams.add(self._advance(_cap_seconds(budget, _MAX_EXPLORATION_SECONDS)), _MAIN_WEIGHT)
        while not self._streams.has_ended:
            if (extended if self._is_short else budget).is_spent:
                is_behind = 2 * self._count_covered() < len(self._pairs)
                more = raise_budget() if is_behind and not self._is_short else 0.0
                if not more:
                    break
                budget, extended = Budget(self._work, more), Budget(self._work, more + extended.remaining)
            next(self._streams)
        was_cut = extended.is_spent or not self._streams.has_ended
        last_steps = self._cover_in_order()
        self._advance_until_covered(last_steps, extended)
        if self._uncovered and (more := prolong()):
            self._advance_until_covered(last_steps, Budget(self._work, more))
        states, covered = self._explorer.states, self._count_covered()
        return Coverage(
            pairs=covered,
            uncovered=len(self._pairs) - covered,
            all_pairs=len(self._members) * (len(self._members) + 1) // 2,
            states=len(states),
            longest_prefix=max(map(len, states), default=0),
            was_cut=was_cut,
        )

    def _advance_until_covered(self, steps: Stream, budget: Budget) -> None:
        while self._uncovered and not budget.is_spent:
            next(steps)

    def shrink(self, finding: Finding, budget: Budget) -> None:
        if isinstance(finding.origin, Case):
            self._racer.shrink(finding.origin, Budget(self._work, min(budget.remaining, _SHRINKING_SECONDS)))

    def _advance(self, seconds: float) -> Stream:
        """In turn, find states for `seconds`, cover the pairs of methods in them, and add the other races."""
        kinds = self._list_kinds()
        while True:
            yield from self._explorer.run(Budget(self._work, seconds))
            self._strategies.require_results(self._checker.statistics.producers)
            groups = self._group_new_cases()
            for kind, group in product(kinds, groups):
                self._add_stream(kind.check, kind.weight, self._spread(kind.check, group, kind.cases))
            yield from Streams(self._work, map(self._cover, groups))
            if self._explorer.has_ended:
                return

    def _list_kinds(self) -> list[_Kind]:
        """Return all races but the likely preemptions of the first case, which `_cover` runs."""
        every, few, first, later = slice(None), slice(3), slice(1), slice(1, None)
        racer = self._racer
        return [
            _Kind(6, every, partial(racer.check_triples, sees_partial_update)),
            _Kind(3, every, racer.check_events),
            _Kind(3, later, partial(racer.check_pair, Rank.LIKELY)),
            _Kind(3, few, partial(racer.check_triples, may_come_between)),
            _Kind(2, few, partial(racer.check_pair, Rank.POSSIBLE)),
            _Kind(1, first, racer.check_two_preemptions),
            _Kind(1, first, partial(racer.check_pair, Rank.UNLIKELY)),
        ]

    def _add_stream(self, kind: Hashable, weight: int, stream: Stream) -> None:
        streams = self._streams_by_kind.setdefault(kind, Streams(self._work))
        # `_streams` drops a stream that has ended. So an empty `streams` is not in it, whether new or used
        # up.
        if streams.has_ended:
            self._streams.add(streams, weight)
        streams.add(stream)

    @property
    def _is_short(self) -> bool:
        return self._checker.statistics.is_short or not self._pairs

    def _mark_covered(self, names: tuple[str, ...]) -> None:
        self._uncovered.pop(names, None)

    def _count_covered(self) -> int:
        return len(self._pairs.difference(map(frozenset, self._uncovered)))

    def _group_new_cases(self) -> list[_Group]:
        """Return the cases of two calls in the new states. Equal probes in two states give one case."""
        calls, numbers = self._prober.calls, self._prober.client_calls
        keys = [repr(calls[number][1:2]) for number in numbers]  # the first argument is often a key
        # Client 2 has made no earlier call, so it has no result to pass as an argument.
        second_calls = [number for number in numbers if not takes_result(calls[number])]
        pairs = [pair for pair in product(numbers, second_calls) if self._racer.may_race(*pair)]
        groups: defaultdict[tuple[str, ...], dict[Hashable, list[Case]]] = defaultdict(dict)
        states, seen = list(self._explorer.states.items())[self._grouped_states :], self._seen
        self._grouped_states += len(states)
        for (prefix, probes), (first, second) in product(states, pairs):
            first_probe, second_probe = probes.get(first), probes.get(second)
            if first_probe and second_probe and (first_probe, second_probe) not in seen:
                seen.add((first_probe, second_probe))
                behaviours = first_probe.behaviour, second_probe.behaviour, keys[first] == keys[second]
                group = groups[calls[first][0], calls[second][0]]
                group.setdefault(behaviours, []).append(Case(prefix, (first,), (second,)))
        self._work.add_cases(len(states) * len(pairs) // ITEMS_PER_CASE)
        # The first states that have cases determine the pairs to be covered.
        if not self._pairs:
            self._pairs = set(map(frozenset, groups))
            self._uncovered = {names: list(group.values()) for names, group in groups.items()}
        # The states are in the order of their discovery. So the behaviours of the earliest state come first,
        # and then the others from the last one found, which was the hardest to reach.
        return [[first, *reversed(rest)] for first, *rest in map(dict.values, groups.values())]

    def _cover(self, group: _Group) -> Stream:
        yield from self._spread(partial(self._racer.check_pair, Rank.LIKELY), group, slice(1))
        self._mark_covered(self._racer.name_calls(group[0][0]))

    def _cover_in_order(self) -> Stream:
        """Like `_cover`, but finish each case before the next, and try no further case of a covered pair."""
        for names, group in list(self._uncovered.items()):
            for alike in group:
                if names not in self._uncovered:
                    break
                yield from self._racer.check_all(partial(self._racer.check_pair, Rank.LIKELY), alike[:1])
            self._mark_covered(names)
            yield

    def _spread(self, check: Check, group: _Group, cases: slice) -> Stream:
        yield from Streams(self._work, (self._racer.check_all(check, alike[cases]) for alike in group))


def _cap_seconds(budget: Budget, seconds: float) -> float:
    return min(seconds, budget.remaining / 4)
