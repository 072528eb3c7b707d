"""Copyable generators: what translated code calls for `yield from`, `for` and `with`.

A real generator that has not started is only a function with its arguments, so it can be made copyable. A
`for` loop with a `yield` iterates over such a generator too, since no state can hold a built-in iterator.

The compiler (rules/compiler/) translates the functions of this file like a model's.
"""

from __future__ import annotations

import gc
import inspect
import itertools
from collections import deque
from collections.abc import Callable, ItemsView, Iterator, Mapping, Sequence, Set
from contextlib import _GeneratorContextManager
from dataclasses import dataclass
from enum import EnumType
from functools import lru_cache
from types import CodeType, FunctionType, GeneratorType
from typing import Any, Final, cast

from dscheck.checker.notation.adapters import original_codes
from dscheck.checker.notation.introspection import is_internal
from dscheck.checker.notation.processes.translation import Translation, translate
from dscheck.checker.notation.values import is_global_function
from dscheck.common.errors import ModelError
from dscheck.common.formatting import with_article
from dscheck.common.generated_code import bind_code

Reference = FunctionType | tuple[type, str]
"""A state would copy a method of a local class, so it has the class and the name instead."""
Frame = tuple[Any, ...]
Copyable = tuple[Reference, Frame]
Resume = Callable[..., tuple[Any, Frame | None]]

_EAGER: Final = (itertools.product, itertools.permutations, itertools.combinations)
"""Iterators that copy their arguments at once."""
_MAX_COPIED: Final = 1_000


def find_reference(function: FunctionType, cls: type) -> Reference:
    """`cls` is the class of its first argument."""
    if is_global_function(function):
        return function
    methods = ((base, name) for base in cls.__mro__ for name, one in vars(base).items() if one is function)
    return next(methods, function)


def find_function(reference: Reference) -> FunctionType:
    return cast(FunctionType, vars(reference[0])[reference[1]]) if isinstance(reference, tuple) else reference


def find_translation(function: FunctionType, is_process: bool = False) -> Translation:
    """A mutant gives the function other code, which counts. That of an audit does not."""
    _, code = original_codes.get(id(function.__code__), (None, function.__code__))
    return _translate(code, code.co_filename, is_process)


@lru_cache(maxsize=1024)
def _translate(code: CodeType, _file: str, is_process: bool) -> Translation:
    return translate(code, _RUNTIME, is_process=is_process)


def find_resume(reference: Reference, is_process: bool = False) -> Resume:
    function = find_function(reference)
    code = find_translation(function, is_process).code
    # Each state has its own copy of an inner function.
    is_lasting = type(reference) is tuple or is_global_function(function)
    return _bind_once(id(code), code, function) if is_lasting else bind_code(code, function)


@lru_cache(maxsize=1024)
def _bind_once(_identity: int, code: CodeType, function: FunctionType) -> FunctionType:
    return bind_code(code, function)


def make_copyable(generator: Any) -> Copyable:
    if type(generator) is not GeneratorType:
        if isinstance(generator, tuple | list):  # as in `yield from ()`
            return begin_loop(generator)
        raise ModelError(
            f"`yield from` got {with_article(type(generator).__name__)}, and no generator; call a helper "
            "that has no `yield` without `yield from`"
        )
    code = generator.gi_code
    if code.co_name == "<genexpr>" or inspect.getgeneratorstate(generator) != inspect.GEN_CREATED:
        raise _describe_iterator(
            "a generator expression" if code.co_name == "<genexpr>" else "a used generator"
        )
    function = next(one for one in gc.get_referents(generator) if getattr(one, "__code__", None) is code)
    values, names = inspect.getgeneratorlocals(generator), inspect.getargs(code)
    arguments = [values[name] for name in (*names.args, names.varargs, names.varkw) if name]
    generator.close()
    return find_reference(function, type(arguments[0] if arguments else None)), (0, *arguments)


def _describe_iterator(kind: str) -> ModelError:
    return ModelError(
        f"a process cannot keep {kind} across a `yield`; write list(...) around it to take all items at once"
    )


@dataclass(frozen=True)
class Unstarted:
    """In compiled code, the result of calling a generator function. No state can hold it, nor a generator."""

    make_copyable: Callable[[], Copyable]


