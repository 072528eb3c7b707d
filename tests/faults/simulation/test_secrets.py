"""No file or report of a run has a secret of the environment, and its plan still replays."""

from __future__ import annotations

import json
import sys
from pathlib import Path

import pytest

from dscheck.recording import read_plan
from dscheck.simulation.search import trial
from faults.simulation.fake_machines import Echo, FakeHost, Json
from support.command import dscheck

SECRET = 'zebra-4711/"quux<'
WORKLOAD = """
import os
from dscheck.recording import Workload

class Leaky(Workload):
    header = {"datatype": "register"}

    def act(self, client):
        with client.call("write", os.environ["SHOP_KEY"]):
            pass
        assert os.environ["SHOP_KEY"] == "another"
"""


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("dscheck.common.redaction._passed", {})


def require_masked(output: str, name: str) -> None:
    texts = {
        file: file.read_text() for file in Path().rglob("*.*") if file.suffix != ".py" and file.is_file()
    }
    assert [file for file, text in {**texts, "output": output}.items() if "zebra" in text] == []
    assert f"***{name}" in texts[Path("run/history.jsonl")]


@pytest.mark.slow
def test_a_simulated_run(monkeypatch: pytest.MonkeyPatch) -> None:
    def create_host(program):
        class Leaky(Echo):
            def on_echo(self, message: Json) -> None:
                self.reply(message, echo=program.environment["SHOP"])

        return FakeHost(Leaky)

    monkeypatch.setattr(trial, "SupervisedHost", create_host)
    options = ("--for=1s", "--workers=1", "--into=run", "--json=result.json", "--junit=result.xml")
    result = dscheck("simulate", "echo", *options, f"--env=SHOP={SECRET}", "--", sys.executable)
    assert result.exit_code == 1, result.output
    require_masked(result.output, "SHOP")
    assert json.loads(Path("run/plan.json").read_text())["variables"] == {"SHOP": "***SHOP***"}

    monkeypatch.setattr("dscheck.common.redaction._passed", {})
    result = dscheck("replay", "run")
    assert (result.exit_code, "set SHOP in the environment" in result.output) == (4, True), result.output
    monkeypatch.setenv("SHOP", SECRET)
    result = dscheck("replay", "run")
    assert "it repeated exactly" in result.output
    require_masked(result.output, "SHOP")


@pytest.mark.slow
def test_a_run_in_real_time(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SHOP_KEY", SECRET)
    monkeypatch.setattr(sys, "dont_write_bytecode", True)
    Path("leaky.py").write_text(WORKLOAD)
    options = ("--workload=leaky.py", "--clients=1", "--for=0.1s", "--env=SHOP_KEY", "--env=DEBUG=1")
    result = dscheck("record", "sqlite", *options, "--into=run")
    assert result.exit_code == 1, result.output
    require_masked(result.output, "SHOP_KEY")
    assert read_plan(Path("run")).variables == {"SHOP_KEY": SECRET, "DEBUG": "1"}
