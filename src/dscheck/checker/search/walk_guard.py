"""Stops automatic walks that take far more time or memory than their work suggests.

They go deeper than the user has asked for. There, a value that doubles in each step may be too large, or a
step may not return. No count shows that, so this guard reads the CPU time, and is named in the report.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from math import inf
from time import process_time
from typing import Final

from dscheck._engine import resident_bytes
from dscheck.common.errors import DscheckError
from dscheck.common.limits import enforce_limits, let_watchdog_run

MIN_SECONDS: Final = 4.0
_SECONDS_PER_WORK: Final = 15
_MAX_ADDED_BYTES: Final = 1 << 30


class WalkGuard:
    def __init__(self, work: float) -> None:
        self._max_seconds = process_time() + MIN_SECONDS + _SECONDS_PER_WORK * work
        self._max_bytes = (resident_bytes() or 0) + _MAX_ADDED_BYTES
        self.has_fired = False

    def _is_exceeded(self) -> bool:
        self.has_fired |= process_time() > self._max_seconds or (resident_bytes() or 0) > self._max_bytes
        return self.has_fired

    def poll(self) -> None:
        """Outside the main thread, only this can stop the walks."""
        if self._is_exceeded():
            raise KeyboardInterrupt

    @contextmanager
    def watching(self) -> Iterator[None]:
        """Interrupt the block at a limit, and turn that interruption into a DscheckError."""

        def on_poll(_seconds: float) -> None:
            if budget.watchdog is not None and self._is_exceeded():
                budget.watchdog.reached = "time"

        try:
            with enforce_limits(inf) as budget, let_watchdog_run():
                if budget.watchdog is not None:
                    budget.watchdog.on_poll = on_poll
                yield
        except KeyboardInterrupt:
            if not self.has_fired:
                raise
            raise DscheckError("their steps took too much time or memory; see --no-auto-walks") from None
