"""Runs single calls in given states, to learn their footprints and the branches that they take.

A *probe* runs one call alone, after a prefix of calls. Calls are identified by their *number*, an index into
`Prober.calls`.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Hashable, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from dscheck.testing.concurrency.clients import SetupBlockedError
from dscheck.testing.concurrency.execution import Subject
from dscheck.testing.concurrency.objects.introspection import is_among
from dscheck.testing.concurrency.objects.operations import (
    PASS_TIME,
    SETTER,
    CallRecord,
    MethodCall,
    ProgramWithSetup,
    takes_result,
)
from dscheck.testing.concurrency.search.fingerprints import Fingerprint, Locks, take_fingerprint
from dscheck.testing.concurrency.search.footprints import Accesses, Footprint, ProbeChoices
from dscheck.testing.concurrency.search.pairs import PairChoices
from dscheck.testing.concurrency.search.program_check import ProgramChecker

Prefix = tuple[int, ...]
"""The calls that lead to a state."""
_Inputs = tuple[tuple[str, ...], bool]
"""The names of parts, and whether the clock is an input too."""


class State(NamedTuple):
    """The object after a prefix."""

    fingerprint: Fingerprint
    time: float

    def project(self, inputs: _Inputs) -> Hashable:
        """Return a value that is equal for states that agree in these inputs."""
        names, has_time = inputs
        return tuple(map(self.fingerprint.parts.get, names)), self.fingerprint.held, has_time and self.time


@dataclass(frozen=True, eq=False)
class Probe:
    """One call that has run alone. It stands for all states that agree in its inputs."""

    footprint: Footprint
    behaviour: int
    """A number that is equal for calls with the same instructions, changed parts and kind of outcome."""
    changes_state: bool
    may_change_hidden_state: bool
    reads_clock: bool
    name_count: int
    """The number of written names that were known. Each new one adds points."""


class Prober:
    """Runs single calls after a prefix, and caches the results.

    Args:
        subject: The object.
        checker: Runs programs.
        calls: The calls that clients make. Prefixes may have further ones.
        max_calls: The maximum number of calls of a client.
    """

    def __init__(
        self, subject: Subject, checker: ProgramChecker, calls: Sequence[MethodCall], max_calls: int
    ) -> None:
        self.calls, self.client_calls, self.max_calls = list(calls), range(len(calls)), max_calls
        self.accesses: defaultdict[int, Accesses] = defaultdict(Accesses)
        """By the number of a call, its inputs, locks and changes in all states."""
        self.frequencies: Counter[Hashable] = Counter()
        """By the place of a point, the number of behaviours that pass it."""
        self._subject, self._checker = subject, checker
        self._behaviours: dict[Hashable, int] = {}
        self._instructions: defaultdict[str, set[Hashable]] = defaultdict(set)
        self._name_count = -1
        self._states: dict[Prefix, State | None] = {}
        self._by_prefix: dict[tuple[Prefix, int], Probe | None] = {}
        self._by_parts: defaultdict[int, dict[_Inputs, dict[Hashable, Probe]]] = defaultdict(dict)
        """The reusable probes: by call, then by their inputs, then by the values of those."""

    def add_calls(self, calls: Sequence[MethodCall]) -> Prefix:
        """Return numbers for more calls."""
        self.calls += calls
        return tuple(range(len(self.calls) - len(calls), len(self.calls)))

    def build_program(
        self, prefix: Prefix, first: Sequence[int] = (), second: Sequence[int] = ()
    ) -> ProgramWithSetup:
        """Return the program in which two clients make calls after a prefix.

        Client 1 makes a short prefix itself, so that it owns the locks and results. A long one is the setup.
        """
        calls, own = [self.calls[one] for one in prefix], [self.calls[one] for one in first]
        room = max(self.max_calls - max(len(own), 1), 0)
        is_whole = len(calls) <= room or not self._checker.allows_setup
        split = 0 if is_whole else len(calls) - (room if any(map(takes_result, own)) else 0)
        split = max([split, *(at + 1 for at, call in enumerate(calls) if call[0] == PASS_TIME)])
        return ProgramWithSetup([calls[split:] + own, [self.calls[one] for one in second]], calls[:split])

    def observe(self, instance: object, locks: Locks) -> Fingerprint:
        """Take a fingerprint, and count that as work."""
        fingerprint = take_fingerprint(instance, locks, self._subject.scope)
        self._subject.work.add_fingerprint(sum(map(len, fingerprint.parts.values())))
        return fingerprint

    def get_state(self, prefix: Prefix) -> State | None:
        """Return the state after a prefix, or None if one of its calls does not end."""
        if self._name_count != len(self._subject.scope.used_names):  # fingerprints have the named globals
            self._name_count = len(self._subject.scope.used_names)
            self._states.clear()
        if prefix not in self._states:
            choices = PairChoices(0, None, self.observe)
            program = self.build_program(prefix)
            try:
                calls = self._subject.run_concurrently(ProgramWithSetup(program[:1], program.setup), choices)
            except SetupBlockedError:
                calls = []
            has_ended = choices.final and all(call.completed is not None for call in calls)
            self._states[prefix] = (
                State(choices.final, choices.clock.now) if choices.final and has_ended else None
            )
        return self._states[prefix]

    def probe(self, prefix: Prefix, number: int, *, with_points: bool = False) -> Probe | None:
        """Return what a call does after a prefix, or None if it cannot begin.

        The points of a cached probe may be out of date, unless `with_points` is set.
        """
        scope, probe = self._subject.scope, self._by_prefix.get((prefix, number))
        if not probe and (state := self.get_state(prefix)):
            known = (table.get(state.project(inputs)) for inputs, table in self._by_parts[number].items())
            probe = next(filter(None, known), None)
        if not probe or (with_points and probe.name_count != len(scope.written_names)):
            name_count = None
            while name_count != (name_count := scope.name_count):  # a first run discovers functions and names
                probe = self._run(prefix, number)
        self._by_prefix[prefix, number] = probe
        return probe

    def find_new_instructions(self, calls: Sequence[CallRecord]) -> frozenset[Hashable]:
        """Return the instructions that calls have executed, but no probe of the same member."""
        known = self._instructions
        return frozenset().union(
            *(one.instructions - known[one.call[0]] for one in calls if one.call[0] in known)
        )

    def _run(self, prefix: Prefix, number: int) -> Probe | None:
        if (state := self.get_state(prefix)) is None:
            return None
        name_count = self._subject.scope.name_count
        program, call, start = self.build_program(prefix, [number]), self.calls[number], state.fingerprint
        choices = ProbeChoices(len(program[0]) - 1, self.observe)
        try:
            calls = self._checker.run_alone(program, choices)
        except SetupBlockedError:
            return None
        if not choices.has_begun or name_count != self._subject.scope.name_count:
            return None
        footprint = choices.build_footprint(
            start, call[0].removesuffix(SETTER), are_tasks=self._subject.are_tasks
        )
        last = next(one for one in reversed(calls) if one.call is call)
        final, total = choices.final or start, footprint.total
        changed = frozenset(final.list_differences(start) | (final.held ^ start.held))
        instructions = frozenset().union(*(one.instructions for one in calls if one.index == last.index))
        behaviour = call[0], instructions, changed, _classify_outcome(last)
        if behaviour not in self._behaviours:
            self.frequencies.update({point.place for point in footprint.points})
        probe = Probe(
            footprint,
            self._behaviours.setdefault(behaviour, len(self._behaviours)),
            changes_state=bool(changed),
            may_change_hidden_state=not total.changed.isdisjoint(final.hidden),
            reads_clock=choices.clock.was_read,
            name_count=len(self._subject.scope.written_names),
        )
        self._instructions[call[0]] |= last.instructions
        self.accesses[number] = self.accesses[number].join(
            Accesses(footprint.inputs.union(lock for lock, _ in footprint.entries), total.changed)
        )
        if total.used.isdisjoint(final.hidden) and not takes_result(call):
            inputs = tuple(sorted(footprint.inputs & {*start.parts, *final.parts})), probe.reads_clock
            self._by_parts[number].setdefault(inputs, {})[state.project(inputs)] = probe
        return probe


def _classify_outcome(call: CallRecord) -> Hashable:
    result = call.result
    is_plain = is_among(type(result), (bool, int, list, tuple, dict, set, str))
    return call.completed is None, type(call.error).__name__, type(result).__name__, is_plain and bool(result)
