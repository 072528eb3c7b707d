"""`dscheck new`: copying a catalogue model."""

from __future__ import annotations

from pathlib import Path

import pytest

from dscheck import models
from dscheck.checker.catalogue import text_of
from support.command import dscheck


@pytest.mark.slow
@pytest.mark.parametrize("stem", ["my_protocol", "worker", "model", "none"])
def test_the_skeleton_is_short_and_holds(tmp_path: Path, stem: str) -> None:
    file = tmp_path / f"{stem}.py"
    assert dscheck("new", file, "--empty").exit_code == 0
    assert len(file.read_text().splitlines()) <= 30
    assert dscheck("explore", file, "--strict").exit_code == 0


def test_the_skeleton_has_no_source(tmp_path: Path) -> None:
    result = dscheck("new", tmp_path / "mine.py", "--empty", "--from", "raft")
    assert result.exit_code == 2
    assert not (tmp_path / "mine.py").exists()


@pytest.mark.slow
@pytest.mark.sampled(ci=54)
@pytest.mark.parametrize("source", models.names())
def test_a_copy_of_each_model_can_be_explored(tmp_path: Path, source: str) -> None:
    file = tmp_path / "my_protocol.py"
    result = dscheck("new", file, "--from", source)
    assert result.exit_code == 0, result.output
    assert result.output.startswith(f"{file}: MyProtocol, a copy of {source}")
    verdicts = ("MyProtocol holds up to depth 3", "MyProtocol: safety holds up to depth 3")
    assert dscheck("explore", file, "--depth", "3", "--allow-vacuous", "--no-auto-walks").output.startswith(
        verdicts
    )


def test_suggested_command_has_a_depth_limit(tmp_path: Path) -> None:
    shown = dscheck("new", tmp_path / "mine.py", "--from", "raft").output
    assert f"; check it with dscheck explore {tmp_path}/mine.py --depth 12" in shown


def test_copy_includes_the_node_classes(tmp_path: Path) -> None:
    dscheck("new", tmp_path / "mine.py", "--from", "raft")
    assert "class Server(Node):" in (tmp_path / "mine.py").read_text("utf-8")


def test_a_file_is_never_overwritten(tmp_path: Path) -> None:
    file = tmp_path / "mine.py"
    file.write_text("# mine", "utf-8")
    refused = dscheck("new", file)
    assert (refused.exit_code, file.read_text("utf-8")) == (2, "# mine")
    assert "already exists" in refused.output


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ([], "Missing argument 'FILE'"),
        (["raft"], "to copy the model raft, run dscheck new my_raft.py --from raft"),
        (["two-phase-commit"], "dscheck new my_two_phase_commit.py --from two_phase_commit"),
        (["noext"], "`.py` is missing"),
        (["mine.txt"], "is not an importable file name"),
        (["my-model.py"], "is not an importable file name"),
        (["mine.py", "--from", "rafd"], "Did you mean raft?"),
        (["server.py", "--from", "raft"], "raft already has a class Server"),
        (["nowhere/mine.py"], "there is no folder"),
    ],
)
def test_invalid_arguments_write_nothing(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, arguments: list[str], message: str
) -> None:
    monkeypatch.chdir(tmp_path)
    refused = dscheck("new", *arguments)
    assert refused.exit_code == 2
    assert message in refused.output
    assert not list(tmp_path.iterdir())


def test_prose_and_citations_keep_the_name_of_the_protocol(tmp_path: Path) -> None:
    dscheck("new", tmp_path / "mine.py", "--from", "paxos")
    text = (tmp_path / "mine.py").read_text()
    assert text.split('"""')[1::2] == text_of("paxos").split('"""')[1::2]
    assert "Paxos" in text.split('"""')[1]
    assert "class Mine(Model)" in text
    assert "of=Paxos" not in text
