"""Divides a run into segments, and finds what each has touched.

A *segment* begins where the scheduler chooses a handler, or has only one to choose. It usually has one
request, and the code up to that handler's next. Memory has no footprints, so a segment conflicts with all
others if it shows that handlers wait for each other there, or for the clock.
"""

from collections.abc import Mapping, Sequence, Set
from dataclasses import dataclass, field
from functools import cached_property
from typing import Final

from dscheck.testing.handlers.databases.footprints import NOTHING, UNKNOWN, Footprint
from dscheck.testing.scheduling.actors import Actor, Role

DISTANT_SECONDS: Final = 50
DISTANT_TIMER: Final = Actor(Role.SLEEPER, 1)
"""The option to run a callback that the body has set for over `DISTANT_SECONDS` later, as pools do."""
_MOCKS: Final = frozenset({("memory", "mocks")})

Pending = Mapping[Actor, Set[object]]
"""For each actor, its threads that have a request: before its turn, or blocked at the server."""


@dataclass(eq=False)
class RequestFootprint:
    """The footprint of a request. It is known only at its end, which may be several segments later."""

    footprint: Footprint = UNKNOWN


@dataclass(eq=False)
class Segment:
    options: Sequence[Actor]
    """The scheduler's options at the start. A sleep or a timeout that may end is SLEEPER or EVENT."""
    choice: int
    """The number of earlier choices in the run. If it has several options, this is the index of its own."""
    actor: Actor
    is_barrier: bool = False
    """Whether it begins with a timeout. That expires only when nothing can run, so it has a fixed place."""
    reply_choice: int | None = None
    """The index of the choice that can delay the reply to its request."""
    requests: list[RequestFootprint] = field(default_factory=list)
    """The requests that have begun or ended in it."""
    blocked: Sequence[RequestFootprint] = ()
    """The requests that were blocked at its start."""
    rest: Footprint = NOTHING
    """What it has touched outside of steps."""

    @cached_property
    def footprint(self) -> Footprint:
        """Read this only after the run."""
        footprint, blocked = self.rest, [request.footprint for request in self.blocked]
        for request in self.requests:
            footprint |= request.footprint
        # If it releases a lock, the server goes on with a blocked request at once.
        while released := [other for other in blocked if other.conflicts_with(footprint)]:
            for other in released:
                blocked.remove(other)
                footprint |= other
        return footprint


class SegmentLog:
    def __init__(self) -> None:
        self.segments: list[Segment] = []
        self.blocked: list[RequestFootprint] = []
        self._pending: Pending = {}
        """At the start of the open segment."""
        self._is_open = False

    def begin(self, segment: Segment, pending: Pending, *, ends_wait: bool) -> None:
        """`ends_wait` is whether its thread has waited for something other than a database."""
        segment.blocked = tuple(self.blocked)
        # The requests of one handler share its memory, so their order matters even if they do not conflict.
        if ends_wait or len(pending.get(segment.actor, ())) > 1:
            segment.rest = UNKNOWN
        self.segments.append(segment)
        self._pending, self._is_open = pending, True

    def add_request(self, request: RequestFootprint) -> None:
        if self._is_open:
            self.segments[-1].requests.append(request)

    def add_mock_call(self, *, is_harmless: bool) -> None:
        """A mock may stand for a service that has state."""
        if self._is_open:
            self.segments[-1].rest |= Footprint(reads=_MOCKS) if is_harmless else Footprint(writes=_MOCKS)

    def end(self, rest: Footprint, pending: Pending, ended: Set[Actor]) -> None:
        """End the open segment, if there is one. `ended` has the handlers that have returned."""
        if not self._is_open:
            return
        segment, self._is_open = self.segments[-1], False
        segment.rest |= rest
        others = {*pending, *self._pending} - {segment.actor}
        has_woken_others = any(pending.get(actor) != self._pending.get(actor) for actor in others)
        begins_wait = segment.actor not in pending and segment.actor not in ended
        if has_woken_others or begins_wait:
            segment.rest = UNKNOWN
