"""Finds a call of a model's method that does not return. The search reports no progress meanwhile."""

import signal
from _thread import interrupt_main
from itertools import takewhile
from threading import current_thread, main_thread
from traceback import walk_stack
from types import FrameType
from typing import Final

from dscheck.checker.notation.source import format_line
from dscheck.common.user_frames import is_user_code, library_folders

_SIGNAL: Final[int] = getattr(signal, "SIGURG", 0)
"""SIGURG is ignored by default. Windows lacks it, and takes no samples."""
_SAMPLE_SECONDS: Final = 0.25
_LOGGING_SECONDS: Final = 5.0


class LongCalls:
    """Samples the stack of the main thread, within a `with` block.

    A signal handler does that, so that the frames do not change while they are read.
    """

    def __init__(self, outermost: FrameType) -> None:
        """Only the user's code inside `outermost` counts."""
        self._outermost = id(outermost)
        self._has_handler = False
        self._call: FrameType | None = None
        self._began = self._sampled = 0.0
        self._has_logged = False
        self.note = ""
        """Empty unless the last two samples were in one call."""

    def __enter__(self) -> None:
        if _SIGNAL and current_thread() is main_thread() and signal.getsignal(_SIGNAL) == signal.SIG_DFL:
            library_folders()  # the first call initializes `sysconfig`, which is not reentrant
            signal.signal(_SIGNAL, self._sample)
            self._has_handler = True

    def __exit__(self, *_: object) -> None:
        if self._has_handler:
            self._has_handler = False
            signal.signal(_SIGNAL, signal.SIG_DFL)
        self._call = None  # a frame keeps its callers' variables alive, among them the search's caches

    def request_sample(self, seconds: float) -> None:
        """Any thread may call this, with the elapsed time."""
        if self._has_handler and seconds >= self._sampled + _SAMPLE_SECONDS:
            self._sampled = seconds
            interrupt_main(signal.Signals(_SIGNAL))

    def _sample(self, _: int, innermost: FrameType | None) -> None:
        if self._is_importing(innermost):  # a module that the handler needs may be incomplete
            return
        seconds, frames = self._sampled, self._list_frames(innermost)
        if not frames or frames[-1] is not self._call:
            self._call, self._began, self.note = frames[-1] if frames else None, seconds, ""
            return
        line = format_line(frames[0].f_code.co_filename, frames[0].f_lineno)
        self.note = (
            f"a call of {frames[-1].f_code.co_name} has not returned, and is at {line}. A step is atomic, so "
            "a loop in it cannot wait for another step: write require(...) for that"
        )
        if seconds >= self._began + _LOGGING_SECONDS and not self._has_logged:
            import logging  # rarely needed; without a configured handler it prints to stderr

            self._has_logged = True
            logging.getLogger("dscheck").warning("note: %s", self.note)

    def _is_importing(self, innermost: FrameType | None) -> bool:
        inside = takewhile(lambda entry: id(entry[0]) != self._outermost, walk_stack(innermost))
        return any(frame.f_code.co_filename.startswith("<frozen importlib") for frame, _ in inside)

    def _list_frames(self, innermost: FrameType | None) -> list[FrameType]:
        """Return the user's frames, the innermost first."""
        frames: list[FrameType] = []
        for frame, _ in walk_stack(innermost):
            if id(frame) == self._outermost:
                return frames
            if is_user_code(frame.f_code.co_filename):
                frames.append(frame)
        return []
