"""Static analysis of the source tree for test_structure.py: files, definitions, imports and references."""

from __future__ import annotations

import ast
import os
import re
from collections import Counter
from collections.abc import Iterator
from functools import cache
from itertools import chain
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PACKAGE = ROOT / "src" / "dscheck"
UNTRACKED = {".git", ".venv", ".hypothesis", "target", "dist", "__pycache__"}

Definition = ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef


def list_files(suffix: str, *folders: str) -> list[Path]:
    """Return the files with this suffix under the folders (default: all), except generated ones."""
    paths = (path for folder in folders or [""] for path in iter_files(ROOT / folder))
    return sorted(path for path in paths if path.name.endswith(suffix))


def iter_files(folder: Path) -> Iterator[Path]:
    """Yield the files under a folder, without entering generated folders or following symlinks."""
    with os.scandir(folder) as entries:
        for entry in entries:
            if entry.name in UNTRACKED or entry.name.endswith(("_cache", ".egg-info")) or entry.is_symlink():
                continue
            if entry.is_dir():
                yield from iter_files(Path(entry))
            elif entry.is_file():
                yield Path(entry)


@cache
def parse_file(path: Path) -> ast.Module:
    return ast.parse(path.read_text("utf-8"), str(path))


@cache
def list_nodes(tree: ast.AST) -> list[ast.AST]:
    """Return the nodes of `ast.walk` that have fields. Several tests go through all those of the source."""
    nodes = [tree]
    for node in nodes:
        for value in vars(node).values():
            if isinstance(value, list):
                nodes += [item for item in value if isinstance(item, ast.AST) and item._fields]
            elif isinstance(value, ast.AST) and value._fields:
                nodes.append(value)
    return nodes


def format_location(path: Path, line: int) -> str:
    return f"{path.relative_to(ROOT)}:{line}"


def module_name(path: Path) -> str:
    """Return the dotted name of a file's module, such as `dscheck.checker.rules.system`."""
    parts = path.relative_to(PACKAGE.parent).with_suffix("").parts
    return ".".join(parts[:-1] if parts[-1] == "__init__" else parts)


@cache
def list_modules() -> dict[str, Path]:
    """Return the path of every module of the package, by name."""
    return {module_name(path): path for path in list_files(".py", "src/dscheck")}


@cache
def find_imports(path: Path, *, for_types: bool) -> list[str]:
    """Return the dscheck modules that a file imports; with `for_types`, also those under TYPE_CHECKING.

    Lazy modules and the entries of lazy registries count as imports.
    """
    lazy = [reference.partition(":")[0] for reference in list_lazy_references(path)]
    return lazy + find_import_statements(path, for_types=for_types)


@cache
def find_import_statements(path: Path, *, for_types: bool) -> list[str]:
    """Like `find_imports`, without the lazy references."""
    found: list[str] = []
    todo: list[ast.AST] = [parse_file(path)]
    while todo:
        node = todo.pop()
        found += iter_imported_modules(path, node)
        if for_types or not is_for_types(node):
            todo += (child for child in ast.iter_child_nodes(node) if not isinstance(child, ast.expr))
    return found


@cache
def list_lazy_references(path: Path) -> list[str]:
    """Return the `module` or `module:name` of each lazy module, and of each entry of a lazy registry."""
    if "from dscheck.common.lazy import" not in path.read_text("utf-8"):
        return []
    constants = (str(node.value) for node in list_nodes(parse_file(path)) if isinstance(node, ast.Constant))
    return [text for text in constants if re.fullmatch(r"dscheck(\.\w+)+(:\w+)?", text)]


def is_for_types(node: ast.AST) -> bool:
    return isinstance(node, ast.If) and ast.unparse(node.test).endswith("TYPE_CHECKING")


def iter_imported_modules(path: Path, node: ast.AST) -> Iterator[str]:
    if isinstance(node, ast.Import):
        yield from (alias.name for alias in node.names if alias.name.split(".")[0] == "dscheck")
    elif isinstance(node, ast.ImportFrom):
        base = node.module or ""
        if node.level:
            package = module_name(path).split(".")
            package = package if path.name == "__init__.py" else package[:-1]
            base = ".".join([*package[: len(package) - node.level + 1], *filter(None, [node.module])])
        if base.split(".")[0] == "dscheck":
            names = (f"{base}.{alias.name}" for alias in node.names)
            yield from (
                name if name in list_modules() or name == "dscheck._engine" else base for name in names
            )


def iter_definitions(path: Path) -> Iterator[tuple[Definition, ast.ClassDef | None]]:
    """Yield a module's top-level functions and classes, and the methods with their class."""
    for node in parse_file(path).body:
        if isinstance(node, Definition):
            yield node, None
        if isinstance(node, ast.ClassDef):
            yield from ((child, node) for child in node.body if isinstance(child, Definition))


@cache
def count_references(*nodes: ast.AST) -> Counter[str]:
    """Count the uses of each identifier, including those in dotted strings (lazy imports)."""
    counts: Counter[str] = Counter()
    for child in chain.from_iterable(map(list_nodes, nodes)):
        if isinstance(child, ast.Name):
            counts[child.id] += 1
        elif isinstance(child, ast.Attribute):
            counts[child.attr] += 1
        elif isinstance(child, (ast.Import, ast.ImportFrom)):
            counts.update(part for alias in child.names for part in alias.name.split("."))
            counts.update((getattr(child, "module", None) or "").split("."))
        elif isinstance(child, ast.Constant) and re.fullmatch(r"[\w.:]+", str(child.value)):
            counts.update(re.split(r"[.:]", str(child.value)))
    return counts


def get_decorators(node: Definition) -> set[str]:
    """Return the unqualified names of the decorators: `command` for `@main.command("x")`."""
    return {ast.unparse(d).split("(")[0].split(".")[-1] for d in node.decorator_list}
