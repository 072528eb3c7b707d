"""The areas of support/areas.py agree with the repository, since CI skips tests by them."""

import ast
import os
import re
import tomllib

import pytest

from support.areas import ALWAYS_RUNS, AREAS, find_area, is_test_file, may_use
from support.source_tree import ROOT, find_imports, list_files, list_modules, list_nodes, parse_file


def test_every_test_is_in_an_area_that_has_a_budget_and_runs_in_ci():
    files = (path.relative_to(ROOT).as_posix() for path in list_files(".py", "tests"))
    assert {find_area(file) for file in files if is_test_file(file)} == AREAS.keys()
    assert tomllib.loads((ROOT / "tests/budgets.toml").read_text("utf-8"))["areas"].keys() == AREAS.keys()
    [in_ci] = re.findall(r"^AREAS=\((.*)\)", (ROOT / ".ci/steps.sh").read_text("utf-8"), re.MULTILINE)
    assert {*in_ci.split(), ALWAYS_RUNS} == AREAS.keys()


def test_the_paths_of_the_areas_exist():
    paths = [path for area in AREAS.values() for path in (*area.paths, *area.reads)]
    assert [path for path in paths if not (ROOT / path).exists()] == []


@pytest.mark.slow
def test_the_source_of_an_area_imports_only_from_the_areas_that_it_uses():
    files = {name: path.relative_to(ROOT).as_posix() for name, path in list_modules().items()}
    wrong = [
        f"{file} imports {imported}"
        for file in files.values()
        if (area := find_area(file))
        for imported in find_imports(ROOT / file, for_types=False)
        if imported in files and not may_use(area, files[imported])
    ]
    assert wrong == []


def iter_named_paths(file):
    """Yield the paths that the strings of a file name, relative to the repository or to tests/."""
    for node in list_nodes(parse_file(ROOT / file)):
        if isinstance(node, ast.Constant) and re.fullmatch(r"[\w.]+/[\w./-]+", str(node.value)):
            yield from (path for path in (node.value, f"tests/{node.value}") if os.path.exists(ROOT / path))


@pytest.mark.slow
def test_the_paths_that_a_test_names_are_among_its_inputs():
    files = (path.relative_to(ROOT).as_posix() for path in list_files(".py", "tests"))
    wrong = [
        f"{file} names {named}"
        for file in files
        if (area := find_area(file)) not in (None, ALWAYS_RUNS)
        for named in iter_named_paths(file)
        if not may_use(area, f"{named}/" if (ROOT / named).is_dir() else named)
        and not (is_test_file(file) and named.endswith(".md"))
    ]
    assert wrong == []
