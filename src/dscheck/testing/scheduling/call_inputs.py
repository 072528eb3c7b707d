"""What a call gets from outside the object under test: random values, and readings of the clock.

A replay must give each call the same inputs, or a correct call would return something else:

    start = time.monotonic()           reads 0.0
    with self._lock:                   waits 0.5 s for another call, but not in a replay
        server = random.choice(...)    draws from a generator that only this call uses
    return time.monotonic() - start    reads 0.5

So random values depend only on which call draws them. And a replay can be delayed: before each reading, its
clock moves on to the time that the original call read at the same place, as on a slow machine.
"""

import sys
from collections import defaultdict, deque
from collections.abc import Iterable
from contextvars import ContextVar
from functools import cached_property
from hashlib import shake_128
from random import Random
from types import FrameType
from typing import Final, NamedTuple

_SITE_FRAMES: Final = 3
_MIN_TOKEN_BYTES: Final = 8

Site = tuple[tuple[str, int], ...]
"""A place that reads the clock: its function and line, and those of the nearest callers."""


class Reading(NamedTuple):
    site: Site
    time: float


class CallInputs:
    """The inputs of one call.

    Args:
        seed: Determines the random values.
        delays: The readings of the original call, if this one is a delayed replay.
    """

    def __init__(self, seed: str, delays: Iterable[Reading] = ()) -> None:
        self.readings: list[Reading] = []
        self.draws = 0
        self.has_ended = False
        """Whether the call has ended. A task that it started may still use these inputs."""
        self._seed, self._byte_draws, self._drawn_bytes = seed, 0, 0
        self._delays: defaultdict[Site, deque[float]] = defaultdict(deque)
        for site, time in delays:
            self._delays[site].append(time)

    @cached_property
    def generator(self) -> Random:
        return Random(self._seed)

    @property
    def has_random_choice(self) -> bool:
        """Whether it has drawn a value that another call may well draw too, unlike a token or a UUID."""
        return "generator" in vars(self) or 0 < self._drawn_bytes < _MIN_TOKEN_BYTES

    def draw_bytes(self, size: int) -> bytes:
        """Return the next result of `os.urandom`."""
        seed = f"{self._seed} {self._byte_draws}"
        self._byte_draws += 1
        self._drawn_bytes += size
        self.draws += 1
        return shake_128(seed.encode()).digest(size)

    def read_clock(self, site: Site, now: float) -> float:
        """Record a reading, and return its time, which is later than `now` if the call is delayed."""
        if times := self._delays.get(site):
            now = max(now, times.popleft())
        self.readings.append(Reading(site, now))
        return now


current_inputs: Final[ContextVar[CallInputs | None]] = ContextVar("current_inputs", default=None)
"""The inputs of the running call. None in the test's factory, and in the threads that the object starts."""


def find_site() -> Site | None:
    """Return the place that is reading the clock, or None if the standard library reads it for a timer."""
    frame: FrameType | None = sys._getframe(1)
    while frame and _get_package(frame) == "dscheck":
        frame = frame.f_back
    if frame is None or _get_package(frame) in sys.stdlib_module_names:
        return None
    site: list[tuple[str, int]] = []
    while frame and len(site) < _SITE_FRAMES and _get_package(frame) != "dscheck":
        site.append((frame.f_code.co_qualname, frame.f_lineno))
        frame = frame.f_back
    return tuple(site)


def _get_package(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__")).partition(".")[0]
