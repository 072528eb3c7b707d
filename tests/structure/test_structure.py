"""Structural rules of the code base: layering, no dead code, no machine-specific paths."""

from __future__ import annotations

import ast
import asyncio
import builtins
import collections.abc
import http.server
import io
import pathlib
import pdb
import pickle
import re
import threading
from collections import Counter
from collections.abc import Iterator
from functools import cache
from pathlib import Path

import click
import networkx as nx
import pytest

from dscheck import models
from support.source_tree import (
    PACKAGE,
    ROOT,
    Definition,
    count_references,
    find_import_statements,
    find_imports,
    format_location,
    get_decorators,
    iter_definitions,
    list_files,
    list_modules,
    list_nodes,
    module_name,
    parse_file,
)

LAYERS = [
    ["dscheck._engine", "dscheck.common"],
    ["dscheck.specifications"],
    ["dscheck.histories"],
    ["dscheck.harness"],
    ["dscheck.recording"],
    ["dscheck.consistency"],
    ["dscheck.simulation"],
    ["dscheck.simulation.drawing"],
    ["dscheck.simulation.execution"],
    ["dscheck.simulation.verdict"],
    ["dscheck.simulation.search", "dscheck.simulation.servers"],
    ["dscheck.simulation.crash", "dscheck.simulation.saved_run", "dscheck.simulation.replay"],
    ["dscheck.checker.notation"],
    ["dscheck.checker.catalogue"],
    ["dscheck.checker.rules"],
    ["dscheck.checker.traces"],
    ["dscheck.checker.search"],
    ["dscheck.checker.proof"],
    ["dscheck.checker"],
    ["dscheck.trace_validation"],
    ["dscheck"],
    ["dscheck.services"],
    ["dscheck.models"],
    ["dscheck.testing.scheduling"],
    ["dscheck.testing", "dscheck.sweep"],
    ["dscheck.cli", "dscheck.__main__"],
]
"""From the bottom up: a module imports from its own layer and from lower ones."""

INDEPENDENT = {
    "dscheck.checker": (
        "dscheck.histories",
        "dscheck.harness",
        "dscheck.recording",
        "dscheck.consistency",
        "dscheck.simulation",
    ),
    "dscheck.consistency": ("dscheck.harness", "dscheck.recording"),
}
"""Lower layers that a package does not import either."""

LARGE_PACKAGE_LINES = 10_000
MUTUAL_TYPES = ("dscheck.checker.notation", "dscheck.checker.rules")
"""Models, variables, runs and their encoding refer to each other by nature, so these parts may name each
other's types."""

BYTECODE_READERS = {
    "dscheck.common.interpreter",
    "dscheck.checker.notation.bytecode",
    "dscheck.trace_validation.semantics.bytecode",
    "dscheck.testing.scheduling.bytecode",
}

NON_REGISTERING_DECORATORS = {
    "property",
    "cached_property",
    "setter",
    "staticmethod",
    "classmethod",
    "dataclass",
    "dataclass_transform",
    "cache",
    "lru_cache",
    "contextmanager",
    "final",
    "abstractmethod",
    "overload",
    "runtime_checkable",
    "once_per_instruction",
}

TEXT_SUFFIXES = {"", ".py", ".pyi", ".rs", ".md", ".toml", ".json", ".yml", ".sh"}


def assert_no_violations(violations: list[str]) -> None:
    """Fail with the full list of violations, if there are any."""
    if violations:
        pytest.fail("\n".join(violations), pytrace=False)


def get_layer(module: str) -> int:
    """Return the index in LAYERS of the longest matching prefix."""
    prefixes = ((name, index) for index, names in enumerate(LAYERS) for name in names)
    return max((len(name), index) for name, index in prefixes if f"{module}.".startswith(f"{name}."))[1]


@pytest.mark.slow
def test_no_module_imports_a_higher_layer() -> None:
    wrong = [
        f"{importer} imports {imported}"
        for importer, path in list_modules().items()
        for imported in find_imports(path, for_types=True)
        if get_layer(imported) > get_layer(importer)
    ]
    assert_no_violations(wrong)


