"""Captures what a model's methods print.

A search runs a method in many states or in few, and in no useful order, so that output is discarded. The
steps of a trace run once more, and theirs is kept. What `setup` prints goes to standard error.
"""

from __future__ import annotations

import sys
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from threading import Lock
from typing import Any, Final

from dscheck.checker.notation.run import Run, current_run

_DEBUGGER_MODULES: Final = ("pdb", "bdb", "cmd")
_SKIPPED: Final = "breakpoint() was skipped; dscheck replay FILE --debug STEP stops there\n"

Printed = list[tuple[Run, str]]
_kept: Final = ContextVar[Printed | None]("what runs have printed", default=None)


class _Capture:
    """Stands in for standard output and for `breakpoint`, and passes on whatever is not from a model."""

    lock = Lock()

    def __init__(self) -> None:
        self.stream, self.hook = sys.stdout, sys.breakpointhook
        self.users = 0
        """The open blocks of `capturing_prints`, which may be in several threads."""

    def __getattr__(self, name: str) -> Any:
        return getattr(self.stream, name)

    def write(self, text: str) -> int:
        run = current_run()
        if run is None or sys._getframe(1).f_globals.get("__name__") in _DEBUGGER_MODULES:
            return int(self.stream.write(text) or 0)
        if run.is_setup:
            return sys.stderr.write(text)
        if (kept := _kept.get()) is not None:
            kept.append((run, text))
        return len(text)

    def writelines(self, lines: Iterable[str]) -> None:
        self.write("".join(lines))

    def skip_breakpoint(self, *arguments: Any, **keywords: Any) -> Any:
        run = current_run()
        return self.hook(*arguments, **keywords) if run is None or run.is_setup else self.write(_SKIPPED)


@contextmanager
def capturing_prints(kept: Printed | None = None) -> Iterator[None]:
    """Append what each run prints to `kept`, or discard it."""
    with _Capture.lock:
        capture = sys.stdout if isinstance(sys.stdout, _Capture) else _Capture()
        capture.users += 1
        sys.stdout, sys.breakpointhook = capture, capture.skip_breakpoint
    token = _kept.set(kept)
    try:
        yield
    finally:
        with _Capture.lock:
            capture.users -= 1
            if not capture.users:
                sys.stdout, sys.breakpointhook = capture.stream, capture.hook
        _kept.reset(token)
