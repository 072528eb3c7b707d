"""Copyable generators: what translated code calls for `yield from`, `for` and `with`.

A real generator that has not started is only a function with its arguments, so it can be made copyable. A
`for` loop with a `yield` iterates over such a generator too, since no state can hold a built-in iterator.

The compiler (rules/compiler/) translates the functions of this file like a model's.
"""

import gc
import inspect
import itertools
from collections import deque
from collections.abc import Callable, Generator, ItemsView, Iterator, Mapping, Sequence, Set
from contextlib import _GeneratorContextManager
from dataclasses import dataclass
from enum import EnumType
from functools import lru_cache
from types import CodeType, FrameType, FunctionType, GeneratorType
from typing import Any, Final, NamedTuple, NoReturn, Protocol, cast

from dscheck.checker.notation.adapters import DequeWatch, original_codes
from dscheck.checker.notation.constants import VariableOwner
from dscheck.checker.notation.introspection import is_internal
from dscheck.checker.notation.precision import NeedsPrecision, Precision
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
_ENDLESS: Final = (itertools.cycle, itertools.count, itertools.repeat)
_MAX_COPIED: Final = 1_000


class CoroutineSupport(Protocol):
    """What coroutines/awaitables.py, which builds on this file, adds to it."""

    @property
    def RUNTIME(self) -> dict[str, object]: ...  # noqa: N802 - a constant of that module

    def start_awaitable(self, value: Any) -> Copyable: ...


_coroutines: CoroutineSupport


def set_coroutine_support(support: CoroutineSupport) -> None:
    global _coroutines
    _coroutines = support


def find_reference(function: FunctionType, cls: type) -> Reference:
    """`cls` is the class of its first argument."""
    if is_global_function(function):
        return function
    methods = ((base, name) for base in cls.__mro__ for name, one in vars(base).items() if one is function)
    return next(methods, function)


def find_function(reference: Reference) -> FunctionType:
    return cast(FunctionType, vars(reference[0])[reference[1]]) if isinstance(reference, tuple) else reference


def find_code(function: FunctionType) -> CodeType:
    """A mutant gives the function other code, which counts. That of an audit does not."""
    _, code = original_codes.get(id(function.__code__), (None, function.__code__))
    return code


def find_translation(function: FunctionType, is_process: bool = False) -> Translation:
    code = find_code(function)
    return _translate(code, code.co_filename, is_process)


@lru_cache(maxsize=1024)
def _translate(code: CodeType, _file: str, is_process: bool) -> Translation:
    runtime = _RUNTIME if code.co_flags & inspect.CO_GENERATOR else _RUNTIME | _coroutines.RUNTIME
    return translate(code, runtime, is_process=is_process)


def identify_site(reference: Reference, frame: Frame, is_process: bool) -> tuple[str, ...]:
    """Return a key for the sites of a generator and of its running helpers, whatever their locals are."""
    name, helper_index = describe_site(reference, frame[0], is_process)
    if not helper_index:
        return (name,)
    helper, helper_frame = frame[helper_index]
    return (name, *identify_site(helper, helper_frame, False))


def describe_site(reference: Reference, number: int, is_process: bool) -> tuple[str, int]:
    """Return a name for a site, and the index of the helper in its frames, or 0."""
    function = find_function(reference)
    site, code = find_translation(function, is_process).sites[number], function.__code__
    helper_index = 1 + site.names.index(site.helper) if site.helper else 0
    return f"{code.co_filename}:{code.co_firstlineno}:{number}", helper_index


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
        if type(generator) is Unstarted:
            return generator.make_copyable()
        if inspect.isawaitable(generator) or type(generator).__name__ == "coroutine_wrapper":
            return _coroutines.start_awaitable(generator)
        raise ModelError(
            f"`yield from` got {with_article(type(generator).__name__)}, and no generator; call a helper "
            "that has no `yield` without `yield from`"
        )
    code = generator.gi_code
    if code.co_name == "<genexpr>" or inspect.getgeneratorstate(generator) != inspect.GEN_CREATED:
        raise _describe_iterator(
            "a generator expression" if code.co_name == "<genexpr>" else "a used generator"
        )
    copyable = copy_start(generator, cast(FrameType, generator.gi_frame))
    generator.close()
    return copyable


