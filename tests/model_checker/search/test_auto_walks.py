"""The random walks that accompany an exhaustive search: when they end it, and what they leave unchanged."""

from __future__ import annotations

import shlex
from math import comb
from threading import Event

import pytest

from dscheck import Model, Verdict, action, always, choose, explore, param, require, sometimes, var
from dscheck.checker.search import auto_walks, walk_guard
from dscheck.checker.search.forecast import forecast_states
from dscheck.cli.output.progress import format_search_progress
from model_checker.differential.agreement import check_trace, without_measurements
from support.command import dscheck
from support.doubts import list_doubts, name_doubts


@pytest.fixture(autouse=True)
def stopped_clock(monkeypatch):
    monkeypatch.setattr(walk_guard, "process_time", lambda: 0)


@pytest.fixture
def early_walks(monkeypatch):
    """Let a search of a few hundred states behave as one of millions does."""
    monkeypatch.setattr(auto_walks, "FIRST_PAUSE_STATES", 100)
    monkeypatch.setattr(auto_walks, "MIN_WORK", 0)
    monkeypatch.setattr(auto_walks, "MAX_WORK_FOR_SHORTEST", 0.1)


class Tree(Model):
    """Each level has four times the states of the one before."""

    bug: int = param(30)
    height: int = param(1_000)
    digits: dict[int, int] = var({})
    steps: int = var(0)

    @action
    def grow(self):
        require(self.steps < self.height)
        self.digits[self.steps] = choose(range(4))
        self.steps += 1

    @always
    def is_shallow(self):
        return self.steps < self.bug


@pytest.mark.slow
@pytest.mark.usefixtures("early_walks")
class TestDuringTheSearch:
    def test_a_violation_out_of_reach_ends_it(self):
        reports = []
        result = explore(Tree, progress=reports.append)
        assert (result.verdict, len(result.trace.steps), result.stop) == (Verdict.VIOLATED, 30, "violation")
        assert result.levels[:4] == (1, 4, 16, 64)
        rows = dict(result.summary_rows())
        assert f"complete up to depth {result.depth}" in rows["covered"]
        assert "a shorter one may exist" in rows["walked"]
        assert format_search_progress(reports[-1]).startswith("a walk found a violation in 30 steps")
        check_trace(Tree(), result)

    def test_the_result_does_not_depend_on_the_threads(self):
        first, second = (without_measurements(explore(Tree, workers=workers)) for workers in (1, 3))
        assert first == second

    def test_a_violation_within_reach_gets_the_trace_of_the_search(self):
        reports = []
        result, plain = explore(Tree, bug=6, progress=reports.append), explore(Tree, bug=6, auto_walks=False)
        assert any("counterexample" in report for report in reports)
        assert (result.trace.to_json(), result.levels) == (plain.trace.to_json(), plain.levels)
        assert result.auto_walks is None

    def test_a_search_that_finishes_keeps_its_counts(self):
        result, plain = (explore(Tree, height=6, auto_walks=switch) for switch in (True, False))
        assert result.auto_walks.walks > 0
        assert result.verdict is Verdict.HOLDS
        assert (result.levels, result.python_calls) == (plain.levels, plain.python_calls)

    def test_a_limit_does_not_drop_the_violation(self):
        assert explore(Tree, states=500).verdict is Verdict.VIOLATED
        assert explore(Tree, states=500, auto_walks=False).verdict is Verdict.UNDECIDED

    def test_ctrl_c_does_not_drop_it_either(self):
        def interrupt(counters):
            if "counterexample" in counters:
                raise KeyboardInterrupt

        assert explore(Tree, bug=8, progress=interrupt).verdict is Verdict.VIOLATED

    def test_a_search_that_is_cut_short_says_what_was_covered(self):
        rows = dict(explore(Tree, bug=1_000, length=12, states=500).summary_rows())
        assert "complete up to depth 3" in rows["covered"]
        assert rows["walked"].endswith("random walks of up to 12 steps found no violation")

    def test_a_goal_that_only_walks_reach_is_reported_as_reached(self):
        class Tall(Tree):
            @sometimes
            def is_tall(self):
                return self.steps == 10

            @sometimes
            def is_taller(self):
                return self.steps == 20

        result = explore(Tall, length=12, states=500)
        assert result.notes == ("the goal is_taller was not reached in the explored states",)
        assert dict(result.summary_rows())["reached"] == "is_tall by a random walk"
        goals = result.to_json()["covered"]["goals"]
        assert [(goal["reached"], goal["is_only_walked"]) for goal in goals] == [(True, True), (False, False)]
        assert "reached by a random walk" in result.to_html()

    def test_a_violation_beyond_the_depth_does_not_end_it(self):
        result = explore(Tree, bug=8, depth=6)
        assert (result.verdict, result.depth, len(result.trace.steps)) == (Verdict.VIOLATED, 6, 8)

    def test_each_deep_violation_is_found_with_keep_going(self):
        class Twice(Tree):
            @always
            def is_not_deeper(self):
                return self.steps < 40

        result = explore(Twice, keep_going=True, states=5_000)
        assert [len(one.trace.steps) for one in result.violations] == [30, 40]


