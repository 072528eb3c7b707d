"""The systematic search: each pair of calls, in each state that a short prefix of calls reaches."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from itertools import product
from statistics import median_low
from typing import Final, NamedTuple, TypeVar

from dscheck.testing.concurrency.budget import Budget
from dscheck.testing.concurrency.execution import Subject
from dscheck.testing.concurrency.operations import CallRecord, MethodCall, Program, are_equivalent
from dscheck.testing.concurrency.pairs import Footprint, PairChoices, ProbeChoices, list_independent
from dscheck.testing.concurrency.program_check import ProgramChecker, ProgramFailed
from dscheck.testing.concurrency.states import Fingerprint, take_fingerprint
from dscheck.testing.concurrency.statistics import Coverage

_T = TypeVar("_T")

_MAX_PREFIX: Final = 2
_PROBE_SHARE: Final = 0.3
"""The part of the budget that may go to finding states."""
_FAILURE_SHARE: Final = 0.25
"""After the first failure, the part of the remaining budget that may go to finding others."""
_MAX_OBSERVED: Final = 6
"""For each pair of methods, the number of unexpected final states that are examined with a third call."""
_ITEM_SECONDS: Final = 1.5e-6
"""The nominal work of one item of a fingerprint."""

Prefix = tuple[int, ...]
"""Calls, by their numbers."""


class _Case(NamedTuple):
    """Two calls in a state. The first is the one that is preempted."""

    prefix: Prefix
    first: int
    second: int


@dataclass(frozen=True)
class _Probe:
    """One call that has run alone in a state."""

    state: Hashable | None
    """The resulting state, or None if the call did not end."""
    is_complete: bool
    """Whether equal values of `state` are certain to be the same state."""
    behaviour: Hashable
    """Roughly the path that it took. Cases with new behaviours come first."""
    footprint: Footprint | None
    is_atomic: bool
    unlocked_steps: int
    """The number of steps before which it held no thread lock."""
    name_count: int
    """The number of known names at the time, on which choices and fingerprints depend."""


class _Run(NamedTuple):
    choices: PairChoices
    operations: list[CallRecord]


class PairSearch:
    """Checks pairs of calls with one preemption, and collects a failure for each pair of methods.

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
        self._keys = [repr(call[1:2]) for call in self._calls]
        """The first argument of each call, which is often a key."""
        self._probes: dict[tuple[Prefix, int], _Probe] = {}
        self._sequential: dict[_Case, _Run] = {}
        self._waits: dict[int, bool] = {}
        """For a call whose first step acquires a lock, whether it waits there while the lock is held."""
        self._observed: Counter[frozenset[str]] = Counter()

    def run(self, budget: Budget) -> Coverage:
        """Search until all cases are checked or the budget is spent."""
        work, numbers = self._subject.work, range(len(self._calls))
        probing = Budget(work, budget.remaining * _PROBE_SHARE)
        prefixes, state_count = self._find_states(probing)
        cases = list(map(_Case._make, product(prefixes, numbers, numbers)))
        usual = median_low(probe.unlocked_steps for probe in self._probes.values())
        # a call that does more without a lock than most others is the likeliest to have a race
        cases.sort(key=lambda case: self._probes[case.prefix, case.first].unlocked_steps <= usual)
        cases = _interleave(cases, self._classify)
        checked: list[_Case] = []
        is_failing = False
        for case in cases:
            if self.failures and not is_failing:
                budget, is_failing = Budget(work, budget.remaining * _FAILURE_SHARE), True
            if budget.is_spent:
                break
            if self._name_pair(case) not in self.failures:
                try:
                    if self._check_case(case, budget):
                        checked.append(case)
                except ProgramFailed as failure:
                    self.failures[self._name_pair(case)] = self._shrink(case, failure)
        names = {call[0] for call in self._calls}
        ordered = {(self._calls[case.first][0], self._calls[case.second][0]) for case in checked}
        return Coverage(
            pairs=len({frozenset(pair) for pair in ordered if pair[::-1] in ordered}),
            all_pairs=len(names) * (len(names) + 1) // 2,
            cases=len(checked),
            all_cases=state_count * len(numbers) ** 2,
            states=state_count,
        )

    def _find_states(self, budget: Budget) -> tuple[list[Prefix], int]:
        """Return a shortest prefix of each state in which all calls have run, and the number of all found."""
        numbers, depth = range(len(self._calls)), min(_MAX_PREFIX, self._max_calls - 1)
        for number in numbers:  # a first run finds the names that the call writes, and the globals it uses
            self._probe((), number)
        self._probes.clear()
        initial = PairChoices(0, None, self._observe)
        self._subject.run_concurrently([], initial)
        seen: Counter[Hashable] = Counter([(initial.final, 0.0)])
        level: list[Prefix] = [()]
        probed: list[Prefix] = []
        found = 1
        while level:
            longer: dict[Prefix, Hashable] = {}
            for prefix in level:
                if prefix and budget.is_spent:
                    break
                for number in numbers:
                    probe = self._probe(prefix, number)
                    if probe.state is None or len(prefix) == depth:
                        continue
                    if not seen[probe.state] or not probe.is_complete:
                        path = tuple(self._calls[one][0] for one in (*prefix, number))
                        longer[*prefix, number] = None if seen[probe.state] else path
                    seen[probe.state] += 1
                probed.append(prefix)
            level = _interleave(longer, longer.__getitem__)
            found += len(level)
        return probed, found

    def _probe(self, prefix: Prefix, number: int) -> _Probe:
        subject, name_count = self._subject, self._subject.scope.name_count
        if (known := self._probes.get((prefix, number))) and known.name_count == name_count:
            return known
        program = [[self._calls[one] for one in (*prefix, number)], []]
        choices = ProbeChoices(len(prefix) + 1, self._observe)
        operations = self._checker.run_alone(program, choices)
        final, last = choices.final, operations[-1]
        states = [*choices.states.values(), *filter(None, [final])]
        is_complete = all(state.is_complete for state in states) and not subject.own_work.total()
        is_alone = final is not None and choices.is_alone and not subject.own_work.total()
        footprint = None
        if final and choices.states and is_alone and is_complete and not subject.has_loop:
            footprint = Footprint(choices.states, final)
        earlier = self._probes.get((prefix[:-1], prefix[-1])) if prefix else None
        state = (final, last.end_time) if final else None
        is_changed = states[0] != final if choices.states else earlier and earlier.state != state
        probe = self._probes[prefix, number] = _Probe(
            state,
            is_complete,
            (last.call[0], len(choices.alternatives), is_changed, _classify_outcome(last)),
            footprint,
            is_atomic=is_alone and not choices.alternatives,
            unlocked_steps=sum(not state.held for state in choices.states.values()),
            name_count=name_count,
        )
        return probe

    def _observe(self, instance: object, locks: list[object]) -> Fingerprint:
        fingerprint = take_fingerprint(instance, locks, self._subject.scope)
        self._subject.work.seconds += len(fingerprint.data) * _ITEM_SECONDS
        return fingerprint

    def _classify(self, case: _Case) -> Hashable:
        first, second = (self._probes[case.prefix, number].behaviour for number in case[1:])
        return first, second, self._keys[case.first] == self._keys[case.second]

    def _name_pair(self, case: _Case) -> frozenset[str]:
        return frozenset(self._calls[number][0] for number in case[1:])

    def _build_program(self, case: _Case) -> list[list[MethodCall]]:
        return [[self._calls[one] for one in (*case.prefix, case.first)], [self._calls[case.second]]]

    def _check_case(self, case: _Case, budget: Budget) -> bool:
        """Run each preemption that may matter, and return whether the budget sufficed."""
        first, second = (self._probe(case.prefix, number) for number in case[1:])
        if first.is_atomic:
            return True
        footprints = (first.footprint, second.footprint) if first.footprint and second.footprint else None

        def list_skipped() -> set[int]:
            waits = self._waits.get(case.second, False)
            return list_independent(*footprints, second_waits=waits) if footprints else set()

        skipped = list_skipped()
        if footprints and skipped >= footprints[0].before.keys():
            return True
        program = self._build_program(case)
        oracle = self._checker.begin(program)
        sequential = self._sequential[case] = self._run(
            program, PairChoices(len(program[0]), None, self._observe)
        )
        self._checker.check_run(program, oracle, *sequential)
        runs: dict[tuple[int, int], _Run] = {}
        for preemption in sequential.choices.alternatives:
            if budget.is_spent:
                return False
            if preemption[0] in skipped:
                continue
            run = self._run(program, PairChoices(len(program[0]), preemption, self._observe))
            self._checker.check_run(program, oracle, *run)
            runs[preemption] = run
            if footprints and case.second not in self._waits:
                self._note_waiting(case.second, footprints[0].before.get(preemption[0]), footprints[1], run)
                skipped = list_skipped()
        self._checker.end(oracle)
        for preemption, run in runs.items():
            self._examine_final_state(case, preemption, run)
        if first.name_count != self._subject.scope.name_count:  # there are new scheduling points
            self._sequential.clear()
            self._waits.clear()
            return self._check_case(case, budget)
        return True

    def _note_waiting(self, number: int, state: Fingerprint | None, footprint: Footprint, run: _Run) -> None:
        """Learn from a run whether a call waits in its first step. Before it, the call has read no state."""
        if state and footprint.first_lock in state.held:
            ends = {call.client: call.completed for call in run.operations}
            is_later = ends[0] is not None and (ends.get(1) or 0) > ends[0]
            self._waits[number] = is_later and run.choices.preempting_choices == 2

    def _run(self, program: Program, choices: PairChoices) -> _Run:
        return _Run(choices, self._subject.run_concurrently(program, choices))

    def _run_sequentially(self, case: _Case) -> _Run:
        if case not in self._sequential:
            choices = PairChoices(len(case.prefix) + 1, None, self._observe)
            self._sequential[case] = self._run(self._build_program(case), choices)
        return self._sequential[case]

    def _examine_final_state(self, case: _Case, preemption: tuple[int, int], run: _Run) -> None:
        """If no sequential order leaves this state with these results, look for a call that shows it."""
        pair, final = self._name_pair(case), run.choices.final
        if final is None or self._observed[pair] >= _MAX_OBSERVED:
            return
        for order, clients in ((case, (0, 1)), (_Case(case.prefix, case.second, case.first), (1, 0))):
            other = self._run_sequentially(order)
            if other.choices.final == final and are_equivalent(
                _list_outcomes(run, (0, 1), len(case.prefix)),
                _list_outcomes(other, clients, len(case.prefix)),
            ):
                return
        client = max(run.operations, key=lambda call: call.completed or 0).client
        if len(self._build_program(case)[client]) >= self._max_calls:
            return
        self._observed[pair] += 1
        for call in self._calls:
            program = self._build_program(case)
            program[client].append(call)
            oracle = self._checker.begin(program)
            choices = PairChoices(len(case.prefix) + 1, preemption)
            self._checker.check_run(program, oracle, *self._run(program, choices))
            self._checker.end(oracle)

    def _shrink(self, case: _Case, failure: ProgramFailed) -> ProgramFailed:
        """Return a failure of the same pair of methods with a shorter prefix, or else this one."""
        self._observed[self._name_pair(case)] = 0
        budget = Budget(self._subject.work, 1.0)
        for position in range(len(case.prefix)):
            shorter = case._replace(prefix=case.prefix[:position] + case.prefix[position + 1 :])
            try:
                self._check_case(shorter, budget)
            except ProgramFailed as smaller:
                return self._shrink(shorter, smaller)
        return failure


def _interleave(items: Iterable[_T], classify: Callable[[_T], Hashable]) -> list[_T]:
    """Return the first item of each class, then the second of each, and so on."""
    counts: Counter[Hashable] = Counter()
    rounds: dict[int, list[_T]] = {}
    for item in items:
        key = classify(item)
        rounds.setdefault(counts[key], []).append(item)
        counts[key] += 1
    return [item for members in rounds.values() for item in members]


def _classify_outcome(call: CallRecord) -> Hashable:
    result = call.result
    is_plain = type(result) in (bool, int, list, tuple, dict, set, str)
    return call.completed is None, type(call.error).__name__, type(result).__name__, is_plain and bool(result)


def _list_outcomes(run: _Run, clients: Sequence[int], prefix_length: int) -> list[object]:
    """Return the outcomes of the pair, in the given order of its clients."""
    pair = [call for call in run.operations if call.client or call.index >= prefix_length]
    return [(call.outcome, call.was_cancelled) for one in clients for call in pair if call.client == one]
