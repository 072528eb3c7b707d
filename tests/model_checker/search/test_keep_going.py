"""`keep_going`: each violated property gets its counterexample, and none holds beyond what was checked."""

from __future__ import annotations

import json
import signal
import time
from pathlib import Path
from xml.etree import ElementTree

import pytest

from dscheck import (
    DscheckError,
    Model,
    Node,
    Verdict,
    action,
    always,
    before,
    bound,
    counted,
    ends,
    eventually,
    every_step,
    explore,
    param,
    refines,
    replay,
    require,
    sometimes,
    var,
    view,
)
from dscheck.checker.search import counterexample, keep_going
from dscheck.checker.search.exploration import Exploration
from dscheck.checker.search.junit import render_junit
from dscheck.checker.search.sarif import render_sarif
from dscheck.common import limits
from dscheck.models.messaging.idempotent_receiver import IdempotentReceiver
from support.browser import dump_dom, needs_browser
from support.command import dscheck


class Counter(Model):
    top: int = param(5)
    n: int = var(0)

    @action
    def up(self):
        require(self.n < self.top)
        self.n += 1


class Queue(Counter):
    @always
    def fits_disk(self):
        return self.n < 4

    @always
    def fits_buffer(self):
        return self.n < 2

    @always
    def fits_window(self):
        return self.n < 2

    @always
    def not_negative(self):
        return self.n >= 0


class Everything(Queue):
    @every_step
    def stays_small(self):
        return before(lambda: self.n) < 2

    @refines(lambda self: Counter(top=3))
    def short_counter(self, spec):
        spec.n = self.n

    @always
    def divides(self):
        return 6 // (3 - self.n) != 0

    @eventually
    def overflows(self):
        return self.n > self.top

    @eventually
    def fills(self):
        return self.n == self.top

    @sometimes
    def is_nine(self):
        return self.n == 9

    @sometimes
    def is_ten(self):
        return self.n == 10

    @sometimes
    def is_five(self):
        return self.n == 5

    @counted
    def is_even(self):
        return self.n % 2 == 0

    @ends
    def is_empty(self):
        return self.n == 0


class Asserts(Queue):
    @action
    def check(self):
        assert self.n < 2 or self.n > 2

    @sometimes
    def started(self):
        return self.n == 1


def describe(result):
    return {entry.name: f"{entry.verdict.name.lower()}: {entry.detail}" for entry in result.verdicts}


def list_with(result, verdict):
    return [entry.name for entry in result.verdicts if entry.verdict is verdict]


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize(
    "options",
    [
        {},
        pytest.param({"direct": "on", "workers": 2}, marks=pytest.mark.slow),
        pytest.param({"engine": "symbolic", "layers": True}, marks=pytest.mark.slow),
        pytest.param({"engine": "auto", "layers": True}, marks=pytest.mark.slow),
    ],
)
def test_each_kind_of_finding_gets_its_own_counterexample(options):
    result = explore(Everything(), keep_going=True, **options)
    assert describe(result) == {
        "fits_buffer": "violated: after 2 steps",
        "fits_window": "violated: after 2 steps",
        "fits_disk": "violated: after 4 steps",
        "not_negative": "holds: in all its 6 states",
        "divides": "invalid: raises ZeroDivisionError after 3 steps",
        "stays_small": "violated: after 3 steps",
        "short_counter": "violated: after 4 steps",
        "overflows": "violated: after 5 steps, nothing more has to happen",
        "fills": "holds: in all its 6 states",
        "is_nine": "violated: not reached in any of 6 states",
        "is_ten": "violated: not reached in any of 6 states",
        "is_five": "holds: reached after 5 steps",
        "deadlock": "violated: after 5 steps",
    }
    assert (result.unfinished, result.remainder.counts) == ("", {"is_even": 3})
    for entry in result.verdicts:
        if entry.violation is not None:
            violation = result.violations[entry.violation]
            assert entry.name in violation.sentence()
            assert violation.finding.kind != "sometimes" or violation.unreached == (entry.name,)
            if violation.trace is not None:
                assert replay(violation.to_json(), Everything()).finding == violation.finding


