"""What a client observes, but no result can express, ends the run and stays in its history."""

from __future__ import annotations

from pathlib import Path

import pytest

from command import dscheck

pytestmark = pytest.mark.slow

SYSTEM = """
from dscheck.recording.systems.findings import LostDataError
from dscheck.recording.systems.system import Session, System

class Forgetful(System):
    name, levels = "forgetful", {"linearizable": ""}
    def start(self): pass
    def session(self, client=0): return Connection()
    def version(self): return "1"
    def answers(self, node=0): return True

class Connection(Session):
    errors, is_open = (OSError,), True
    def run(self, statement, *values): pass
    def close(self): pass
    def read(self, key): raise LostDataError("the table is gone")
"""


@pytest.mark.parametrize("options", [("--verify",), ("--processes", 2)])
def test_a_finding_is_stored(options: tuple[object, ...], tmp_path: Path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("forgetful.py").write_text(SYSTEM)
    recorded = dscheck("record", "./forgetful.py", "--for", "1h", *options)
    verified = dscheck("verify", *tmp_path.glob("*/history.jsonl"))
    for result in (recorded, verified):
        assert (result.exit_code, "the table is gone" in result.output) == (1, True), result.output
