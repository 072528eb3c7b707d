"""Writing outputs: links, pipes, devices, permissions, and closed or full streams."""

from __future__ import annotations

import json
import os
import stat
import subprocess
import sys
import threading
from itertools import product
from pathlib import Path

import pytest

from support.command import dscheck, popen
from support.sampling import subsample

pytestmark = pytest.mark.slow


def explore(file: Path | str) -> int:
    return dscheck("explore", "two_phase_commit", "--json", file).exit_code


def test_a_link_stays_a_link(tmp_path: Path) -> None:
    real, link = tmp_path / "real.json", tmp_path / "link.json"
    link.symlink_to(real)
    assert explore(link) == 0
    assert link.is_symlink()
    assert json.loads(real.read_text("utf-8"))["verdict"] == "holds"


def test_a_pipe_is_written_to(tmp_path: Path) -> None:
    pipe = tmp_path / "pipe"
    os.mkfifo(pipe)
    received: list[str] = []
    reader = threading.Thread(target=lambda: received.append(pipe.read_text("utf-8")))
    reader.start()
    assert explore(pipe) == 0
    reader.join(20)
    assert json.loads(received[0])["verdict"] == "holds"
    assert stat.S_ISFIFO(pipe.stat().st_mode)


def test_devices_are_not_replaced() -> None:
    assert explore("/dev/null") == 0
    assert stat.S_ISCHR(os.stat("/dev/null").st_mode)


def test_dash_writes_to_standard_output(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    done = dscheck("explore", "two_phase_commit", "--json", "-")
    assert json.loads(done.stdout)["verdict"] == "holds"
    assert done.stderr.startswith("TwoPhaseCommit holds"), "the report goes to standard error"
    assert dscheck("explore", "two_phase_commit", "--json", "-", "--html", "-").exit_code == 2
    assert not list(tmp_path.iterdir())


def test_new_file_follows_the_umask_and_old_file_keeps_its_mode(tmp_path: Path) -> None:
    before = os.umask(0o027)
    try:
        assert explore(tmp_path / "new.json") == 0
        (tmp_path / "old.json").write_text("", "utf-8")
        (tmp_path / "old.json").chmod(0o604)
        assert explore(tmp_path / "old.json") == 0
    finally:
        os.umask(before)
    assert stat.S_IMODE((tmp_path / "new.json").stat().st_mode) == 0o640
    assert stat.S_IMODE((tmp_path / "old.json").stat().st_mode) == 0o604


@pytest.mark.skipif(not Path("/dev/full").exists(), reason="/dev/full does not exist")
def test_full_disk_exits_with_4(tmp_path: Path) -> None:
    with open("/dev/full", "w") as full:
        process = popen("explore", "two_phase_commit", stdout=full.fileno())
        _, error = process.communicate(timeout=60)
    assert process.returncode == 4, "neither held nor violated"
    assert error.splitlines() == ["cannot write to standard output: No space left on device"]


VERDICTS = {
    "explore two_phase_commit": 0,
    "explore two_phase_commit --mutant CommitsOnMajority --progress": 1,
    "explore two_phase_commit --states 2": 3,
    "graph two_phase_commit --nodes 1": 0,
    "--help": 0,
    "explore --help": 0,
    "explore nothing": 2,
}
REDIRECTIONS = (">&-", "2>&-", ">&- 2>&- <&-", "2>/dev/full", "| true", "2>&1 | true")


@pytest.mark.sampled(ci=64)
@pytest.mark.parametrize(("redirection", "command"), [*subsample(product(REDIRECTIONS, VERDICTS))])
def test_closed_streams_do_not_change_the_exit_code(redirection: str, command: str) -> None:
    run = f"{sys.executable} -m dscheck {command} {redirection}; exit ${{PIPESTATUS[0]}}"
    done = subprocess.run(
        ["bash", "-c", run], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, timeout=60
    )
    assert done.returncode == VERDICTS[command]


def test_a_file_does_not_become_standard_output(tmp_path: Path) -> None:
    """If standard output is closed, the next file to be opened would take its descriptor."""
    run = f"{sys.executable} -m dscheck explore two_phase_commit --progress --json result.json >&- 2>&-"
    assert subprocess.run(["bash", "-c", run], cwd=tmp_path, timeout=60).returncode == 0
    assert json.loads((tmp_path / "result.json").read_text("utf-8"))["verdict"] == "holds"


def test_broken_pipe_is_not_an_error(tmp_path: Path) -> None:
    with popen("models") as process:
        assert process.stdout is not None
        process.stdout.close()
        assert process.wait(60) == 0


@pytest.mark.parametrize("command", ["verify", "stats"])
def test_input_is_not_overwritten(tmp_path: Path, command: str) -> None:
    file = tmp_path / "run.jsonl"
    text = '{"process": 0, "f": "write", "argument": 1, "call": 0, "return": 1}\n'
    file.write_text(text, "utf-8")
    refused = dscheck(command, file, "--json", file)
    assert refused.exit_code == 2
    assert "is an input" in refused.output
    assert file.read_text("utf-8") == text
