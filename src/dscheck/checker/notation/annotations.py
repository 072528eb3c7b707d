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
"""

from __future__ import annotations

import inspect
import re
import sys
from types import FrameType, NoneType, SimpleNamespace, UnionType
from typing import Any, Union, get_args, get_origin, get_type_hints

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


def copy_local_names(original: type, copy: type) -> None:
    setattr(copy, _NAMES, vars(original).get(_NAMES, {}))


def resolve(annotation: Any, owner: type, context: str, model: type) -> Any:
    """Evaluate an annotation from the body of the class `owner`. `context` names its place in errors.

    `owner` may be a node class, whose saved names lack the classes that were defined after it. The class
    `model` is usually defined last, so its saved names are used too.
    """
    names = {**vars(model).get(_NAMES, {}), **vars(owner).get(_NAMES, {}), **vars(owner)}
    module = vars(sys.modules[owner.__module__])
    try:  # `get_type_hints` needs an object that has the annotation
        return get_type_hints(SimpleNamespace(__annotations__={"it": annotation}), module, names)["it"]
    except NameError as error:
        raise ModelError(
            f"{context}: the annotation `{annotation}` names `{error.name}`, which is undefined when the "
            f"model is instantiated; define `{error.name}` in the module, or import it outside of `if "
            "TYPE_CHECKING`"
        ) from error


def annotation_of(cls: type, name: str) -> tuple[Any, type] | None:
    """Return a variable's unevaluated annotation and the class that declares it, or None."""
    for base in cls.__mro__:
        if name in (annotations := inspect.get_annotations(base)):
            return annotations[name], base
    return None


def is_optional(cls: type, name: str) -> bool:
    """Return whether a variable is annotated with a union that includes None, without evaluating that."""
    annotation, _ = annotation_of(cls, name) or (None, None)
    if not isinstance(annotation, str):
        return get_origin(annotation) in (Union, UnionType) and NoneType in get_args(annotation)
    while (shorter := re.sub(r"\[[^][]*\]", "", annotation)) != annotation:  # drop the type arguments
        annotation = shorter
    return re.search(r"\b(None|Optional)\b", annotation) is not None
