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
OPTIONAL = (
    "dscheck.checker.rules.monitors",
    "dscheck.checker.search.symbolic",
    "dscheck.checker.search.temporal",
    "dscheck.checker.traces",
    "dscheck.specifications",
    "difflib",
    "html",
    "queue",
    "tomllib",
)
"""What an explicit search does not need, if it checks only invariants and they hold."""


@pytest.mark.slow
@pytest.mark.sampled(ci=6)
@pytest.mark.parametrize(
    ("command", "forbidden"),
    [
        ("--help", (*HEAVY, *PICTURES, *HISTORIES, *MODELS, "dscheck.cli.commands.explore")),
        ("explore two_phase_commit --nodes 2", (*HEAVY, *PICTURES, *HISTORIES, *OPTIONAL, "xml", "tempfile")),
        ("explore two_phase_commit --nodes 2 --engine symbolic", (*HEAVY, *PICTURES, *HISTORIES)),
        ("graph two_phase_commit --nodes 1 --dot /dev/null", ("numpy", "z3", *HISTORIES)),
        ("models", (*HEAVY, *PICTURES, *HISTORIES)),
        ("prove voting --nodes 2", ("numpy", "networkx", *HISTORIES)),
        ("verify run.jsonl", (*HEAVY[1:], *PICTURES, *MODELS, "asyncio")),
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


QUEUE = """
from dscheck import Model, action, always, var

class Queue(Model):
    size: int = var(0)

    @action
    def push(self):
        self.size = 1

    @always
    def is_empty(self):
        return self.size == 0
"""


@pytest.mark.slow
def test_files_beside_a_model_do_not_hide_modules_that_are_imported_later(tmp_path: Path) -> None:
    for name in ("queue", "html", "graphlib"):
        (tmp_path / f"{name}.py").write_text(QUEUE, "utf-8")
    run = [sys.executable, "-P", "-c", SCRIPT, "explore", "queue.py", "--engine=auto", "--html=page.html"]
    done = subprocess.run(run, capture_output=True, text=True, cwd=tmp_path, timeout=120)
    assert done.returncode == 1, done.stderr
    assert "Queue violates is_empty" in (tmp_path / "page.html").read_text("utf-8")


@pytest.mark.slow
def test_benchmark_measures_the_smallest_run(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.syspath_prepend(Path(__file__).parents[3])
    from benchmarks.startup import format_table, measure_round

    *_, last = format_table([measure_round()])
    assert last.startswith("| `dscheck explore two_phase_commit` |")