@pytest.mark.slow
def test_models_need_only_the_notation() -> None:
    allowed = ("dscheck.checker.notation", "dscheck.specifications", "dscheck.models", "dscheck.services")
    allowed += ("dscheck.common.account",)  # a service reports doubts
    wrong = [
        f"{importer} imports {imported}"
        for importer, path in list_modules().items()
        if importer.startswith(("dscheck.models.", "dscheck.services."))
        for imported in find_imports(path, for_types=True)
        if imported != "dscheck" and not imported.startswith(allowed)
    ]
    assert_no_violations(wrong)


@pytest.mark.slow
def test_no_import_cycle() -> None:
    """Imports inside functions and under TYPE_CHECKING count too.

    Models, nodes, variables and runs refer to each other by nature, so the notation's modules may name each
    other's types.
    """
    graph = nx.DiGraph()
    for name, path in list_modules().items():
        is_notation = name.startswith("dscheck.checker.notation.")
        graph.add_edges_from((name, used) for used in find_imports(path, for_types=not is_notation))
    cycles = [component for component in nx.strongly_connected_components(graph) if len(component) > 1]
    assert_no_violations([" <-> ".join(sorted(cycle)) for cycle in cycles])


def iter_imports_between_parts(package: str) -> Iterator[tuple[str, str, str]]:
    """Yield the importing part, the imported part and the file, for the files and folders of a package.

    The entries of a lazy registry do not count, since they are what a lower part knows of higher ones.
    """
    depth = package.count(".") + 1
    for name, path in list_modules().items():
        if name.startswith(f"{package}."):
            for used in find_import_statements(path, for_types=package not in MUTUAL_TYPES):
                if used.startswith(f"{package}.") and name.split(".")[depth] != used.split(".")[depth]:
                    yield name.split(".")[depth], used.split(".")[depth], name


@pytest.mark.slow
def test_the_parts_of_each_large_package_have_an_order() -> None:
    lines: Counter[str] = Counter()
    for name, path in list_modules().items():
        count, parts = path.read_text("utf-8").count("\n"), name.split(".")
        lines.update({".".join(parts[:depth]): count for depth in range(2, len(parts))})
    cycles = []
    for package in (package for package, count in lines.items() if count > LARGE_PACKAGE_LINES):
        graph = nx.MultiDiGraph(list(iter_imports_between_parts(package)))
        if not nx.is_directed_acyclic_graph(graph):
            cycles.append(", ".join(f"{name} imports {part}" for _, part, name in nx.find_cycle(graph)))
    assert_no_violations(cycles)


@pytest.mark.slow
@pytest.mark.parametrize("package", ["dscheck.consistency", "dscheck.histories"])
def test_a_part_imports_only_those_below_it_in_the_overview(package: str) -> None:
    overview = ast.get_docstring(parse_file(list_modules()[package]))
    order = re.findall(r"^    (\w+)", overview or "", re.MULTILINE)
    assert_no_violations(
        [
            f"{name} imports {used}"
            for part, used, name in iter_imports_between_parts(package)
            if order.index(used) < order.index(part)
        ]
    )


@pytest.mark.slow
def test_the_checkers_are_independent() -> None:
    assert_no_violations(
        [
            f"{importer} imports {imported}"
            for package, forbidden in INDEPENDENT.items()
            for importer, path in list_modules().items()
            if importer.startswith(package)
            for imported in find_imports(path, for_types=True)
            if imported.startswith(forbidden)
        ]
    )


@pytest.mark.slow
def test_no_string_with_a_join_lacks_its_f() -> None:
    """RUF027 finds a missing `f`, but not if the braces have a method call."""
    assert_no_violations(
        [
            format_location(path, node.lineno)
            for path in list_modules().values()
            for node in list_nodes(parse_file(path))
            if isinstance(node, ast.Constant) and re.search(r"\{'[^']*'\.join\(", str(node.value))
        ]
    )


def test_one_module_of_a_package_reads_bytecode() -> None:
    """These modules take a safe path if `is_bytecode_known` is false."""
    reads_bytecode = re.compile(r"^\s*(import|from) (dis|_?opcode)\b|\.co_code\b", re.MULTILINE)
    assert_no_violations(
        [
            f"{name} reads bytecode"
            for name, path in list_modules().items()
            if name not in BYTECODE_READERS
            if reads_bytecode.search(path.read_text("utf-8"))
        ]
    )


