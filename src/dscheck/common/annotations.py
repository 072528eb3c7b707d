"""Reads the annotations of a user's code, and finds the type behind an alias.

An annotation may name a class that is defined later, or one that is imported only for type checkers. It needs
no quotes for that, and `inspect.signature` and `__annotations__` then raise NameError. So dscheck reads a
user's functions and classes only through this module.

>>> unwrap(Final[Annotated[NewType("Ballot", int), "a note"]])
<class 'int'>
"""

import inspect
import sys
from annotationlib import Format, call_annotate_function, get_annotations
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from types import GenericAlias, SimpleNamespace, UnionType
from typing import (
    Annotated,
    Any,
    ClassVar,
    Final,
    ForwardRef,
    NewType,
    TypeVarTuple,
    Union,
    Unpack,
    get_args,
    get_origin,
    get_type_hints,
)

_MAX_ARGUMENT_DEPTH: Final = 12


def read_signature(function: Callable[..., Any]) -> inspect.Signature:
    return inspect.signature(function, annotation_format=Format.FORWARDREF)


def read_annotations(definition: Any) -> Mapping[str, Any]:
    """Return the own annotations of a class or function, each of which still needs `evaluate`."""
    annotate = getattr(definition, "__annotate__", None) if isinstance(definition, type) else None
    if annotate is None:
        return get_annotations(definition, format=Format.FORWARDREF)
    # `get_annotations` would cache the result in the class. When a notebook's cell runs again, the name
    # of a class that is being created still means the old class.
    with suppress(Exception):
        return annotate(Format.VALUE)  # type: ignore[no-any-return]
    return call_annotate_function(annotate, Format.FORWARDREF, owner=definition)


def list_attributes(cls: type) -> list[tuple[str, Any]]:
    """Return the items of `vars(cls)`, without the function by which Python evaluates its annotations."""
    return [item for item in vars(cls).items() if item[0] not in ("__annotate__", "__annotate_func__")]


class UnknownType(type):
    """A class that stands for a name that only type checkers know, also as `name.Part` or `name[int]`."""

    def __getattr__(cls, name: str) -> UnknownType:
        if name.startswith("_"):
            raise AttributeError(name)
        return cls

    def __getitem__(cls, _: object) -> UnknownType:
        return cls


def evaluate(
    annotation: Any, namespace: dict[str, Any], names: Mapping[str, Any], *, keeps_notes: bool = False
) -> Any:
    """Evaluate the strings and forward references in an annotation. `names` hide the globals in `namespace`.

    `Annotated[T, ...]` becomes `T`, unless `keeps_notes` is set.
    """
    if isinstance(annotation, str):  # only the annotations of a class may be `Final`
        annotation = ForwardRef(annotation, is_argument=False, is_class=True)
    holder = SimpleNamespace(__annotations__={"it": annotation})
    return get_type_hints(holder, namespace, dict(names), include_extras=keeps_notes)["it"]


def find_namespace(definition: Any) -> dict[str, Any]:
    """Return the globals of the module that defines a class, function or alias."""
    module = sys.modules.get(getattr(definition, "__module__", ""))
    return getattr(definition, "__globals__", None) or getattr(module, "__dict__", {})


def list_type_parameters(definition: Any) -> dict[str, Any]:
    """Return the parameters of `class Put[T]`, `def put[T]` or `type Table[T]` by name."""
    return {parameter.__name__: parameter for parameter in getattr(definition, "__type_params__", ())}


def read_types(definition: Any) -> dict[str, Any]:
    """Return those annotations of a function or class that can be evaluated, with the inherited ones.

    For a generic class with arguments, such as `Box[int]`, they replace its type variables.
    """
    cls = strip_arguments(definition)
    types = {}
    for owner in reversed(cls.__mro__) if isinstance(cls, type) else [definition]:
        namespace = find_namespace(owner)
        members = {**vars(owner), owner.__name__: owner} if isinstance(owner, type) else {}
        # A global wins over a member, which may be the default of a field, as in `date: date = None`.
        names = {name: member for name, member in members.items() if name not in namespace}
        names |= list_type_parameters(owner)
        for name, annotation in read_annotations(owner).items():
            with suppress(Exception):
                types[name] = specialize(evaluate(annotation, namespace, names), owner, definition)
    return types


