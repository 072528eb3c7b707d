"""`dscheck sweep`: many searches, one table."""

from __future__ import annotations

import fcntl
import json
import re
import signal
import time
from pathlib import Path

import pytest

from dscheck.cli.loading import load
from dscheck.common.cluster import Cluster
from dscheck.common.jobs import Sources
from dscheck.recording.processes import wait_until
from dscheck.sweep.runner import ClusterRunner, Job
from model_checker import ladder_models
from support.command import dscheck, popen

FILE = Path(ladder_models.__file__)


@pytest.mark.exhaustive
def test_every_combination_is_searched() -> None:
    result = dscheck("sweep", "two_phase_commit", "raft", "--nodes", "1..2", "--terms", "1,2", "--depth", 3)
    heading, *rows = result.stdout.partition("\ndoubt: ")[0].splitlines()
    assert "--accept unreached:commits" in result.stdout
    assert heading.split() == ["nodes", "terms", "verdict"]
    values = [tuple(row.split()[:3]) for row in rows]
    assert values[:2] == [("1", "TwoPhaseCommit", "is"), ("2", "TwoPhaseCommit", "is")]
    assert values[2:] == [(nodes, terms, "Raft") for nodes in "12" for terms in "12"]
    assert result.exit_code == 3


@pytest.mark.slow
@pytest.mark.sampled(ci=6)
@pytest.mark.parametrize(
    ("code", "message", "args"),
    [
        (0, "CommitsOnMajority violates transaction_commit", ["two_phase_commit", "--mutants"]),
        (0, "every mutant is caught", ["two_phase_commit", "--mutants", "--nodes", "3"]),
        (1, "not caught: CommitsOnMajority", ["two_phase_commit", "--mutants", "--depth", "2"]),
        (1, "Overshoots violates", [f"{FILE}:Overshoots", f"{FILE}:Ladder"]),
        (3, "Raft is undecided", ["raft", "--time", "0.01"]),
        (2, "no model is called 'nonsense'", ["nonsense", "--nodes", "3"]),
        (2, "'5..3' has no values; use a list or range such as 3,5 or 1..4", ["raft", "--nodes", "5..3"]),
        (2, "0 is too small", ["raft", "--nodes", "0..2"]),
    ],
)
def test_exit_code_is_that_of_the_worst_verdict(code: int, message: str, args: list[str]) -> None:
    result = dscheck("sweep", *args)
    assert message in result.stdout + result.stderr
    assert result.exit_code == code


@pytest.mark.slow
def test_two_models_may_come_from_one_file(tmp_path: Path) -> None:
    """The file's name is new to this process, as it is for a user."""
    (file := tmp_path / "two_ladders.py").write_bytes(FILE.read_bytes())
    result = dscheck("sweep", f"{file}:Overshoots", f"{file}:Ladder")
    assert "Overshoots violates" in result.stdout
    assert "Ladder holds" in result.stdout


@pytest.mark.exhaustive
def test_stored_results_are_reused(tmp_path: Path) -> None:
    model, cache = tmp_path / "mine.py", tmp_path / "kept"
    model.write_text(FILE.read_text("utf-8"), "utf-8")
    args = (
        "sweep",
        f"{model}:Ladder",
        "--climbers",
        "1,2",
        "--into",
        cache,
        "--json",
        tmp_path / "table.json",
    )
    first = dscheck(*args)
    files = {file: file.stat().st_mtime_ns for file in cache.iterdir()}
    assert len(files) == 2
    assert (first.stdout.count("(reused)"), dscheck(*args).stdout.count("(reused)")) == (0, 2)
    assert {file: file.stat().st_mtime_ns for file in cache.iterdir()} == files
    table = json.loads((tmp_path / "table.json").read_text("utf-8"))
    assert (table["verdict"], table["exit_code"], table["notices"]) == ("holds", 0, [])
    searches = table["searches"]
    assert [search["arguments"][1] for search in searches] == ["--climbers=1", "--climbers=2"]
    model.write_text(f"{model.read_text('utf-8')}\n# changed\n", "utf-8")
    dscheck(*args)
    assert len(list(cache.iterdir())) == 4


@pytest.mark.slow
def test_ctrl_c_ends_all_searches(tmp_path: Path) -> None:
    sweep = popen("sweep", "raft", "--nodes", "1,5", "--terms", 3, "--into", tmp_path)
    while not list(tmp_path.glob("*.json")):
        time.sleep(0.05)
    sweep.send_signal(signal.SIGINT)
    _, stderr = sweep.communicate(timeout=20)
    assert sweep.returncode == 3
    assert re.fullmatch(r"searches done: [01] of \d+; repeat the command to resume\ninterrupted\n", stderr)
    assert len(list(tmp_path.iterdir())) == 1


@pytest.mark.slow
def test_no_search_outlives_a_sweep_that_is_killed(tmp_path: Path) -> None:
    model, lock = tmp_path / "endless.py", tmp_path / "lock"
    model.write_text(f"""
import fcntl, time, dscheck
class Endless(dscheck.Model):
    @dscheck.action
    def hold(self):
        with open({str(lock)!r}, "w") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            print("mine", file=file, flush=True)
            time.sleep(60)
            print("still here", file=file, flush=True)
""")
    with popen("sweep", model, TMPDIR=str(tmp_path)) as sweep:
        assert wait_until(lambda: lock.exists() and bool(lock.read_text()), 60)
        sweep.kill()
    with lock.open() as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        assert file.read() == "mine\n"


def test_terminated_search_is_not_stored(tmp_path: Path) -> None:
    model, cache = tmp_path / "ended.py", tmp_path / "kept"
    model.write_text("""
import signal, dscheck
class Ended(dscheck.Model):
    @dscheck.action
    def shut_down(self):
        signal.raise_signal(signal.SIGTERM)
""")
    assert "then it was interrupted" in dscheck("sweep", model, "--into", cache).stdout
    assert not list(cache.iterdir())


@pytest.mark.slow
def test_a_search_that_the_system_kills_is_undecided(tmp_path: Path) -> None:
    model = tmp_path / "killed.py"
    model.write_text("""
import signal, dscheck
class Killed(dscheck.Model):
    @dscheck.action
    def use_all_memory(self):
        signal.raise_signal(signal.SIGKILL)
""")
    completed = dscheck("sweep", model)
    assert (completed.exit_code, "ended by the system (Killed" in completed.stdout) == (3, True)


@pytest.mark.slow
def test_cluster_gets_the_sources_and_reports_the_local_paths(tmp_path: Path) -> None:
    """`Cluster` simulates the other machine in this process."""
    file = tmp_path.resolve() / "shipped.py"
    file.write_bytes(FILE.read_bytes())
    job = Job([f"{file}:Overshoots"], Sources.read(load(f"{file}:Overshoots")))
    file.unlink()
    result = ClusterRunner(Cluster(1)).run(job)
    assert (result["verdict"], result["model"]["file"]) == ("violated", str(file))
