"""Shares a budget among searches that are too long to finish, so that each gets to its first steps early."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from heapq import heappop, heappush
from itertools import count

from dscheck.testing.concurrency.budget import Work

Stream = Iterator[None]
"""A search that yields after every few runs."""


class Streams(Iterator[None]):
    """A stream whose step advances the member that has done the least work for its weight."""

    def __init__(self, work: Work, streams: Iterable[Stream] = ()) -> None:
        self._work, self._order, self._level = work, count(), 0.0
        self._queue: list[tuple[float, int, int, Stream]] = []
        for stream in streams:
            self.add(stream)

    def add(self, stream: Stream, weight: int = 1) -> None:
        """Add a member, which counts as having done as much work as the current one."""
        heappush(self._queue, (self._level, next(self._order), weight, stream))

    @property
    def has_ended(self) -> bool:
        return not self._queue

    def __next__(self) -> None:
        if self.has_ended:
            raise StopIteration
        self._level, order, weight, stream = heappop(self._queue)
        start = self._work.seconds
        for _ in stream:
            heappush(
                self._queue, (self._level + (self._work.seconds - start) / weight, order, weight, stream)
            )
            break
