"""Finds the package that a user's file belongs to, and the file that a dotted name stands for.

In `src/shop/orders/model.py`, both `from ..limits import STOCK` and `from shop.limits import STOCK` need the
file to be the module `shop.orders.model`. Its *top folder* is then `src/shop`. No folder needs an
`__init__.py`, since the imports show how far up the package reaches.
"""

import ast
import os
import re
import sys
import traceback
from collections.abc import Iterable, Iterator
from contextlib import suppress
from importlib.util import find_spec
from itertools import chain, takewhile
from pathlib import Path

from dscheck.common.syntax import parse_text

_Import = ast.Import | ast.ImportFrom


def expand_dotted_name(reference: str) -> str:
    """Return `./shop/model.py:Shop` for `shop.model:Shop`, and any other reference as it is.

    The module is looked for in the working directory, in its folder `src`, and among the installed packages.
    Nothing is imported.
    """
    name, colon, rest = reference.partition(":")
    if not re.fullmatch(r"\w+(\.\w+)+", name) or name.endswith(".py") or os.path.exists(name):
        return reference
    top, *parts = name.split(".")
    for folder in (f"./{top}", f"./src/{top}", *list_package_folders(top)):
        for ending in (".py", "/__init__.py"):
            if os.path.isfile(file := "/".join([folder, *parts]) + ending):
                return f"{file}{colon}{rest}"
    return reference


def list_package_folders(name: str) -> list[str]:
    """Return the folders of the top-level package that `import name` would give."""
    with suppress(ValueError):  # a loaded module without a spec
        return list(getattr(find_spec(name), "submodule_search_locations", None) or ())
    return []


def is_importable(top: Path) -> bool:
    """Return whether importing the name of a folder gives that folder, and not another module."""
    return top.name.isidentifier() and top in map(Path, map(os.path.realpath, list_package_folders(top.name)))


def add_to_path(folder: Path) -> None:
    """Put a folder last on `sys.path`, where it hides nothing."""
    if str(folder) not in sys.path:
        sys.path.append(str(folder))


def format_module_name(file: Path, top: Path, package: str) -> str:
    """Return the dotted name of a file, if its top folder is imported as `package`."""
    parts = file.relative_to(top).with_suffix("").parts
    return ".".join([package, *parts]).removesuffix(".__init__")


def find_top_after(error: ImportError, file: Path) -> Path | None:
    """Return the top folder with which a failed import may work; None if the error has another cause."""
    frame = [frame for frame in traceback.extract_tb(error.__traceback__) if frame.filename[:1] != "<"][-1]
    importer = Path(frame.filename)
    imports = (node for node in ast.walk(parse_file(importer)) if isinstance(node, _Import))
    tops = [_find_top(node, importer, file) for node in imports if node.lineno == frame.lineno]
    # Outside of its package, a neighbour such as `statistics.py` may have hidden a library from the file.
    tops += [_find_top(node, file, file) for node in parse_file(file).body if isinstance(node, _Import)]
    return next(filter(None, tops), None)


def find_top_for_late_imports(tree: ast.Module, file: Path) -> Path | None:
    """Return the top folder without which a lazy import, or one in a function, would fail, if any."""
    nodes = list(ast.walk(tree))
    functions = (node for node in nodes if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef))
    are_lazy = any(isinstance(node, ast.Name) and node.id == "__lazy_modules__" for node in nodes)
    lazy = (node for node in _list_required_imports(tree) if are_lazy or getattr(node, "is_lazy", False))
    return _find_missing_top(chain(lazy, *map(_list_required_imports, functions)), file)


def find_top_for_guarded(tree: ast.Module, file: Path) -> Path | None:
    """Return the top folder without which the file would catch the failure of an import, if any."""
    blocks = (node.body for node in ast.walk(tree) if isinstance(node, ast.Try) and _is_guard(node))
    nodes = (node for block in blocks for statement in block for node in ast.walk(statement))
    return _find_missing_top((node for node in nodes if isinstance(node, _Import)), file)


def list_guarded_imports(tree: ast.Module, file: Path) -> Iterator[tuple[Path, ast.Module]]:
    """Yield the imports that begin a guarded block at the top level, with the top folder that they need."""
    for block in tree.body:
        if isinstance(block, ast.Try) and _is_guard(block):
            imports = list(takewhile(lambda node: isinstance(node, _Import), block.body))
            tops = (_find_top(node, file, file) for node in imports if isinstance(node, _Import))
            if top := min(filter(None, tops), default=None):
                yield top, ast.Module(imports, [])


def _find_missing_top(imports: Iterable[_Import], file: Path) -> Path | None:
    found = ((node, top) for node in imports if (top := _find_top(node, file, file)))
    return min((top for node, top in found if _level_of(node) or not is_importable(top)), default=None)


def _list_required_imports(parent: ast.AST) -> Iterator[_Import]:
    """Yield the imports in a block, except those whose failure it handles."""
    for node in ast.iter_child_nodes(parent):
        if isinstance(node, _Import):
            yield node
        elif not (isinstance(node, ast.Try) and _is_guard(node)):
            yield from _list_required_imports(node)


def _is_guard(block: ast.Try) -> bool:
    """Return whether a `try` statement catches the failure of an import."""
    types = (handler.type or ast.Name("BaseException") for handler in block.handlers)
    names = {node.id for caught in types for node in ast.walk(caught) if isinstance(node, ast.Name)}
    return not names.isdisjoint(("ImportError", "ModuleNotFoundError", "Exception", "BaseException"))


def _level_of(statement: _Import) -> int:
    return statement.level if isinstance(statement, ast.ImportFrom) else 0


def _find_top(statement: _Import, importer: Path, file: Path) -> Path | None:
    """Return the top folder of `file` that an import in `importer` calls for, if any."""
    folders = file.parents[:-1]
    if level := _level_of(statement):
        top = importer.parents[min(level, len(importer.parents)) - 1]
        while top.parent in folders and (top.parent / "__init__.py").is_file():
            top = top.parent
        return top if top in folders else None
    prefix = f"{statement.module}." if isinstance(statement, ast.ImportFrom) else ""
    names = [f"{prefix}{alias.name}" for alias in statement.names]
    return next((folder for folder in folders if any(_provides(folder, name) for name in names)), None)


def _provides(folder: Path, name: str) -> bool:
    """Return whether a dotted name is in a folder, which may also just be named after a missing library."""
    package, member, *_ = *name.split("."), "__init__"
    entries = ("__init__.py", f"{member}.py", member)
    return package == folder.name and any((folder / entry).exists() for entry in entries)


def parse_file(file: Path) -> ast.Module:
    """Return the syntax tree of a file, which is empty if the file cannot be read or parsed."""
    with suppress(OSError):
        if tree := parse_text(file.read_bytes()):
            return tree
    return ast.Module([], [])
