"""The areas of support/areas.py agree with the repository, since CI skips tests by them."""

import re
import tomllib

import pytest

from support.areas import ALWAYS_RUNS, AREAS, find_area, is_test_file, may_use
from support.source_tree import ROOT, find_imports, list_files, list_modules


def test_every_test_is_in_an_area_that_has_a_budget_and_runs_in_ci():
    files = (path.relative_to(ROOT).as_posix() for path in list_files(".py", "tests"))
    assert {find_area(file) for file in files if is_test_file(file)} == AREAS.keys()
    assert tomllib.loads((ROOT / "tests/budgets.toml").read_text("utf-8"))["areas"].keys() == AREAS.keys()
    [in_ci] = re.findall(r"^AREAS=\((.*)\)", (ROOT / ".ci/steps.sh").read_text("utf-8"), re.MULTILINE)
    assert {*in_ci.split(), ALWAYS_RUNS} == AREAS.keys()


def test_the_paths_of_the_areas_exist():
    assert [path for area in AREAS.values() for path in area.paths if not (ROOT / path).exists()] == []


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
