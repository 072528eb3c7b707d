"""The session of a `LibrarySystem`: it calls the user's methods with a client, and classifies the outcome.

the user's method                              the call
returns                                        succeeded; bytes and text are converted to numbers
raises `NoEffect`, or `connect` fails          failed
raises one of `errors`, or does not return     has an unknown outcome, and the client is replaced
raises or returns anything else                ends the run with an error, which says what to change
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext, suppress
from functools import partial
from numbers import Number
from subprocess import CalledProcessError
from threading import RLock
from typing import Any, ClassVar, Final, Protocol

from dscheck.common.errors import DscheckError
from dscheck.common.user_frames import format_error
from dscheck.recording.log_errors import find_error_line
from dscheck.recording.processes import get_start_timeout, wait_until
from dscheck.recording.runtime import get_runtime
from dscheck.recording.systems.call_thread import CallThread
from dscheck.recording.systems.consumer import Consumer
from dscheck.recording.systems.direct_access import DirectAccesses
from dscheck.recording.systems.effects import Request
from dscheck.recording.systems.interfaces import MissingMethodError, describe_workloads, find_interface
from dscheck.recording.systems.invalid import raise_if_asserted
from dscheck.recording.systems.node import Node
from dscheck.recording.systems.system import NoEffect

_DRAIN_POLL_SECONDS: Final = 0.2
_START_HOOKS: Final = ("join", "setup")
"""These may prepare the files of a node."""


class UnknownOutcomeError(Exception):
    """A call that may or may not have taken effect. Its cause is the library's exception."""


class _LibrarySystem(Protocol):
    """The parts of `LibrarySystem` that a session uses, beside the user's calls."""

    errors: ClassVar[tuple[type[Exception], ...]]
    timeout_seconds: ClassVar[float]
    redelivery_seconds: ClassVar[float]
    _consumers: dict[LibrarySession, None]
    _direct_accesses: DirectAccesses | None

    def connect(self, node: Node) -> Any: ...

    def disconnect(self, client: Any) -> Any: ...


