"""Keeps a run from filling a user's server.

At its `maxmemory`, Redis evicts any keys, or refuses everybody's writes. At its quota, etcd raises an alarm,
and stays read-only until an operator clears that. So a run leaves a reserve free, and measures the room
before its first write and as it goes on.
"""

from collections.abc import Callable, Iterable
from contextlib import suppress
from http.client import HTTPException
from threading import Lock
from time import monotonic
from typing import Final, NamedTuple

from dscheck.common.errors import DscheckError
from dscheck.recording.systems.system import NoEffect

_MEGABYTE: Final = 1 << 20
_RESERVE: Final = 16 * _MEGABYTE
"""The bytes that a run leaves free. They also take what is written between two measurements."""
_OVERHEAD: Final = 256
"""The bytes that a server may need for a request, besides its words."""
_SAFETY_FACTOR: Final = 32
"""The next measurement is due when the requests of this process may have taken 1/32 of the free bytes."""
_OPT_OUT: Final = "if the server's data may be lost, add ?may_fill=true to the URL"


class Usage(NamedTuple):
    """A measurement of a server that has a limit."""

    free: int
    """In bytes."""
    risk: str
    """What happens at the limit, as in "at its maxmemory it evicts keys"."""
    server: str = ""
    """The identity of the process that has counted `evicted`."""
    evicted: int = 0


class Room:
    """The room on a user's server. It checks nothing before `watch`."""

    def __init__(self, label: str) -> None:
        self._label = label
        self._measure: Callable[[], Usage | None] | None = None
        self._lock = Lock()
        self._evicted: dict[str, int] = {}
        self._seconds = self._due = self._allowance = 0.0
        self._problem = ""

    def watch(self, measure: Callable[[], Usage | None], seconds: float) -> None:
        """Raise DscheckError unless a run can begin. Later, `spend` measures at least every `seconds`.

        `measure` returns None if nothing of the user's is at risk, and raises NoEffect if it is refused.
        """
        try:
            usage = measure()
        except NoEffect as error:
            raise DscheckError(
                f"{self._label}: cannot check that a run leaves room for your data ({error}): allow that "
                f"request; or {_OPT_OUT}"
            ) from None
        self._measure, self._seconds = measure if usage else None, seconds
        self.require(usage)

    def require(self, usage: Usage | None) -> None:
        """Raise DscheckError unless there is room for a run to begin."""
        if usage:
            self._check(usage, _RESERVE, "a run needs")

    def spend(self, words: Iterable[object]) -> None:
        """Call this before a request. Raises DscheckError if it might fill the server."""
        if self._measure is None:
            return
        size = _OVERHEAD + sum(len(word if isinstance(word, bytes) else str(word)) for word in words)
        with self._lock:
            if self._problem:
                raise DscheckError(self._problem)
            self._allowance -= size
            if self._allowance > 0 and monotonic() < self._due:
                return
            # During a fault the measurement may hang, and the other clients must not wait for it.
            self._allowance, self._due = _RESERVE / _SAFETY_FACTOR, monotonic() + self._seconds
        with suppress(NoEffect, OSError, HTTPException, ValueError):  # the request will meet that fault too
            if usage := self._measure():
                self._check(usage, size, "the run was stopped, since it needs")

    def _check(self, usage: Usage, needed: int, phrase: str) -> None:
        evicted = usage.evicted - self._evicted.setdefault(usage.server, usage.evicted)
        if evicted > 0:
            problem = f"the run was stopped, since the server has evicted keys meanwhile ({evicted:,})"
        elif usage.free < _RESERVE + needed:
            problem = (
                f"only {max(usage.free, 0) / _MEGABYTE:.1f} MB are free, and {usage.risk}; "
                f"{phrase} {(_RESERVE + needed) / _MEGABYTE:.0f} MB"
            )
        else:
            self._allowance, self._due = usage.free / _SAFETY_FACTOR, monotonic() + self._seconds
            return
        self._problem = f"{self._label}: {problem}: make room, or use a private server; or {_OPT_OUT}"
        raise DscheckError(self._problem)
