"""The schedules of two calls with one preemption, without those that differ only in independent steps.

The program of a pair is `[[*prefix, first], [second]]`. Client 1 runs alone until it is preempted inside
`first`, and then client 2 runs until it ends or waits. A preemption is skipped if the run would equal a
sequential one, as in Lipton's reduction ("Reduction: a method of proving properties of parallel programs").
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import Final

from dscheck.testing.concurrency.operations import CallRecord
from dscheck.testing.concurrency.schedules import EVENT, SLEEPER, GuidedChoices
from dscheck.testing.concurrency.states import Fingerprint

_SECOND: Final = "client 2"
_MAX_FINGERPRINTS: Final = 60
"""A call with more steps is not analysed."""

Observe = Callable[[object, list[object]], Fingerprint]


class PairChoices(GuidedChoices):
    """Delays client 2 until client 1 has ended or waits, except for one preemption.

    Args:
        calls: The number of calls of client 1.
        preemption: The index of a choice, and the option to take there. Its actor then keeps running.
        observe: Takes a fingerprint, here of the final state.
    """

    def __init__(
        self, calls: int, preemption: tuple[int, int] | None = None, observe: Observe | None = None
    ) -> None:
        super().__init__()
        self.alternatives: list[tuple[int, int]] = []
        """The preemptions that were possible once the last call of client 1 had begun."""
        self.preempting_choices = 0
        """The number of choices from the preemption on at which its actor was taken."""
        self.final: Fingerprint | None = None
        self._calls, self._preemption, self._observe = calls, preemption, observe
        self._instance: object = None
        self._locks: list[object] = []
        self._operations: Sequence[CallRecord] = ()
        self._preempting: str | None = None

    def start(self, instance: object, operations: Sequence[CallRecord]) -> None:
        self._instance, self._operations = instance, operations

    def finish(self) -> None:
        self.final = self._observe(self._instance, self._locks) if self._observe else None

    @property
    def is_past_prefix(self) -> bool:
        return any(call.client or call.index == self._calls - 1 for call in self._operations)

    def choose(self, options: int, actors: Sequence[str]) -> int:
        index = len(self.option_counts)
        if self._preemption and index == self._preemption[0]:
            option = min(self._preemption[1], options - 1)
            self._preempting = actors[option] if option < len(actors) else EVENT
            self.preempting_choices = 1
            return option
        if self._preempting is not None:
            if self._preempting in (SLEEPER, EVENT) or self._preempting not in actors:
                self._preempting = EVENT
                return 0
            self.preempting_choices += 1
            return self.limit(actors.index(self._preempting))
        option = self.limit(self._delay(actors))
        if self.is_past_prefix:
            self.alternatives += [(index, other) for other in range(options) if other != option]
        return option

    def _delay(self, actors: Sequence[str]) -> int:
        last = self._operations[-1] if self._operations else None
        if any(call.client for call in self._operations) or (
            last and last.completed is not None and self.is_past_prefix and "client 1" not in actors
        ):
            return 0
        return next((option for option, actor in enumerate(actors) if actor not in (_SECOND, EVENT)), 0)


class ProbeChoices(PairChoices):
    """Runs client 1 alone, and takes a fingerprint before each step of its last call."""

    def __init__(self, calls: int, observe: Observe) -> None:
        super().__init__(calls, None, observe)
        self.states: dict[int, Fingerprint] = {}
        """By the index of the choice."""
        self.is_alone = True
        """Whether client 1 could always run, and nothing else but client 2 could."""
        self._take = observe

    def choose(self, options: int, actors: Sequence[str]) -> int:
        if self.is_past_prefix:
            self.is_alone &= options == 2 and sorted(actors) == ["client 1", _SECOND]
            self.is_alone &= len(self.states) < _MAX_FINGERPRINTS
            if self.is_alone:
                self.states[len(self.option_counts)] = self._take(self._instance, self._locks)
        return super().choose(options, actors)


@dataclass(frozen=True)
class Footprint:
    """What one call of a thread does when it runs alone. All its fingerprints are complete."""

    before: dict[int, Fingerprint]
    """The state before each step, by the index of its choice."""
    final: Fingerprint

    @property
    def states(self) -> list[Fingerprint]:
        return [*self.before.values(), self.final]

    @property
    def only_reads(self) -> bool:
        states = self.states
        return states[0].held == states[-1].held and all(a.data == b.data for a, b in pairwise(states))

    @property
    def first_lock(self) -> int | None:
        """The lock that the first step acquires, if that step does nothing else."""
        start, after, *_ = self.states
        acquired = after.held - start.held
        return min(acquired) if len(acquired) == 1 and start.data == after.data else None


def list_independent(first: Footprint, second: Footprint, *, second_waits: bool) -> set[int]:
    """Return the choices in `first` at which a switch to `second` gives the same as a sequential run.

    Args:
        first: The call that is preempted.
        second: The other call, from the same state.
        second_waits: Whether `second` is known to wait in its first step while its `first_lock` is held.
    """
    start = first.states[0]
    independent = {min(first.before)}
    only_reads, lock = second.only_reads, second.first_lock if second_waits else None
    is_unchanged = True
    for index, state in first.before.items():
        is_unchanged &= state.data == start.data
        if lock in state.held or (only_reads and is_unchanged and state.held == start.held):
            independent.add(index)
    return independent
