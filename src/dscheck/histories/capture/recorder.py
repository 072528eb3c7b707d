"""Record a history from Python code: threads, asyncio tasks, or sequential calls.

Events enter one queue in real-time order: an invocation before the call starts, and a completion after it
ends. A background thread writes them. If the process is killed, the file is therefore a valid prefix of the
history: no recorded result depends on an unrecorded invocation.

A process is the history's name for a sequence of calls that do not overlap, not a process of the operating
system.
"""

import asyncio
import threading
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from functools import partial
from json import dumps
from pathlib import Path
from tempfile import mkdtemp
from time import monotonic_ns
from types import TracebackType
from typing import Any, Final, Self, cast
from weakref import WeakKeyDictionary, finalize

from dscheck.common.errors import DscheckError
from dscheck.histories.capture.known_classes import infer_header, list_initial_entries
from dscheck.histories.capture.log_file import Json, LogFile, RawEvent, SharedFile, snapshot_json
from dscheck.histories.capture.proxies import (
    RecordingProxy,
    WatchSettings,
    record_calls,
    record_initial_entries,
)
from dscheck.histories.capture.read_errors import ErrorTypes
from dscheck.histories.history import History
from dscheck.histories.reading import Source, read

_IMMUTABLE_TYPES: Final = frozenset({int, str, bool, float, type(None), Json})
"""Values of these types need no snapshot before they are written."""
_Errors = type[BaseException] | ErrorTypes


