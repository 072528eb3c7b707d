"""Validation of the options of `explore`, and their effect."""

from __future__ import annotations

from typing import Any
from unittest.mock import patch

import pytest

from dscheck import ModelError, explore
from dscheck.checker.rules.system import System
from model_checker.ladder_models import Greets, Ladder
from support.doubts import list_doubts


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"depth": -1}, "depth=-1: write a number of steps"),
        ({"states": 0}, "states=0: write a number above 0"),
        ({"time": -1.0}, "time=-1.0: write a number above 0"),
        ({"memory": 0}, "memory=0"),
        ({"audit": "some"}, 'write "sample", "all" or "none"'),
        ({"walks": 3, "depth": 3}, "depth does not apply to random walks"),
    ],
)
def test_invalid_options_are_refused(arguments: dict[str, Any], message: str) -> None:
    with pytest.raises(ValueError, match=message):
        explore(Ladder(), **arguments)


def test_an_unknown_property_is_refused() -> None:
    with pytest.raises(ModelError, match="nonsense"):
        explore(Ladder(), properties=["nonsense"])


@pytest.mark.sampled(2)
@pytest.mark.parametrize("audit", ["sample", "all"])
def test_the_time_limit_includes_the_audit(audit: Any) -> None:
    with patch.object(System, "audit", autospec=True, side_effect=System.audit) as audited:
        explore(Ladder(), time=3600, audit=audit)
    [(_, _, seconds)] = [call.args for call in audited.call_args_list]
    assert 0 < seconds < 3600


@pytest.mark.slow
def test_the_audit_option_sets_the_number_of_repeated_runs() -> None:
    runs = [explore(Ladder(), audit=audit).audited for audit in ("none", "sample", "all")]
    assert runs[0] == 0
    assert 0 < runs[1] <= runs[2]


def test_an_interrupted_audit_keeps_the_result(monkeypatch: pytest.MonkeyPatch) -> None:
    def interrupt(*_: object) -> int:
        raise KeyboardInterrupt

    monkeypatch.setattr(System, "audit", interrupt)
    result = explore(Ladder(), audit="all")
    assert (result.exit_code, result.states) == (3, 5)
    assert list_doubts(result)[0].startswith("the audit stopped early, after 0 runs")


@pytest.mark.slow
def test_progress_reports_all_counters() -> None:
    reports: list[dict[str, float]] = []

    def stop_at_first(numbers):
        reports.append(dict(numbers))
        raise KeyboardInterrupt

    # Reports come at intervals of time, so the search must not end before the first.
    explore(Ladder(climbers=3, top=10**6), progress=stop_at_first, audit="none", auto_walks=False)
    assert reports
    assert reports[-1].keys() == {
        "states",
        "transitions",
        "depth",
        "frontier",
        "bytes",
        "python_calls",
        "seconds",
    }


@pytest.mark.slow
def test_the_number_of_workers_changes_nothing() -> None:
    results = [explore(Greets(climbers=2), workers=workers).to_json() for workers in (1, 2, 4)]
    for result in results:
        del result["cost"], result["request"]
    assert results[0] == results[1] == results[2]


@pytest.mark.parametrize("options", [{"memory": "150M"}, {"time": "10s"}, {"depth": "3"}], ids=str)
def test_a_number_as_text_is_refused(options):
    with pytest.raises(ValueError, match="write a plain number"):
        explore("two_phase_commit", **options)
