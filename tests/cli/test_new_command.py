"""`dscheck new`: a model of one's own begins as a copy."""

from __future__ import annotations

from pathlib import Path

import pytest

from command import dscheck
from dscheck import models


@pytest.mark.sampled(19)
@pytest.mark.parametrize("source", models.names())
def test_a_copy_of_each_model_can_be_explored(tmp_path: Path, source: str) -> None:
    file = tmp_path / "my_protocol.py"
    made = dscheck("new", file, "--from", source)
    assert made.exit_code == 0, made.output
    assert made.output.startswith(f"{file}: MyProtocol, a copy of {source}")
    verdicts = ("MyProtocol holds up to depth 3", "MyProtocol is undecided: no violation up to depth 3")
    assert dscheck("explore", file, "--depth", "3").output.startswith(verdicts)  # a depth decides no liveness


def test_the_command_that_it_shows_comes_to_an_end(tmp_path: Path) -> None:
    shown = dscheck("new", tmp_path / "mine.py", "--from", "raft").output
    assert f"; dscheck explore {tmp_path}/mine.py --depth 9 searches it" in shown


def test_a_copy_has_its_parts_in_it(tmp_path: Path) -> None:
    dscheck("new", tmp_path / "mine.py", "--from", "raft")
    assert "class Server(Node):" in (tmp_path / "mine.py").read_text("utf-8")


def test_a_file_is_never_overwritten(tmp_path: Path) -> None:
    file = tmp_path / "mine.py"
    file.write_text("# mine", "utf-8")
    refused = dscheck("new", file)
    assert (refused.exit_code, file.read_text("utf-8")) == (2, "# mine")
    assert "exists already" in refused.output


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["mine.txt"], "write a name that can be imported"),
        (["my-model.py"], "write a name that can be imported"),
        (["mine.py", "--from", "rafd"], "Did you mean raft?"),
        (["server.py", "--from", "raft"], "raft has a class Server already"),
        (["nowhere/mine.py"], "there is no folder"),
    ],
)
def test_refusals(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, arguments: list[str], message: str
) -> None:
    monkeypatch.chdir(tmp_path)
    refused = dscheck("new", *arguments)
    assert refused.exit_code == 2
    assert message in refused.output
    assert not list(tmp_path.iterdir())
