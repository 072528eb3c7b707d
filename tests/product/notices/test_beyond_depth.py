"""A violation that walks find beyond `--depth` is a violation in every command and output."""

from __future__ import annotations

import json
from pathlib import Path
from xml.etree import ElementTree

import pytest

from dscheck import Model, Verdict, action, always, explore, var, view
from dscheck.checker.search import paused_walks
from product.notices.cases import FILES
from support.command import dscheck

LATE = ("models.py:Late", "--depth", 6)
VIOLATION = "Late violates few_retries, after 8 steps"


@pytest.fixture(autouse=True)
def models(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("models.py").write_text(FILES["models.py"])


class Counter(Model):
    number: int = var(0)

    @action
    def count(self) -> None:
        self.number += 1

    @always
    def is_small(self) -> bool:
        return self.number < 5


def test_it_has_the_whole_trace():
    result = explore(Counter, depth=3)
    assert (result.verdict, len(result.trace.steps)) == (Verdict.VIOLATED, 5)


def test_one_that_was_not_confirmed_in_time_is_undecided(monkeypatch: pytest.MonkeyPatch):
    def interrupt(*_arguments: object) -> bool:
        raise KeyboardInterrupt

    monkeypatch.setattr(paused_walks, "_replays", interrupt)
    result = explore(Counter, depth=3)
    assert (result.verdict, "they found a violation" in result.sentence()) == (Verdict.UNDECIDED, True)


@pytest.mark.slow
def test_it_fails_its_property_and_can_be_replayed():
    completed = dscheck("explore", *LATE, "--junit", "out.xml", "--sarif", "out.sarif", "--json", "out.json")
    assert (completed.exit_code, completed.output.splitlines()[0]) == (1, VIOLATION)
    assert ElementTree.parse("out.xml").find("testcase[@name='few_retries']/failure") is not None
    (entry,) = json.loads(Path("out.sarif").read_text())["runs"][0]["results"]
    assert (entry["ruleId"], entry["level"]) == ("few_retries", "error")
    assert len(entry["codeFlows"][0]["threadFlows"][0]["locations"]) == 8
    replayed = dscheck("replay", "out.json")
    assert (replayed.exit_code, "few_retries still fails" in replayed.output) == (1, True)


@pytest.mark.slow
def test_keep_going_has_it_after_another_violation():
    dscheck("explore", "models.py:Early", "--depth", 6, "--keep-going", "--json", "out.json")
    verdicts = json.loads(Path("out.json").read_text())["verdicts"]
    assert [entry["verdict"] for entry in verdicts] == ["violated", "violated"]
    assert "few_retries still fails" in dscheck("replay", "out.json", "--violation", "few_retries").output


@pytest.mark.slow
def test_a_resumed_search_has_it():
    assert dscheck("explore", *LATE, "--checkpoint", "saved", "--no-auto-walks").exit_code == 0
    resumed = dscheck("resume", "saved", "--auto-walks")
    assert (resumed.exit_code, resumed.output.splitlines()[0]) == (1, VIOLATION)


@pytest.mark.slow
def test_mutate_applies_it_to_the_original():
    completed = dscheck("mutate", *LATE, "--workers", 1)
    assert (completed.exit_code, completed.output.startswith(VIOLATION)) == (1, True)


@pytest.mark.exhaustive
def test_sweep_has_it():
    assert dscheck("sweep", *LATE).exit_code == 1


@pytest.mark.slow
def test_a_violation_within_the_depth_that_a_view_hides_is_found():
    class Hidden(Model):
        side: int = var(0)
        steps: int = var(0)

        @action
        def left(self) -> None:
            self.steps += 1

        @action
        def right(self) -> None:
            self.steps += 1
            self.side += 1

        @view
        def only_steps(self) -> int:
            return self.steps

        @always
        def stays_near(self) -> bool:
            return self.side < 3

    assert explore(Hidden, depth=6).verdict is Verdict.VIOLATED
