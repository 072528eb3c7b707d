"""Finds a call of a model's method that does not return. The search reports no progress meanwhile."""

from __future__ import annotations

import sys
from threading import get_ident
from traceback import walk_stack
from types import FrameType
from typing import Final

from dscheck.checker.notation.source import format_line
from dscheck.common.user_frames import is_user_code

_SAMPLE_SECONDS: Final = 0.25
_WARNING_SECONDS: Final = 5.0


class LongCalls:
    """Samples the stack of the thread that has created it, from another thread."""

    def __init__(self, outermost: FrameType) -> None:
        """Only the user's code inside `outermost` counts."""
        self._thread, self._outermost = get_ident(), id(outermost)
        self._call: FrameType | None = None
        self._began = self._sampled = 0.0
        self._has_warned = False
        self.warning = ""
        """Empty unless the last two samples were in one call."""

    def sample(self, seconds: float) -> None:
        if seconds < self._sampled + _SAMPLE_SECONDS:
            return
        self._sampled, frames = seconds, self._list_frames()
        if not frames or frames[-1] is not self._call:
            self._call, self._began, self.warning = frames[-1] if frames else None, seconds, ""
            return
        line = format_line(frames[0].f_code.co_filename, frames[0].f_lineno)
        self.warning = (
            f"a call of {frames[-1].f_code.co_name} has not returned, and is at {line}. A step is atomic, so "
            "a loop in it cannot wait for another step: write require(...) for that"
        )
        if seconds >= self._began + _WARNING_SECONDS and not self._has_warned:
            import logging  # rarely needed; without a configured handler it prints to stderr

            self._has_warned = True
            logging.getLogger("dscheck").warning("warning: %s", self.warning)

    def _list_frames(self) -> list[FrameType]:
        """Return the user's frames, the innermost first."""
        frames: list[FrameType] = []
        for frame, _ in walk_stack(sys._current_frames()[self._thread]):
            if id(frame) == self._outermost:
                return frames
            if is_user_code(frame.f_code.co_filename):
                frames.append(frame)
        return []
