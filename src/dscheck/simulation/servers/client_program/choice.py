"""Decides whether a system's class runs in the client program.

A class that connects with `open_connection` runs in dscheck's own process. That saves the start of an
interpreter in each run. The first of these decides where a run begins:

1. The class's `driver`, or a built-in base class.
2. In a replay, the place of the saved run.
3. Whether the code of the class's modules refers to `open_connection`.

A run that begins in dscheck's process begins again in the program if the class connects by itself.
"""

import ast
import inspect
import sys
from functools import cache
from types import FunctionType, ModuleType
from typing import Final, NamedTuple

from dscheck.common.syntax import parse_text
from dscheck.common.user_frames import is_user_code
from dscheck.recording.systems.system import System, open_connection

MOVE_CLASS: Final = "define the class at the top level of a file"
"""The remedy if a class needs the client program, but cannot be imported there."""


class ClassPlace(NamedTuple):
    module: str
    file: str | None
    """None for a module of dscheck."""
    name: str


def locate_class(system: type[System]) -> ClassPlace | None:
    """Return where another process finds a class; None if it is not at the top level of a file."""
    module, name = system.__module__, system.__qualname__
    file = getattr(sys.modules.get(module), "__file__", None)
    if not (file and name.isidentifier() and hasattr(sys.modules[module], name)):
        return None
    if module.startswith("dscheck."):
        return ClassPlace(module, None, name)
    return ClassPlace("dscheck_main" if module == "__main__" else module, file, name)


def find_declared_need(system: type[System]) -> bool | None:
    """Return whether the class needs the program, if its `driver` or a built-in base says so; else None."""
    if system.driver != system._simulated_driver:
        return True
    return False if any(base.__module__.startswith("dscheck.") for base in _list_bases(system)) else None


@cache
def uses_open_connection(system: type[System]) -> bool:
    """Return whether the modules of the class, or the user's modules that they import, use that function."""
    return any(
        any(map(_connects, list_nodes(module)))
        or any(one is open_connection for one in vars(module).values())
        for module in list_class_modules(system)
    )


def list_class_modules(system: type[System]) -> list[ModuleType]:
    """Return the modules of the class and its bases, and the user's modules that they import."""
    modules = [module for base in _list_bases(system) if (module := inspect.getmodule(base))]
    for module in modules:
        for value in list(vars(module).values()):
            if isinstance(value, ModuleType | FunctionType | type):
                other = inspect.getmodule(value)
                file = getattr(other, "__file__", None)
                if other and file and other not in modules and is_user_code(file):
                    modules.append(other)
    return modules


def list_nodes(module: ModuleType) -> list[ast.AST]:
    try:
        tree = parse_text(inspect.getsource(module))
    except OSError, TypeError:
        return []
    return list(ast.walk(tree)) if tree else []


def _connects(node: ast.AST) -> bool:
    """Recognise the uses that leave no global variable: a local import, or an attribute."""
    match node:
        case ast.ImportFrom(module=str(module), names=names) if module.partition(".")[0] == "dscheck":
            return any(alias.name == "open_connection" for alias in names)
        case ast.Attribute(attr="open_connection", value=owner):
            return get_last_name(owner) != "asyncio"
        case ast.Attribute(attr="connect", value=ast.Subscript(value=owner) | owner):
            return get_last_name(owner) in ("host", "hosts")
    return False


def get_last_name(node: ast.AST) -> str:
    return node.id if isinstance(node, ast.Name) else node.attr if isinstance(node, ast.Attribute) else ""


def _list_bases(system: type[System]) -> list[type[System]]:
    return [base for base in system.__mro__ if issubclass(base, System) and base is not System]
