"""The quick selection of conftest.py, in a small project of its own."""

from __future__ import annotations

import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from source_tree import ROOT

TESTS = """\
import pytest

def test_quick(): assert True

@pytest.mark.slow
def test_slow(): assert True

@pytest.mark.slow
def test_slow_too(): assert True

@pytest.mark.sampled(3)
@pytest.mark.parametrize("case", range(4))
def test_many(case): assert case < 4
"""
ENDING = "This was the quick selection; `pytest --thorough` runs {}."


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "passed", "left"),
    [
        ("-n0", 3, "4 more tests"),
        ("-n2", 3, "4 more tests"),
        ("-n0 -k many", 2, "2 more tests"),
        ("-n0 --thorough", 7, None),
        ("tests/test_some.py::test_slow", 1, None),
        ("tests/test_some.py::test_many[1]", 1, None),
        ("-n1 tests/test_some.py::test_many tests/test_some.py::test_slow", 5, None),
    ],
)
def test_what_needs_thorough_is_deselected_and_counted(
    tmp_path: Path, arguments: str, passed: int, left: str | None
) -> None:
    (tmp_path / "tests").mkdir()
    (tmp_path / "tests/test_some.py").write_text(TESTS)
    for name in ("pyproject.toml", "tests/conftest.py"):
        shutil.copy(ROOT / name, tmp_path / name)
    command = [sys.executable, "-m", "pytest", *arguments.split()]
    output = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=True).stdout
    assert re.search(rf"^{passed} passed(, \d deselected)? in ", output, re.MULTILINE), output
    if left is None:
        assert "quick selection" not in output
    else:
        assert output.splitlines()[-1] == ENDING.format(left)
