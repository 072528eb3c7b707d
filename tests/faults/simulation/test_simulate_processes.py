"""`simulate` and `replay` with real processes."""

from __future__ import annotations

import json
import pickle
import shutil
import signal
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from dscheck import DscheckError, simulate
from dscheck.common.cluster import Cluster
from dscheck.simulation.machines.launcher import read_files
from dscheck.simulation.machines.supervised import UnsupportedError
from dscheck.simulation.search import trial
from faults.simulation.tickets import write_ticket_files
from support.command import dscheck, popen

pytestmark = pytest.mark.slow


@pytest.fixture
def arguments(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", list(sys.path))
    return write_ticket_files(tmp_path / "mine")


@pytest.mark.exhaustive
@pytest.mark.usefixtures("needs_supervisor")
def test_failure_of_a_worker_repeats_in_another_process(arguments: list[str]) -> None:
    result = dscheck(
        "simulate", *arguments, "--nodes=2", "--for=1s", "--workers=2", "--shrink=0", "--into=run"
    )
    assert (result.exit_code, "it repeats exactly" in result.stdout) == (1, True)
    output, errors = popen("replay", "run", UNRELATED="variable").communicate()
    assert "has a duplicate id; it repeated exactly" in output
    assert all(word in errors for word in arguments)


@pytest.mark.usefixtures("needs_supervisor")
def test_ctrl_c_reports_the_runs_so_far(arguments: list[str]) -> None:
    with popen(
        "simulate", *arguments, "--nodes=1", "--time=1h", "--workers=2", "--progress", "--json=-"
    ) as process:
        next(line for line in process.stderr if not line.startswith("0 runs"))
        process.send_signal(signal.SIGINT)
        result = json.loads(process.communicate()[0])
    assert (process.returncode, result["stop"], result["runs"] > 0) == (3, "interrupted", True)


@pytest.mark.usefixtures("needs_supervisor")
def test_cluster_gets_the_files(arguments: list[str]) -> None:
    class WithoutFiles(Cluster):
        def map(self, function: Any, items: Any) -> Iterator[Any]:
            shutil.rmtree("mine")
            return (function(pickle.loads(pickle.dumps(item))) for item in items)

    assert simulate(arguments[0], arguments[1:], nodes=1, runs=2, cluster=WithoutFiles(1)).check().runs == 2


def test_real_time_must_be_requested(arguments: list[str], monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(_: object) -> None:
        raise UnsupportedError("no ptrace")

    monkeypatch.setattr(trial, "SupervisedHost", refuse)
    with pytest.raises(DscheckError, match=r"cannot simulate time: no ptrace; .* use real_time=True"):
        simulate(arguments[0], arguments[1:])
    patience = {"init_timeout": 600, "reply_timeout": 600}
    result = simulate(arguments[0], arguments[1:], nodes=1, seconds=0.1, rate=50, real_time=True, **patience)
    assert (result.sentence(), result.repeated) == ("no violation in 1 run", 0)


@pytest.mark.usefixtures("arguments")
def test_program_that_cannot_start_shows_its_log() -> None:
    result = dscheck("simulate", "echo", "--nodes=1", "--workers=1", "--", sys.executable, "missing.py")
    assert result.exit_code == 4
    assert "can't open file" in result.stderr
    assert "starts in an empty folder" in result.stderr
    assert "build the program first" in result.stderr


@pytest.mark.parametrize("real_time", [False, True])
def test_only_the_nodes_own_regular_files_are_saved(arguments: list[str], real_time: bool) -> None:
    script = """
        mkdir db; echo a > db/history.jsonl; echo b > "$TMPDIR/log"; mkfifo pipe
        ln -s "$1" link; ln -s "$(dirname "$1")" folder; exec "$0" -B "$1"
    """
    command = ["sh", "-c", script, *arguments[1:]]
    options = {"nodes": 1, "runs": 1, "seconds": 0.1, "rate": 50, "init_timeout": 600, "reply_timeout": 600}
    result = simulate(arguments[0], command, real_time=real_time, into="run", **options)
    assert "could not save n0/data/folder, n0/data/link, n0/data/pipe: it is not a regular" in str(result)
    files = {str(path): path.read_bytes() for path in Path("run/n0").rglob("*") if not path.is_dir()}
    assert files == {"run/n0/data/db/history.jsonl": b"a\n", "run/n0/tmp/log": b"b\n"}
    assert dscheck("verify", "run").exit_code == 0


def test_saved_files_are_bounded(tmp_path: Path) -> None:
    for number in range(300):
        (tmp_path / f"small{number}").touch()
    files, unread = read_files({"data": str(tmp_path)})
    assert (len(files), len(unread)) == (199, 101)
    (large := tmp_path / "large").mkdir()
    for number in range(6):
        (large / str(number)).write_bytes(bytes(2**20) + b"end")
    (large / "1.tail").touch()
    files, unread = read_files({"data": str(large)})
    assert list(unread) == ["data/1", "data/5"]
    assert files["data/0.tail"].endswith(b"end")
    assert sum(map(len, files.values())) == 4 * 2**20
