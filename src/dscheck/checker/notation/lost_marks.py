"""Finds marked functions and overrides that would be silently ignored.

    class Bank(Model):
        @always
        def safe(self): ...      is replaced by the next definition
        @always
        def safe(self): ...

        @staticmethod
        @always
        def positive(): ...      is hidden by another decorator

    @always
    def balanced(self): ...      is outside of the class

A property that is ignored cannot be violated, so the verdict would be "holds". `Model` therefore raises an
error for each result of `find_lost_marks` that is certainly a mistake. The other results may be on purpose,
and the search reports them as doubts.

The first two cases above are found in the class, and the third in the syntax tree of the file.

An override is ignored if the catalogue has since renamed the method. `find_renamed_methods` finds that.
"""

import ast
import linecache
import sys
from collections.abc import Iterator
from functools import partial
from inspect import getattr_static, isfunction, unwrap
from types import CodeType, FunctionType
from typing import TYPE_CHECKING, Any, NamedTuple

from dscheck.checker.notation.closures import list_captured
from dscheck.checker.notation.marks import MARKED, Mark, declared_in, mark, mark_of
from dscheck.checker.notation.members import is_user_class, with_subclasses
from dscheck.checker.notation.source import (
    SourceFile,
    format_line,
    list_files,
    list_functions,
    read_model_file,
)
from dscheck.common.account import Doubt, name_doubt
from dscheck.common.annotations import read_annotations
from dscheck.common.migration import describe_rename
from dscheck.common.syntax import NamedFunction, first_line

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model


class LostMark(NamedTuple):
    name: str
    """The name of the marked function."""
    message: str
    is_certain: bool


def find_lost_marks(model: type, root: type) -> Iterator[LostMark]:
    """Yield the marked functions that were written for a model, but that it lacks; `root` is `Model`."""
    yield from find_displaced_marks(model)
    if classes := list(filter(is_user_class, model.__mro__)):
        yield from _find_outside(classes, root)


def find_displaced_marks(owner: type) -> Iterator[LostMark]:
    """Yield the marked functions in the body of a class of models or nodes that it has lost."""
    for cls in filter(is_user_class, owner.__mro__):
        for function, member in vars(cls).get(MARKED, ()):
            if getattr_static(owner, function.__name__, None) is member:  # no subclass has overridden it
                yield from _explain_displaced(owner, cls, function, member)
        yield from _find_missing_arguments(owner, cls)


def _find_missing_arguments(model: type, cls: type) -> Iterator[LostMark]:
    """Yield the methods under `@refines`, `@linearizable` or `@sequentially_consistent` without parentheses.

    These take a `spec`, and return the real decorator, `partial(mark, kind=..., spec=...)`. Without
    parentheses, Python passes the method as the `spec`, and binds the method's name to that `partial`.
    """
    for name, member in vars(cls).items():
        if type(member) is not partial or member.func is not mark:
            continue
        kind, spec = member.keywords["kind"], member.keywords["spec"]
        if isfunction(spec) and spec.__name__ == name and getattr_static(model, name, None) is member:
            example = "lambda self: TheSpec(...)" if kind == "refines" else "Register()"
            message = f"@{kind} has no argument, so it would be ignored; write @{kind}({example})"
            yield LostMark(name, f"{cls.__name__}.{name}: {message}", is_certain=True)


def _explain_displaced(model: type, cls: type, function: FunctionType, member: Any) -> Iterator[LostMark]:
    """Explain a marked function whose name had another value, `member`, at the end of its class body.

    Either `member` wraps the function, as `@staticmethod` does, or it is a later definition of the name.
    """
    name, code, own_mark = function.__name__, unwrap(function).__code__, mark_of(function)
    assert own_mark is not None
    subject = f"{cls.__name__}.{name} ({format_line(code.co_filename, code.co_firstlineno)})"
    if _wraps(member, function):
        # A wrapper does no harm if the model has the mark all the same, as after `functools.wraps`, which
        # copies it.
        if not any(
            declared.name == name and declared.kind == own_mark.kind for declared in declared_in(model)
        ):
            wrapper = "a decorator" if isfunction(member) else f"@{type(member).__name__.strip('_')}"
            advice = "remove it, or give its wrapper @functools.wraps" if isfunction(member) else "remove it"
            yield LostMark(
                name,
                f"{subject}: {wrapper} hides @{own_mark.kind}, which would be ignored; {advice}",
                is_certain=True,
            )
        return
    later = unwrap(member).__code__ if isfunction(member) else None
    if later and _outline(member) == _outline(function):  # an exact duplicate loses nothing
        return
    other = f"the definition in line {later.co_firstlineno}" if later else "a later attribute"
    # A replacement with another indentation is under an `if`, and so may be on purpose.
    is_conditional = later is not None and _find_indentation(later) != _find_indentation(code)
    yield LostMark(
        name,
        f"{subject} is marked @{own_mark.kind}, but {other} has the same name and replaces it; rename one",
        is_certain=not is_conditional,
    )


