"""Finds the line in a model's source that has caused a loss. These are guesses, and only select a message."""

import ast
import builtins
from collections.abc import Callable, Container, Iterable, Iterator
from inspect import unwrap
from types import FunctionType
from typing import TYPE_CHECKING, Any

from dscheck.checker.notation.code_index.libraries import find_module, find_package
from dscheck.checker.notation.marks import get_processes
from dscheck.checker.notation.source import list_files, read_model_file
from dscheck.checker.rules.python_functions import Behavior, Order, list_behaviors
from dscheck.checker.search.diagnostics.fast_paths.evidence import Line
from dscheck.common.syntax import Function, list_bound_names, list_syntax, read_source
from dscheck.common.user_frames import is_dscheck, is_service_file

if TYPE_CHECKING:
    from dscheck.checker.rules.system import System


def is_editable(line: Line) -> bool:
    file, _ = line
    return bool(file) and not (is_dscheck(file) or is_service_file(file))


def locate_function(function: Any) -> Line:
    code = unwrap(function).__code__
    return code.co_filename, code.co_firstlineno


def locate_class(cls: type, variable: str | None = None) -> Line | None:
    """Return the first line of a class, or the one that declares a variable in it or in a base class."""
    owner = next(base for base in cls.__mro__ if variable is None or variable in vars(base))
    for file in filter(None, map(read_model_file, list_files(owner))):
        if (definition := file.find_class(owner)) is not None:
            declarations = (node for node in definition.body if variable in set(list_bound_names([node])))
            return file.name, next(declarations, definition).lineno
    return None


def locate_node(functions: Iterable[FunctionType], sought: ast.AST) -> Line | None:
    """An analysis may have copied the node, so it is recognised by its class and position."""

    def identify(node: ast.AST) -> tuple[object, ...]:
        return type(node), *(getattr(node, name, None) for name in ("lineno", "col_offset", "end_col_offset"))

    return find_line(functions, lambda node: identify(node) == identify(sought))


def list_functions(system: System, method: str | None = None) -> list[FunctionType]:
    """Return a method's function and those that it may call; without a method, those of all methods."""
    code = system.model.layout.code
    if method is None:
        return code.functions
    sources = dict.fromkeys(unwrap(one.source) for one in system.instances if one.name == method)
    processes = [process.function for one in sources for process in get_processes(one)]
    return code.list_called(*(one for one in (*sources, *processes) if type(one) is FunctionType))


def find_line(functions: Iterable[FunctionType], matches: Callable[[ast.AST], bool]) -> Line | None:
    """Return the first matching line of the first function that has one."""
    for function in functions:
        if is_editable(locate_function(function)):
            nodes = filter(matches, list_syntax(function.__code__) or ())
            if lines := [node.lineno for node in nodes if isinstance(node, ast.expr | ast.stmt)]:
                return function.__code__.co_filename, min(lines)
    return None


def list_nodes_at(line: Line) -> Iterator[ast.AST]:
    """Yield the innermost statement at a line, and all nodes in it."""
    file, number = line
    source = read_source(file)
    statements = (node for node in (source.parents if source else ()) if isinstance(node, ast.stmt))
    around = [node for node in statements if node.lineno <= number <= (node.end_lineno or 0)]
    return ast.walk(around[-1]) if around else iter(())


# -- tests of nodes


def has_name(node: ast.AST, name: str) -> bool:
    """Return whether it is an attribute, a variable or a string with this name."""
    match node:
        case ast.Attribute(attr=found) | ast.Name(found) | ast.Constant(found):
            return found == name
    return False


def calls(node: ast.AST, names: Container[str]) -> bool:
    match node:
        case ast.Call(ast.Name(name) | ast.Attribute(attr=name)):
            return name in names
    return False


def mentions(node: ast.AST, variables: Container[str]) -> bool:
    return any(isinstance(part, ast.Attribute) and part.attr in variables for part in ast.walk(node))


def is_universal(node: ast.AST) -> bool:
    """Return whether it is a call of the built-in `all`, and not of the model's method of that name."""
    return isinstance(node, ast.Call) and isinstance(node.func, ast.Name) and node.func.id == "all"


def compares_identity(node: ast.AST) -> bool:
    """Return whether it is a call of `id`, or an `is` that does not test for a constant such as None."""
    match node:
        case ast.Compare(ops=[ast.Is() | ast.IsNot()], comparators=[other]):
            return not isinstance(other, ast.Constant)
    return calls(node, ("id",))


