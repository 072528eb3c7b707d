"""Messages name only options that the running command accepts."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from dscheck.cli import main
from support.command import dscheck
from support.source_tree import PACKAGE

pytestmark = pytest.mark.slow

ADVICE = re.compile(r"""(?<!\{)\{(\w+)=[^{}]*\}|\{\{(\w+)=|format_option\(["'](\w+)""")
"""An option in the `fix` of a HistoryError, or in a call of `format_option`."""
TEXT_READERS = (
    "histories/normalize/size_limits.py",
    "histories/sources/files.py",
    "histories/normalize/text.py",
)
HISTORY_READERS = (*TEXT_READERS, "histories/formats", "histories/normalize", "histories/vocabulary.py")


def list_advised_flags(sources: tuple[str, ...]) -> set[str]:
    paths = [PACKAGE / source for source in sources]
    files = [file for path in paths for file in (path.rglob("*.py") if path.is_dir() else [path])]
    names = {"".join(groups) for file in files for groups in ADVICE.findall(file.read_text("utf-8"))}
    return {f"--{name.replace('_', '-')}" for name in names}


@pytest.mark.parametrize(
    ("command", "sources"),
    [
        ("follow", (*TEXT_READERS, "trace_validation")),
        ("convert", HISTORY_READERS),
        ("stats", HISTORY_READERS),
        ("verify", (*HISTORY_READERS, "consistency")),
    ],
)
def test_a_command_has_the_options_that_its_code_advises(command: str, sources: tuple[str, ...]) -> None:
    advised = list_advised_flags(sources)
    assert {"--max-size", "--ignore-lines"} <= advised
    if command != "verify":
        advised.discard("--initial")  # it is in the remedy of an `Alternative`, which only a check prints
    assert advised <= {flag for param in main.get_command(None, command).params for flag in param.opts}


def test_record_names_verify_for_the_options_of_its_check(tmp_path: Path) -> None:
    output = dscheck(
        "record", "sqlite", "--for", "0.1s", "--into", tmp_path / "run", "--verify", "--verbose"
    ).output
    assert "jsonl; list-append (override with dscheck verify --format, --model)" in output
