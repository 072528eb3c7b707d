"""The command `dscheck prove`."""

from __future__ import annotations

import json
import signal
from pathlib import Path

import pytest

from support.command import dscheck, popen


@pytest.mark.slow
def test_a_proof_exits_with_0() -> None:
    done = dscheck("prove", "two_phase_commit", "--nodes", 2, "--no-infer")
    assert done.exit_code == 0
    assert done.output.startswith(
        "TwoPhaseCommit is proved by induction: consistent holds in every state\n  nodes 2\n"
    )


def test_a_mutant_exits_with_1() -> None:
    done = dscheck("prove", "peterson", "--mutant", "PassesSameLevel")
    assert done.exit_code == 1
    assert "violates" in done.output


@pytest.mark.slow
def test_writes_json_and_html(tmp_path: Path) -> None:
    data, page = tmp_path / "proof.json", tmp_path / "proof.html"
    done = dscheck("prove", "raft", "--nodes", 2, "--terms", 1, "--no-infer", "--json", data, "--html", page)
    assert done.exit_code == 3
    assert json.loads(data.read_text())["stop"] == "gap"
    assert "is not proved" in page.read_text()


def test_invalid_arguments_are_refused() -> None:
    assert dscheck("prove", "paxos", "--k", 0).exit_code == 2
    done = dscheck("prove", "paxos", "--property", "voting")
    assert done.exit_code == 4
    assert "only @always properties can be proved" in done.output


@pytest.mark.slow
def test_lemmas_are_listed_and_explored_on_demand() -> None:
    assert "  lemmas\n    decision_is_final(tm, rm)" in dscheck("models", "two_phase_commit").output
    assert dscheck("explore", "two_phase_commit", "--property", "stays_prepared").exit_code == 0


ANNOUNCES = """
import sys
from dscheck import always
from dscheck.models.consensus import raft

class Announces(raft.Raft):
    @always
    def is_running(self) -> bool:
        print("running", file=sys.stderr, flush=True)
        return True
"""


@pytest.mark.slow
def test_ctrl_c_gives_an_undecided_proof(tmp_path: Path) -> None:
    (tmp_path / "announces.py").write_text(ANNOUNCES)
    process = popen("prove", tmp_path / "announces.py", "--search", 10_000_000)
    process.stderr.readline()
    process.send_signal(signal.SIGINT)
    output, errors = process.communicate()
    assert process.returncode == 3, errors
    assert "it was interrupted" in output