class LibrarySession(Consumer):
    """One client of the library, which is opened on demand. `run("read", 3)` calls `read(client, 3)`."""

    def __init__(self, system: _LibrarySystem, node: Node) -> None:
        self._system, self._node = system, node
        listed: Any = system.errors if isinstance(system.errors, Iterable) else [system.errors]
        self._library_errors: tuple[type[Exception], ...] = (OSError, *listed)
        self._thread: CallThread | None = None
        self._clients: list[Any] = []
        """The client of `_thread`, once `connect` has returned."""
        # Taking a lock shifts simulated time, and so saved runs. A simulated workload has no threads.
        self._opening = nullcontext() if get_runtime().is_simulated else RLock()
        self._is_draining = False

    @property
    def errors(self) -> tuple[type[BaseException], ...]:
        # A user's step or workload may call the library itself. `Exception` would hide dscheck's own errors.
        specific = (error for error in self._library_errors if not issubclass(DscheckError, error))
        return (UnknownOutcomeError, *specific)

    @property
    def is_open(self) -> bool:
        return self._thread is not None

    def transaction(self) -> AbstractContextManager[None]:  # type: ignore[override]
        """Only a queue has a job to acknowledge. In a simulation, that context costs three round trips."""
        is_needed = hasattr(self._system, "receive") or not get_runtime().is_simulated
        return super().transaction() if is_needed else nullcontext()

    def run(self, statement: str, *values: Any) -> Any:
        return self._run_method(statement, values, self._system.timeout_seconds)

    def run_hook(self, name: str, *values: Any) -> Any:
        """Like `run`, for a method that may take as long as the start of a server."""
        return self._run_method(name, values, get_start_timeout())

    def _run_method(self, name: str, values: Sequence[Any], seconds: float) -> Any:
        if (method := getattr(self._system, name, None)) is None:
            raise self._describe_missing(name)
        with self._opening:  # a workload's threads may share the session
            thread, clients = self._thread or self.open(), self._clients

        def call() -> Any:
            result = method(clients[0], *values)
            # A generator would send its requests later, and raise the library's errors elsewhere.
            return list(result) if isinstance(result, Iterator) else result

        return self._call(thread, name, call, seconds)

    def open(self) -> CallThread:
        """Create the client. Raises NoEffect if that fails."""
        thread, clients = self._thread, self._clients = CallThread(), []
        connect = partial(self._system.connect, self._node)
        try:
            clients.append(self._call(thread, "connect", connect, self._system.timeout_seconds))
        except BaseException as error:
            self.close()
            if isinstance(error, UnknownOutcomeError):
                raise NoEffect(f"cannot connect: {error}") from error
            raise
        return thread

    def _call(self, thread: CallThread, name: str, function: Callable[[], Any], seconds: float) -> Any:
        module = getattr(getattr(self._system, name), "__module__", None) or ""
        context: AbstractContextManager[None] | None = (
            None if name == "connect" else Request(name, (), module)
        )
        if (accesses := self._system._direct_accesses) and name not in _START_HOOKS:
            context = accesses.watch(name, context or nullcontext())
        try:
            return thread.call(function, seconds, context)
        except NoEffect, DscheckError:
            raise
        except Exception as error:
            raise_if_asserted(error)
            if isinstance(error, self._library_errors):
                raise UnknownOutcomeError(f"{type(error).__name__}: {error}") from error
            raise self._describe_unlisted(name, error) from error

    def close(self) -> None:
        thread, clients, self._thread = self._thread, self._clients, None
        self._system._consumers.pop(self, None)
        if thread is None:
            return
        # A broken client may fail to close in any way. A blocked one is closed once its call has returned.
        seconds = 0 if thread.is_blocked else self._system.timeout_seconds
        with suppress(Exception):
            if clients:
                thread.call(partial(self._system.disconnect, clients[0]), seconds)
        thread.close()

    def _describe_missing(self, name: str) -> MissingMethodError:
        interface = find_interface("dequeue" if name in ("receive", "acknowledge") else name)
        purpose = f" for {describe_workloads(interface, name)}" if interface else ""
        return MissingMethodError(
            f"{type(self._system).__name__} does not define `{name}`{purpose}: "
            "define it, or choose another workload"
        )

    def _describe_unlisted(self, name: str, error: Exception) -> DscheckError:
        """Return the error for an exception that is not in `errors`. It suggests the library's base class."""
        package = type(error).__module__.partition(".")[0]
        bases = [base for base in type(error).__mro__ if base.__module__.partition(".")[0] == package]
        family = [base for base in bases if issubclass(base, Exception)][-1]
        suggestion = (
            type(error).__name__ if package == "builtins" else f"{family.__module__}.{family.__name__}"
        )
        absent = " If it means that the key is absent, catch it and return None." if name == "read" else ""
        output = error.stderr if isinstance(error, CalledProcessError) else None
        quote = f" Its error output: {find_error_line(output)}" if output and isinstance(output, str) else ""
        return DscheckError(
            f"`{name}` raised an exception that is not in `errors`: {format_error(error)}{quote}. "
            f"If a failed request can cause it, add {suggestion} to `errors`.{absent}"
        )

    def _update(self, name: str, *values: int) -> None:
        """Call a method without a result. Some libraries report a failure by returning False."""
        if self.run(name, *values) is False:
            raise UnknownOutcomeError(f"`{name}` returned False")

    def read(self, key: int) -> int | None:
        value = self.run("read", key)
        return None if value is None else _to_number(value, "read", "the value, or None if the key is absent")

    def write(self, key: int, value: int) -> None:
        self._update("write", key, value)

    def cas(self, key: int, old: int | None, new: int) -> bool:
        return _to_bool(self.run("cas", key, old, new), "cas")

    def increment(self, key: int) -> int:
        if not hasattr(self._system, "increment"):
            return super().increment(key)
        return _to_number(self.run("increment", key), "increment", "the new value")

    def lend(self, key: int, name: int, seconds: float) -> bool:
        return _to_bool(self.run("lend", key, name, seconds), "lend")

    def give_back(self, key: int, name: int) -> None:
        self.run("give_back", key, name)

    def add(self, element: int) -> None:
        self._update("add", element)

    def elements(self) -> list[int]:
        expected = "a list of the elements"
        elements = _to_list(self.run("elements"), "elements", expected)
        # The order of a set of bytes differs between processes.
        return sorted(_to_number(element, "elements", expected) for element in elements)

    def enqueue(self, job: int) -> None:
        self._system._consumers[self] = None  # the client may fetch jobs in the background
        self._update("enqueue", job)

    def receive(self) -> tuple[int, Any] | None:
        """Take a job. A broker also has none while jobs await redelivery, so only a drain reports None."""
        self._system._consumers[self] = None
        deliveries: list[Any] = []

        def poll() -> bool:
            deliveries.append(self.run("receive"))
            return deliveries[-1] is not None

        if self._is_draining:
            if not wait_until(poll, self._system.redelivery_seconds, _DRAIN_POLL_SECONDS):
                return None
        elif not poll():
            raise NoEffect("no job is ready")
        expected = "the job and the argument for `acknowledge`, or None"
        job, handle = _to_list(deliveries[-1], "receive", expected, length=2)
        return _to_number(job, "receive", expected), [handle]  # in a list, since the handle may be None

    def acknowledge(self, delivery: Any) -> None:
        self._update("acknowledge", *delivery)

    def _begin_drain(self) -> None:
        self._is_draining = True
        for session in list(self._system._consumers):
            if not session._is_draining:
                session.close()  # which releases the jobs that its client has fetched

    def send(self, value: int) -> int:
        return _to_number(self.run("send", value), "send", "the record's offset")

    def poll(self, after: int) -> list[tuple[int, int]]:
        expected = "a list of (offset, value)"
        records = _to_list(self.run("poll", after), "poll", expected)
        pairs = (_to_list(record, "poll", expected, length=2) for record in records)
        convert = partial(_to_number, method="poll", expected=expected)
        return [(convert(offset), convert(value)) for offset, value in pairs]


def _reject(value: object, method: str, expected: str) -> DscheckError:
    return DscheckError(f"`{method}` returned {value!r:.200}, but must return {expected}")


def _to_number(value: Any, method: str, expected: str) -> int:
    """Convert 17, 17.0, "17" or b"17" to 17. Raises DscheckError for anything but a whole number."""
    with suppress(ValueError, TypeError, OverflowError):
        if isinstance(value, str | bytes | bytearray | memoryview):
            return int(value if isinstance(value, str) else bytes(value))
        if isinstance(value, Number) and not isinstance(value, bool) and int(value) == value:  # type: ignore[call-overload]
            return int(value)  # type: ignore[call-overload,no-any-return]
    raise _reject(value, method, f"{expected}; numbers may be text or bytes")


def _to_bool(value: object, method: str) -> bool:
    if isinstance(value, int) and value in (0, 1):
        return bool(value)
    raise _reject(value, method, "True if it succeeded, and False if it changed nothing")


def _to_list(value: object, method: str, expected: str, length: int | None = None) -> list[Any]:
    if isinstance(value, Iterable) and not isinstance(value, str | bytes | bytearray | Mapping):
        items = list(value)
        if length in (None, len(items)):
            return items
    raise _reject(value, method, expected)