def _wraps(member: Any, function: FunctionType, depth: int = 5) -> bool:
    """Return whether a class member is the result of decorating the function.

    A wrapper has the function in an attribute, as `staticmethod`, `property` and `partial` do, or in its
    closure. `depth` bounds the number of wrappers that are followed, since closures can form cycles.
    """
    if member is function or depth == 0:
        return member is function
    inner = [getattr(member, name, None) for name in ("__wrapped__", "fget", "func")]
    inner += list_captured(member).values()
    return any(_wraps(part, function, depth - 1) for part in inner if callable(part))


def _outline(function: FunctionType) -> tuple[Mark | None, object, CodeType]:
    return mark_of(function), read_annotations(function), _strip_lines(unwrap(function).__code__)


def _strip_lines(code: CodeType) -> CodeType:
    constants = tuple(
        _strip_lines(constant) if isinstance(constant, CodeType) else constant for constant in code.co_consts
    )
    return code.replace(co_firstlineno=1, co_linetable=b"", co_consts=constants)


def _find_indentation(code: CodeType) -> int:
    line = linecache.getline(code.co_filename, code.co_firstlineno)
    return len(line) - len(line.lstrip())


# -- overrides


def find_renamed_methods(model: Model) -> Iterator[Doubt]:
    """Yield a doubt for each method that a subclass defines or removes under a former name.

    It counts even if it is marked or called, since the catalogue's own code uses the current name.
    """
    for cls in dict.fromkeys(map(type, (model, *model.layout.nodes))):
        namespaces = [dict(vars(base)) for base in filter(is_user_class, cls.__mro__)]
        if namespaces and cls is type(model):
            namespaces.append({name: value for name, value in vars(model).items() if callable(value)})
        for name in dict.fromkeys(name for members in namespaces for name in members):
            member = getattr_static(model if cls is type(model) else cls, name)
            is_method = member is None or callable(member) or isinstance(member, property | classmethod)
            if is_method and (rename := describe_rename(cls, name)):
                text = f"{cls.__name__}.{name} overrides nothing, since {rename}; rename it"
                yield Doubt(text, name=name_doubt("renamed-method", name))


# -- functions outside of the class


def _find_outside(classes: list[type], root: type) -> Iterator[LostMark]:
    namespaces = {
        cls.__module__: vars(sys.modules[cls.__module__]) for cls in classes if cls.__module__ in sys.modules
    }
    # The globals for each file, which show what the names of its decorators refer to.
    files = {file: namespaces.get(cls.__module__, {}) for cls in classes for file in list_files(cls)}
    for module, namespace in namespaces.items():  # in a notebook, they can be in other cells
        marked = (
            value for value in list(namespace.values()) if mark_of(value) and value.__module__ == module
        )
        files |= {unwrap(function).__code__.co_filename: namespace for function in marked}
    for file, namespace in files.items():
        if source := read_model_file(file):
            yield from _find_in_file(source, namespace, classes, root)


