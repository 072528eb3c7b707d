"""Evaluates the annotations of a model's variables and parameters, which give their possible values.

An annotation may name a class that is defined later, so `resolve` is called only when the model is
instantiated. By then, the function that defined the classes may have returned:

    def make_model():
        class Server(Node): ...
        class Election(Model):
            @action
            def timeout(self, s: "Server") -> None: ...
        return Election

`Server` is not a global here. So `capture_local_names` saves the local names when each class is defined.

A name that is imported under `if TYPE_CHECKING` becomes an `UnknownType`. That is an error only where the
model needs the values of the type, and `require_known` reports it there.
"""

import ast
import inspect
import sys
from collections.abc import Mapping
from types import FrameType
from typing import Any, get_args

from dscheck.checker.notation.closures import list_captured
from dscheck.checker.notation.source import list_functions, read_model_file
from dscheck.common.annotations import (
    UnknownType,
    evaluate,
    expand_alias,
    find_namespace,
    is_alias,
    list_layers,
    list_type_parameters,
    read_annotations,
    specialize,
)
from dscheck.common.errors import ModelError

_NAMES = "__dscheck_names__"


def capture_local_names(cls: type) -> None:
    """Save the local names visible at the definition of `cls`, which are lost when its function returns."""
    # This is called from `__init_subclass__`. Find the frame that executes the `class` statement: the nearest
    # one in the module of `cls` that is not such a hook.
    frame: FrameType | None = sys._getframe(1)
    while frame and (
        frame.f_globals.get("__name__") != cls.__module__ or frame.f_code.co_name == "__init_subclass__"
    ):
        frame = frame.f_back
    if frame and vars(cls).get("__type_params__"):  # `class Put[T]` is executed in a scope of its own
        frame = frame.f_back
    # Collect the names of the enclosing class bodies, and of the nearest enclosing function. Inner names take
    # precedence. The frame outside a function is its caller, whose names are not in scope, so the loop ends
    # there. It also ends at the module level, where the locals are the globals: `resolve` reads those from
    # the module. Only the code of a function has the flag CO_OPTIMIZED.
    names: dict[str, Any] = {}
    while frame and frame.f_locals is not frame.f_globals:
        names = {**frame.f_locals, **names}
        is_function = frame.f_code.co_flags & inspect.CO_OPTIMIZED
        frame = None if is_function else frame.f_back
    setattr(cls, _NAMES, names)


def resolve(annotation: Any, owner: type, context: str, model: type, method: object = None) -> Any:
    """Evaluate an annotation from the body of the class `owner`. `context` names its place in errors.

    `owner` may be a node class, whose saved names lack the classes that were defined after it. The class
    `model` is usually defined last, so its saved names are used too.
    """
    names = {**vars(model).get(_NAMES, {}), **vars(owner).get(_NAMES, {}), **vars(owner)}
    names |= list_type_parameters(owner) | list_type_parameters(method)
    while True:
        try:
            return evaluate(annotation, find_namespace(owner), names)
        except NameError as error:
            missing = str(error.name)
            if missing in names or (found := _find_later_definition(missing, owner, model)) is None:
                raise _report_undefined(context, annotation, missing) from error
            names[missing] = found
        except Exception as error:
            raise _report_invalid(context, error) from error


def resolve_variable(cls: type, name: str, model: type, domains: Mapping[Any, Any]) -> Any:
    """Return the type of a variable of a model or node class; `Any` if it has no annotation."""
    annotation, owner = annotation_of(cls, name) or (Any, cls)
    return bind_type_variables(
        resolve(annotation, owner, f"{cls.__name__}.{name}", model), owner, cls, domains
    )


def bind_type_variables(annotation: Any, owner: type, cls: type, domains: Mapping[Any, Any]) -> Any:
    """Apply the arguments that `cls` gives to its generic base `owner`, unless a variable has a domain."""
    has_domain = any(parameter in domains for parameter in getattr(owner, "__parameters__", ()))
    return annotation if has_domain else specialize(annotation, owner, cls)


def require_known(annotation: Any, context: str, outer: tuple[Any, ...] = ()) -> None:
    """Raise ModelError if a part of a resolved annotation, or of an alias in it, is not known at run time."""
    layers = list_layers(annotation)
    for layer in layers:
        if isinstance(layer, UnknownType):
            raise _report_undefined(context, None, layer.__name__)
        try:
            if is_alias(layer):
                expand_alias(layer)
        except NameError as error:
            raise _report_undefined(context, layer.__name__, str(error.name)) from error
        except Exception as error:
            raise _report_invalid(context, error) from error
    if layers[-1] not in outer:
        for part in get_args(layers[-1]):
            require_known(part, context, (*outer, layers[-1]))


def _find_later_definition(name: str, owner: type, model: type) -> Any:
    """Return the meaning of a name that is neither global nor among the saved names; None if it has none."""
    for cls in (owner, model):
        if name == cls.__name__:
            return cls
    for function in (*list_functions(owner), *list_functions(model)):
        if name in (captured := list_captured(function)):  # a local class that is defined after the model
            return captured[name]
    return UnknownType(name, (), {}) if name in _list_conditional_names(owner) else None


def _list_conditional_names(cls: type) -> set[str]:
    """Return the names that the file of a class binds under an `if`, such as `if TYPE_CHECKING`."""
    source = read_model_file(find_namespace(cls).get("__file__") or "")
    statements = source.tree.body if source else []
    names = set()
    for node in (node for block in statements if isinstance(block, ast.If) for node in ast.walk(block)):
        match node:
            case ast.alias(name=name, asname=other):
                names.add(other or name.partition(".")[0])
            case ast.Name(id=name, ctx=ast.Store()) | ast.ClassDef(name=name):
                names.add(name)
    return names


def _report_undefined(context: str, annotation: Any, name: str) -> ModelError:
    subject = f"the annotation `{annotation}`" if isinstance(annotation, str) else "the annotation"
    return ModelError(
        f"{context}: {subject} names `{name}`, which is undefined when the model is instantiated; "
        f"define `{name}` in the module, or import it outside of `if TYPE_CHECKING`"
    )


def _report_invalid(context: str, error: Exception) -> ModelError:
    return ModelError(f"{context}: the annotation cannot be evaluated: {type(error).__name__}: {error}")


def annotation_of(cls: type, name: str) -> tuple[Any, type] | None:
    """Return a variable's unevaluated annotation and the class that declares it, or None."""
    for base in cls.__mro__:
        if name in (annotations := read_annotations(base)):
            return annotations[name], base
    return None
