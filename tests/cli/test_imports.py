"""Each command imports only what it needs, to keep start-up fast."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

RUN = '{"process": 0, "f": "write", "argument": 1, "call": 0, "return": 1}\n'
SCRIPT = """
import atexit, sys
sys.argv = ["dscheck", *sys.argv[1:]]
atexit.register(lambda: print(*sys.modules, file=sys.stderr))
from dscheck.cli import main
main()
"""
HEAVY = ("numpy", "networkx", "z3", "pyarrow", "pandas")
"""Packages that take longer to import than a small check takes to run."""
PICTURES = (
    "dscheck.common.html",
    "dscheck.checker.traces.pictures",
    "dscheck.consistency.reports.page",
    "dscheck.consistency.reports.cycle",
    "dscheck.consistency.reports.lattice",
    "dscheck.consistency.reports.timeline",
)
HISTORIES = ("dscheck.histories", "dscheck.consistency")
MODELS = ("dscheck.checker.notation", "dscheck.checker.rules", "dscheck.checker.search", "dscheck.models")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "forbidden"),
    [
        ("--help", (*HEAVY, *PICTURES, *HISTORIES, *MODELS, "dscheck.cli.commands.explore")),
        ("explore two_phase_commit --nodes 2", (*HEAVY, *PICTURES, *HISTORIES, "xml", "tempfile")),
        ("explore two_phase_commit --nodes 2 --engine symbolic", (*HEAVY, *PICTURES, *HISTORIES)),
        ("graph two_phase_commit --nodes 1 --dot /dev/null", ("numpy", "z3", *HISTORIES)),
        ("models", (*HEAVY, *PICTURES, *HISTORIES)),
        ("prove voting --nodes 2", ("numpy", "networkx", *HISTORIES)),
        ("verify run.jsonl", (*HEAVY[1:], *PICTURES, *MODELS)),
        ("stats run.jsonl", (*HEAVY[1:], *PICTURES, *MODELS, "dscheck.consistency")),
    ],
)
def test_command_avoids_unneeded_imports(tmp_path: Path, command: str, forbidden: tuple[str, ...]) -> None:
    (tmp_path / "run.jsonl").write_text(RUN, "utf-8")
    run = [sys.executable, "-c", SCRIPT, *command.split()]
    done = subprocess.run(run, capture_output=True, text=True, cwd=tmp_path, timeout=120)
    assert done.returncode in (0, 3), done.stderr
    imported = done.stderr.splitlines()[-1].split()
    assert "dscheck.cli.group" in imported
    assert not [
        name for name in imported if any(f"{name}.".startswith(f"{package}.") for package in forbidden)
    ]
