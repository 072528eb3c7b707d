"""What is named by a string, to be imported later, exists and agrees with its other declarations."""

from __future__ import annotations

import ast
import tomllib
from pkgutil import resolve_name

import pytest

from dscheck.common.version import version
from dscheck.histories.reading import FORMATS_BY_NAME, formats
from support.source_tree import ROOT, is_for_types, list_lazy_references, list_modules, parse_file


@pytest.mark.slow
def test_every_lazy_reference_resolves() -> None:
    references = {name for path in list_modules().values() for name in list_lazy_references(path)}
    assert {
        "dscheck.consistency.data_types.bank:BankType",
        "dscheck.histories.formats.native",
        "dscheck.consistency.isolation.check",
    } <= references
    for reference in references:
        resolve_name(reference)


@pytest.mark.slow
def test_a_lazy_module_is_the_one_that_type_checkers_see() -> None:
    for path in filter(list_lazy_references, list_modules().values()):
        statements = parse_file(path).body
        expected = {
            f"{alias.asname or alias.name} = LazyModule('{node.module}.{alias.name}')"
            for block in filter(is_for_types, statements)
            for node in ast.walk(block)
            if isinstance(node, ast.ImportFrom)
            for alias in node.names
        }
        assignments = (
            ast.unparse(node) for node in ast.walk(parse_file(path)) if isinstance(node, ast.Assign)
        )
        assert {text for text in assignments if "LazyModule(" in text} <= expected, path


@pytest.mark.slow
def test_formats_are_registered_under_their_own_names() -> None:
    assert [format.name for format in formats()] == list(FORMATS_BY_NAME)


def test_the_version_is_that_of_the_project() -> None:
    assert version() == tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]["version"]
