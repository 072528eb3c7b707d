"""Finds the states that a few calls reach, and the footprint of each call in each of them.

A *probe* runs one call alone, after a prefix of calls. `footprints` defines footprints and parts.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Iterable, Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple, TypeVar

from dscheck.testing.concurrency.budget import Budget
from dscheck.testing.concurrency.execution import Subject
from dscheck.testing.concurrency.objects.introspection import is_among
from dscheck.testing.concurrency.objects.operations import SETTER, CallRecord, MethodCall, takes_result
from dscheck.testing.concurrency.search.footprints import EVERYTHING, Footprint, ProbeChoices
from dscheck.testing.concurrency.search.pairs import PairChoices
from dscheck.testing.concurrency.search.program_check import ProgramChecker
from dscheck.testing.concurrency.search.states import Fingerprint, Locks, take_fingerprint

_T = TypeVar("_T")

Prefix = tuple[int, ...]
"""The calls that lead to a state. A call's *number* is its index in the prober's list of calls."""
_NO_STATE: Final = Fingerprint({}, frozenset(), frozenset(), is_complete=False)


class _State(NamedTuple):
    fingerprint: Fingerprint
    time: float

    def project(self, names: Iterable[str]) -> Hashable:
        """Return a value that is equal for states that agree in these parts."""
        return tuple(map(self.fingerprint.parts.get, names)), self.fingerprint.held, self.time


@dataclass(frozen=True, eq=False)
class Probe:
    """One call that has run alone. It stands for all states that agree in the parts which it used."""

    footprint: Footprint
    behaviour: int
    """A number that is equal for probes with the same footprint and the same kind of outcome."""
    after: _State | None
    """The resulting state, or None if the call did not end."""
    is_complete: bool
    """Whether equal fingerprints are certain to be the same state."""


class Prober:
    """Runs single calls after a prefix, and caches the results until more is known about the code."""

    def __init__(self, subject: Subject, checker: ProgramChecker, calls: Sequence[MethodCall]) -> None:
        self.used_names: defaultdict[int, set[str]] = defaultdict(set)
        """By the number of a call, the parts that it has used in any state."""
        self.changed_names: defaultdict[int, set[str]] = defaultdict(set)
        self._reported_names: defaultdict[int, set[str]] = defaultdict(set)
        """The visible parts that it has used when it returned something other than None."""
        self._subject, self._checker, self._calls = subject, checker, calls
        self._paths: dict[object, int] = {}
        self._behaviours: dict[Hashable, int] = {}
        self._name_count = -1
        self._states: dict[Prefix, _State] = {}
        self._by_prefix: dict[tuple[Prefix, int], Probe] = {}
        self._by_parts: defaultdict[int, dict[tuple[str, ...], dict[Hashable, Probe]]] = defaultdict(dict)
        """The reusable probes: by call, then by the names of the parts used, then by their contents."""

    def observe(self, instance: object, locks: Locks) -> Fingerprint:
        """Take a fingerprint, and count that as work."""
        fingerprint = take_fingerprint(instance, locks, self._subject.scope)
        self._subject.work.add_fingerprint(sum(map(len, fingerprint.parts.values())))
        return fingerprint

    def list_reads(self, number: int) -> set[str]:
        """Return the parts that a call may show in its result, and has never changed."""
        return self._reported_names[number] - self.changed_names[number]

    def find_states(self, depth: int, budget: Budget) -> tuple[dict[Prefix, list[Probe]], int]:
        """Return the probes of all calls after a shortest prefix of each state, and the number of states.

        The budget may end before all states are probed.
        """
        for number in range(len(self._calls)):  # a first run finds the names that the call uses and writes
            self._subject.run_concurrently([[self._calls[number]]], PairChoices(1), is_discovering=True)
        while True:
            name_count = self._subject.scope.name_count
            found = self._search(depth, budget)
            if name_count == self._subject.scope.name_count or budget.is_spent:
                return found

    def _search(self, depth: int, budget: Budget) -> tuple[dict[Prefix, list[Probe]], int]:
        initial = self._get_state(())
        seen: set[Hashable] = {(initial.fingerprint.key, initial.time)}
        probed: dict[Prefix, list[Probe]] = {}
        level: list[Prefix] = [()]
        lookalikes: list[Prefix] = []  # their fingerprint is known, but hidden state may differ; tried last
        found = 1
        while level:
            longer: list[Prefix] = []
            for prefix in level:
                if prefix and budget.is_spent:
                    break
                probed[prefix] = [self.probe(prefix, number) for number in range(len(self._calls))]
                for number, probe in enumerate(probed[prefix] if len(prefix) < depth else ()):
                    state = self._apply(prefix, probe)
                    if state is not None and (state not in seen or not probe.is_complete):
                        (lookalikes if state in seen else longer).append((*prefix, number))
                        seen.add(state)
                        found += 1
            if not longer:
                longer, lookalikes = lookalikes, []
            level = interleave(longer, lambda prefix: tuple(self._calls[one][0] for one in prefix))
        return probed, found

    def probe(self, prefix: Prefix, number: int) -> Probe:
        """Return what a call does after a prefix."""
        state = self._get_state(prefix)
        if (prefix, number) not in self._by_prefix:
            tables = self._by_parts[number].items()
            known = (table.get(state.project(names)) for names, table in tables)
            self._by_prefix[prefix, number] = next(filter(None, known), None) or self._run(prefix, number)
        return self._by_prefix[prefix, number]

    def _get_state(self, prefix: Prefix) -> _State:
        if self._name_count != self._subject.scope.name_count:  # choices and fingerprints depend on it
            self._name_count = self._subject.scope.name_count
            for cache in (self._states, self._by_prefix, self._by_parts):
                cache.clear()
        if prefix not in self._states:
            choices = PairChoices(len(prefix), None, self.observe)
            calls = self._subject.run_concurrently([[self._calls[one] for one in prefix]], choices)
            self._states[prefix] = _State(choices.final or _NO_STATE, calls[-1].end_time if calls else 0.0)
        return self._states[prefix]

    def _run(self, prefix: Prefix, number: int) -> Probe:
        subject, call, state = self._subject, self._calls[number], self._states[prefix]
        member = call[0].removesuffix(SETTER)
        choices = ProbeChoices(
            len(prefix) + 1, self.observe, state.fingerprint, member, subject.scope.written_names
        )
        last = self._checker.run_alone([[*(self._calls[one] for one in prefix), call], []], choices)[-1]
        footprint = choices.build_footprint(self._paths, subject)
        behaviour = call[0], footprint, _classify_outcome(last)
        probe = Probe(
            footprint,
            self._behaviours.setdefault(behaviour, len(self._behaviours)),
            _State(choices.final, last.end_time) if choices.final else None,
            is_complete=choices.is_complete and not subject.own_work.total(),
        )
        self.used_names[number] |= footprint.end.used if footprint.is_exact else {EVERYTHING}
        self.changed_names[number] |= footprint.end.effects
        if last.result is not None:
            self._reported_names[number] |= footprint.end.used
        if footprint.is_exact and EVERYTHING not in footprint.end.used and not takes_result(call):
            names = tuple(sorted(footprint.end.used | footprint.end.changed))
            self._by_parts[number].setdefault(names, {})[state.project(names)] = probe
        return probe

    def _apply(self, prefix: Prefix, probe: Probe) -> Hashable | None:
        """Return a key for the state after a prefix and a call; None if the call does not end.

        The probe may come from another state, so only the parts that it changed are taken from it.
        """
        if probe.after is None:
            return None
        after, changed = probe.after.fingerprint, probe.footprint.end.changed
        parts = {name: part for name, part in after.parts.items() if name in changed}
        before = self._get_state(prefix).fingerprint.parts
        parts |= {name: part for name, part in before.items() if name not in changed}
        return after._replace(parts=parts).key, probe.after.time


def interleave(items: Iterable[_T], classify: Callable[[_T], Hashable]) -> list[_T]:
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
    is_plain = is_among(type(result), (bool, int, list, tuple, dict, set, str))
    return call.completed is None, type(call.error).__name__, type(result).__name__, is_plain and bool(result)
