"""The schedules of two calls with one preemption.

The program of a pair is `[[*prefix, first], [second]]`. Client 1 runs alone until it is preempted inside
`first`, and then client 2 runs until it ends or waits.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final

from dscheck.testing.concurrency.objects.operations import CallRecord
from dscheck.testing.concurrency.scheduling.schedules import EVENT, SLEEPER, GuidedChoices
from dscheck.testing.concurrency.search.states import Fingerprint, Locks

SECOND_CLIENT: Final = "client 2"

Observe = Callable[[object, Locks], Fingerprint]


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
        """The number of consecutive choices, from the preemption on, that ran the preempting actor."""
        self.final: Fingerprint | None = None
        self._calls, self._preemption, self._observe = calls, preemption, observe
        self._instance: object = None
        self._locks = Locks()
        self._operations: Sequence[CallRecord] = ()
        self._preempting: str | None = None

    def start(self, instance: object, operations: Sequence[CallRecord]) -> None:
        self._instance, self._operations = instance, operations

    def finish(self) -> None:
        self.final = self._observe(self._instance, self._locks) if self._observe else None

    @property
    def is_past_prefix(self) -> bool:
        """Whether a call of the pair has begun. Records number the clients from 0."""
        return any(call.client != 0 or call.index == self._calls - 1 for call in self._operations)

    def choose(self, options: int, actors: Sequence[str]) -> int:
        index = len(self.option_counts)
        if self._preemption and index == self._preemption[0]:
            option = min(self._preemption[1], options - 1)
            self._preempting = actors[option] if option < len(actors) else EVENT
            self.preempting_choices = 1
            return option
        if self._preempting is not None:
            if not actors:  # whether a task yields between two calls
                return 0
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
        """Return the first option that keeps client 2 waiting, or the default, 0, if it need not wait."""
        if any(call.client != 0 for call in self._operations):  # client 2 has begun
            return 0
        has_first_returned = self.is_past_prefix and self._operations[-1].completed is not None
        if has_first_returned and "client 1" not in actors:
            return 0
        return next((option for option, actor in enumerate(actors) if actor not in (SECOND_CLIENT, EVENT)), 0)
