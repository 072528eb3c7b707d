"""What a step prints, hidden variables, and the debugger."""

import io
import json
import logging
import sys
import time
from subprocess import PIPE
from unittest.mock import patch

import pytest

from dscheck import Model, Stepper, action, always, explore, var
from dscheck.checker.traces.trace import Trace
from dscheck.common.limits import Budget, Limits
from support.command import dscheck, popen

_LOGGER = logging.getLogger("test_debugging")


class Noisy(Model):
    x: int = var(0)
    log: tuple = var(())

    @action
    def advance(self):
        print("x is", self.x, "\x1b[2J")
        self.x += 1
        self.log += (self.x,)

    @always
    def is_small(self):
        print("checked")
        return self.x < 2


@pytest.mark.parametrize("direct", ["off", pytest.param("on", marks=pytest.mark.slow)])
def test_what_a_step_prints_is_in_the_trace_and_nowhere_else(direct, capsys):
    stdout, result = sys.stdout, explore(Noisy(), direct=direct)
    assert "  2  advance()\n       printed: x is 1 \\x1b[2J\n" in str(result)
    assert Trace.from_json(result.trace.to_json()).steps[0].printed == ("x is 0 \x1b[2J",)
    assert (capsys.readouterr().out, sys.stdout) == ("", stdout)


def test_logging_to_the_terminal_counts_as_printing(capsys, monkeypatch):
    class Logs(Noisy):
        @action
        def advance(self):
            _LOGGER.warning("x is %d", self.x)
            self.x += 1

    file = io.StringIO()
    monkeypatch.setattr(_LOGGER, "handlers", [logging.StreamHandler(), logging.StreamHandler(file)])
    result = explore(Logs())
    assert result.trace.steps[1].printed == ("WARNING: x is 1",)
    assert "x is 1" in file.getvalue()
    _LOGGER.warning("after the search")
    assert capsys.readouterr().err == "after the search\n"


def test_a_stepper_shows_it_too(capsys):
    stepper = Stepper(Noisy())
    stepper.take("advance")
    assert "printed: x is 0" in str(stepper)
    assert capsys.readouterr().out == ""


def test_a_hidden_variable_is_only_in_the_json():
    result = explore(Noisy(), hide=["log"])
    assert "x: 1 => 2" in str(result)
    assert "log" not in str(result)
    assert ["log", "()", "(1,)"] in result.to_json()["trace"]["steps"][0]["changes"]
    with pytest.raises(ValueError, match="there is no variable 'lgo'"):
        explore(Noisy(), hide=["lgo"])


def test_a_patched_clock_does_not_reach_the_limits():
    budget = Budget(Limits(seconds=3600))
    with patch("time.monotonic", return_value=time.monotonic() + 7200):
        assert not budget.is_expired


DIVIDES = """\
from dscheck import Model, process, var
print("imported")

class Divides(Model):
    x: int = var(7)

    def setup(self):
        print("set up")

    @process
    def run(self):
        seen = self.x
        breakpoint()
        yield
        self.x = 0
        yield
        print("dividing")
        self.x = seen // self.x
"""


@pytest.mark.slow
def test_json_stays_valid_and_the_debugger_stops_at_a_step(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "divides.py").write_text(DIVIDES)
    found = dscheck("explore", "./divides.py", "--json", "-")
    assert "breakpoint() was skipped" in json.loads(found.stdout)["trace"]["steps"][0]["printed"][0]
    assert "printed: dividing" in found.stderr
    (tmp_path / "found.json").write_text(found.stdout)
    for step, line, values in [("2", "self.x = 0", "(7, 7)"), ("3", 'print("dividing")', "(7, 0)")]:
        output, _ = popen("replay", "found.json", "--debug", step, stdin=PIPE).communicate(
            "p seen, self.x\nc\n"
        )
        assert f"-> {line}\n" in output
        assert values in output
    assert "no step 4" in dscheck("replay", "found.json", "--debug", "4").stderr
    assert "x: 7 => 0" not in dscheck("replay", "found.json", "--hide", "x").stdout
