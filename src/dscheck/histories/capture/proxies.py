"""Transparent proxies that record every call of an object's methods or of a function.

`Recorder.watch(store)` returns a `RecordingProxy`. Its calls go to `store`, and are recorded like this:

    proxy.put(key="a", value=1)                  put(1) on key a
    proxy["a"]                                   get() -> 1 on key a
    proxy["b"], which raises KeyError            get() -> nil on key b
    put_nowait(1) on a queue, which raises Full  enqueue(1), failed

The caller gets the original result or exception. Details for which the built-in data types have no place,
such as an option `ttl=5`, go into the field `FIELD`, so that a user's own specification can get the whole
call.
"""

import inspect
import json
from asyncio import CancelledError, QueueFull, isfuture
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import Future
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext, suppress
from dataclasses import dataclass, replace
from functools import wraps
from queue import Full
from typing import Any, Final, Protocol

from dscheck.histories.capture.log_file import Json, snapshot_json
from dscheck.histories.capture.parameters import Parameters
from dscheck.histories.capture.read_errors import ErrorTypes, list_not_found_types, may_mean_not_found
from dscheck.histories.not_found import RAISED, is_named_like_a_read, is_plain_read
from dscheck.histories.watched_calls import FIELD, INITIAL_ENTRY, MEMBERSHIP
from dscheck.specifications.meanings import PUTS_AND_TAKES

_MISSING: Final = object()
"""Replaces the default in a mapping's `get(key, default)`.

That distinguishes a missing key from a stored value that equals the default.
"""
_QUEUE_KINDS: Final = {"Lifo": "stack", "Priority": "priority-queue"}
"""The data types of the queues that have these words in their class names."""


class Call(AbstractContextManager["Call", None], Protocol):
    """The part of `recorder.Call` that a proxy uses."""

    outcome: str

    def annotate(self, field: str, data: Any) -> None: ...

    def set_result(self, result: Any) -> None: ...


@dataclass(frozen=True, slots=True)
class WatchSettings:
    call: Callable[..., Call]
    not_found: ErrorTypes | None
    """The exceptions that mean "not found", as the user declared them; None if they must be guessed."""
    ignored: tuple[str, ...]

    def may_mean_not_found(self, error: Exception, key: Any) -> bool:
        if self.not_found is not None:
            return isinstance(error, self.not_found)
        return may_mean_not_found(error, key)


class RecordingProxy:
    """A proxy that records calls of public methods and forwards other attributes.

    It is not an instance of the target's class, and supports only the operators defined here. Reading,
    assigning and deleting `proxy[key]` are recorded as get, put and delete, and `in` as `__contains__`.
    On a lock, `with` and `async with` are recorded as acquire and release.
    """

    def __init__(self, target: Any, settings: WatchSettings) -> None:
        # `__setattr__` would set these on the target
        self.__dict__.update(_target=target, _settings=settings, _call=settings.call, _methods={})
        self.__dict__.update(_names=_find_queue_functions(target))

    def __getattr__(self, name: str) -> Any:
        attribute = getattr(self._target, name)
        if name.startswith("_") or not callable(attribute):
            return attribute
        if name not in self._methods:
            self._methods[name] = record_calls(attribute, self._settings, self._names.get(name, name))
        return self._methods[name]

    def __setattr__(self, name: str, value: Any) -> None:
        setattr(self._target, name, value)

    def __getitem__(self, key: Any) -> Any:
        call, settings = self._call("get", key=_snapshot_or_describe(key)), self._settings
        with _record_errors(call, (LookupError, *(settings.not_found or ())), settings, key, is_read=True):
            result = self._target[key]
            call.set_result(result)
            return result

    def __setitem__(self, key: Any, value: Any) -> None:
        with self._call("put", _snapshot_or_describe(value), key=_snapshot_or_describe(key)):
            self._target[key] = value

    def __delitem__(self, key: Any) -> None:
        with self._call("delete", key=_snapshot_or_describe(key)):
            del self._target[key]

    def __contains__(self, item: Any) -> bool:
        # For a mapping, the item is a key. For a set, it is an element, and so the argument.
        is_key = hasattr(self._target, "get") or hasattr(self._target, "__getitem__")
        argument, key = (None, item) if is_key else (item, None)
        with self._call(MEMBERSHIP, _snapshot_or_describe(argument), key=_snapshot_or_describe(key)) as call:
            is_member = item in self._target
            call.set_result(is_member)
            return is_member

    def __enter__(self) -> Any:
        if not hasattr(type(self._target), "__enter__"):
            raise TypeError(f"{type(self._target).__name__} does not support `with`")
        with self._record_for_lock("acquire"):
            result = self._target.__enter__()
        return self if result is self._target else result

    def __exit__(self, *error: object) -> Any:
        with self._record_for_lock("release"):
            return self._target.__exit__(*error)

    async def __aenter__(self) -> Any:
        if not hasattr(type(self._target), "__aenter__"):
            raise TypeError(f"{type(self._target).__name__} does not support `async with`")
        with self._record_for_lock("acquire"):
            result = await self._target.__aenter__()
        return self if result is self._target else result

    async def __aexit__(self, *error: object) -> Any:
        with self._record_for_lock("release"):
            return await self._target.__aexit__(*error)

    def _record_for_lock(self, function: str) -> AbstractContextManager[Any]:
        is_lock = hasattr(self._target, "acquire") and hasattr(self._target, "release")
        return self._call(function) if is_lock else nullcontext()

    def __iter__(self) -> Any:
        return iter(self._target)

    def __len__(self) -> int:
        return len(self._target)

    def __repr__(self) -> str:
        return f"<{self._target!r}, watched>"