def copy_start(unstarted: object, frame: FrameType) -> Copyable:
    """Return the function and the arguments of a real generator or coroutine, which has this frame."""
    code, values = frame.f_code, frame.f_locals
    function = next(one for one in gc.get_referents(unstarted) if getattr(one, "__code__", None) is code)
    variadic_count = (code.co_flags & (inspect.CO_VARARGS | inspect.CO_VARKEYWORDS)).bit_count()
    names = code.co_varnames[: code.co_argcount + code.co_kwonlyargcount + variadic_count]
    arguments = [values[name] for name in names]
    return find_reference(function, type(arguments[0] if arguments else None)), (0, *arguments)


_dscheck_model: Any = None


def get_model() -> Generator[Any, Any, Any]:
    """Return the model, for a helper that resumes others. In translated code, this name is a parameter."""
    yield from ()
    return _dscheck_model


def _describe_iterator(kind: str, *, is_endless: bool = False) -> ModelError:
    advice = "write a `while` loop, with the position in an int"
    if not is_endless:
        advice = f"if it ends, write list(...) around it to take all items at once; otherwise {advice}"
    return ModelError(f"a process cannot keep {kind} across a pause; {advice}")


@dataclass(frozen=True)
class Unstarted:
    """What `await` delegates to, and what a generator function gives in compiled code. No state holds it."""

    make_copyable: Callable[[], Copyable]


def open_unstarted(generator: Unstarted) -> Copyable:
    """Compiled code calls this instead of `make_copyable`."""
    return generator.make_copyable()


# -- loops


def begin_loop(items: Any) -> Copyable:
    if isinstance(items, deque):
        return make_copyable(_iterate_deque(items))
    if isinstance(items, list) or (isinstance(items, range) and len(items) > _MAX_COPIED):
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
    raise _describe_iterator(f"{with_article(cls.__name__)} object", is_endless=cls in _ENDLESS)


def find_unstarted(items: Unstarted) -> Unstarted:
    """Compiled code calls this instead of `find_generator`."""
    return items


def _iterate_by_index(items: Sequence[Any]) -> Iterator[Any]:
    """As in Python, the loop sees the changes that a list gets meanwhile."""
    index = 0
    while index < len(items):
        index += 1
        yield items[index - 1]


def _iterate_deque(items: deque[Any]) -> Iterator[Any]:
    model = yield from get_model()
    if model.layout.links is None:
        raise NeedsPrecision("a loop over a deque pauses", Precision(keeps_sharing=True))
    watch = DequeWatch(items)
    for index in range(len(items)):
        yield items[index]
        if watch.is_mutated:
            raise RuntimeError("deque mutated during iteration")


def _iterate_copy(remaining: tuple[Any, ...]) -> Iterator[Any]:
    while remaining:
        item, remaining = remaining[0], remaining[1:]
        yield item


def _view_dict(mapping: Any, method: str) -> Any:
    if not isinstance(mapping, dict):
        return getattr(mapping, method)()
    if method == "keys":
        return mapping
    return _iterate_items(mapping) if method == "items" else _iterate_values(mapping)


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


def _zip(*iterables: Any, strict: bool = False) -> Iterator[Any]:
    sources = [make_copyable(_enumerate(iterable)) for iterable in iterables]
    while sources:
        model = yield from get_model()
        row, advanced = [], []
        for reference, frame in sources:
            resume = find_resume(reference)
            numbered, following = resume(None, model, frame, None, None)
            if following is not None:
                row.append(numbered[1])
                advanced.append((reference, following))
            elif not strict:
                return
        if not row:
            return
        if len(row) < len(sources):
            raise ValueError("the arguments of zip() have different lengths")
        sources = advanced
        yield tuple(row)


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
    known = ((enumerate, _enumerate), (zip, _zip), (reversed, _reverse), (itertools.count, _count))
    return next((substitute for original, substitute in known if function is original), function)