class Recorder:
    """Records calls to a JSON Lines file, one event per line.

        recorder = Recorder("run.jsonl")
        with recorder.call("write", 1, key="cart") as call:
            call.result = store.write("cart", 1)
        assert verify(recorder.history)

    A call that raises an exception is recorded as indeterminate (`info`), and the exception propagates.

    Args:
        path: the file to write. By default, a temporary file that is deleted with the recorder. An
            existing file is replaced, and is first backed up unless a recorder has written it.
        no_effect: exception types that mean that the call definitely had no effect. They record `fail`.
        **header: fields of the file's header, such as `datatype="kv"` or `initial=0`.

    Raises:
        OSError: the file cannot be created.
    """

    _File = LogFile

    def __init__(
        self,
        path: Source | None = None,
        *,
        no_effect: _Errors = (),
        **header: Any,
    ) -> None:
        self.path = Path(mkdtemp(prefix="dscheck-")) / "history.jsonl" if path is None else Path(path)
        self.no_effect = no_effect
        self._log = self._File(self.path, header)
        # runs when the recorder is collected, or else at interpreter exit
        finalize(self, self._log.close if path is not None else self._log.remove)
        self.append: Callable[[RawEvent], None] = self._log.add
        """Appends an event without taking a lock."""
        self._names_lock = threading.Lock()
        self._names: set[str] = set()
        self._threads = threading.local()
        self._tasks: WeakKeyDictionary[asyncio.Task[Any], Client] = WeakKeyDictionary()

    def call(self, function: str, argument: Any = None, *, key: Any = None, process: Any = None) -> Call:
        """Return a context manager that records one call. Set its `result` inside the block.

        Args:
            function: the name of the operation, such as "write".
            argument: its argument.
            key: the object that it applies to, if there are several.
            process: the client's name (default: the current asyncio task or thread).

        Raises:
            TypeError: the argument or key has an unsupported type.
            DscheckError: on entering the block, if the recorder is closed or cannot write.
        """
        return Call(self, function, argument, key, process)

    def transaction(self, *, process: Any = None) -> Transaction:
        """Return a context manager that records one transaction.

        Inside the block, call its `read`, `write`, ... in execution order. `process` is as for `call`.
        """
        return Transaction(self, process)

    def watch(
        self,
        target: Any,
        *,
        process: Any = None,
        not_found: _Errors | None = None,
        ignore: Iterable[str] = (),
    ) -> Any:
        """Return a proxy for `target` that records every call of a public method, with its result.

        Every argument is recorded, and one named `key` becomes the operation's key. A read (`get`, `pop`,
        ...) that raises KeyError or `queue.Empty` is recorded as returning None. The `put` and `get` of a
        queue are recorded as `enqueue` and `dequeue`. A call that returns an awaitable or a future completes
        when that does.

        Args:
            target: the object.
            process: as for `call`.
            not_found: the other exception types with which a read reports that it found nothing. By default
                any error but a timeout or a lost connection may mean that, and is checked both ways.
            ignore: the names of optional parameters that have no effect on the data.

        Raises:
            TypeError: `not_found` is not an exception type, or several.
        """
        settings = _build_settings(self, process, not_found, ignore)
        # The object may have content already. If nothing is recorded yet, a mapping's entries are recorded as
        # puts by a process of their own. The content of a queue, set or list goes into the header.
        entries = list_initial_entries(target) if self._log.needs_initial_state() else []
        self._log.complete_header(infer_header(target))
        record_initial_entries(entries, partial(self.call, process="initial state"))
        return RecordingProxy(target, settings)

    def wrap(
        self,
        function: Callable[..., Any],
        *,
        process: Any = None,
        not_found: _Errors | None = None,
        ignore: Iterable[str] = (),
    ) -> Callable[..., Any]:
        """Return a wrapper that records each call of `function`, as `watch` does for methods.

        Works as a decorator, and on coroutine functions.
        """
        return record_calls(function, _build_settings(self, process, not_found, ignore))

    @contextmanager
    def fault(self, name: str, detail: str = "") -> Iterator[None]:
        """Record a fault, such as a partition, that lasts for the `with` block."""
        self._add_system_event("begin", name, detail)
        try:
            yield
        finally:
            self._add_system_event("end", name)

    def note(self, name: str, detail: str = "") -> None:
        """Record an instantaneous system event, such as the election of a leader."""
        self._add_system_event("note", name, detail)

    def _add_system_event(self, kind: str, name: str, detail: str = "") -> None:
        self.append((kind, monotonic_ns(), "", name, detail, None))

    def begin(self, event: RawEvent) -> None:
        """Append an invocation. Raises DscheckError if recording has stopped."""
        if self._log.stop_reason:
            raise DscheckError(self._log.stop_reason)
        self.append(event)

    def client(self) -> Client:
        """Return the client of the current asyncio task, or else of the current thread."""
        if asyncio._get_running_loop() is not None and (task := asyncio.current_task()) is not None:
            if task not in self._tasks:
                self._tasks[task] = Client(self._make_unique_name(task.get_name()))
            return self._tasks[task]
        try:
            client: Client = self._threads.client
        except AttributeError:
            client = self._threads.client = Client(self._make_unique_name(threading.current_thread().name))
        return client

    def _make_unique_name(self, base: str) -> str:
        with self._names_lock:
            name, number = base, 1
            while name in self._names:
                number += 1
                name = f"{base} {number}"
            self._names.add(name)
            return name

    @property
    def history(self) -> History:
        """The history recorded so far. Raises HistoryError if it is empty."""
        self.flush()
        return read(self.path)

    def flush(self) -> None:
        """Write the queued events to the file. Raises OSError if that fails."""
        self._log.flush()

    def close(self) -> None:
        """Write the remaining events and stop recording. Raises OSError if that fails."""
        self._log.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def _build_settings(
    recorder: Recorder, process: Any, not_found: _Errors | None, ignore: Iterable[str]
) -> WatchSettings:
    types = tuple(not_found) if isinstance(not_found, tuple | list | set) else (not_found,)
    are_exceptions = all(isinstance(error, type) and issubclass(error, Exception) for error in types)
    if not_found is not None and not are_exceptions:
        raise TypeError(f"not_found must be an exception type or a tuple of them, not {not_found!r:.80}")
    return WatchSettings(
        partial(recorder.call, process=process),
        None if not_found is None else cast("ErrorTypes", types),
        (ignore,) if isinstance(ignore, str) else tuple(ignore),
    )


class SharedRecorder(Recorder):
    """A recorder that forked processes can share.

    Thread names must be unique across those processes, and each event costs a write to the file.
    """

    _File = SharedFile


class Client:
    """A thread or task, and the names of the processes under which its calls are recorded.

    In a history, a process has at most one pending call. So a nested call of the thread "main" gets the
    process "main/2". A call that ended indeterminate may still take effect, so its process is never used
    again.
    """

    __slots__ = ("_count", "_name", "idle")

    def __init__(self, name: str) -> None:
        self._name, self._count = name, 0
        self.idle: list[str] = []
        """The processes that can be used again. A `Call` takes one when it begins, and appends it here when
        it ends with "ok" or "fail".
        """

    def acquire_process(self) -> str:
        """Return the name of an idle process, as JSON."""
        if self.idle:
            return self.idle.pop()
        self._count += 1
        return dumps(self._name if self._count == 1 else f"{self._name}/{self._count}")