MESSAGE_FIELDS = {"problem", "what", "reason", "remedy", "covered", "cause", "undecided_reason", "obstacle"}
PARSING_METHODS = {"startswith", "endswith", "split", "rsplit", "partition", "rpartition", "removeprefix"}
REGEX_METHODS = {"search", "match", "fullmatch", "findall", "finditer", "sub", "split"}


def is_own_message(node: ast.expr) -> bool:
    if isinstance(node, ast.Call):
        return isinstance(node.func, ast.Attribute) and node.func.attr == "sentence"
    return isinstance(node, ast.Attribute) and node.attr in MESSAGE_FIELDS


def parses_a_message(node: ast.AST) -> bool:
    match node:
        case ast.Compare(ops=[ast.In() | ast.NotIn()], comparators=[text]):
            return is_own_message(text)
        case ast.Call(func=ast.Attribute(value=text, attr=method), args=arguments):
            is_searched = method in REGEX_METHODS and any(map(is_own_message, arguments))
            return is_searched or (method in PARSING_METHODS and is_own_message(text))
    return False


@pytest.mark.slow
def test_no_code_parses_a_message() -> None:
    """Wording may change, and quotes the user's input. What a decision needs belongs in a field."""
    assert_no_violations(
        [
            format_location(path, node.lineno)
            for path in list_modules().values()
            for node in list_nodes(parse_file(path))
            # The operating system's messages are not dscheck's own.
            if isinstance(node, (ast.Compare, ast.Call))
            and parses_a_message(node)
            and "strerror" not in ast.unparse(node)
        ]
    )


def test_modules_have_docstrings() -> None:
    start = re.compile(r'(#.*\n|\n)*r?"""\s*[^\s"]')
    texts = {path: path.read_text("utf-8") for path in list_modules().values()}
    assert_no_violations([format_location(path, 1) for path, text in texts.items() if not start.match(text)])


def test_overviews_list_their_files() -> None:
    """CONTRIBUTING.md lists the top-level packages, and `dscheck models` the catalogue."""
    unlisted = []
    overviews = [
        *list_files("__init__.py", "src/dscheck"),
        *list_files("mod.rs", "engine"),
        *list_files("lib.rs", "engine"),
    ]
    for overview in overviews:
        if overview.parent == PACKAGE or overview.is_relative_to(PACKAGE / "models"):
            continue
        header = re.match(r'""".*?"""|(//![^\n]*\n)*', overview.read_text("utf-8"), re.DOTALL)
        assert header
        inner_overview = "mod.rs" if overview.suffix == ".rs" else "__init__.py"
        unlisted += [
            format_location(path, 1)
            for path in overview.parent.iterdir()
            if path != overview and (path.suffix == overview.suffix or (path / inner_overview).exists())
            if not re.search(rf"\b{path.stem}\b", header[0])
        ]
    assert_no_violations(unlisted)


@cache
def list_all_definitions() -> list[tuple[Definition, ast.ClassDef | None]]:
    return [pair for path in list_modules().values() for pair in iter_definitions(path)]


@cache
def find_ancestors(owner: ast.ClassDef) -> set[str]:
    """Return the names of a class's bases, followed transitively within the package."""
    classes = {node.name: node for node, _ in list_all_definitions() if isinstance(node, ast.ClassDef)}
    names: set[str] = set()
    todo = [owner]
    while todo:
        bases = {re.sub(r"\[.*", "", ast.unparse(base)).split(".")[-1] for base in todo.pop().bases}
        todo += [classes[name] for name in bases - names if name in classes]
        names |= bases
    return names


def is_inherited(name: str, owner: ast.ClassDef | None) -> bool:
    """Return whether a base class, from this package, Python or click, declares this method."""
    bases = find_ancestors(owner) if owner else set()
    inherited = (node.name for node, parent in list_all_definitions() if parent and parent.name in bases)
    libraries = (
        *(builtins, collections.abc, click, asyncio, asyncio.selector_events),
        *(http.server, io, pathlib, pdb, pickle, threading),
    )
    external = (getattr(library, base, None) for library in libraries for base in bases)
    return name in inherited or any(hasattr(base, name) for base in external)