class Counter(Model):
    number: int = var(0)

    @action
    def count(self):
        self.number += 1

    @always
    def is_small(self):
        return self.number < 5


def test_a_violation_beyond_the_depth_is_the_result():
    result = explore(Counter, depth=3, allow_vacuous=True)
    assert (result.exit_code, result.sentence()) == (1, "Counter violates is_small, after 5 steps")
    assert "found this trace, which is longer than --depth" in str(result)
    assert explore(Counter, depth=3, auto_walks=False).verdict is Verdict.HOLDS


def test_a_goal_beyond_the_depth_is_reached_but_remains_a_doubt():
    class Aims(Counter):
        def is_small(self):
            return self.number < 100

        @sometimes
        def is_five(self):
            return self.number == 5

    result = explore(Aims, depth=3)
    assert (result.unreached, name_doubts(result), result.exit_code) == ((), ("unreached:is_five",), 3)


@pytest.mark.exhaustive
@pytest.mark.parametrize("seed", range(5))
def test_a_short_search_leaves_enough_walks_for_a_bug_one_step_deeper(seed):
    result = dscheck("explore", "raft", "--depth", 12, "--mutant", "ElectsStaleLeader", "--seed", seed)
    assert "violates leader_completeness" in result.output


@pytest.mark.slow
def test_the_report_has_a_command_that_shows_that_violation(tmp_path):
    failed = dscheck("explore", "CommitsOnMajority", "--depth", 4, "--junit", tmp_path / "report.xml")
    assert failed.exit_code == 1
    assert "<failure" in (tmp_path / "report.xml").read_text()
    command = failed.output.split(": dscheck ")[-1]
    assert dscheck(*shlex.split(command)).exit_code == 1


@pytest.mark.slow
def test_keep_going_reports_it_too():
    class Twice(Counter):
        @always
        def is_zero(self):
            return self.number == 0

    assert "violates is_small, after 5 steps" in str(explore(Twice, depth=3, keep_going=True))


@pytest.mark.slow
def test_an_error_beyond_the_depth_does_not_refuse_the_model():
    log = []

    class Misuses(Counter):
        def count(self):
            self.number += 1
            if self.number == 4:
                log.append("beyond")
                self.undeclared = 1

    result = explore(Misuses, depth=2)
    assert (result.verdict, name_doubts(result), log) == (Verdict.UNDECIDED, ("walks-stopped",), [])
    assert any("walks were stopped" in text and "undeclared" in text for text in list_doubts(result))


@pytest.mark.slow
def test_a_violation_of_another_instance_is_not_reported():
    limits = [100]

    class Limited(Counter):
        def setup(self):
            self.limit = limits[-1]

        def is_small(self):
            return self.number < self.limit

    model = Limited()
    limits.append(5)
    result = explore(model, depth=3)
    assert "behaves differently" in result.auto_walks.error
    assert (result.verdict, result.finding) == (Verdict.UNDECIDED, None)


@pytest.mark.slow
def test_a_step_beyond_the_depth_that_never_returns_is_stopped(monkeypatch):
    has_begun = Event()
    monkeypatch.setattr(walk_guard, "process_time", lambda: 3_600 if has_begun.is_set() else 0)

    class Hangs(Counter):
        def count(self):
            self.number += 1
            if self.number == 4:
                has_begun.set()
                while True:
                    pass

    result = explore(Hangs, depth=2, strict=True)
    assert result.verdict is Verdict.HOLDS, "a clock may not decide a verdict"
    assert "too much time" in dict(result.summary_rows())["walked"]


@pytest.mark.slow
def test_the_order_of_keys_counts_beyond_the_depth():
    class Reorders(Counter):
        seen: dict[str, int] = var({})

        def count(self):
            self.number += 1
            if self.number in (4, 5):
                self.seen["b" if self.number == 4 else "a"] = 0

        def is_small(self):
            return list(self.seen) != ["b", "a"]

    assert len(explore(Reorders, depth=3).trace.steps) == 5


@pytest.mark.parametrize("flags", [10, 20, 40])
def test_the_forecast_of_independent_steps_is_not_much_too_high(flags):
    levels = [comb(flags, depth) for depth in range(flags + 1)]
    forecasts = [forecast_states(levels[:known]) for known in range(1, flags)]
    assert 0.9 * 2**flags < max(forecasts) < 1.2 * 2**flags


@pytest.mark.slow
def test_a_trial_keeps_walks_from_a_search_whose_runs_end_soon(monkeypatch):
    allowed, walk = [], auto_walks.AutoWalks._walk
    monkeypatch.setattr(auto_walks, "FIRST_PAUSE_STATES", 5_000)
    monkeypatch.setattr(auto_walks, "MIN_WORK", 0.02)
    monkeypatch.setattr(auto_walks, "_TRIAL_WORK", 0.001)
    monkeypatch.setattr(auto_walks.AutoWalks, "_walk", lambda *args: allowed.append(args[-1]) or walk(*args))
    assert explore(Tree(height=8)).verdict is Verdict.HOLDS
    assert allowed == [0.001]
