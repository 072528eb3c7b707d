"""Only code that the command line names, or that is in the working directory, is run."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from support.command import dscheck

MODEL = """\
from pathlib import Path
from dscheck import Model, action, always, param, var

Path(__file__).with_name("it_ran").touch()


class Mine(Model):
    x: int = var(0)
    limit: int = param(1, "how far it counts")

    @action
    def go(self) -> None:
        self.x = 1

    @always
    def none(self) -> bool:
        return self.x < self.limit
"""


@pytest.fixture
def saved(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A result saved in one folder, while the working directory is another."""
    foreign, local = tmp_path / "theirs", tmp_path / "mine"
    for folder in (foreign, local):
        folder.mkdir()
        (folder / "model.py").write_text(MODEL, "utf-8")
    monkeypatch.chdir(foreign)
    assert dscheck("explore", "./model.py", "--json", "saved.json").exit_code == 1
    (foreign / "it_ran").unlink()
    monkeypatch.chdir(local)
    return foreign / "saved.json"


@pytest.mark.slow
def test_model_in_the_working_directory_is_trusted(saved: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(saved.parent)
    assert dscheck("replay", "saved.json").exit_code == 1
    monkeypatch.chdir(saved.parent.parent)
    assert dscheck("replay", saved).exit_code == 1, "from a folder above, too"


@pytest.mark.slow
def test_code_from_elsewhere_has_to_be_named(saved: Path) -> None:
    refused = dscheck("replay", saved)
    assert refused.exit_code == 2
    assert f"--model {saved.parent / 'model.py'}:Mine" in refused.output
    assert not saved.with_name("it_ran").exists()
    assert dscheck("replay", saved, "--model", saved.with_name("model.py")).exit_code == 1


@pytest.mark.slow
@pytest.mark.parametrize(
    "origin",
    [
        {"module": "os.path", "file": None},
        {"module": "dscheck.models.os", "file": None},
        {"module": "dscheck.models/../../theirs/model.py"},
        {"file": "../theirs/model.py"},
        {"file": "model.py/../../theirs/model.py"},
        {"file": "link.py"},
        {"name": "Mine(__import__('os').mkdir('it_ran'))"},
        {"params": {"limit=__import__('os').mkdir('it_ran'), x": 1}},
        {"params": [1]},
        {"name": None},
    ],
)
def test_edited_result_cannot_run_untrusted_code(saved: Path, origin: dict[str, Any]) -> None:
    os.symlink(saved.with_name("model.py"), "link.py")
    result = json.loads(saved.read_text("utf-8"))
    result["model"] |= origin
    Path("saved.json").write_text(json.dumps(result), "utf-8")
    assert dscheck("replay", "saved.json").exit_code in (2, 4)
    assert dscheck("replay", "saved.json", "--as-test").exit_code in (2, 4)
    assert not saved.with_name("it_ran").exists()


def test_subfolders_of_home_are_not_trusted(saved: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HOME", str(saved.parent.parent))
    monkeypatch.chdir(saved.parent.parent)
    assert dscheck("replay", saved).exit_code == 2
    monkeypatch.chdir(saved.parent)
    assert dscheck("replay", saved).exit_code == 1


@pytest.mark.slow
def test_generated_test_escapes_text_from_the_saved_result(saved: Path) -> None:
    result = json.loads(saved.read_text("utf-8"))
    result["sentence"] = "harmless\nimport os"
    saved.write_text(json.dumps(result), "utf-8")
    generated = dscheck("replay", saved, "--model", "./model.py", "--as-test")
    assert generated.output.startswith("# harmless\\nimport os\n")
    result["model"]["file"] = "x import y; run() #.py"
    saved.write_text(json.dumps(result), "utf-8")
    assert dscheck("replay", saved, "--model", "./model.py", "--as-test").exit_code == 4


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize(
    ("words", "option"), [("explore ./model.py --", "--depth"), ("explore raft --", "--requests")]
)
def test_completion_runs_no_user_code(saved: Path, words: str, option: str) -> None:
    completion_env = {
        "_DSCHECK_COMPLETE": "bash_complete",
        "COMP_WORDS": f"dscheck {words}",
        "COMP_CWORD": "3",
    }
    shell = [sys.executable, "-m", "dscheck"]
    done = subprocess.run(
        shell, env={**os.environ, **completion_env}, capture_output=True, text=True, timeout=60
    )
    assert f"plain,{option}" in done.stdout.splitlines(), done.stderr
    assert not Path("it_ran").exists()