def test_the_fields_of_a_plain_search_keep_their_values():
    plain, result = explore(Queue(), memory=1 << 40), explore(Queue(), memory=1 << 40, keep_going=True)
    assert (plain.violations, plain.verdicts) == ((plain,), ())
    expected, data = plain.to_json(), result.to_json()
    assert data["request"] == expected["request"] | {"keep_going": True}
    for field in expected.keys() - {"request", "cost"}:
        assert data[field] == expected[field]
    assert data["violations"][0]["trace"] == data["trace"]


def test_without_a_violation_there_is_one_search():
    result = explore(Queue(top=1), keep_going=True)
    assert (result.verdict, result.violations, result.remainder) == (Verdict.HOLDS, (), None)
    assert set(describe(result).values()) == {"holds: in all its 2 states"}
    assert "fits_window   holds  in all its 2 states" in str(result)
    assert result.to_networkx().number_of_nodes() == 2


@pytest.mark.slow
def test_only_the_last_search_keeps_its_states():
    result = explore(Queue(), keep_going=True)
    assert [violation.graph for violation in result.violations] == [None] * 3
    assert result.remainder.to_networkx().number_of_nodes() == 6
    with pytest.raises(DscheckError, match="only the last search"):
        result.to_networkx()


@pytest.mark.slow
def test_an_exception_in_a_step_leaves_the_rest_undecided():
    result = explore(Asserts(), keep_going=True)
    reason = "undecided: the search cannot go past the exception in check()"
    assert describe(result) == {
        "fits_disk": reason,
        "fits_buffer": "violated: after 2 steps",
        "fits_window": "violated: after 2 steps",
        "not_negative": reason,
        "started": "holds: reached after 1 step",
        "check": "invalid: raises AssertionError after 2 steps",
    }
    assert result.exit_code == 1
    assert replay(result.violations[-1].to_json(), Asserts()).verdict is Verdict.INVALID


@pytest.mark.slow
def test_an_assertion_is_found_after_the_last_property_has_failed():
    result = explore(Asserts(), keep_going=True, properties=["fits_buffer"])
    assert [entry.name for entry in result.verdicts] == ["fits_buffer", "check"]
    assert result.violations[1].invocation.options == {"properties": ("fits_buffer",), "keep_going": True}


@pytest.mark.slow
def test_an_exception_in_a_bound_ends_the_searches():
    class BadBound(Queue):
        @bound
        def near(self):
            return 1 // (3 - self.n) < 5

    result = explore(BadBound(), keep_going=True)
    assert list_with(result, Verdict.INVALID) == ["near"]
    assert list_with(result, Verdict.UNDECIDED) == ["fits_disk", "not_negative"]


@pytest.mark.slow
def test_an_exception_in_a_count_affects_no_property():
    class BadCount(Queue):
        @counted
        def inverse(self):
            return 1 // (3 - self.n) > 0

    result = explore(BadCount(), keep_going=True)
    assert describe(result)["inverse"] == "invalid: raises ZeroDivisionError after 3 steps"
    assert list_with(result, Verdict.HOLDS) == ["not_negative"]
    assert replay(result.violations[2].to_json(), BadCount()).verdict is Verdict.INVALID


@pytest.mark.slow
def test_a_misuse_behind_a_violation_loses_nothing():
    class Misuses(Queue):
        @always
        def assigns(self):
            if self.n == 3:
                self.n = 0
            return True

    result = explore(Misuses(), keep_going=True)
    assert list_with(result, Verdict.VIOLATED) == ["fits_buffer", "fits_window"]
    assert list_with(result, Verdict.HOLDS) == []
    assert "test_keep_going.py, line" in result.unfinished
    with pytest.raises(DscheckError):
        explore(Misuses(), keep_going=True, properties=["assigns"])


def test_a_depth_limits_what_holds():
    selected = ["fits_buffer", "fits_disk", "fills", "is_five"]
    assert describe(explore(Everything(), keep_going=True, depth=3, properties=selected)) == {
        "fits_disk": "violated: after 4 steps",
        "fits_buffer": "violated: after 2 steps",
        "fills": "undecided: a counterexample may be longer than depth 3",
        "is_five": "undecided: not reached up to depth 3",
        "deadlock": "violated: after 5 steps",
    }


