"""Shares a budget among searches that are too long to finish, so that each gets to its first steps early.

This is weighted fair queueing. With weights 2 and 1 and steps of equal cost, `a` gets twice as many as `b`:

>>> def search(name):
...     while True:
...         work.seconds += 1
...         print(name, end=" ")
...         yield
>>> work = Work()
>>> streams = Streams(work)
>>> streams.add(search("a"), weight=2)
>>> streams.add(search("b"), weight=1)
>>> for _ in range(6):
...     next(streams)
a b a a b a

The usage of a stream is the work that it has done, divided by its weight.
"""

from collections.abc import Iterable, Iterator
from heapq import heappop, heappush
from itertools import count

from dscheck.testing.scheduling.budget import Work

Stream = Iterator[None]
"""A search that yields after every few runs of the code under test. Each yield ends one step."""


class Streams(Iterator[None]):
    def __init__(self, work: Work, streams: Iterable[Stream] = ()) -> None:
        self._work, self._order = work, count()
        self._usage = 0.0
        """The usage of the stream that was advanced last, before that step. No stream has less."""
        self._queue: list[tuple[float, int, int, Stream]] = []
        """A heap of each stream's usage, its number in order of addition, its weight, and the stream."""
        for stream in streams:
            self.add(stream)

    def add(self, stream: Stream, weight: int = 1) -> None:
        """Add a stream. It starts at the current usage, or the others would wait until it caught up."""
        heappush(self._queue, (self._usage, next(self._order), weight, stream))

    @property
    def has_ended(self) -> bool:
        return not self._queue

    def __next__(self) -> None:
        if self.has_ended:
            raise StopIteration
        self._usage, order, weight, stream = heappop(self._queue)
        start = self._work.seconds
        try:
            next(stream)
        except StopIteration:
            return
        usage = self._usage + (self._work.seconds - start) / weight
        heappush(self._queue, (usage, order, weight, stream))