def record_initial_entries(entries: Iterable[tuple[Any, Any]], call: Callable[..., Call]) -> None:
    """Record a `put` of each entry that a mapping had before it was watched.

    Otherwise a read of such an entry would return a value that nothing in the history has written.
    """
    for key, value in entries:
        put = call("put", _snapshot_or_describe(value), key=_snapshot_or_describe(key))
        put.annotate(FIELD, {"method": INITIAL_ENTRY})
        with put:
            pass


def record_calls(function: Callable[..., Any], settings: WatchSettings, name: str = "") -> Callable[..., Any]:
    """Wrap a function so that its calls are recorded under `name`, by default its own.

    If it returns an awaitable or a future, the call completes when that does.
    """
    own_name = getattr(function, "__name__", "")
    name = name or function.__name__
    # The method's name is kept if it says more than the recorded name, as `put_nowait` does for `enqueue`.
    method = own_name if own_name not in (name, "put", "get") else ""
    parameters = Parameters(function, name, settings.ignored)
    # A plain read, such as `get` or `pop`, returns nil if it finds nothing. For it, standard exceptions such
    # as KeyError mean "not found". For a name that only starts like a read, such as `get_item`, only the
    # exceptions that the user declared do.
    is_read = is_plain_read(name)
    not_found = list_not_found_types(name, settings.not_found) if is_read else ()
    if settings.not_found and is_named_like_a_read(name):
        not_found += settings.not_found
    is_mapping_get = isinstance(getattr(function, "__self__", None), Mapping) and name == "get"

    @contextmanager
    def record(args: Sequence[Any], options: Mapping[str, Any]) -> Iterator[Callable[[Any], Any]]:
        """Record a call. Yield a function that takes its result, and returns the result for the caller."""
        split = parameters.split(args, options)
        argument = _snapshot_or_describe(split.argument)
        recorded = settings.call(name, argument, key=_snapshot_or_describe(split.key))
        recorded.annotate(
            FIELD, (replace(split.details, method=method) if method else split.details).to_json()
        )

        def complete(result: Any) -> Any:
            recorded.set_result(None if result is _MISSING else result)
            result = split.default if result is _MISSING else result
            if split.details.arguments and result is not None and recorded.outcome == "ok":
                # The call has more than a plain argument, so it is restored for a user's specification. That
                # needs the result that the caller got, which the history would lack in two cases:
                # - `put("a", 1, ttl=5)` returned 1. The reader drops a result that repeats the argument.
                # - `get("a", 0)` found nothing and returned 0. That is recorded as nil.
                text = _snapshot_or_describe(result)
                if text == argument or (is_mapping_get and result is split.default):
                    recorded.annotate(FIELD, {"result": json.loads(text) if type(text) is Json else text})
            return result

        with _record_errors(recorded, not_found, settings, split.key, is_read=is_read):
            yield complete

    if inspect.iscoroutinefunction(function):

        @wraps(function)
        async def async_wrapper(*args: Any, **options: Any) -> Any:
            with record(args, options) as complete:
                return complete(await function(*args, **options))

        return async_wrapper

    @wraps(function)
    def wrapper(*args: Any, **options: Any) -> Any:
        with ExitStack() as stack:
            complete = stack.enter_context(record(args, options))
            if is_mapping_get and len(args) == 2:
                args = (args[0], _MISSING)
            elif is_mapping_get and "default" in options:
                options = {**options, "default": _MISSING}
            result = function(*args, **options)
            if isinstance(result, Future) or inspect.isawaitable(result):
                # `pop_all` keeps the operation open beyond this block, until the result is there.
                return _complete_later(result, stack.pop_all(), complete)
            return complete(result)

    return wrapper