def _find_in_file(
    source: SourceFile, namespace: dict[str, Any], classes: list[type], root: type
) -> Iterator[LostMark]:
    """Yield the marked functions of a file that are in no class, and that their scope never refers to.

    A function whose name is used may be attached to a class later, so it is skipped. For the others:

        where the function is            the likely mistake     is it certain?
        inside a method of the model     indented too far       if the mark is its only decorator
        right after the model's class    not indented           see below
        elsewhere at the top level       outside of the model   no

    The second case is certain if the mark is the only decorator, `_is_misindented` is true, and the module
    has no shared marks.

    `classes` are the user's classes among the model and its bases, the most derived first. `namespace` is the
    file's globals.
    """
    for node, scope in source.decorated_functions:
        kinds = (_find_kind(decorator, namespace) for decorator in node.decorator_list)
        kind = next(filter(None, kinds), "")
        if not kind or node.name in source.find_names_in(scope):
            continue
        model_classes = {source.find_class(cls): cls for cls in classes if source.name in list_files(cls)}
        model_classes.pop(None, None)  # a class whose definition was not found
        subject = f"{node.name} ({format_line(source.name, first_line(node))}) is marked @{kind}"
        has_one_decorator = len(node.decorator_list) == 1  # another decorator may register it
        previous = _find_previous_class(node, scope)
        if isinstance(scope, NamedFunction) and source.definitions[scope] in model_classes:
            lost = LostMark(
                node.name, f"{subject} inside of the method {scope.name}; indent it less", has_one_decorator
            )
        elif previous in model_classes:
            is_certain = (
                has_one_decorator
                and _is_misindented(node, source, classes[0])
                and not _has_shared_marks(source, namespace)
            )
            lost = LostMark(
                node.name,
                f"{subject}, but is outside of {model_classes[previous].__name__}; indent it",
                is_certain,
            )
        elif scope is source.tree and _is_stray_global(node, previous, namespace, root):
            lost = LostMark(
                node.name, f"{subject}, but is in no class; move it into the model", is_certain=False
            )
        else:
            continue
        if not _is_in_a_model(source, node, root):
            yield lost


def _is_misindented(node: NamedFunction, source: SourceFile, model: type) -> bool:
    """Return whether a function after a class was evidently meant as a method of that class.

    It must take `self`, and be in the file of the model that is checked. In the file of a base class, or in a
    cell of a notebook, it may be meant for a class that is defined elsewhere.
    """
    is_own_file = source.name == getattr(sys.modules.get(model.__module__), "__file__", None)
    return is_own_file and [parameter.arg for parameter in node.args.args[:1]] == ["self"]


def _has_shared_marks(source: SourceFile, namespace: dict[str, Any]) -> bool:
    """Return whether a module refers to one of its marked global functions, as in `safe = shared_safe`.

    Such a module defines marked functions outside of classes on purpose. So its unused ones may be meant for
    the modules that import it.
    """
    return any(mark_of(namespace.get(name)) for name in source.find_names_in(source.tree))


def _find_kind(decorator: ast.expr, namespace: dict[str, Any]) -> str:
    """Return the name of one of the notation's decorators; empty for another one.

    The notation's decorators are recognised as the functions that this package defines, under any imported
    name.
    """
    match decorator.func if isinstance(decorator, ast.Call) else decorator:
        case ast.Name(id=name):
            value = namespace.get(name)
        case ast.Attribute(value=ast.Name(id=module), attr=name):
            value = getattr(namespace.get(module), name, None)
        case _:
            return ""
    return value.__name__ if isfunction(value) and value.__module__.startswith(f"{__package__}.") else ""


def _find_previous_class(node: NamedFunction, scope: ast.Module | NamedFunction) -> ast.ClassDef | None:
    before = scope.body[: scope.body.index(node)] if node in scope.body else []
    previous = next(
        (statement for statement in reversed(before) if not isinstance(statement, NamedFunction)), None
    )
    return previous if isinstance(previous, ast.ClassDef) else None


def _is_stray_global(
    node: NamedFunction, previous: ast.ClassDef | None, namespace: dict[str, Any], root: type
) -> bool:
    """Return whether a top-level function is still a marked global, and was not meant for another model.

    `previous` is the class that the function follows, if any. If that is another model, the function is taken
    to belong to it.
    """
    neighbour = namespace.get(previous.name) if previous else None
    is_for_another = isinstance(neighbour, type) and issubclass(neighbour, root)
    return mark_of(namespace.get(node.name)) is not None and not is_for_another


def _is_in_a_model(source: SourceFile, node: NamedFunction, root: type[object]) -> bool:
    """Return whether any model has the function, as after `setattr` in another file."""
    classes = {base for model in with_subclasses([root]) for base in model.__mro__}
    codes = (function.__code__ for cls in classes for function in list_functions(cls))
    return any(code.co_filename == source.name and source.find_function(code) is node for code in codes)
