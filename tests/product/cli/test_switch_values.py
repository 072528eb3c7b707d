"""A switch takes no value, and the error for one that is given says what to write instead."""

from __future__ import annotations

from pathlib import Path

import pytest

from support.command import dscheck

MODEL = """
from dscheck import Model, action, always, param, var
class Jobs(Model):
    early_ack: bool = param(True)
    done: int = var(0)
    @action
    def reset(self): self.done = 0
    @always
    def is_idle(self): return self.done == 0
"""
HISTORY = """\
{"process": 0, "f": "write", "argument": 1, "call": 1, "return": 2}
{"process": 0, "f": "read", "result": 1, "call": 3, "return": 4}
"""
EITHER = "--early-ack takes no value: write --early-ack or --no-early-ack"


@pytest.fixture(autouse=True)
def _in_folder_with_model(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("jobs.py").write_text(MODEL)


@pytest.mark.sampled(7)
@pytest.mark.parametrize(
    ("command", "exit_code", "message"),
    [
        ("explore ./jobs.py --early-ack false", 2, EITHER),
        ("explore ./jobs.py --early_ack false", 2, EITHER),
        ("explore ./jobs.py --early-ack=False", 2, EITHER),
        ("explore --early-ack 0 ./jobs.py", 2, EITHER),
        ("explore ./jobs.py --no-early-ack yes", 2, "--no-early-ack takes no value: write --early-ack or"),
        ("explore ./jobs.py --strict true", 2, "--strict takes no value: write it alone, or leave it out"),
        ("sweep ./jobs.py --early-ack true,false", 2, EITHER),
        ("conform ./jobs.py --early-ack false -- cat", 2, EITHER),
        ("follow ./jobs.py --early-ack false", 4, EITHER),
        ("explore ./jobs.py --early-ack false --dpeth 3", 2, "--depth"),
        ("explore ./jobs.py --early-ack other", 2, "extra argument (other)"),
    ],
)
def test_the_error_says_what_to_write(command: str, exit_code: int, message: str) -> None:
    result = dscheck(*command.split())
    assert (result.exit_code, message in result.output) == (exit_code, True), result.output


@pytest.mark.slow
def test_a_file_may_be_named_like_a_boolean() -> None:
    Path("1").write_text(HISTORY)
    assert dscheck("verify", "--verbose", "1").exit_code == 0
    Path("1").write_text("{")
    assert "takes no value" not in dscheck("verify", "--verbose", "1").output
