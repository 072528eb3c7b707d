"""Objects and functions of which every call is recorded, though their callers do not know."""

from __future__ import annotations

import inspect
from asyncio import QueueEmpty
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from functools import wraps
from queue import Empty
from typing import TYPE_CHECKING, Any, Final

from dscheck.histories.log_file import in_json
from dscheck.histories.not_found import READ_SYNONYMS, READS

if TYPE_CHECKING:
    from dscheck.histories.recorder import Call

_KEY: Final = "key"
"""The parameter that says which object a call is about."""
_READS: Final = READS | READ_SYNONYMS


class Watched:
    """Stands before an object: its public methods are recorded, and its attributes are passed on.

    It is of another class, and has no operators but those below.
    `watched[key]`, an assignment to it, and `del` are recorded as get, put and delete.
    """

    def __init__(self, target: Any, call: Callable[..., Call]) -> None:
        self.__dict__.update(_target=target, _call=call, _methods={})

    def __getattr__(self, name: str) -> Any:
        found = getattr(self._target, name)
        if name.startswith("_") or not callable(found):
            return found
        if name not in self._methods:
            self._methods[name] = recorded(found, self._call)
        return self._methods[name]

    def __setattr__(self, name: str, value: Any) -> None:
        setattr(self._target, name, value)

    def __getitem__(self, key: Any) -> Any:
        with _reading(self._call("get", key=_holdable(key))) as call:
            result = self._target[key]
            call.tell(result)
            return result

    def __setitem__(self, key: Any, value: Any) -> None:
        with self._call("put", _holdable(value), key=_holdable(key)):
            self._target[key] = value

    def __delitem__(self, key: Any) -> None:
        with self._call("delete", key=_holdable(key)):
            del self._target[key]

    def __contains__(self, item: Any) -> bool:
        return item in self._target

    def __iter__(self) -> Any:
        return iter(self._target)

    def __len__(self) -> int:
        return len(self._target)

    def __repr__(self) -> str:
        return f"<{self._target!r}, watched>"


def recorded(function: Callable[..., Any], call: Callable[..., Call]) -> Callable[..., Any]:
    """The function, but that its calls are recorded under its name; where it is awaited, until it is done."""
    name = function.__name__
    asked = asked_of(function)
    begin = (lambda *args, key: _reading(call(*args, key=key))) if name in _READS else call

    if inspect.iscoroutinefunction(function):

        @wraps(function)
        async def wait(*args: Any, **options: Any) -> Any:
            argument, key = map(_holdable, asked(args, options))
            with begin(name, argument, key=key) as told:
                result = await function(*args, **options)
                told.tell(result)
                return result

        return wait

    @wraps(function)
    def run(*args: Any, **options: Any) -> Any:
        argument, key = map(_holdable, asked(args, options))
        with begin(name, argument, key=key) as told:
            result = function(*args, **options)
            told.tell(result)
            return result

    return run


@contextmanager
def _reading(call: Call) -> Iterator[Call]:
    """Record a read; if it raises a LookupError or finds a queue empty, its result is None."""
    with call:
        try:
            yield call
        except (LookupError, Empty, QueueEmpty) as error:
            missing = error
        else:
            return
    raise missing


def asked_of(function: Callable[..., Any]) -> Callable[[Iterable[Any], dict[str, Any]], tuple[Any, Any]]:
    """From the arguments of a call to the one that a history has, and the key: several become a list."""
    try:
        names = list(inspect.signature(function).parameters)
    except ValueError:  # written in C, and without a signature
        names = []
    own = 1 if names[:1] in (["self"], ["cls"]) else 0

    def asked(args: Iterable[Any], options: dict[str, Any]) -> tuple[Any, Any]:
        given = list(args)
        key = options.get(_KEY)
        if _KEY in names and names.index(_KEY) < len(given):
            key = given.pop(names.index(_KEY))
        given = [*given[own:], *(value for name, value in options.items() if name != _KEY)]
        return (given[0] if len(given) == 1 else given or None), key

    return asked


def _holdable(value: Any) -> Any:
    """The value as it is now, or a text if no history can hold it: whoever is watched goes on as before."""
    try:
        return in_json(value)
    except (TypeError, ValueError, RecursionError):
        return f"<{type(value).__name__} {id(value):#x}>"
