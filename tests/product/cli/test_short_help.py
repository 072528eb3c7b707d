"""`-h` has the usual options and an example, on one screen."""

from __future__ import annotations

from pathlib import Path

import click
import pytest

from dscheck.cli import main
from support.command import dscheck

COMMANDS = main.list_commands(click.Context(main))


@pytest.mark.sampled(7)
@pytest.mark.parametrize("command", ["", *COMMANDS, "explore raft", "follow raft"])
def test_it_fits_a_screen_and_its_example_is_valid(
    command: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    result = dscheck(*command.split(), "-h")
    lines = result.output.splitlines()
    assert result.exit_code == 0
    assert len(lines) <= 24
    assert max(map(len, lines)) <= 80

    monkeypatch.chdir(tmp_path)
    Path("mine.py").write_text("from dscheck import Model\nclass Mine(Model): ...\n", "utf-8")
    Path("saved").mkdir()
    Path("run.jsonl").touch()
    Path("history.edn").touch()
    name, *args = lines[-1].removeprefix("Example: dscheck ").split()
    root = click.Context(main)
    main.get_command(root, name).make_context(name, args, root)  # raises a usage error


def test_only_the_full_help_has_rare_options() -> None:
    short, full = (dscheck("explore", "raft", flag).output for flag in ("-h", "--help"))
    assert "--depth N" in short
    assert "--terms" in short
    assert "--layers" not in short
    assert "--layers" in full


def test_a_letter_of_a_mistyped_option_does_not_exit_as_a_pass(tmp_path: Path) -> None:
    assert dscheck("resume", tmp_path, "-depth", "3").exit_code == 2