class Watch(NamedTuple):
    """The keys with which a loop over a set or dict began, and where to find it again.

    A frame that held a variable's container would make states record sharing, which is slow. So it has the
    owner and the name instead, until a change shows that the identity matters.
    """

    keys: frozenset[Any]
    holder: Any
    """The container if there is no name; otherwise its node, or None for the model."""
    name: str
    subscripts: tuple[Any, ...]


def _watch_keys(container: Any, model: Any, owner: object, name: str, subscripts: tuple[Any, ...]) -> Watch:
    if isinstance(owner, VariableOwner) and model.layout.links is None:
        return Watch(frozenset(container), None if owner is model else owner, name, subscripts)
    return Watch(frozenset(container), container, "", ())


def _check_keys(watch: Watch, model: object) -> None:
    keys, container, name, subscripts = watch
    if name:
        container = getattr(model if container is None else container, name)
        for key in subscripts:
            is_present = key in (container if isinstance(container, dict) else range(len(container or ())))
            container = container[key] if is_present else None
    if isinstance(container, (set, dict)) and frozenset(container) == keys:
        return
    if name:
        raise NeedsPrecision(f"{name} changes during a loop over it", Precision(keeps_sharing=True))
    kind = "dictionary" if isinstance(container, dict) else "Set"
    if len(container) != len(keys):
        raise RuntimeError(f"{kind} changed size during iteration")
    raise ModelError(
        f"a key of this {kind.lower()} is replaced during the loop, and Python may then skip items or raise; "
        "write list(...) around it"
    )


def _refuse_busy_wait() -> NoReturn:
    raise ModelError(
        "this loop never ends, since no other step runs until the process pauses; write require(...) to "
        "wait, or pause inside the loop"
    )


# -- context managers


def enter_context(manager: Any, model: object) -> tuple[Any, tuple[Any, Any]]:
    """Return the value for `as`, and for `exit_context` a copyable generator, or None and the manager."""
    cls = type(manager)
    if cls is not _GeneratorContextManager:
        if cls.__name__ in ("_patch", "_patch_dict"):  # of unittest.mock
            raise ModelError(
                "a patch cannot last across a pause, since it would affect the runs of other states; assign "
                "the replacement in setup"
            )
        if not (hasattr(cls, "__enter__") and hasattr(cls, "__exit__")):
            raise TypeError(f"{cls.__name__!r} object does not support the context manager protocol")
        return cls.__enter__(manager), (None, manager)
    reference, start = make_copyable(manager.gen)
    value, frame = find_resume(reference)(None, model, start, None, None)
    if frame is None:
        raise RuntimeError("generator didn't yield")
    return value, (reference, frame)


def list_exit_arguments(error: BaseException | None) -> tuple[Any, Any, Any]:
    return (None, None, None) if error is None else (type(error), error, error.__traceback__)


def exit_context(context: tuple[Any, Any], model: object, error: BaseException | None) -> bool:
    """Return whether the error is suppressed."""
    reference, saved = context
    if reference is None:
        return bool(type(saved).__exit__(saved, *list_exit_arguments(error)))
    _, frame = find_resume(reference)(None, model, saved, None, error)
    if frame is not None:
        raise RuntimeError("generator didn't stop")
    return True


_RUNTIME: Final[dict[str, object]] = {
    **{one.__name__: one for one in (make_copyable, find_resume, begin_loop, find_iterator)},
    **{one.__name__: one for one in (enter_context, exit_context, isinstance)},
    "view_dict": _view_dict,
    "watch_keys": _watch_keys,
    "check_keys": _check_keys,
    "refuse_busy_wait": _refuse_busy_wait,
    "RESIZABLE": (set, dict),
    "UNORDERED": (set, frozenset, dict),
}