@pytest.mark.slow
def test_no_dead_definitions() -> None:
    """Everything is used in the package or the engine, exported, registered, or an override.

    A public method of a public class is part of the interface: for it, a use in tests or documents will do.
    """
    used = count_references(*map(parse_file, list_modules().values())).copy()
    used_outside = count_references(*map(parse_file, list_files(".py", "tests", "benchmarks"))).copy()
    used_outside.update(word for path in list_files(".md") for word in read_words(path))
    used.update(
        word
        for path in list_files(".rs", "engine")
        for word in re.findall(r'call_method\d?\((?:py, )?(?:intern!\(py, )?"(\w+)"', path.read_text("utf-8"))
    )
    dead = []
    for path in list_modules().values():
        for node, owner in iter_definitions(path):
            elsewhere = used[node.name] - count_references(node)[node.name]
            if owner and not node.name.startswith("_"):
                elsewhere += used_outside[node.name]
            registered = bool(get_decorators(node) - NON_REGISTERING_DECORATORS)
            special = node.name.startswith(("__", "_repr_", "pytest_"))
            if not (elsewhere or registered or special or is_inherited(node.name, owner)):
                dead.append(f"{format_location(path, node.lineno)} {node.name}")
    assert_no_violations(dead)


@pytest.mark.slow
def test_no_dead_exports_in_the_engine() -> None:
    """The Rust compiler takes all that a crate exports for used."""
    tests_and_comments = re.compile(r"#\[cfg\(test\)\]\nmod tests \{.*|//[^\n]*|pub use [^;]*;", re.DOTALL)
    paths = [path for path in list_files(".rs", "engine") if not path.stem.endswith("tests")]
    code = "".join(tests_and_comments.sub("", path.read_text("utf-8")) for path in paths)
    mentions = Counter(re.findall(r"\w+", code))
    definitions = Counter(re.findall(r"pub (?:const fn|fn|const|static|struct|enum|trait|type) (\w+)", code))
    assert_no_violations([name for name, count in definitions.items() if mentions[name] == count])


def read_words(path: Path) -> list[str]:
    return re.findall(r"\w+", path.read_text("utf-8"))


@pytest.mark.slow
def test_no_dead_modules() -> None:
    """Every module is imported by another, or named in a table of lazy ones or of entry points."""
    used = count_references(*map(parse_file, list_modules().values())).copy()
    # catalogue models are found by listing
    alive = {"__init__.py", *(f"{name}.py" for name in models.names())}
    used.update(read_words(ROOT / "pyproject.toml"))
    assert_no_violations(
        [
            format_location(path, 1)
            for path in list_modules().values()
            if path.name not in alive and not used[path.stem]
        ]
    )


def test_no_empty_packages() -> None:
    for folder in [p for p in PACKAGE.rglob("*") if p.is_dir() and p.name != "__pycache__"]:
        assert (folder / "__init__.py").is_file(), f"{module_name(folder / '__init__.py')} is not a package"
        assert len(list(folder.iterdir())) > 1, f"{folder.relative_to(ROOT)} is empty"


@pytest.mark.slow
def test_no_machine_specific_paths_or_hosts() -> None:
    """No file names an absolute path or a package index; those belong in the tools' local configuration."""
    paths = r"(?<![\w.~])/(work|home|root|Users|opt)/\w|[A-Z]:\\\\\w"
    hosts = r"(index|find)-(url|links)|pypi\.org|pythonhosted|crates\.io/"
    forbidden = re.compile(f"{paths}|{hosts}")
    texts = [path for path in list_files("") if path.suffix in TEXT_SUFFIXES]
    violations = [
        f"{format_location(path, number)} {line.strip()[:80]}"
        for path in texts
        if path != Path(__file__).resolve()
        for number, line in enumerate(path.read_text("utf-8", "replace").splitlines(), 1)
        if forbidden.search(line)
    ]
    assert_no_violations(violations)
