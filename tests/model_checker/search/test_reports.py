"""SARIF and JUnit reports."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import pytest

from dscheck import Model, Node, always, budget, explore, process, var
from dscheck.checker.search.junit import render_junit
from dscheck.checker.search.sarif import render_sarif
from dscheck.services import Store
from model_checker import ladder_models
from model_checker.ladder_models import Ladder, NotOneByOne, Overshoots, Raises, Stuck, Unreached

pytestmark = pytest.mark.slow

FILE = Path(ladder_models.__file__)
LINES = FILE.read_text("utf-8").splitlines()


def get_sarif_run(model: Model, **request: Any) -> dict[str, Any]:
    report = json.loads(render_sarif(explore(model, **request)))
    assert report["version"] == "2.1.0"
    [run] = report["runs"]
    assert isinstance(run, dict)
    return run


def test_a_finding_is_located_at_its_property(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(FILE.parent)
    run = get_sarif_run(Overshoots())
    [entry] = run["results"]
    assert (entry["ruleId"], entry["level"]) == ("never_above", "error")
    [location] = entry["locations"]
    place = location["physicalLocation"]
    assert place["artifactLocation"]["uri"] == "ladder_models.py", "relative to the checkout"
    assert LINES[place["region"]["startLine"]] == "    def never_above(self, c: Climber) -> bool:"
    steps = entry["codeFlows"][0]["threadFlows"][0]["locations"]
    assert [step["location"]["message"]["text"] for step in steps] == ["climb(c1)", "climb(c1)"]
    assert {"never_above", "stays_near", "arrives"} == {rule["id"] for rule in run["tool"]["driver"]["rules"]}


def list_step_lines(model: Model) -> list[str]:
    """Return the line of source at which each step of the counterexample is."""
    [entry] = get_sarif_run(model)["results"]
    steps = entry["codeFlows"][0]["threadFlows"][0]["locations"]
    places = [step["location"]["physicalLocation"] for step in steps]
    files = [Path(place["artifactLocation"]["uri"]).read_text("utf-8").splitlines() for place in places]
    return [
        lines[place["region"]["startLine"] - 1].strip() for lines, place in zip(files, places, strict=True)
    ]


def test_an_action_is_located_at_its_method(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(FILE.parent)
    first = LINES[Overshoots.climb.__code__.co_firstlineno - 1].strip()
    assert list_step_lines(Overshoots()) == [first, first]


class Holder(Node):
    has_lease: bool = var(False)


class Leasing(Model):
    crashes: int = budget("crash", 1)

    def setup(self) -> None:
        [self.store], [self.holder] = self.make(Store, 1, "store"), self.make(Holder, 1, "holder")

    @process
    async def run(self, holder: Holder) -> None:
        await self.store.put("lease", 1, expires=True)
        holder.has_lease = True

    @always
    def keeps_its_lease(self) -> bool:
        return bool(self.crashes or self.store.data or not self.holder.has_lease)


def test_a_process_is_located_at_its_statement_and_a_step_without_code_at_the_property(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.chdir(Path(__file__).parent)
    lines = list_step_lines(Leasing())
    assert set(lines) == {
        'await self.store.put("lease", 1, expires=True)',
        "holder.has_lease = True",
        "@always",
    }
    assert lines.count("@always") == 2, "the crash, and the store's own step"


def test_holds_has_no_sarif_result_and_undecided_is_a_warning() -> None:
    assert get_sarif_run(Ladder())["results"] == []
    entries = [(one["ruleId"], one["level"]) for one in get_sarif_run(Ladder(), states=2)["results"]]
    assert entries == [("undecided", "warning")]
    [entry] = get_sarif_run(Raises())["results"]
    assert entry["level"] == "error"
    assert get_sarif_run(Raises())["invocations"][0]["executionSuccessful"] is False


def get_junit_outcomes(model: Model, **request: Any) -> dict[str, str]:
    """Return the outcome of each test case: passed, failure, error or skipped."""
    suite = ElementTree.fromstring(render_junit(explore(model, **request)).partition("\n")[2])
    outcomes = {
        test.get("name", ""): next((part.tag for part in test if part.tag != "system-out"), "passed")
        for test in suite
    }
    assert suite.get("tests") == str(len(outcomes))
    for kind, name in (("failure", "failures"), ("error", "errors"), ("skipped", "skipped")):
        assert suite.get(name) == str(list(outcomes.values()).count(kind))
    return outcomes


def test_junit_has_a_test_case_for_each_property() -> None:
    good = {"stays_near": "passed", "arrives": "passed", "search": "passed"}
    assert get_junit_outcomes(Ladder()) == good
    assert get_junit_outcomes(Overshoots()) == good | {"stays_near": "skipped", "never_above": "failure"}
    assert get_junit_outcomes(Unreached()) == good | {"flies": "failure"}
    assert get_junit_outcomes(Stuck()) == good | {"stays_near": "skipped", "deadlock": "failure"}
    assert get_junit_outcomes(NotOneByOne())["one_by_one"] == "failure"


def test_undecided_is_not_a_junit_success() -> None:
    assert get_junit_outcomes(Ladder(), states=2) == {
        "stays_near": "skipped",
        "arrives": "skipped",
        "search": "error",
    }
    assert get_junit_outcomes(Raises())["search"] == "error"


def test_junit_includes_the_trace() -> None:
    text = render_junit(explore(Overshoots()))
    assert "c1.height: 2 =&gt; 4" in text
    assert text.startswith('<?xml version="1.0" encoding="utf-8"?>')