def _complete_later(pending: Any, recording: ExitStack, complete: Callable[[Any], Any]) -> Any:
    """Return an equivalent of a future or awaitable, which ends the recording when it has a result."""

    def finish(future: Any) -> None:
        with suppress(Exception, CancelledError), recording:  # the caller gets the error from the future
            complete(future.result())

    async def wait() -> Any:
        with recording:
            return complete(await pending)

    if isinstance(pending, Future) or isfuture(pending):
        if pending.done():
            finish(pending)
        else:
            pending.add_done_callback(finish)
        return pending
    return wait() if inspect.iscoroutine(pending) else _RecordedAwaitable(pending, wait)


class _RecordedAwaitable:
    """A proxy for an awaitable that may have other uses. Without an `await`, its call stays indeterminate."""

    def __init__(self, target: Any, wait: Callable[[], Awaitable[Any]]) -> None:
        self._target, self._wait = target, wait

    def __await__(self) -> Any:
        return self._wait().__await__()

    def __getattr__(self, name: str) -> Any:
        return getattr(self._target, name)

    def __aenter__(self) -> Any:
        return self._target.__aenter__()

    def __aexit__(self, *error: object) -> Any:
        return self._target.__aexit__(*error)


def _find_queue_functions(target: Any) -> Mapping[str, str]:
    """Return the function to record for each method of a queue. Empty for other objects."""
    has_put_and_get = all(hasattr(type(target), name) for name in ("put", "get"))
    has_queue_method = any(hasattr(type(target), name) for name in ("qsize", "put_nowait", "task_done"))
    if not (has_put_and_get and has_queue_method):
        return {}
    names = " ".join(base.__name__ for base in type(target).__mro__)
    datatype = next((datatype for word, datatype in _QUEUE_KINDS.items() if word in names), "queue")
    put, get = PUTS_AND_TAKES[datatype]
    return {"put": put, "put_nowait": put, "get": get, "get_nowait": get}


@contextmanager
def _record_errors(
    call: Call, not_found: ErrorTypes, settings: WatchSettings, key: Any, *, is_read: bool
) -> Iterator[Call]:
    """Record the block as a call, and classify its exception. The caller gets the exception in every case.

        exception                            recorded as
        one of `not_found`                   ok, with the result None
        a full queue, unless `is_read`       failed
        another that may mean "not found"    indeterminate, with the exception's name in the field "error"
        any other                            as `Call` records it, normally as indeterminate

    In the third case, the checker also tries the history with a read that found nothing.
    """
    with call:
        try:
            yield call
        except not_found as error:
            definite = error
        except Exception as error:
            if is_read or not isinstance(error, Full | QueueFull):
                if settings.may_mean_not_found(error, key):
                    call.annotate("error", RAISED + type(error).__name__)
                raise
            call.outcome, definite = "fail", error
        else:
            return
    raise definite  # outside `with call`, which would record any exception as indeterminate


def _snapshot_or_describe(value: Any) -> Any:
    """Snapshot a value. An unsupported type gets a placeholder, so that the call does not fail."""
    try:
        return snapshot_json(value)
    except TypeError, ValueError, RecursionError:
        return f"<{type(value).__name__} {id(value):#x}>"
