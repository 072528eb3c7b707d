"""A slow search names the line that has cost it a fast path, and a remedy that restores that path."""

from __future__ import annotations

import sys
from collections.abc import Callable, Mapping
from dataclasses import replace
from importlib.util import module_from_spec, spec_from_file_location
from itertools import count
from math import inf
from pathlib import Path
from typing import Any

import pytest

from dscheck import Model, Result, explore
from dscheck.checker.catalogue import names
from dscheck.checker.search.diagnostics.fast_paths import diagnosis, methods
from dscheck.checker.search.diagnostics.fast_paths.lost_path import FastPath
from dscheck.checker.search.diagnostics.profile import format_slowest
from dscheck.checker.search.reduction import merging, symmetry
from dscheck.cli.output.progress import format_search_progress
from model_checker.differential.agreement import without_measurements
from model_checker.search.lost_path_cases import CASES, HEADER, Case, with_set
from support.fast_clock import speed_up_clock

pytestmark = pytest.mark.slow

Load = Callable[[str], type[Model]]
UNCOMPILED = CASES["a library is not compiled"]


@pytest.fixture
def load(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Load:
    numbers = count()

    def load(source: str) -> type[Model]:
        file = tmp_path / f"slow{next(numbers)}.py"
        file.write_text(HEADER + source)
        spec = spec_from_file_location(file.stem, file)
        assert spec is not None
        assert spec.loader is not None
        monkeypatch.setitem(sys.modules, file.stem, module := module_from_spec(spec))
        spec.loader.exec_module(module)
        model: type[Model] = module.Slow
        return model

    return load


@pytest.fixture(autouse=True)
def any_share_of_the_time(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(methods, "_MIN_TIME_SHARE", 0.0)
    monkeypatch.setattr(diagnosis, "_MIN_ORDER_SHARE", 0.0)


def find_marked_line(case: Case) -> int:
    lines = (HEADER + case.source).splitlines()
    return next(number for number, line in enumerate(lines, 1) if line.endswith("# here"))


def follow_remedy(case: Case) -> str:
    source = case.source
    for before, after in case.changes.items():
        assert before in source
        source = source.replace(before, after)
    return source


def count_runs(result: Result) -> int:
    return sum(cost.tracked_runs + cost.direct_runs for cost in result.profile)


def has_regained(fast_path: FastPath, slow: Result, fast: Result) -> bool:
    match fast_path:
        case FastPath.SYMMETRY:
            return fast.symmetry is not None and bool(fast.symmetry.classes)
        case FastPath.MERGED_STEPS:
            return fast.has_merged_steps and fast.states < slow.states
        case FastPath.SERVICE_FOOTPRINTS:
            return 2 * count_runs(fast) < count_runs(slow)
        case FastPath.UNORDERED_STATES:
            return 2 * fast.states < slow.states
        case FastPath.ORDER_ANALYSIS:
            second = "the search with ordered keys"
            return second in slow.audit_seconds and second not in fast.audit_seconds
        case FastPath.COMPILED_RUNS | FastPath.DIRECT_RUNS | FastPath.UNSHARED_STATES:
            return 2 * fast.python_calls < slow.python_calls
    return fast.states == slow.states and 2 * count_runs(fast) < count_runs(slow)


@pytest.mark.parametrize("case", CASES.values(), ids=CASES)
def test_remedy_restores_the_fast_path(case: Case, load: Load, monkeypatch: pytest.MonkeyPatch) -> None:
    if case.fast_path == FastPath.SYMMETRY:
        monkeypatch.setattr(symmetry, "AUTO_THRESHOLD_STATES", 100)
    if case.fast_path == FastPath.MERGED_STEPS:
        monkeypatch.setattr(merging, "AUTO_THRESHOLD_STATES", 100)
    if case.fast_path == FastPath.SERVICE_FOOTPRINTS:
        monkeypatch.setattr(methods, "_MIN_RUNS", 100)
    slow = explore(load(case.source), profile=True, **case.options)
    assert slow.lost_paths, slow
    lost = slow.lost_paths[0]
    assert (lost.fast_path, lost.line) == (case.fast_path, find_marked_line(case)), slow
    assert case.remedy in lost.remedy
    fast = explore(load(follow_remedy(case)), profile=True, **case.options)
    assert fast.lost_paths == ()
    assert slow.diagnosis_failure == fast.diagnosis_failure == ""
    assert has_regained(lost.fast_path, slow, fast), (slow, fast)


def test_slowest_methods_have_no_line_of_a_service(load: Load) -> None:
    result = explore(load(CASES["a service has many states"].source.replace("Worker, 3", "Worker, 2")))
    for name, location in (("consume", " at slow0.py:"), ("rebalance", "")):
        costs = [cost for cost in result.profile if cost.name == name]
        assert format_slowest(costs, costs[0].seconds).rstrip("0123456789") == f"{name} 100%{location}"


def test_each_fast_path_has_a_case() -> None:
    assert {case.fast_path for case in CASES.values()} == set(FastPath)


def test_only_a_slow_search_reports_its_losses(load: Load) -> None:
    model = load(UNCOMPILED.source)
    with speed_up_clock(0.0):
        quick = explore(model, strict=True)
    with speed_up_clock(1e6):
        slow = explore(model, strict=True)
    assert "slow at" not in dict(quick.summary_rows())
    assert dict(slow.summary_rows())["slow at"] == (
        f"slow0.py:{find_marked_line(UNCOMPILED)}: accept runs in Python; "
        "rewrite this line, since it calls dumps, which is not compiled"
    )
    assert "change" not in dict(slow.summary_rows())
    assert without_measurements(slow) == without_measurements(quick)  # with verdict, warnings and exit code


def test_method_with_a_small_share_of_the_time_is_not_reported(
    load: Load, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(methods, "_MIN_TIME_SHARE", inf)
    assert explore(load(UNCOMPILED.source), profile=True).lost_paths == ()


def test_cheap_test_of_key_order_is_not_reported(load: Load, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(diagnosis, "_MIN_ORDER_SHARE", inf)
    case = CASES["the source does not rule that out"]
    assert explore(load(case.source), profile=True, **case.options).lost_paths == ()


def test_method_that_needs_all_that_it_reads_has_lost_nothing(load: Load) -> None:
    source = with_set("\n    @action\n    def add_up(self):\n        self.last = sum(self.seen) % 2\n")
    assert explore(load(source), profile=True).lost_paths == ()


@pytest.mark.parametrize("options", [{"direct": "off"}, {"compile": "off"}])
def test_what_the_user_has_turned_off_is_no_loss(load: Load, options: dict[str, Any]) -> None:
    assert explore(load(UNCOMPILED.source), profile=True, **options).lost_paths == ()


def test_at_most_three_lines_are_reported(load: Load) -> None:
    steps = "".join(
        f"\n    @action\n    def step{number}(self):\n        require(json.dumps(sum(self.seen)) == '')\n"
        for number in range(5)
    )
    assert len(explore(load(with_set(steps)), profile=True).lost_paths) == 3


def test_report_of_several_searches_has_the_losses_and_the_phases(load: Load) -> None:
    source = UNCOMPILED.source + "\n    @always\n    def is_never_true(self):\n        return False\n"
    report = str(explore(load(source), keep_going=True, profile=True))
    assert report.count("slow at") == report.count("CPU time") == 1


def test_profile_has_the_losses_in_its_json(load: Load) -> None:
    result = explore(load(UNCOMPILED.source), profile=True)
    (lost,) = result.to_json()["cost"]["lost_paths"]
    assert (lost["fast_path"], lost["line"]) == ("compiled runs", find_marked_line(UNCOMPILED))
    assert "lost_paths" not in replace(result, shows_profile=False).to_json()["cost"]


@pytest.mark.parametrize("options", [{}, {"keep_going": True}, {"walks": 10**15, "workers": 1}])
def test_progress_line_names_the_line_and_the_remedy(load: Load, options: dict[str, Any]) -> None:
    expected = f"slow at slow0.py:{find_marked_line(UNCOMPILED)}: rewrite this line"

    def stop_when_named(counters: Mapping[str, float]) -> None:
        if expected in format_search_progress(counters):
            raise KeyboardInterrupt

    model = load(UNCOMPILED.source.replace("< 9", "< 10**9"))
    with speed_up_clock():
        result = explore(model, progress=stop_when_named, audit="none", **options)
    assert result.stop == "interrupted"
    assert result.lost_paths[0].line == find_marked_line(UNCOMPILED)


@pytest.mark.parametrize("profile", [False, True])
def test_error_in_the_diagnosis_is_reported_beside_the_verdict(
    load: Load, monkeypatch: pytest.MonkeyPatch, profile: bool
) -> None:
    monkeypatch.setattr(methods.MethodDiagnosis, "explain", lambda _: 1 / 0)
    with speed_up_clock(1e6):
        result = explore(load(UNCOMPILED.source), profile=profile)
    assert (result.stop, result.finding) == ("exhausted", None)
    assert "failed with ZeroDivisionError('division by zero') at test_lost_paths.py:" in str(result)


@pytest.mark.sampled(10, ci=4)
@pytest.mark.parametrize("name", names())
def test_lines_in_the_catalogue_are_its_own(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(methods, "_MIN_RUNS", 1)
    result = explore(name, states=300, audit="none", profile=True)
    assert result.diagnosis_failure == ""
    assert all("models" in Path(lost.file).parts for lost in result.lost_paths)
