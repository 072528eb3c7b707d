"""Looks inside the objects whose parts have no names: values of the state, and objects of libraries.

>>> from collections import defaultdict
>>> [part.__name__ for part in list_code_in([{"a": defaultdict(len)}]) if part is len]
['len']
"""

import gc
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from contextvars import ContextVar
from enum import EnumType
from functools import lru_cache
from types import BuiltinFunctionType, CodeType, FrameType, FunctionType, ModuleType
from typing import Any, Final, get_args, get_origin
from weakref import ReferenceType

from dscheck._engine import Packed
from dscheck.checker.notation.annotations import resolve
from dscheck.checker.notation.closures import list_captured
from dscheck.checker.notation.constants import VariableOwner
from dscheck.checker.notation.source import list_functions
from dscheck.common.annotations import is_alias, list_layers, read_annotations
from dscheck.common.errors import ModelError

LEAVES: Final = frozenset((type(None), bool, int, float, str, bytes, range))
"""The classes whose instances are immutable, and refer to nothing."""
CODE: Final = (FunctionType, BuiltinFunctionType, type, ModuleType)

_NOT_ENTERED: Final = (type, ModuleType, FrameType, CodeType, VariableOwner)
_PROCESS_WIDE: Final = ("logging", "threading", "asyncio.", "dscheck.checker.notation.layout")
"""The objects of these modules lead to most others in the process."""


def list_contents(value: Any) -> list[Any]:
    """Return the objects that one holds. A function holds its closure, but not its globals."""
    cls = type(value)
    if cls is tuple or cls is list:
        return gc.get_referents(value)
    if cls is Packed:
        return [value.thaw()]
    if cls is FunctionType:
        return [*list_captured(value).values(), vars(value).get("__wrapped__")]
    if cls is ContextVar:
        return [value.get(None), *gc.get_referents(value)]
    if issubclass(cls, ReferenceType):
        return [ReferenceType.__call__(value)]
    if issubclass(cls, _NOT_ENTERED) or str(getattr(cls, "__module__", "")).startswith(_PROCESS_WIDE):
        return []
    return gc.get_referents(value)


def walk_contents(roots: Iterable[Any], is_entered: Callable[[Any], bool]) -> Iterator[Any]:
    """Yield the roots and all that they hold, breadth first, without leaves."""
    seen: dict[int, object] = {}
    pending = deque(roots)
    while pending:
        if type(value := pending.popleft()) not in LEAVES and id(value) not in seen:
            seen[id(value)] = value
            yield value
            if is_entered(value):
                pending += list_contents(value)


def list_code_in(values: Iterable[Any]) -> list[Any]:
    """Return the functions, classes and modules in some values, and the classes of their other parts."""
    parts = walk_contents(values, lambda part: not is_code(part))
    found = (part if is_code(part) else type(part) for part in parts)
    return list({id(code): code for code in found}.values())


def is_code(value: object) -> bool:
    return issubclass(type(value), CODE)


@lru_cache(maxsize=64)
def list_annotated_enums(owner: type, model: type) -> list[type]:
    """Return the enums in the annotations of a class of models or nodes.

    The search passes their members as arguments and keys, so code can call their methods without naming them.
    """
    types: list[Any] = []
    for definition in (owner, *list_functions(owner)):
        for annotation in read_annotations(definition).values():
            types.append(_resolve_or_skip(annotation, owner, model))
    seen: dict[int, Any] = {}
    while types:
        for layer in list_layers(types.pop()):
            # An alias is expanded only once, since a recursive one gives new objects each time.
            if is_alias(layer):
                types += get_args(layer)
                layer = get_origin(layer) or layer
            if id(layer) in seen:
                break
            seen[id(layer)] = layer
        else:
            types += [*get_args(layer), type(layer)]
    return [one for one in seen.values() if isinstance(one, EnumType)]


def _resolve_or_skip(annotation: Any, owner: type, model: type) -> Any:
    try:
        return resolve(annotation, owner, "", model)
    except ModelError:  # it is reported if the model needs its values
        return None