def is_alias(annotation: Any) -> bool:
    """Return whether it is a name from a `type` statement, with or without arguments."""
    return type(get_origin(annotation) or annotation).__name__ == "TypeAliasType"  # or its backport


def expand_alias(annotation: Any) -> Any:
    """Return the value of an alias. Python evaluates that only now, so this can raise any exception.

    The arguments of a recursive alias can grow, as in `type Tree[T] = tuple[T, Tree[list[T]]]`. Beyond some
    depth the value is `Any`, so that a walk which skips the types that it has seen always ends.
    """
    if _measure_depth(annotation) > _MAX_ARGUMENT_DEPTH:
        return Any
    alias = get_origin(annotation) or annotation
    value = evaluate(alias.__value__, find_namespace(alias), list_type_parameters(alias), keeps_notes=True)
    return _substitute(value, alias.__type_params__, get_args(annotation))


def _measure_depth(annotation: Any) -> int:
    parts = annotation if isinstance(annotation, list) else get_args(annotation)  # a list is in a Callable
    return max((1 + _measure_depth(part) for part in parts), default=0)


def list_layers(annotation: Any) -> list[Any]:
    """Return an annotation, and each type behind it: that of an alias, NewType, Annotated or Final.

    The last one is none of these. It is `Any` if it is not known at run time.
    """
    layers: list[Any] = []
    while annotation not in layers:  # `type A = A` would never end
        layers.append(annotation)
        if isinstance(annotation, NewType):
            annotation = annotation.__supertype__
        elif get_origin(annotation) in (Annotated, Final, ClassVar):
            annotation = get_args(annotation)[0]
        elif is_alias(annotation):
            try:
                annotation = expand_alias(annotation)
            except Exception:
                break
        elif isinstance(annotation, UnknownType):
            break
        else:
            return layers
    return [*layers, Any]


def unwrap(annotation: Any) -> Any:
    """Return the type behind any aliases, NewType, Annotated and Final. Its arguments stay as they are."""
    return list_layers(annotation)[-1]


def list_alternatives(annotation: Any, outer: tuple[Any, ...] = ()) -> list[Any]:
    """Return the unwrapped members of a union, also of those within it; any other type is its only member."""
    annotation = unwrap(annotation)
    if get_origin(annotation) not in (Union, UnionType):
        return [annotation]
    parts = () if annotation in outer else get_args(annotation)
    return [member for part in parts for member in list_alternatives(part, (*outer, annotation))]


def strip_arguments(annotation: Any) -> Any:
    """Return `Put` for `Put[int]`, and a union, or anything without arguments, as it is."""
    if isinstance(annotation, type):
        return annotation
    origin = get_origin(annotation)
    return annotation if origin in (None, Union, UnionType) else origin


def specialize(annotation: Any, owner: Any, subclass: Any) -> Any:
    """Replace the type variables in an annotation of the class `owner` by the arguments of a subclass.

    >>> from typing import Generic, TypeVar
    >>> T = TypeVar("T")
    >>> class Store(Generic[T]): ...
    >>> class Flags(Store[bool]): ...
    >>> specialize(set[T], Store, Flags)
    set[bool]
    """
    cls = strip_arguments(subclass)
    if cls is not owner:
        for base in vars(cls).get("__orig_bases__", cls.__bases__):
            if owner in getattr(strip_arguments(base), "__mro__", ()):
                annotation = specialize(annotation, owner, base)
                break
    return _substitute(annotation, getattr(cls, "__parameters__", ()), get_args(subclass))


def _substitute(annotation: Any, parameters: Sequence[Any], arguments: Sequence[Any]) -> Any:
    if not (parameters and arguments):
        return annotation
    # Python substitutes in the order in which the variables first occur, so they are listed first.
    listed = [Unpack[part] if isinstance(part, TypeVarTuple) else part for part in parameters]
    holder: Any = GenericAlias(tuple, (*listed, annotation))
    others = holder.__parameters__[len(parameters) :]
    return get_args(holder[*arguments, *others])[-1]
