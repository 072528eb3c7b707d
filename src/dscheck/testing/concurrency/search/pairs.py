"""The schedules of two clients with one preemption.

    client 1   put("a", 0)   get("a") begins ...             ... and ends
    client 2                                      clear()

Client 1 runs alone until it is preempted inside one of its calls. Then client 2 runs until it ends or waits.
Here that is `PairChoices(position=1, preemption=Preemption(point, option))`, where `point` counts the
scheduler's choices inside `get`. A run without a preemption lists all possible ones in `alternatives`.

A preemption may select any option: a client, a background thread, the end of a sleep, a timeout or a
cancellation.
"""

from collections.abc import Callable, Sequence
from threading import get_ident
from typing import Final, NamedTuple

from dscheck.testing.concurrency.execution.fingerprints import Fingerprint, Locks
from dscheck.testing.concurrency.objects.operations import CallRecord
from dscheck.testing.scheduling.actors import EVENT, SLEEPER, Actor, client_actor
from dscheck.testing.scheduling.schedules import GuidedChoices
from dscheck.testing.scheduling.threads import ScheduledThread

FIRST_CLIENT: Final = client_actor(0)
SECOND_CLIENT: Final = client_actor(1)

Observe = Callable[[object, Locks], Fingerprint]
"""Returns a fingerprint of an object, and adds its locks to `Locks`."""


class Preemption(NamedTuple):
    point: int
    """The number of earlier choices since the preempted call began."""
    option: int
    """The option to take there. The client or thread that it selects then keeps running."""


class PairChoices(GuidedChoices):
    """Delays client 2 until client 1 has ended or waits, except for one preemption.

    Args:
        position: The index of the first call of client 1 that may be preempted.
        preemption: Where that happens; None for the run without a preemption.
        observe: Takes a fingerprint, here of the final state.
    """

    def __init__(
        self, position: int = 0, preemption: Preemption | None = None, observe: Observe | None = None
    ) -> None:
        super().__init__()
        self.alternatives: list[Preemption] = []
        self.final: Fingerprint | None = None
        self._position, self._preemption, self._observe = position, preemption, observe
        self._instance: object = None
        self._locks = Locks()
        self._point = -1
        """The index of the latest choice since the call at `position` began; -1 before that."""
        self._preempting: Actor | None = None
        """After the preemption, the client or thread to keep running. `EVENT` means the default order."""

    def start(self, instance: object, operations: Sequence[CallRecord]) -> None:
        super().start(instance, operations)
        self._instance = instance
        self.clock = ScheduledThread.running[get_ident()].scheduler.clock

    def finish(self) -> None:
        self.final = self._observe(self._instance, self._locks) if self._observe else None
        self._instance = None  # many runs are kept, and an instance may have open files

    @property
    def has_begun(self) -> bool:
        """Whether the call at `position`, or one of client 2, has begun."""
        return len(self.operations) > self._position or any(call.client for call in self.operations)

    def choose(self, options: int, actors: Sequence[Actor]) -> int:
        """Return the index of the option to take. The three cases are at, after and before the preemption."""
        if self.has_begun:
            self._point += 1
        if self._preemption and self._point == self._preemption.point:
            option = min(self._preemption.option, options - 1)
            self._preempting = actors[option] if option < len(actors) else EVENT
            return option
        if self._preempting is not None:
            if not actors:  # the choice is whether a task yields between two calls
                return 0
            # A sleep's end or an event happens only once, and a missing actor has ended or waits. In either
            # case, the rest of the run takes the default order.
            if self._preempting in (SLEEPER, EVENT) or self._preempting not in actors:
                self._preempting = EVENT
                return 0
            return self.limit(actors.index(self._preempting))
        option = self.limit(self._delay(actors))
        if self._point >= 0:
            self.alternatives += [
                Preemption(self._point, other) for other in range(options) if other != option
            ]
        return option

    def _delay(self, actors: Sequence[Actor]) -> int:
        """Return the first option that keeps client 2 waiting, or the default, 0, if it need not wait."""
        if any(call.client for call in self.operations):
            return 0
        has_first_returned = self.has_begun and self.operations[-1].completed is not None
        # Client 1 is between calls and cannot run, so it has ended.
        if has_first_returned and FIRST_CLIENT not in actors:
            return 0
        return next((option for option, actor in enumerate(actors) if actor not in (SECOND_CLIENT, EVENT)), 0)
