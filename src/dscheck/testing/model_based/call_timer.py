"""Ends a call of a Python adapter that hangs. Only the main thread can be interrupted."""

import math
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from dscheck.common.formatting import format_duration
from dscheck.common.limits import LimitReached, Watchdog, enforce_limits
from dscheck.common.user_frames import last_user_frame
from dscheck.testing.model_based.driver import HANGS, DriverError


@dataclass(frozen=True)
class CallTimer:
    seconds: float | None
    watchdog: Watchdog | None

    @contextmanager
    def limit_call(self) -> Iterator[None]:
        if self.watchdog is None or self.seconds is None:
            yield
            return
        try:
            try:
                self.watchdog.set_deadline(self.seconds)
                yield
            finally:
                self.watchdog.set_deadline(None)
        except LimitReached as reached:
            frame = last_user_frame(reached)
            place = f", and was at {frame.filename}:{frame.lineno}" if frame else ""
            problem = f"a call did not return within {format_duration(self.seconds)}{place}"
            raise DriverError(HANGS, problem, "if it is only slow, raise timeout=") from None


@contextmanager
def time_calls(seconds: float | None) -> Iterator[CallTimer]:
    """One watchdog serves all calls, since to start a thread takes longer than most of them."""
    with enforce_limits(None if seconds is None else math.inf) as budget:
        yield CallTimer(seconds, budget.watchdog)
