"""Each command imports only what it needs, to keep start-up fast."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from dscheck.histories.reading import FORMATS_BY_NAME

pytestmark = pytest.mark.slow

RUN = '{"process": 0, "f": "write", "argument": 1, "call": 0, "return": 1}\n'
SCRIPT = """
import atexit, sys
sys.argv = ["dscheck", *sys.argv[1:]]
atexit.register(lambda: print(*sys.modules, file=sys.stderr))
from dscheck.cli import main
main()
"""
HEAVY = ("numpy", "networkx", "z3", "pyarrow", "pandas", "llvmlite")
"""Packages that take longer to import than a small check takes to run."""
PICTURES = (
    "dscheck.common.html",
    "dscheck.checker.traces.pictures",
    "dscheck.consistency.reports.page",
    "dscheck.consistency.reports.cycle",
    "dscheck.consistency.reports.lattice",
    "dscheck.consistency.reports.timeline",
)
FAULTS = ("dscheck.harness", "dscheck.recording", "dscheck.simulation")
HISTORIES = ("dscheck.histories", "dscheck.consistency", *FAULTS)
MODELS = ("dscheck.checker", "dscheck.models")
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


@pytest.mark.sampled(ci=6)
@pytest.mark.parametrize(
    ("command", "forbidden"),
    [
        ("--help", (*HEAVY, *PICTURES, *HISTORIES, *MODELS, "dscheck.cli.commands.explore")),
        ("explore two_phase_commit --nodes 2", (*HEAVY, *PICTURES, *HISTORIES, *OPTIONAL, "xml", "tempfile")),
        ("explore two_phase_commit --nodes 2 --engine symbolic", (*HEAVY, *PICTURES, *HISTORIES)),
        ("graph two_phase_commit --nodes 1 --dot /dev/null", ("numpy", "z3", *HISTORIES)),
        ("replay --help", (*HEAVY, *HISTORIES, *MODELS)),
        ("convert run.jsonl run.edn", (*HEAVY[1:], *MODELS, *FAULTS, "dscheck.consistency")),
        ("matrix --help", MODELS),
        ("models", (*HEAVY, *PICTURES, *HISTORIES)),
        ("prove voting --nodes 2 --no-infer", ("numpy", "networkx", *HISTORIES)),
        ("verify run.jsonl", (*HEAVY[1:], *PICTURES, *MODELS, *FAULTS, "asyncio")),
        ("stats run.jsonl", (*HEAVY[1:], *PICTURES, *MODELS, *FAULTS, "dscheck.consistency")),
    ],
)
def test_command_avoids_unneeded_imports(tmp_path: Path, command: str, forbidden: tuple[str, ...]) -> None:
    (tmp_path / "run.jsonl").write_text(RUN, "utf-8")
    assert not select_modules(list_imported(tmp_path, command, (0, 3)), forbidden)


def list_imported(folder: Path, command: str, exit_codes: tuple[int, ...]) -> list[str]:
    run = [sys.executable, "-P", "-c", SCRIPT, *command.split()]
    done = subprocess.run(run, capture_output=True, text=True, cwd=folder, timeout=120)
    assert done.returncode in exit_codes, done.stderr
    imported = done.stderr.splitlines()[-1].split()
    assert "dscheck.cli.group" in imported
    return imported


def select_modules(names: list[str], packages: tuple[str, ...]) -> list[str]:
    return [name for name in names if any(f"{name}.".startswith(f"{package}.") for package in packages)]


EDN = """{:process 0, :type :invoke, :f :write, :value 1}
{:process 0, :type :ok, :f :write, :value 1}
{:process 1, :type :invoke, :f :read, :value nil}
{:process 1, :type :ok, :f :read, :value 1}
"""
LOST_UPDATE = """{"process": 0, "txn": [["r", "x", null], ["w", "x", 1]], "call": 1, "return": 4}
{"process": 1, "txn": [["r", "x", null], ["w", "x", 2]], "call": 2, "return": 5}
"""


@pytest.mark.parametrize(
    ("text", "exit_code", "format", "data_type", "checker"),
    [
        (EDN, 0, "jepsen-edn", "registers", "linearizability"),
        (LOST_UPDATE, 1, "jsonl", "transactions", "isolation"),
    ],
    ids=["register", "transactions"],
)
def test_verify_imports_one_format_one_data_type_and_one_checker(
    tmp_path: Path, text: str, exit_code: int, format: str, data_type: str, checker: str
) -> None:
    (tmp_path / "run").write_text(text, "utf-8")
    imported = list_imported(tmp_path, "verify run", (exit_code,))
    assert [name for name, entry in FORMATS_BY_NAME.items() if entry.module in imported] == [format]
    types = {name.rpartition(".")[2] for name in imported if ".data_types." in name}
    assert types == {data_type}
    assert [name for name in imported if name.endswith(".check")] == [f"dscheck.consistency.{checker}.check"]
    assert len(select_modules(imported, ("dscheck",))) <= 291
    assert not select_modules(imported, ("dscheck.consistency.out_of_core", "sqlite3", "xml", "http"))


def test_files_beside_a_mapping_do_not_hide_the_modules_of_readers(tmp_path: Path) -> None:
    for name in ("http", "pyexpat", "sqlite3", "xml"):
        (tmp_path / f"{name}.py").write_text("raise ValueError", "utf-8")
    (tmp_path / "run.csv").write_text("who,what,value\nann,write,1\nann,read,1\n", "utf-8")
    (tmp_path / "calls.py").write_text(MAPPING, "utf-8")
    assert "sqlite3" in list_imported(tmp_path, "stats run.csv --mapping calls.py", (0,))


MAPPING = """
from dscheck import Op, mapping

@mapping
def to_operation(row):
    return Op(row["what"], row["value"], process=row["who"])
"""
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


def test_files_beside_a_model_do_not_hide_modules_that_are_imported_later(tmp_path: Path) -> None:
    for name in ("queue", "html", "graphlib"):
        (tmp_path / f"{name}.py").write_text(QUEUE, "utf-8")
    run = [sys.executable, "-P", "-c", SCRIPT, "explore", "queue.py", "--engine=auto", "--html=page.html"]
    done = subprocess.run(run, capture_output=True, text=True, cwd=tmp_path, timeout=120)
    assert done.returncode == 1, done.stderr
    assert "Queue violates is_empty" in (tmp_path / "page.html").read_text("utf-8")


def test_files_beside_a_model_do_not_hide_modules_that_only_some_versions_of_click_import(
    tmp_path: Path,
) -> None:
    for name in ("platform", "uuid"):
        (tmp_path / f"{name}.py").write_text("raise ValueError", "utf-8")
    (tmp_path / "mine.py").write_text(QUEUE, "utf-8")
    assert "networkx" in list_imported(tmp_path, "graph mine.py", (0,))


@pytest.mark.slow
def test_a_counterexample_needs_few_more_modules(tmp_path: Path) -> None:
    (tmp_path / "mine.py").write_text(QUEUE, "utf-8")
    imported = list_imported(tmp_path, "explore mine.py", (1,))
    assert not select_modules(imported, (*HEAVY, *PICTURES, *HISTORIES, "importlib.metadata"))


def test_benchmark_measures_the_smallest_run(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.syspath_prepend(Path(__file__).parents[3])
    from benchmarks.startup import format_table, measure_round

    *_, last = format_table([measure_round()])
    assert last.startswith("| `dscheck explore two_phase_commit` |")
