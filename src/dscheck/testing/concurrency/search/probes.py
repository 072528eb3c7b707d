"""Runs single calls in given states, to learn what they access and which branches they take.

If `Prober.calls` are `put("a", 0)` and `get("a")`, then `prober.probe((0,), 1)` runs `get("a")` after
`put("a", 0)`.

Probing every call in every state would be slow. So a probe is reused in each state that agrees in the call's
*inputs*: the attributes that it used, the held locks, and the time if it read the clock. If `get` uses only
`items`, one probe serves all states that differ only in `hits`.

The scope learns names while code runs. They add points, and globals to fingerprints, so a new name can make
earlier states and probes out of date.
"""

from collections import Counter, defaultdict
from collections.abc import Hashable, Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple

from dscheck.testing.concurrency.clients import SetupBlockedError
from dscheck.testing.concurrency.execution.concurrent import run_concurrently
from dscheck.testing.concurrency.execution.fingerprints import Fingerprint, Locks, take_fingerprint
from dscheck.testing.concurrency.execution.subject import Subject
from dscheck.testing.concurrency.objects.operations import (
    PASS_TIME,
    SETTER,
    CallRecord,
    MethodCall,
    ProgramWithSetup,
    takes_result,
)
from dscheck.testing.concurrency.search.footprint_recording import ProbeChoices
from dscheck.testing.concurrency.search.footprints import Accesses, Footprint
from dscheck.testing.concurrency.search.pairs import PairChoices
from dscheck.testing.concurrency.search.program_check import ProgramChecker
from dscheck.testing.scheduling.introspection import is_among

Prefix = tuple[int, ...]
_PLAIN_RESULTS: Final = (bool, int, list, tuple, dict, set, str)


class _Inputs(NamedTuple):
    """What a call depends on, besides the held locks."""

    parts: tuple[str, ...]
    reads_clock: bool


class State(NamedTuple):
    fingerprint: Fingerprint
    time: float

    def project(self, inputs: _Inputs) -> Hashable:
        values = tuple(map(self.fingerprint.parts.get, inputs.parts))
        return values, self.fingerprint.held, self.time if inputs.reads_clock else None


@dataclass(frozen=True, eq=False)
class Probe:
    """One call that has run alone. It stands for all states that agree in its inputs."""

    footprint: Footprint
    behaviour: int
    """A number that is equal for equal behaviours."""
    changes_state: bool
    may_change_hidden_state: bool
    reads_clock: bool
    name_count: int
    """The number of attributes that were known to be written. Each new one adds preemption points."""


