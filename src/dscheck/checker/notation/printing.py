"""Captures what a model's methods print.

A search runs a method in many states or in few, and in no useful order, so that output is discarded. The
steps of a trace run once more, and theirs is kept. What `setup` prints goes to standard error.
The same holds for the records that `logging` would write to the terminal.
"""

import sys
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from threading import Lock
from typing import TYPE_CHECKING, Any, Final

from dscheck.checker.notation.run import Run, current_run

if TYPE_CHECKING:
    from logging import LogRecord, StreamHandler

_DEBUGGER_MODULES: Final = ("pdb", "bdb", "cmd")
_SKIPPED: Final = "breakpoint() was skipped; dscheck replay FILE --debug STEP stops there\n"

Printed = list[tuple[Run, str]]
_kept: Final = ContextVar[Printed | None]("what runs have printed", default=None)


class _Capture:
    """Stands in for standard output, `breakpoint` and logging, and passes on whatever is not from a model."""

    lock = Lock()

    def __init__(self) -> None:
        self.stream, self.hook = sys.stdout, sys.breakpointhook
        self.users = 0
        """The open blocks of `capturing_prints`, which may be in several threads."""
        self._logging = sys.modules.get("logging")
        """None if the model has not imported it, which takes time."""
        self._emit: Any = self._logging and self._logging.StreamHandler.emit

    def install(self) -> None:
        def emit(handler: StreamHandler[Any], record: LogRecord) -> None:
            self._log(handler, record)

        sys.stdout, sys.breakpointhook = self, self.skip_breakpoint
        if self._logging:
            self._logging.StreamHandler.emit = emit

    def remove(self) -> None:
        sys.stdout, sys.breakpointhook = self.stream, self.hook
        if self._logging:
            self._logging.StreamHandler.emit = self._emit

    def _log(self, handler: StreamHandler[Any], record: LogRecord) -> None:
        """The handler's format is not used, since a time in it would differ between replays of a trace."""
        run = current_run()
        is_for_terminal = handler.stream in (self, self.stream, sys.stderr, sys.__stdout__, sys.__stderr__)
        if run is None or run.is_setup or record.name == "dscheck" or not is_for_terminal:
            self._emit(handler, record)
            return
        try:
            message = record.getMessage()
        except Exception as error:  # `logging` does not raise this either
            message = f"{record.msg!r} cannot be formatted: {error}"
        self.write(f"{record.levelname}: {message}\n")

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
        capture.install()
    token = _kept.set(kept)
    try:
        yield
    finally:
        with _Capture.lock:
            capture.users -= 1
            if not capture.users:
                capture.remove()
        _kept.reset(token)
