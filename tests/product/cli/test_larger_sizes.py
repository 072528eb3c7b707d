"""A plain run prints the commands for the sizes that the model's mutants need."""

from __future__ import annotations

from pathlib import Path

import pytest

from support.command import dscheck

pytestmark = pytest.mark.slow

MODEL = """
from dscheck import Model, action, always, mutant, param, require, var

class Stairs(Model):
    top_step: int = param(2)
    step: int = var(0)

    @action
    def climb(self):
        require(self.step < min(self.top_step, 2))
        self.step += 1

    @always
    def stays_low(self):
        return self.step < 3

@mutant(of=Stairs, breaks="stays_low", params={"top_step": 3})
class HasNoRail(Stairs):
    def climb(self):
        require(self.step < self.top_step)
        self.step += 1

@mutant(of=Stairs, breaks="stays_low", params={"top_step": 1})
class Jumps(Stairs):
    def climb(self):
        self.step = 3
"""


@pytest.fixture(autouse=True)
def _write_model(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "stairs.py").write_text(MODEL, "utf-8")
    monkeypatch.chdir(tmp_path)


def test_a_plain_run_prints_only_the_larger_size() -> None:
    output = dscheck("explore", "./stairs.py").output
    assert output.endswith("to rule out a bug like HasNoRail: dscheck explore ./stairs.py --top-step 3\n")
    assert "Jumps" not in output


@pytest.mark.parametrize("options", ["--top-step 3", "--depth 1", "--mutant Jumps"])
def test_other_runs_print_no_advice(options: str) -> None:
    assert "to rule out" not in dscheck("explore", "./stairs.py", *options.split()).output