def selects_by_order(node: ast.AST) -> bool:
    """Return whether it takes the least or first of some objects, or orders them by their text."""
    match node:
        case ast.Call(keywords=[ast.keyword("key", ast.Name("repr" | "str"))]):
            return True
        case ast.Call(args=[ast.GeneratorExp(ast.Name()) | ast.ListComp(ast.Name()), *_]):
            return calls(node, ("min", "max", "next"))
        case ast.Call(args=[ast.Name() | ast.Attribute()]):
            return calls(node, ("min", "max"))
    return False


def stores_reference(node: ast.AST, variables: Container[str]) -> bool:
    """Return whether it puts an existing object into one of these variables."""
    stored: list[ast.expr] = []
    match node:
        case ast.Assign(targets, value) if any(mentions(target, variables) for target in targets):
            stored = [value]
        case ast.Call(args=arguments) if _calls_impure_method(node, variables):
            stored = arguments[-1:]
    return any(isinstance(value, ast.Name | ast.Attribute | ast.Subscript) for value in stored)


def holds_in_pause(node: ast.AST, variables: Container[str]) -> bool:
    """Return whether it is such as `self.seen.add(await ...)`, or gives a variable a local name."""
    match node:
        case ast.Call(ast.Attribute(holder)) | ast.AugAssign(holder) if mentions(holder, variables):
            return any(isinstance(part, ast.Await | ast.Yield | ast.YieldFrom) for part in ast.walk(node))
        case ast.Assign([ast.Name()], ast.Attribute(attr=name)):
            return name in variables
    return False


def changes_keys(node: ast.AST, variable: str) -> bool:
    """Return whether it may add or remove an item somewhere in a variable, by a method or by `del`."""
    is_deletion = isinstance(node, ast.Delete) and mentions(node, (variable,))
    return is_deletion or _calls_impure_method(node, (variable,))


def _calls_impure_method(node: ast.AST, variables: Container[str]) -> bool:
    match node:
        case ast.Call(ast.Attribute(holder)) if mentions(holder, variables):
            return not any(behavior.is_pure for behavior in _list_behaviors(node))
    return False


def _list_behaviors(node: ast.AST) -> tuple[Behavior, ...]:
    match node:
        case ast.Call(ast.Name(name) | ast.Attribute(attr=name)):
            return list_behaviors(name)
    return ()


def copies_iterable(node: ast.AST) -> bool:
    return any(behavior.consumes_first for behavior in _list_behaviors(node))


def _sorts(node: ast.AST) -> bool:
    return calls(node, ("sorted",))


def _shows_order(node: ast.AST) -> bool:
    return any(behavior.iterates and behavior.order is Order.ALWAYS for behavior in _list_behaviors(node))


def _may_discard_order(node: ast.AST) -> bool:
    return any(behavior.order is not Order.ALWAYS for behavior in _list_behaviors(node))


def assigns_in(node: ast.AST, variable: str) -> bool:
    return isinstance(node, ast.Assign) and any(mentions(target, (variable,)) for target in node.targets)


def find_library_call(function: FunctionType) -> Line:
    """Return the first line at which a function calls a library, or else its first line."""

    def is_library_call(node: ast.AST) -> bool:
        match node:
            case ast.Call(ast.Name(name) | ast.Attribute(ast.Name(name))) if not hasattr(builtins, name):
                module = find_module(function.__globals__.get(name))
                return find_package(module) not in ("builtins", "dscheck") and module != function.__module__
        return False

    return find_line([function], is_library_call) or locate_function(function)


def find_ordered_use(listings: Iterable[Line], variables: Container[str]) -> Line | None:
    """Return the line that most likely uses the order of keys in some variables.

    `listings` are the lines at which runs have first listed such a dict. If one sorts it, a later line of its
    function may be the cause.
    """
    listings = list(filter(is_editable, listings))
    unsorted = [line for line in listings if not any(map(_sorts, list_nodes_at(line)))]
    later = (line for listing in listings for line in _list_loops_near(listing, variables))
    found = [*unsorted, *later]
    return min(found, key=lambda line: any(map(_may_discard_order, list_nodes_at(line))), default=None)


def _list_loops_near(line: Line, variables: Container[str]) -> Iterator[Line]:
    """Yield the lines of the function around a line that iterate over a variable without sorting it."""
    file, source, statement = line[0], read_source(line[0]), next(list_nodes_at(line), None)
    if source is None or statement is None:
        return
    function = next((node for node in source.ancestors(statement) if isinstance(node, Function)), statement)
    for node in ast.walk(function):
        match node:
            case ast.For(iter=iterable) | ast.comprehension(iter=iterable):
                pass
            case ast.Call(args=[iterable, *_]) if _shows_order(node):
                pass
            case _:
                continue
        is_sorted = any(map(_sorts, (iterable, *source.ancestors(iterable))))
        if mentions(iterable, variables) and not is_sorted:
            yield file, iterable.lineno
