"""`dscheck explore` exports a run to a goal if nothing is violated."""

import json

import pytest

from dscheck import explore
from support.command import dscheck

pytestmark = pytest.mark.slow
EXPLORE = ("explore", "two_phase_commit", "--nodes", "2")


@pytest.mark.parametrize(
    "options", [[], ["--symmetry", "on"], ["--engine", "symbolic"], ["--coverage"]], ids=" ".join
)
def test_the_selected_goal_is_exported(tmp_path, options):
    itf, saved = tmp_path / "run.itf.json", tmp_path / "result.json"
    run = dscheck(*EXPLORE, "--property", "all_abort", "--itf", itf, "--json", saved, *options)
    assert run.exit_code == 0, run.output
    assert f"a run to all_abort is in {itf}" in run.output
    result = json.loads(saved.read_text())
    assert (result["trace"], result["goal_run"]["name"]) == (None, "all_abort")
    assert len(result["goal_run"]["trace"]["steps"]) == 2
    assert len(json.loads(itf.read_text())["states"]) == 3
    assert dscheck("follow", "two_phase_commit", itf, "--nodes", "2").exit_code == 0


@pytest.mark.parametrize("flag", ["--svg", "--mermaid", "--dot"])
def test_the_run_is_drawn(tmp_path, flag):
    assert dscheck(*EXPLORE, "--property", "all_abort", flag, tmp_path / "run").exit_code == 0
    assert "give_up(rm1)" in (tmp_path / "run").read_text()


def test_without_a_selection_no_file_is_written(tmp_path):
    run = dscheck(*EXPLORE, "--itf", tmp_path / "run.itf.json")
    assert "for a run to a goal, give --property all_commit" in run.output
    assert not (tmp_path / "run.itf.json").exists()


STAMPED = """
from itertools import count

from dscheck import Model, action, require, sometimes, var


stamps = count()


class Stamped(Model):
    n: int = var(0)
    stamp: int = var(0)

    @action
    def step(self):
        require(self.n < 2)
        self.stamp = next(stamps)
        self.n += 1

    @sometimes
    def ends_at_two(self):
        return self.n == 2
"""


def test_the_search_for_the_run_is_audited_as_requested(tmp_path):
    model, saved = tmp_path / "stamped.py", tmp_path / "result.json"
    model.write_text(STAMPED)
    options = ("--property", "ends_at_two", "--audit", "none", "--accept", "changed-global:stamps")
    run = dscheck("explore", model, *options, "--json", saved)
    assert run.exit_code == 0, run.output
    assert len(json.loads(saved.read_text())["goal_run"]["trace"]["steps"]) == 2


@pytest.mark.parametrize(("option", "value"), [("workers", 1), ("direct", "on"), ("compile", "off")])
def test_the_search_for_the_run_executes_as_requested(tmp_path, monkeypatch, option, value):
    values = []

    def record(model, **options):
        values.append(options.get(option))
        return explore(model, **options)

    monkeypatch.setattr("dscheck.cli.commands.explore.search", record)
    run = dscheck(*EXPLORE, "--property", "all_commit", f"--{option}", value, "--json", tmp_path / "out.json")
    assert run.exit_code == 0, run.output
    assert values == [value, value]
