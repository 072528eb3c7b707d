"""Write the events of a `Recorder` to a file in the native format, one JSON object per line.

>>> print(format_event(("invoke", 1000, '"ann"', "write", 5, "x")))
{"type":"invoke","time":1000,"process":"ann","f":"write","key":"x","argument":5}

Recording must not slow the program down, or it would hide races. So a thread only appends a tuple to a queue,
and a background thread formats and writes it. The header says "truncated" until the file is closed, so that
the reader knows if the program was killed.
"""

import os
import shutil
import threading
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from functools import cache
from json import dumps
from mmap import mmap
from pathlib import Path
from typing import Any, Final
from uuid import uuid4
from weakref import WeakSet

from dscheck.common.errors import DscheckError
from dscheck.common.files import back_up_foreign
from dscheck.histories.encoding import to_json
from dscheck.histories.watched_calls import FIELD

_FLUSH_SECONDS: Final = 0.2
_HEADER_START: Final = b'{"dscheck": 1, "truncated": '
_HEADER_OPEN: Final = '{"dscheck": 1, "truncated": true , '
_HEADER_COMPLETE: Final = '{"dscheck": 1, "truncated": false, '
_HEADER_INCOMPLETE: Final = '{"dscheck": 1, "incomplete": true, '
"""The header's prefix while recording, after a clean close, and after a write error.

All have the same length, so that `close` can overwrite it in place.
"""
RawEvent = tuple[str, int, str, Any, Any, Any]
"""An event as a plain tuple, which is the fastest to create. There are three forms:

    ("invoke", time, process, function, argument, key)
    ("ok", "fail" or "info", time, process, "result" or "txn", the result, None)
    ("begin", "end" or "note", time, "", name, detail, None)

The first two are about an operation, and the third is an event of the system, such as a fault. `process` is
JSON text that is inserted as it is, so it can bring further fields with it, as in `"ann","node":1`.
"""


class LogFile:
    def __init__(self, path: Path, header: dict[str, Any]) -> None:
        # With FIELD, the header allows operations to have a field of that name, with details of the Python
        # call.
        fields = {"order": "line", "clock": _get_clock_id(), FIELD: 1, **header}
        header_line = _format_header(fields)
        self.path = path
        self.events: deque[RawEvent] = deque()
        self.add: Callable[[RawEvent], None] = self.events.append
        self.stop_reason = ""
        """The reason that recording has stopped, or empty."""
        self.is_forked = False
        """Whether this is a forked child of the recording process, which has no writer thread."""
        self._failure: Exception | None = None
        """The error that lost events.

        No later event is written, so that the file remains a prefix of the history.
        """
        self._lock = threading.Lock()
        back_up_foreign(path, _HEADER_START)
        self._file = path.open("wb", buffering=0)  # unbuffered, so that a forked child has nothing to flush
        self._write_text(header_line)
        self._fields, self._header_size = fields, len(header_line)
        self._closed = threading.Event()
        self._thread = threading.Thread(target=self._flush_periodically, name="dscheck recorder", daemon=True)
        self._thread.start()
        _OPEN_LOGS.add(self)

    def needs_initial_state(self) -> bool:
        """Return whether neither the header nor an event says anything about the state yet."""
        with self._lock, suppress(FileNotFoundError):
            return "initial" not in self._fields and self._is_blank()
        return False

    def _is_blank(self) -> bool:
        return not self.stop_reason and not self.events and self.path.stat().st_size == self._header_size

    def complete_header(self, inferred: dict[str, Any]) -> None:
        """Add fields to the header, unless it describes the data already or an event has been recorded."""
        with self._lock, suppress(TypeError, ValueError, RecursionError):  # a value that cannot be stored
            is_described = self._fields.keys() & {"datatype", "initial", "hints"}
            if not inferred or is_described or not self._is_blank():
                return
            header_line = _format_header(self._fields | inferred)
            self._fields |= inferred
            # The file has only the old header, which is shorter, so this replaces all of it.
            self._file.seek(0)
            self._write_text(header_line)

    def flush(self) -> None:
        with self._lock:
            if self._failure is not None:
                raise self._failure
            if self.events and not self._file.closed:
                try:  # other threads may append meanwhile
                    self._write_text(
                        "".join([format_event(self.events.popleft()) for _ in range(len(self.events))])
                    )
                except Exception as error:
                    self._failure = error
                    raise

    def close(self) -> None:
        if self.is_forked or self._closed.is_set():
            return
        self.stop_reason = self.stop_reason or f"the recorder of {self.path} is closed"
        self._closed.set()
        self._thread.join()
        with self._file:
            try:
                self.flush()
            finally:
                self._file.seek(0)
                self._write_text(_HEADER_INCOMPLETE if self._failure else _HEADER_COMPLETE)

    def remove(self) -> None:
        self.close()
        if not self.is_forked:
            shutil.rmtree(self.path.parent, ignore_errors=True)

    def _write_text(self, text: str) -> None:
        remaining = memoryview(text.encode("ascii"))
        while remaining:
            remaining = remaining[self._file.write(remaining) :]

    def _flush_periodically(self) -> None:
        while not self._closed.wait(_FLUSH_SECONDS):
            try:
                self.flush()
            except Exception as error:
                self.stop_reason = f"{self.path} cannot be written, so the history is incomplete: {error}"
                return


