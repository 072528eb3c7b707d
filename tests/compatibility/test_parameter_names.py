"""A new option never breaks a model that has a parameter of the same name."""

from __future__ import annotations

import inspect
import json
from pathlib import Path

import pytest

from dscheck import explore, prove
from dscheck.checker.catalogue import model_class
from dscheck.cli import main
from dscheck.cli.options.name_conflicts import reserved
from support.command import dscheck

ORIGINAL_FLAGS = {
    "explore": "audit coverage deadlock depth dot engine help html json junit layers length memory mermaid "
    "mutant no-deadlock no-layers no-progress progress property sarif seed states svg time walks workers",
    "graph": "depth dot graphml help limit mutant svg",
    "prove": "help houdini html json k memory mutant no-progress progress property search time",
}
ORIGINAL_KEYWORDS = {
    explore: "depth states time memory workers walks length seed audit deadlock properties coverage engine "
    "layers progress",
    prove: "k houdini properties time memory search progress",
}
SOURCE = """
from dscheck import Model, action, always, mutant, param, require, var

class Mine(Model):
    {name}: {kind} = param({default})
    count: int = var(0)

    @action
    def step(self) -> None:
        require(self.count < self.{name})
        self.count += 1

    @always
    def small(self) -> bool:
        return self.count < 9

@mutant(of=Mine, breaks="small")
class Jumps(Mine):
    @action
    def step(self) -> None:
        self.count = 9
"""


def flags(command: str) -> set[str]:
    return {flag for one in main.get_command(None, command).params for flag in one.opts if flag[:2] == "--"}


LATER = sorted(flag[2:] for flag in flags("explore") - reserved(main.get_command(None, "explore")))


@pytest.fixture(autouse=True)
def _in_a_new_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("sys.dont_write_bytecode", True)  # mine.py changes within a second, at equal size


def model_with(flag: str, default: object = 1) -> str:
    text = SOURCE.format(name=flag.replace("-", "_"), kind=type(default).__name__, default=default)
    Path("mine.py").write_text(text, "utf-8")
    return "./mine.py"


def result_of(*arguments: object) -> dict:
    Path("out.json").unlink(missing_ok=True)  # it may be the output of another command
    done = dscheck(*arguments, "--json", "out.json")
    assert done.exit_code in (0, 1, 3), done.output
    return json.loads(Path("out.json").read_bytes())


@pytest.mark.parametrize("command", ["explore", "graph", "prove"])
def test_only_the_original_flags_are_reserved(command):
    original = {f"--{name}" for name in ORIGINAL_FLAGS[command].split()}
    assert reserved(main.get_command(None, command)) == original
    assert {"disk", "checkpoint-interval", "checkpoint", "cluster", "symmetry"} <= set(LATER)


@pytest.mark.slow
@pytest.mark.parametrize("function", [explore, prove])
def test_later_keywords_go_to_the_model(function):
    later = inspect.signature(function).parameters.keys() - ORIGINAL_KEYWORDS[function].split()
    for name in (later | {"disk"}) - {"model", "params"}:
        assert function(model_with(name), **{name: 3}).params == {name: 3}
        assert function(model=model_class("./mine.py")).params == {name: 1}


def test_an_object_separates_parameter_and_option():
    result = explore(model_class(model_with("checkpoint"))(checkpoint=3), checkpoint="kept")
    assert (result.states, result.checkpoint) == (4, "kept")


@pytest.mark.slow
@pytest.mark.sampled(ci=16)
@pytest.mark.parametrize("name", LATER)
def test_later_flags_go_to_the_model(name):
    model = model_with(name)
    assert result_of("explore", f"--{name}", 3, model)["covered"]["states"] == 4
    if name != "limit":  # `graph` has always had that flag
        assert "has 3 states" in dscheck("graph", model, f"--{name}=2").output
    assert list(result_of("prove", model, f"--{name}", 3)["model"]["params"].values()) == [3]
    assert f"--dscheck-{name}" in dscheck("explore", model, "--help").output
    result_of("explore", model, f"--{name}", 5, "--states", 2, "--dscheck-checkpoint", "kept")
    assert result_of("resume", "kept", "--states", 99)["covered"]["states"] == 6


@pytest.mark.slow
def test_a_switch_does_not_swallow_the_model_or_the_mutant():
    model = model_with("symmetry", False)
    found = result_of("explore", "--symmetry", model, "--dscheck-symmetry", "off")
    assert (found["model"]["params"], found["request"]["symmetry"]) == ({"symmetry": True}, "off")
    assert result_of("explore", model, "--symmetry", "--mutant", "Jumps")["verdict"] == "violated"


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize(
    ("name", "flag"), [("cluster", "--cluster"), ("disk", "--disk"), ("jobs", "--param-jobs")]
)
def test_a_sweep_sets_the_parameter(name, flag):
    table = result_of("sweep", model_with(name), flag, "2,3", "--jobs", 1)
    assert [one["result"]["covered"]["states"] for one in table["searches"]] == [3, 4]


@pytest.mark.slow
def test_a_synonym_does_not_capture_a_parameter():
    assert "has 3 states" in dscheck("graph", model_with("states"), "--states", 2).output
    for name in ("jobs", "limit"):
        assert result_of("explore", model_with(name), f"--{name}", 3)["model"]["params"] == {name: 3}
    for command, name, value in [("mutate", "limit", 3), ("mutate", "jobs", 3), ("sweep", "workers", [3])]:
        context = main.get_command(None, command).make_context(command, [model_with(name), f"--{name}=3"])
        assert context.params[f"model_{name}"] == value
        assert context.params["workers"] is context.params.get("states") is None
