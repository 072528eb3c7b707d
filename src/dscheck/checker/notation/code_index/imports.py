"""The imports inside functions.

The index loads no module for these, since the function may never run. If a step does load one of the user's,
the search starts again with that module in `Precision.imports`, before any of its code has run.
"""

import ast
import sys
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from importlib import import_module
from importlib.util import resolve_name
from types import FunctionType, ModuleType
from typing import Any

from dscheck.checker.notation.bytecode import Import, read_imports
from dscheck.checker.notation.code_index.libraries import find_package
from dscheck.checker.notation.precision import NeedsPrecision, Precision
from dscheck.checker.notation.run import current_run
from dscheck.common.syntax import list_syntax


def list_imports(function: FunctionType) -> Iterator[Import]:
    """Yield the `import` statements of a function and of those in it, with absolute names."""
    for statement in read_imports(function.__code__):
        with suppress(ImportError):  # the statement fails too
            module = resolve_name(statement.module, function.__globals__.get("__package__"))
            yield statement._replace(module=module)


def list_requested_modules(function: FunctionType) -> list[str] | None:
    """Return the modules that a function gets from `import_module`, `__import__` or `sys.modules`.

    Return None unless all their names are constants.
    """
    names = []
    for node in list_syntax(function.__code__) or ():
        match node:
            case ast.Call(ast.Name("__import__"), [argument, *_]):
                name = _evaluate(argument, function)
                names += [name, name and find_package(name)]
            case (
                ast.Call(ast.Name("import_module") | ast.Attribute(attr="import_module"), [argument, *_])
                | ast.Call(ast.Attribute(ast.Name("modules") | ast.Attribute(attr="modules")), [argument, *_])
                | ast.Subscript(ast.Name("modules") | ast.Attribute(attr="modules"), argument)
            ):
                names.append(_evaluate(argument, function))
    return names if names and all(names) else None


def _evaluate(name: ast.expr, function: FunctionType) -> str:
    """Return the absolute name of a module that is given as a literal or a global; otherwise nothing."""
    value: Any = None
    if isinstance(name, ast.Constant):
        value = name.value
    elif isinstance(name, ast.Name) and name.id in function.__code__.co_names:
        value = function.__globals__.get(name.id)
    return value if type(value) is str and not value.startswith(".") else ""


def load_modules(names: Iterable[str]) -> None:
    for name in sorted(names):
        with suppress(Exception, SystemExit):  # the step that imports it gets the error again
            import_module(name)


class ImportWatch:
    """A finder in `sys.meta_path`, which Python calls for each module that is not loaded yet."""

    @classmethod
    def install(cls) -> None:
        if cls not in sys.meta_path:
            sys.meta_path.insert(0, cls)

    @classmethod
    def find_spec(cls, name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> None:
        """Raise NeedsPrecision if a step or property is about to load a module of the user's."""
        run = current_run()
        layout = None if run is None or run.is_setup else run.find_layout()
        if layout is None or name in layout.precision.imports:
            return
        finders = (one for one in sys.meta_path if one is not cls and hasattr(one, "find_spec"))
        spec = next(filter(None, (finder.find_spec(name, path, target) for finder in finders)), None)
        if spec is None or not spec.has_location:
            return
        if not layout.code.libraries.is_library_file(name, str(spec.origin)):
            raise NeedsPrecision(
                f"a method is the first to import {name}; import it at the top of the model's file",
                Precision(imports=frozenset([name])),
            )