class Prober:
    """Runs single calls after a prefix, and caches the results. `max_calls` is for each client."""

    def __init__(
        self, subject: Subject, checker: ProgramChecker, calls: Sequence[MethodCall], max_calls: int
    ) -> None:
        self.calls, self.client_calls, self.max_calls = list(calls), range(len(calls)), max_calls
        """`client_calls` has the numbers of the original calls, without those that `add_calls` appends."""
        self.accesses: defaultdict[int, Accesses] = defaultdict(Accesses)
        """By the number of a call, the union of its inputs, locks and changes in all its probes."""
        self.frequencies: Counter[Hashable] = Counter()
        """By the instruction of a point, the number of behaviours that pass it. Rare ones are tried first."""
        self._subject, self._checker = subject, checker
        self._behaviours: dict[Hashable, int] = {}
        self._instructions: defaultdict[str, set[Hashable]] = defaultdict(set)
        """By method, the instructions that its probes have executed."""
        self._name_count = -1
        """The number of `used_names` for which `_states` is valid."""
        self._states: dict[Prefix, State | None] = {}
        self._by_prefix: dict[tuple[Prefix, int], Probe | None] = {}
        self._by_inputs: defaultdict[int, dict[_Inputs, dict[Hashable, Probe]]] = defaultdict(dict)
        """The reusable probes: by call, then by their inputs, then by the values of those."""

    def add_calls(self, calls: Sequence[MethodCall]) -> Prefix:
        self.calls += calls
        return tuple(range(len(self.calls) - len(calls), len(self.calls)))

    def build_program(
        self, prefix: Prefix, first: Sequence[int] = (), second: Sequence[int] = ()
    ) -> ProgramWithSetup:
        """Return the program in which two clients make the calls `first` and `second` after a prefix.

        Client 1 makes a short prefix itself, so that it owns the locks and results. A long one becomes the
        program's setup, which runs before the clients.

        With `max_calls` 3 and `first` [x], client 1 has room for two calls of the prefix:

            prefix                                     setup      client 1
            a, b                                                  a, b, x
            a, b, c                                    a, b, c    x
            a, b, c, if x takes the previous result    a          b, c, x
        """
        prefix_calls, first_calls, second_calls = (
            [self.calls[number] for number in numbers] for numbers in (prefix, first, second)
        )
        room = max(self.max_calls - max(len(first), 1), 0)  # for calls of the prefix in client 1
        if len(prefix) <= room or not self._checker.allows_setup:
            setup_length = 0
        elif any(map(takes_result, first_calls)):  # client 1 needs an earlier result of its own
            setup_length = len(prefix) - room
        else:
            setup_length = len(prefix)
        for position, call in enumerate(prefix_calls):
            if call[0] == PASS_TIME:  # only a setup can move the clock
                setup_length = max(setup_length, position + 1)
        clients = [prefix_calls[setup_length:] + first_calls, second_calls]
        return ProgramWithSetup(clients, prefix_calls[:setup_length])

    def observe(self, instance: object, locks: Locks) -> Fingerprint:
        fingerprint = take_fingerprint(instance, locks, self._subject.scope)
        self._subject.work.add_fingerprint(sum(map(len, fingerprint.parts.values())))
        return fingerprint

    def get_state(self, prefix: Prefix) -> State | None:
        """Return the state after a prefix, or None if one of its calls does not end."""
        if self._name_count != len(self._subject.scope.used_names):  # fingerprints have the named globals
            self._name_count = len(self._subject.scope.used_names)
            self._states.clear()
        if prefix not in self._states:
            choices = PairChoices(observe=self.observe)
            program = self.build_program(prefix)
            try:
                calls = run_concurrently(self._subject, ProgramWithSetup(program[:1], program.setup), choices)
            except SetupBlockedError:
                calls = []
            has_ended = all(call.completed is not None for call in calls)
            self._states[prefix] = (
                State(choices.final, choices.clock.now) if choices.final and has_ended else None
            )
        return self._states[prefix]

    def probe(self, prefix: Prefix, number: int, *, with_points: bool = False) -> Probe | None:
        """Return what a call does after a prefix, or None if it cannot begin.

        It uses the probe of this prefix if there is one, or else that of a state with the same inputs, or
        else runs the call. A cached probe lacks the points of names that were later seen to be written. With
        `with_points`, such a probe is run again.
        """
        scope, probe = self._subject.scope, self._by_prefix.get((prefix, number))
        if not probe and (state := self.get_state(prefix)):
            known = (table.get(state.project(inputs)) for inputs, table in self._by_inputs[number].items())
            probe = next(filter(None, known), None)
        if not probe or (with_points and probe.name_count != len(scope.written_names)):
            name_count = None
            while name_count != scope.name_count:  # repeat until a run discovers no more functions and names
                name_count = scope.name_count
                probe = self._run(prefix, number)
        self._by_prefix[prefix, number] = probe
        return probe

    def find_new_instructions(self, calls: Sequence[CallRecord]) -> frozenset[Hashable]:
        """Return the instructions that these calls executed, but that no probe of the same method has.

        A method that was never probed is skipped.
        """
        known = self._instructions
        return frozenset().union(
            *(call.instructions - known[call.member] for call in calls if call.member in known)
        )

    def _run(self, prefix: Prefix, number: int) -> Probe | None:
        """Probe a call. Return None if it cannot begin, or if the run has discovered new names."""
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
        last = next(record for record in reversed(calls) if record.call is call)
        final, total = choices.final or start, footprint.total
        changed = frozenset(final.list_differences(start) | (final.held ^ start.held))
        instructions = frozenset().union(
            *(record.instructions for record in calls if record.index == last.index)
        )
        behaviour = call[0], instructions, changed, _classify_outcome(last)
        if behaviour not in self._behaviours:
            self.frequencies.update({point.instruction for point in footprint.points})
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
            Accesses(footprint.inputs.union(lock for lock, _ in footprint.acquisitions), total.changed)
        )
        # The probe can be reused in other states if fingerprints show all of its inputs. They show neither
        # hidden parts, nor the result of the previous call, which a call may take as an argument.
        if total.used.isdisjoint(final.hidden) and not takes_result(call):
            parts = tuple(sorted(footprint.inputs & {*start.parts, *final.parts}))
            inputs = _Inputs(parts, probe.reads_clock)
            self._by_inputs[number].setdefault(inputs, {})[state.project(inputs)] = probe
        return probe


def _classify_outcome(call: CallRecord) -> Hashable:
    result = call.result
    is_plain = is_among(type(result), _PLAIN_RESULTS)
    return call.completed is None, type(call.error).__name__, type(result).__name__, is_plain and bool(result)