class Call:
    """A call in progress.

    Set its `result`. To record a failure without an exception, set `outcome` to "fail" or "info".
    """

    __slots__ = (
        "_argument",
        "_client",
        "_fields",
        "_function",
        "_key",
        "_process",
        "_recorder",
        "outcome",
        "result",
    )

    def __init__(self, recorder: Recorder, function: str, argument: Any, key: Any, process: Any) -> None:
        self._recorder, self._function = recorder, function
        # Without a given process, `__enter__` takes one from the client of this thread or task.
        self._client = recorder.client() if process is None else None
        self._process = "" if process is None else dumps(process)
        self._argument = argument if type(argument) in _IMMUTABLE_TYPES else snapshot_json(argument)
        self._key = key if type(key) in _IMMUTABLE_TYPES else snapshot_json(key)
        self.result: Any = None
        self.outcome = "ok"
        self._fields = ""
        """Further fields for the next event, as JSON text that begins with a comma."""

    def annotate(self, field: str, data: Any) -> None:
        """Add a field with JSON data, unless that is empty, to the next event of this call."""
        if data:
            self._fields += f',"{field}":{dumps(data)}'

    def set_result(self, result: Any) -> None:
        """Snapshot the result. If its type is unsupported, mark the call as indeterminate."""
        try:
            self.result = result if type(result) in _IMMUTABLE_TYPES else snapshot_json(result)
        except TypeError, ValueError, RecursionError:
            self.outcome = "info"

    def __enter__(self) -> Self:
        if self._client is not None:
            self._process = self._client.acquire_process()
        process, self._fields = self._process + self._fields, ""
        self._recorder.begin(("invoke", monotonic_ns(), process, self._function, self._argument, self._key))
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if kind is not None:
            self.outcome = "fail" if issubclass(kind, self._recorder.no_effect) else "info"
        self._complete("result", self.result)

    def _complete(self, field: str, result: Any) -> None:
        """Record the completion, with a snapshot of the result under the JSON field with the name `field`."""
        if type(result) not in _IMMUTABLE_TYPES:
            try:
                result = snapshot_json(result)
            except BaseException:  # the call happened, but its result cannot be serialised
                self.outcome = "info"
                self._complete(field, None)
                raise
        self._recorder.append(
            (self.outcome, monotonic_ns(), self._process + self._fields, field, result, None)
        )
        if self._client is not None and self.outcome != "info":
            self._client.idle.append(self._process)


class Transaction(Call):
    """A transaction in progress. Record its reads and writes in execution order, inside the `with` block."""

    __slots__ = ("_steps",)

    def __init__(self, recorder: Recorder, process: Any) -> None:
        super().__init__(recorder, "txn", None, None, process)
        self._steps: list[tuple[Any, ...]] = []

    @property
    def kinds(self) -> set[str]:
        """The kinds of its micro-operations so far, such as "r" and "append"."""
        return {kind for kind, *_ in self._steps}

    def read(self, key: Any, value: Any) -> None:
        """Record a read that returned `value` (None if the key was absent)."""
        self._steps.append(("r", key, value))

    def write(self, key: Any, value: Any) -> None:
        """Record a write."""
        self._steps.append(("w", key, value))

    def append(self, key: Any, element: Any) -> None:
        """Record an append to the key's list."""
        self._steps.append(("append", key, element))

    def add(self, key: Any, element: Any) -> None:
        """Record an addition to the key's set."""
        self._steps.append(("add", key, element))

    def increment(self, key: Any, number: Any) -> None:
        """Record an increment of the key's number."""
        self._steps.append(("inc", key, number))

    def delete(self, key: Any) -> None:
        """Record the deletion of the key."""
        self._steps.append(("delete", key))

    def _complete(self, field: str, result: Any) -> None:
        """Record the micro-operations under the field `txn`. A `result` that the caller has set replaces
        them."""
        super()._complete("txn", self._steps if result is None else result)
