"""The systematic search: each pair of calls, in each state that a short prefix of calls reaches.

A *case* is such a pair in such a state. Its first call is preempted once, at each point in turn, and the
second call runs there. Calls are identified by their index in `PairSearch._calls`.

The budget rarely suffices for all preemptions. So each call is first run alone (`probes`), its preemptions
are ranked by how likely they are to fail (`footprints`), and the likeliest run first.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Hashable, Mapping, Sequence
from enum import Enum, auto
from itertools import groupby, product
from operator import itemgetter
from typing import Final, NamedTuple

from dscheck.testing.concurrency.budget import Budget
from dscheck.testing.concurrency.execution import Subject
from dscheck.testing.concurrency.objects.operations import CallRecord, MethodCall, Program, takes_result
from dscheck.testing.concurrency.objects.snapshots import are_equivalent
from dscheck.testing.concurrency.search.footprints import (
    Footprint,
    Rank,
    find_partial_updates,
    overlaps,
    rank_preemptions,
)
from dscheck.testing.concurrency.search.pairs import PairChoices
from dscheck.testing.concurrency.search.probes import Prefix, Probe, Prober, interleave
from dscheck.testing.concurrency.search.program_check import ProgramChecker, ProgramFailed
from dscheck.testing.concurrency.search.statistics import Coverage

_MAX_PREFIX: Final = 2
_PROBE_SHARE: Final = 0.35
"""The part of the budget that may go to finding states."""
_FAILURE_SHARE: Final = 0.25
"""After the first failure, the part of the remaining budget that may go to finding others."""
_MAX_OBSERVED: Final = 6
"""For each pair of methods, the number of unexpected final states that are examined with a third call."""
_DELAYS: Final = {Rank.CONFLICTING: 1, Rank.SIMILAR: 4, Rank.UNLOCKED: 8, Rank.LOCKED: 16}
"""Tasks run in rounds. The n-th case of a class runs the preemptions of a rank in round n * delay."""
_TRIPLE_DELAY: Final = 6
"""The delay of the tasks that add any third call (`_Sequel.ANY`)."""
_UNCHECKED: Final = -1
"""Below every rank."""


class _Case(NamedTuple):
    """Two calls in a state. The first is the one that is preempted."""

    prefix: Prefix
    first: int
    second: int


class _Sequel(Enum):
    """The further call that the second client makes before the first goes on."""

    READ = auto()
    """A call that may read a part which the preempted call has yet to update."""
    ANY = auto()
    """Any call that conflicts with the preempted call."""


class _Task(NamedTuple):
    """The preemptions of a case, up to a rank."""

    case: _Case
    rank: Rank
    is_required: bool = False
    """Whether this task must run before its pair of methods counts as covered."""
    sequel: _Sequel | None = None


class _Run(NamedTuple):
    choices: PairChoices
    operations: list[CallRecord]


class PairSearch:
    """Checks pairs of calls with one preemption, and collects a failure for each pair of methods.

    Cases whose calls behave alike form a *class*. The classes take turns, so that each is checked early.

    Args:
        subject: The object.
        checker: Runs and checks programs.
        calls: A few calls of each member, the simplest first.
        max_calls: The maximum number of calls of a client.
    """

    def __init__(
        self,
        subject: Subject,
        checker: ProgramChecker,
        calls: Mapping[str, Sequence[MethodCall]],
        max_calls: int,
    ) -> None:
        self.failures: dict[frozenset[str], ProgramFailed] = {}
        self._subject, self._checker, self._max_calls = subject, checker, max_calls
        self._calls = [call for examples in calls.values() for call in examples]
        self._prober = Prober(subject, checker, self._calls)
        self._ranks: dict[tuple[int, int, bool], list[Rank]] = {}
        self._waits: dict[int, bool] = {}
        """By `Probe.behaviour`: whether the call waits for its first lock if another client holds it."""
        self._checked: dict[_Case, Rank] = {}
        """The rank up to which the preemptions of a case have run."""
        self._sequential: dict[_Case, _Run] = {}
        self._observed: defaultdict[frozenset[str], set[Hashable]] = defaultdict(set)

    def run(self, budget: Budget) -> Coverage:
        """Search until all cases are checked or the budget is spent."""
        work, depth = self._subject.work, min(_MAX_PREFIX, self._max_calls - 1)
        probes, state_count = self._prober.find_states(depth, Budget(work, budget.remaining * _PROBE_SHARE))
        cases = self._list_cases(probes)
        work.add_cases(len(cases))
        tasks, name_count = self._plan(cases), self._subject.scope.name_count
        is_failing = False
        for case, rank, _, sequel in tasks:
            if self.failures and not is_failing:
                budget, is_failing = Budget(work, budget.remaining * _FAILURE_SHARE), True
            is_current = name_count == self._subject.scope.name_count
            if not self._needs_runs(*cases[case], _UNCHECKED, Rank.LOCKED) and (
                is_current or budget.is_spent
            ):
                self._checked[case] = Rank.LOCKED
            elif not budget.is_spent and self._name_pair(case) not in self.failures:
                try:
                    if sequel is None:
                        self._check_case(case, rank, budget)
                    elif not self.failures:  # they would mostly repeat the failure with one more call
                        self._check_triples(case, sequel, budget)
                except ProgramFailed as failure:
                    self.failures[self._name_pair(case)] = self._shrink(case, failure)
        return self._measure(tasks, len(cases), len(probes), state_count)

    def _measure(self, tasks: Sequence[_Task], cases: int, states: int, all_states: int) -> Coverage:
        names = {call[0] for call in self._calls}
        required = (task for task in tasks if task.is_required)
        missed = {
            self._name_pair(one.case)
            for one in required
            if self._checked.get(one.case, _UNCHECKED) < one.rank
        }
        return Coverage(
            pairs=len(set(map(self._name_pair, self._checked)) - missed),
            all_pairs=len(names) * (len(names) + 1) // 2,
            cases=sum(rank is Rank.LOCKED for rank in self._checked.values()),
            all_cases=cases,
            states=states,
            all_states=all_states,
        )

    def _list_cases(self, probes: Mapping[Prefix, Sequence[Probe]]) -> dict[_Case, tuple[Probe, Probe]]:
        """Return the cases, each with the probes of its two calls.

        States that differ only in parts which neither call uses share their probes, and so give one case.
        """
        cases: dict[tuple[Probe, Probe], _Case] = {}
        numbers = range(len(self._calls))
        seconds = [one for one in numbers if not takes_result(self._calls[one])]  # client 2 has no result yet
        for prefix, row in probes.items():
            for first, second in product(numbers, seconds):
                if (pair := (row[first], row[second])) not in cases:
                    cases[pair] = _Case(prefix, first, second)
        return {case: pair for pair, case in cases.items()}

    def _plan(self, cases: Mapping[_Case, tuple[Probe, Probe]]) -> list[_Task]:
        """Return the tasks, those that are likeliest to fail first."""
        keys = [repr(call[1:2]) for call in self._calls]  # the first argument is often a key
        counts: Counter[Hashable] = Counter()
        rounds: defaultdict[int, list[_Task]] = defaultdict(list)
        for case, (first, second) in cases.items():
            kind = first.behaviour, second.behaviour, keys[case.first] == keys[case.second]
            counts[kind] += 1
            ranks = sorted({*self._rank(first, second), Rank.LOCKED} - {Rank.INDEPENDENT})
            for rank in ranks:
                is_required = counts[kind] == 1 and rank is ranks[0]
                rounds[counts[kind] * _DELAYS[rank]].append(_Task(case, rank, is_required))
            if ranks[0] is Rank.CONFLICTING and self._max_calls > 1:
                if overlaps(first.footprint.end.changed, self._prober.list_reads(case.second)):
                    rounds[counts[kind]].append(_Task(case, ranks[0], sequel=_Sequel.READ))
                if len(case.prefix) < _MAX_PREFIX:
                    rounds[counts[kind] * _TRIPLE_DELAY].append(_Task(case, ranks[0], sequel=_Sequel.ANY))

        def classify_roughly(task: _Task) -> Hashable:
            first, second = cases[task.case]
            return first.behaviour, second.footprint.end.changed, task.sequel

        return [task for _, tasks in sorted(rounds.items()) for task in interleave(tasks, classify_roughly)]

    def _needs_runs(self, first: Probe, second: Probe, done: int, limit: Rank) -> bool:
        """Return whether a case may have a preemption with a rank above `done`, up to `limit`."""
        return not first.footprint.is_alone or any(done < rank <= limit for rank in self._rank(first, second))

    def _rank(self, first: Probe, second: Probe) -> list[Rank]:
        key = first.behaviour, second.behaviour, self._waits.get(second.behaviour, False)
        if key not in self._ranks:
            self._ranks[key] = rank_preemptions(first.footprint, second.footprint, second_waits=key[2])
        return self._ranks[key]

    def _name_pair(self, case: _Case) -> frozenset[str]:
        return frozenset((self._calls[case.first][0], self._calls[case.second][0]))

    def _build_program(self, case: _Case) -> list[list[MethodCall]]:
        return [[self._calls[one] for one in (*case.prefix, case.first)], [self._calls[case.second]]]

    def _check_case(self, case: _Case, limit: Rank, budget: Budget) -> None:
        """Run the preemptions up to a rank, and note that in `_checked` if the budget suffices."""
        done, name_count = self._checked.get(case, _UNCHECKED), self._subject.scope.name_count
        first, second = (self._prober.probe(case.prefix, number) for number in case[1:])
        if self._needs_runs(first, second, done, limit):
            program = self._build_program(case)
            oracle = self._checker.begin(program)
            sequential = self._run_sequentially(case)
            if done == _UNCHECKED:
                self._checker.check_run(program, oracle, *sequential)
            runs: dict[tuple[int, int], _Run] = {}
            for point, preemption in _number_preemptions(sequential):
                ranks = self._rank(first, second)  # it changes once a call is known to wait
                if not done < (ranks[point] if point < len(ranks) else Rank.UNLOCKED) <= limit:
                    continue
                if budget.is_spent:
                    return
                run = self._run(program, PairChoices(len(program[0]), preemption, self._prober.observe))
                self._checker.check_run(program, oracle, *run)
                runs[preemption] = run
                self._note_waiting(first.footprint, point, second, run, sequential)
            self._checker.end(oracle)
            for preemption, run in runs.items():
                self._examine_final_state(case, preemption, run)
        if name_count == self._subject.scope.name_count:
            self._checked[case] = max(limit, self._checked.get(case, limit))
        else:  # there are new scheduling points
            self._sequential.clear()
            self._checked.pop(case, None)
            self._check_case(case, limit, budget)

    def _note_waiting(self, first: Footprint, point: int, second: Probe, run: _Run, sequential: _Run) -> None:
        """Learn whether the second call just waits if the first holds its lock, and store that in `_waits`.

        If it does, the run equals a sequential one, so other preemptions under that lock can be skipped.
        """
        entry = second.footprint.entry
        if not entry or second.behaviour in self._waits or not first.is_exact or first.hands_over:
            return
        # the later points are choices inside the second call, such as an early timeout
        is_held = point < len(first.points) and entry.lock in first.points[point].locks & first.acquired
        if is_held and not overlaps(first.end.changed, entry.used):
            ends = {call.client: call.completed for call in run.operations}
            self._waits[second.behaviour] = (
                ends[0] is not None
                and (ends.get(1) or 0) > ends[0]
                and run.choices.preempting_choices == entry.choices + 1
                and run.choices.final == sequential.choices.final
            )

    def _run(self, program: Program, choices: PairChoices) -> _Run:
        return _Run(choices, self._subject.run_concurrently(program, choices))

    def _run_sequentially(self, case: _Case) -> _Run:
        if case not in self._sequential:
            choices = PairChoices(len(case.prefix) + 1, None, self._prober.observe)
            self._sequential[case] = self._run(self._build_program(case), choices)
        return self._sequential[case]

    def _examine_final_state(self, case: _Case, preemption: tuple[int, int], run: _Run) -> None:
        """If no sequential order has the run's results and final state, try a third call to expose that."""
        observed, final = self._observed[self._name_pair(case)], run.choices.final
        if final is None or len(observed) >= _MAX_OBSERVED or final.key in observed:
            return
        unexpected: set[str] = set()
        for order, clients in ((case, (0, 1)), (_Case(case.prefix, case.second, case.first), (1, 0))):
            other = self._run_sequentially(order)
            if (expected := other.choices.final) and are_equivalent(
                _list_outcomes(run, (0, 1), len(case.prefix)),
                _list_outcomes(other, clients, len(case.prefix)),
            ):
                if expected.key == final.key:
                    return
                unexpected |= final.list_differences(expected)
                unexpected.update(name for name, _ in final.held ^ expected.held)
        client = max(run.operations, key=lambda call: call.completed or 0).client
        if len(self._build_program(case)[client]) >= self._max_calls:
            return
        observed.add(final.key)
        for number, call in enumerate(self._calls):
            if not unexpected or overlaps(unexpected, self._prober.used_names[number]):
                self._check_extended(case, client, call, [preemption])

    def _check_triples(self, case: _Case, sequel: _Sequel, budget: Budget) -> None:
        """Run the conflicting preemptions with each further call of client 2 that depends on the first."""
        first, second = (self._prober.probe(case.prefix, number) for number in case[1:])
        conflicting = {point for point, rank in enumerate(self._rank(first, second)) if rank <= Rank.SIMILAR}
        end, prober = first.footprint.end, self._prober
        for number, call in enumerate(self._calls):
            if sequel is _Sequel.READ:
                reads = prober.list_reads(case.second), prober.list_reads(number)
                points = conflicting & find_partial_updates(first.footprint, *reads)
            else:
                writes = overlaps(prober.changed_names[number], end.used)
                points = conflicting if writes or overlaps(end.changed, prober.used_names[number]) else set()
            if points and not budget.is_spent:
                preemptions = _number_preemptions(self._run_sequentially(case))
                try:
                    self._check_extended(
                        case, 1, call, [one for point, one in preemptions if point in points]
                    )
                except ProgramFailed:
                    if self._fails_as_pair(case._replace(second=number)):
                        return
                    raise

    def _fails_as_pair(self, case: _Case) -> bool:
        """Check a case out of turn, and note its failure."""
        try:
            self._check_case(case, Rank.LOCKED, Budget(self._subject.work, 1.0))
        except ProgramFailed as failure:
            self.failures[self._name_pair(case)] = self._shrink(case, failure)
            return True
        return False

    def _check_extended(
        self, case: _Case, client: int, call: MethodCall, preemptions: Sequence[tuple[int, int]]
    ) -> None:
        """Check a case in which a client makes one more call."""
        program = self._build_program(case)
        program[client].append(call)
        oracle = self._checker.begin(program)
        for preemption in preemptions:
            choices = PairChoices(len(case.prefix) + 1, preemption)
            self._checker.check_run(program, oracle, *self._run(program, choices))
        self._checker.end(oracle)

    def _shrink(self, case: _Case, failure: ProgramFailed) -> ProgramFailed:
        """Return a failure of the same pair of methods with a shorter prefix, or else this one."""
        self._observed[self._name_pair(case)].clear()
        budget = Budget(self._subject.work, 1.0)
        for position in range(len(case.prefix)):
            shorter = case._replace(prefix=case.prefix[:position] + case.prefix[position + 1 :])
            self._checked.pop(shorter, None)
            try:
                self._check_case(shorter, Rank.LOCKED, budget)
            except ProgramFailed as smaller:
                return self._shrink(shorter, smaller)
        return failure


def _number_preemptions(sequential: _Run) -> list[tuple[int, tuple[int, int]]]:
    """Return the preemptions that a run allows, each with the number of its point."""
    groups = groupby(sequential.choices.alternatives, key=itemgetter(0))
    return [(point, preemption) for point, (_, group) in enumerate(groups) for preemption in group]


def _list_outcomes(run: _Run, clients: Sequence[int], prefix_length: int) -> list[object]:
    """Return the outcomes of the pair, in the given order of its clients."""
    pair = [call for call in run.operations if call.client or call.index >= prefix_length]
    return [(call.outcome, call.was_cancelled) for one in clients for call in pair if call.client == one]