def open_unstarted(generator: Unstarted) -> Copyable:
    """Compiled code calls this instead of `make_copyable`."""
    return generator.make_copyable()


# -- loops


def begin_loop(items: Any) -> Copyable:
    if isinstance(items, (list, deque)) or (isinstance(items, range) and len(items) > _MAX_COPIED):
        return make_copyable(_iterate_by_index(items))
    if isinstance(items, (tuple, range, str, bytes)):
        return make_copyable(_iterate_copy(tuple(items)))
    return make_copyable(find_generator(items))


def find_generator(items: Any) -> Any:
    """Only what cannot change is copied, and the keys of a set or dict, whose change Python refuses."""
    if type(items) is GeneratorType:
        return items
    if isinstance(items, (Set, Mapping, EnumType, *_EAGER)) and not isinstance(items, ItemsView):
        return _iterate_copy(tuple(items))
    cls: Any = type(items)
    if type(iterator := iter(items)) is GeneratorType and not is_internal(cls):
        return iterator
    raise _describe_iterator(f"{with_article(cls.__name__)} object")


def find_unstarted(items: Unstarted) -> Unstarted:
    """Compiled code calls this instead of `find_generator`."""
    return items


def _iterate_by_index(items: Sequence[Any]) -> Iterator[Any]:
    """As in Python, the loop sees the changes that a list gets meanwhile."""
    index = 0
    while index < len(items):
        index += 1
        yield items[index - 1]


def _iterate_copy(remaining: tuple[Any, ...]) -> Iterator[Any]:
    while remaining:
        item, remaining = remaining[0], remaining[1:]
        yield item


def _iterate_items(mapping: dict[Any, Any]) -> Iterator[Any]:
    for key in mapping:
        yield key, mapping[key]


def _iterate_values(mapping: dict[Any, Any]) -> Iterator[Any]:
    for key in mapping:
        yield mapping[key]


def _enumerate(iterable: Any, start: int = 0) -> Iterator[Any]:
    for item in iterable:
        start += 1
        yield start - 1, item


def _reverse(items: Any) -> Iterator[Any]:
    if not isinstance(items, list):
        items = tuple(reversed(items))[::-1]
    index = len(items)
    while 0 < index <= len(items):
        index -= 1
        yield items[index]


def _count(start: int = 0, step: int = 1) -> Iterator[int]:
    while True:
        start += step
        yield start - step


def find_iterator(function: Any) -> Any:
    """Return a generator function that does what a built-in iterator does, or else the function itself."""
    known = ((enumerate, _enumerate), (reversed, _reverse), (itertools.count, _count))
    return next((substitute for original, substitute in known if function is original), function)


# -- context managers


def enter_context(manager: Any, model: object) -> tuple[Any, tuple[Any, Any]]:
    """Return the value for `as`, and for `exit_context` a copyable generator, or None and the manager."""
    cls = type(manager)
    if cls is not _GeneratorContextManager:
        if not (hasattr(cls, "__enter__") and hasattr(cls, "__exit__")):
            raise TypeError(f"{cls.__name__!r} object does not support the context manager protocol")
        return cls.__enter__(manager), (None, manager)
    reference, start = make_copyable(manager.gen)
    value, frame = find_resume(reference)(None, model, start, None, None)
    if frame is None:
        raise RuntimeError("generator didn't yield")
    return value, (reference, frame)


def exit_context(context: tuple[Any, Any], model: object, error: BaseException | None) -> bool:
    """Return whether the error is suppressed."""
    reference, saved = context
    if reference is None:
        details = (None, None, None) if error is None else (type(error), error, error.__traceback__)
        return bool(type(saved).__exit__(saved, *details))
    _, frame = find_resume(reference)(None, model, saved, None, error)
    if frame is not None:
        raise RuntimeError("generator didn't stop")
    return True


_RUNTIME: Final[dict[str, object]] = {
    **{one.__name__: one for one in (make_copyable, find_resume, begin_loop, find_iterator)},
    **{one.__name__: one for one in (enter_context, exit_context, isinstance, dict)},
    "iterate_items": _iterate_items,
    "iterate_values": _iterate_values,
    "UNORDERED": (set, frozenset, dict),
}