@pytest.mark.slow
def test_a_property_that_was_not_tested_is_undecided():
    class Untested(Queue):
        @always
        def constant(self):
            return True

        @eventually
        def fills(self):
            return self.n == self.top

        @sometimes
        def started(self):
            return self.n == 1

        @bound
        def small(self):
            return self.n < 3

    verdicts = describe(explore(Untested(), keep_going=True))
    assert verdicts["started"] == "holds: reached after 1 step"
    assert verdicts["constant"] == "undecided: vacuous: it reads no variable"
    assert verdicts["fills"] == "undecided: the goal of fills holds in no state within the bound"
    assert verdicts["not_negative"] == "holds: within its bound, in all 3 states"
    assert explore(Untested(), keep_going=True).exit_code == 1  # for fits_buffer
    assert "constant" in list_with(explore(Untested(), keep_going=True, allow_vacuous=True), Verdict.HOLDS)


def test_nothing_holds_under_a_wrong_view():
    class Merges(Queue):
        @view
        def capped(self):
            return min(self.n, 2)

    result = explore(Merges(), keep_going=True)
    assert list_with(result, Verdict.UNDECIDED) == ["fits_disk", "not_negative"]


@pytest.mark.slow
@pytest.mark.parametrize("options", [{"states": 50}, pytest.param({"walks": 3}, marks=pytest.mark.slow)])
def test_nothing_holds_after_an_incomplete_search(options):
    result = explore(Queue(top=10**6), keep_going=True, **options)
    assert (len(result.violations), result.exit_code) == (3, 1)
    assert describe(result)["not_negative"] == f"undecided: {result.unfinished}"
    assert result.unfinished.startswith("no violation in")


def test_the_searches_share_the_time_limit(monkeypatch):
    skipped, leave_out, run, hours_left = [], keep_going._leave_out_failed, Exploration.run, []

    def take_six_hours(request, result):
        skipped.append(6 * 3600)
        return leave_out(request, result)

    def note_limit(exploration, progress):
        hours_left.append(round(exploration._seconds / 3600))
        return run(exploration, progress)

    monkeypatch.setattr(limits, "monotonic", lambda: time.monotonic() + sum(skipped))
    monkeypatch.setattr(keep_going, "_leave_out_failed", take_six_hours)
    monkeypatch.setattr(Exploration, "run", note_limit)
    result = explore(Queue(), keep_going=True, time=10 * 3600)
    assert hours_left == [10, 4]
    assert list_with(result, Verdict.VIOLATED) == ["fits_buffer", "fits_window"]
    assert describe(result)["not_negative"] == "undecided: the time limit was reached"


@pytest.mark.slow
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_signal_during_the_minimisation_of_a_trace_ends_the_searches(monkeypatch, number):
    monkeypatch.setattr(counterexample, "minimize_path", lambda *_: signal.raise_signal(number))
    previous = signal.signal(number, signal.default_int_handler)
    try:
        result = explore(Queue(), keep_going=True)
        with pytest.raises(KeyboardInterrupt):
            explore(Queue(), keep_going=True, raise_on_interrupt=True)
    finally:
        signal.signal(number, previous)
    assert [violation.finding.name for violation in result.violations] == ["fits_buffer"]
    assert describe(result)["not_negative"] == "undecided: it was interrupted"


def test_ctrl_c_in_a_later_search_keeps_the_violations():
    def stop_after_three(counters):
        if counters["violations"] == 3:
            raise KeyboardInterrupt

    result = explore(Queue(top=10**9), keep_going=True, progress=stop_after_three)
    assert (len(result.violations), result.remainder.stop) == (3, "interrupted")
    assert list_with(result, Verdict.UNDECIDED) == ["not_negative"]


@pytest.mark.slow
def test_symmetry_reduction():
    class Lamp(Node):
        on: bool = var(False)

    class Lamps(Model):
        def setup(self):
            self.lamps = self.make(Lamp, 3, "l")

        @action
        def switch(self, lamp: Lamp):
            lamp.on = True

        @always
        def dark(self, lamp: Lamp):
            return not lamp.on

        @always
        def dim(self):
            return not all(lamp.on for lamp in self.lamps)

    result = explore(Lamps(), keep_going=True, symmetry="on")
    assert [len(violation.trace.steps) for violation in result.violations] == [1, 3]
    assert result.remainder.symmetry.visited == 4
    assert "no property was checked" not in str(result)