class SharedFile(LogFile):
    """A log that forked processes share. Each event is written at once, by a single append."""

    def __init__(self, path: Path, header: dict[str, Any]) -> None:
        super().__init__(path, header)
        _OPEN_LOGS.discard(self)  # forked children keep writing to it
        self._appender = path.open("ab", buffering=0)
        self._has_failed = mmap(-1, 1)
        """Whether a write has failed in any of the processes. This byte is in memory that they share."""
        self.add = self._write

    def _write(self, event: RawEvent) -> None:
        """Append an event.

        Raises DscheckError, because a client would mistake an OSError for a network error.
        """
        line = format_event(event).encode("ascii")
        with suppress(OSError):
            if not self._has_failed[0] and self._appender.write(line) == len(line):
                return
        self._has_failed[0] = True
        raise self._make_write_error()

    def _make_write_error(self) -> DscheckError:
        return DscheckError(f"{self.path} cannot be written, so the history is incomplete; is the disk full?")

    def close(self) -> None:
        self._appender.close()
        if self._has_failed[0]:
            self._failure = self._make_write_error()
        super().close()


_OPEN_LOGS: Final[WeakSet[LogFile]] = WeakSet()


def _after_fork() -> None:
    """In a forked child, stop recording: it has a copy of each queue, but no thread that writes it."""
    for log in _OPEN_LOGS:
        log.is_forked, log._lock = True, threading.Lock()  # another thread may have held the lock at the fork
        log.stop_reason = (
            "this Recorder was created before a fork; create a new Recorder with its own file in this process"
        )


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)


def _format_header(fields: dict[str, Any]) -> str:
    return _HEADER_OPEN + snapshot_json(fields).removeprefix("{") + "\n"


def _get_clock_id() -> str:
    """Identify the monotonic clock. On Linux, all processes share one until the next reboot."""
    boot = Path("/proc/sys/kernel/random/boot_id")
    return boot.read_text("ascii").strip() if boot.exists() else str(uuid4())


class Json(str):
    """A value that was serialised early, because it could be mutated before it is written."""

    __slots__ = ()


def snapshot_json(value: Any) -> Json:
    """Serialise a value as ASCII JSON, so that a truncated file never ends inside a character.

    Raises TypeError for an unsupported type.
    """
    return Json(dumps(to_json(value), allow_nan=False))


def format_event(event: RawEvent) -> str:
    kind, time, process, name, value, key = event
    prefix = f'{{"type":"{kind}","time":{time}'
    if kind == "invoke":
        key_field = "" if key is None else f',"key":{format_value(key)}'
        argument = "" if value is None else f',"argument":{format_value(value)}'
        return f'{prefix},"process":{process},"f":{_format_name(name)}{key_field}{argument}}}\n'
    if kind in _SYSTEM_EVENT_TYPES:
        detail = f',"detail":{dumps(value)}' if value else ""
        return f'{prefix},"event":{dumps(name)}{detail}}}\n'
    result = "" if value is None else f',"{name}":{format_value(value)}'
    return f'{prefix},"process":{process}{result}}}\n'


_SYSTEM_EVENT_TYPES: Final = ("begin", "end", "note")
_format_name = cache(dumps)


def format_value(value: Any) -> str:
    if type(value) is Json:
        return value
    return repr(value) if type(value) is int else snapshot_json(value)
