"""Unambiguous spelling variants are accepted, and misspellings get suggestions."""

from __future__ import annotations

from pathlib import Path

import pytest

from support.command import dscheck


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize(
    ("command", "model"),
    [
        ("explore Raft --depth 1", "Raft"),
        ("Explore RAFT --depth 1", "Raft"),
        ("explore two-phase-commit --depth 1", "TwoPhaseCommit"),
        ("explore TwoPhaseCommit --depth 1", "TwoPhaseCommit"),
        ("explore ReplicatedRegister --depth 1", "ReplicatedRegister"),
        ("explore --nodes 3 ForgetsItsVote --depth 1", "ForgetsItsVote"),
        ("explore raft --mutant forgets-its-vote --depth 1", "ForgetsItsVote"),
        ("explore raft --property election-safety --depth 1", "Raft"),
        ("prove voting --nodes 2 --values 1 --ballots 1 --property votes-are-safe", "Voting"),
    ],
)
def test_case_and_hyphen_variants_are_accepted(command: str, model: str) -> None:
    result = dscheck(*command.split())
    assert result.exit_code in (0, 3), result.output
    assert result.output.startswith(f"{model} ")


@pytest.mark.sampled(7)
@pytest.mark.parametrize(
    ("command", "message"),
    [
        ("explor raft", "there is no command 'explor'. Did you mean explore?"),
        ("raft", "To check a model, run dscheck explore raft"),
        ("run.jsonl", "To check a history, run dscheck verify run.jsonl"),
        ("explore raf", "Did you mean raft or raft_membership or raft_prevote?"),
        ("explore mutex", "Did you mean lamport_mutex?"),
        ("explore commit", "Did you mean paxos_commit?"),
        ("explore --ndoes 3 raf", "no model is called 'raf'"),
        ("explore ./mine", "no model is called './mine'. Did you mean ./mine.py?"),
        ("explore ./raft", "For a file, write ./raft.py"),
        ("explore raft --ndoes 3", "No such option '--ndoes'. Did you mean '--nodes'?"),
        ("explore raft --depht 3", "No such option '--depht'. Did you mean '--depth'?"),
        (
            "explore raft --mutant ForgetsVote",
            "Raft has no mutant 'ForgetsVote'. Did you mean ForgetsItsVote?",
        ),
        ("explore raft --mutant Zzz", "Available: ForgetsItsVote, "),
        ("explore raft --property elction_safety", "Did you mean election_safety?"),
        ("new x.py --from rafd", "Did you mean raft?"),
    ],
)
def test_similar_names_are_suggested(
    command: str, message: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("run.jsonl").touch()
    Path("mine.py").touch()
    result = dscheck(*command.split())
    assert result.exit_code == 2
    assert message in result.output
