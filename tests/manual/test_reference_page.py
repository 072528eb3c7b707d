"""docs/reference/command-line.md has the options of every command, as they are declared."""

from __future__ import annotations

import re
from runpy import run_path

import pytest

from dscheck.cli import main
from support.source_tree import ROOT

pytestmark = pytest.mark.slow


def test_the_tables_of_options_are_current() -> None:
    generator = run_path(str(ROOT / "docs" / "generator" / "options.py"))
    page = generator["PAGE"].read_text("utf-8")
    assert page == generator["update"](page), "run `python docs/generator/options.py`"
    with_options = set(main.list_commands(None)) - {"resume"}
    assert set(re.findall(r"<!-- options: (\w+) -->", page)) == {"shared", *with_options}
