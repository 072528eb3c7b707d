"""docs/reference/command-line.md has the options of every command, as they are declared."""

from __future__ import annotations

import re
from runpy import run_path

import click
import pytest

from dscheck.cli import main
from support.command import dscheck
from support.source_tree import ROOT

pytestmark = pytest.mark.slow


def test_each_command_has_its_options_on_the_site_and_in_the_terminal() -> None:
    generator = run_path(str(ROOT / "docs" / "generator" / "options.py"))
    for page in (generator["render"](), dscheck("guide", "command-line").stdout):
        sections = dict(part.split("\n", 1) for part in re.split(r"(?m)^## dscheck ", page)[1:])
        assert list(sections) == main.list_commands(None)
        for name, section in sections.items():
            options = [one for one in main.get_command(None, name).params if isinstance(one, click.Option)]
            flags = {flag for one in options if not one.hidden for flag in one.opts} - {"-h", "--help"}
            assert flags <= set(re.findall(r"-[\w-]+", section)), name