@pytest.mark.slow
def test_an_inherited_property_is_a_violation_in_a_later_search():
    class KeepsAll(IdempotentReceiver):
        def mark_processed(self, r, number):
            r.remembered.add(number)

    class FailsAtOnce(KeepsAll):
        @always
        def never(self):
            return False

    result = explore(FailsAtOnce(losses=0, duplicates=0), keep_going=True)
    assert sorted(list_with(result, Verdict.VIOLATED)) == ["never", "within_window"]


def test_a_parameter_of_the_same_name_goes_to_the_model():
    class Clashes(Queue):
        keep_going: bool = param(False)

    result = explore(Clashes, keep_going=True)
    assert (result.params["keep_going"], result.verdicts) == (True, ())


# -- outputs


@pytest.mark.slow
def test_junit_has_a_case_for_each_verdict():
    def list_cases(model):
        suite = ElementTree.fromstring(render_junit(explore(model, keep_going=True)))
        problems = ((case.get("name"), child) for case in suite for child in case)
        return len(suite), {name: child for name, child in problems if child.tag != "system-out"}

    count, problems = list_cases(Queue())
    assert (count, {problem.tag for problem in problems.values()}) == (5, {"failure"})
    assert problems.keys() == {"fits_buffer", "fits_window", "fits_disk"}
    assert problems["fits_disk"].text.startswith("Queue violates fits_disk, after 4 steps")
    assert "fits_buffer" not in problems["fits_disk"].text
    _, problems = list_cases(Asserts())
    tags = [problems[name].tag for name in ("fits_buffer", "not_negative", "check", "search")]
    assert tags == ["failure", "skipped", "error", "error"]


@pytest.mark.slow
def test_sarif_has_an_entry_for_each_violated_or_undecided_property():
    [run] = json.loads(render_sarif(explore(Asserts(), keep_going=True)))["runs"]
    assert [(entry["ruleId"], entry["level"], "codeFlows" in entry) for entry in run["results"]] == [
        ("fits_buffer", "error", True),
        ("fits_window", "error", True),
        ("check()", "error", True),
        ("fits_disk", "note", False),
        ("not_negative", "note", False),
    ]


@needs_browser
@pytest.mark.exhaustive
def test_the_page_has_a_frame_for_each_violation(tmp_path):
    page = dump_dom(explore(Queue(), keep_going=True).to_html(), tmp_path)
    assert page.count("<iframe") == 3
    assert "<h1>Queue violates fits_disk, fits_buffer and fits_window</h1>" in page


@pytest.mark.exhaustive
def test_each_violation_can_be_replayed_and_found_again(tmp_path, monkeypatch):
    monkeypatch.chdir(Path(__file__).parent)
    saved, picture = tmp_path / "result.json", tmp_path / "first.svg"
    run = dscheck(
        "explore", "./test_keep_going.py:Everything", "--keep-going", "--json", saved, "--svg", picture
    )
    assert run.exit_code == 1
    assert "only the first violation is in" in run.stderr
    data = json.loads(saved.read_text("utf-8"))
    for entry in data["verdicts"]:
        if entry["violation"] is None:
            continue
        violation = data["violations"][entry["violation"]]
        assert violation["sentence"] in run.stdout
        repeated = dscheck(*violation["repeat"].split()[1:])
        assert repeated.stdout.startswith(violation["sentence"])
        if violation["trace"] is not None:
            replayed = dscheck("replay", saved, "--violation", entry["name"])
            assert replayed.exit_code == violation["exit_code"]
            assert f"{violation['finding']['name']} still fails" in replayed.stdout
    assert "select one with --violation NAME" in dscheck("replay", saved).stderr
    unknown = dscheck("replay", saved, "--violation", "not_negative")
    assert (unknown.exit_code, "it has fits_buffer, fits_window" in unknown.stderr) == (2, True)


@pytest.mark.slow
def test_a_checkpoint_resumes_a_later_search(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    model = f"{__file__}:Queue"
    stopped = dscheck("explore", model, "--top", 90, "--keep-going", "--states", 20, "--checkpoint", "saved")
    assert "resume    dscheck resume saved\n" in stopped.stdout
    assert "--keep-going --walks" in stopped.stdout
    data = json.loads(dscheck("resume", "saved", "--states", 1_000, "--json", "-").stdout)
    assert [entry["verdict"] for entry in data["verdicts"]] == [*["violated"] * 3, "holds"]
    assert data["remainder"]["covered"]["states"] == 91
