"""Every command and option checks a temporal formula, or reports that it did not."""

from __future__ import annotations

import json

import itf_py
import pytest

from dscheck import (
    DscheckError,
    Model,
    Node,
    Verdict,
    action,
    always,
    always_eventually,
    bound,
    eventually,
    eventually_always,
    explore,
    follow,
    implies,
    leads_to,
    mutate,
    prove,
    replay,
    require,
    retrace,
    taken,
    temporal,
    until,
    var,
    view,
)
from dscheck.common.cluster import Cluster
from model_checker.differential.agreement import check_trace
from model_checker.liveness.jobs import Job, Jobs, claiming
from support.command import dscheck


class Broken(Jobs):
    @action
    def start(self, j: Job):
        require(j is self.second)
        super().start(j)

    @always
    def only_started_jobs_finish(self, j: Job):
        return j.started or not j.done

    @temporal
    def finishes(self, j: Job):
        return leads_to(taken(self.start, j), always(lambda: j.done))


class Fixed(Broken):
    @action(fair="strong")
    def finish(self, j: Job):
        require(j.started)
        j.done = True


def left_out(outcome):
    return " ".join(omission.what for omission in outcome.account.left_out)


@pytest.mark.slow
def test_the_symbolic_engine_refuses_a_formula_unless_it_is_left_out():
    with pytest.raises(DscheckError, match="symbolic engine cannot check @temporal finishes"):
        explore(Broken(), engine="symbolic")
    result = explore(Broken(), engine="symbolic", properties=["only_started_jobs_finish"])
    assert (result.verdict, left_out(result)) == (Verdict.HOLDS, "finishes")


@pytest.mark.slow
@pytest.mark.parametrize(
    "options",
    [{"engine": "auto"}, {"workers": 2}, {"audit": "all"}, {"coverage": True}, {"cluster": Cluster(2)}],
)
def test_options_that_give_the_same_counterexample(options):
    expected, result = explore(Broken()), explore(Broken(), **options)
    assert (result.verdict, result.trace, result.finding) == (
        Verdict.VIOLATED,
        expected.trace,
        expected.finding,
    )


@pytest.mark.slow
@pytest.mark.parametrize("model", [Broken, Fixed])
def test_disk_and_checkpoints(model, tmp_path):
    expected = explore(model())
    assert explore(model(), disk=tmp_path).trace == expected.trace
    assert explore(model(), checkpoint=tmp_path / "saved", states=1).verdict is Verdict.UNDECIDED
    resumed = explore(model(), checkpoint=tmp_path / "saved")
    assert (resumed.verdict, resumed.trace) == (expected.verdict, expected.trace)


def test_an_incomplete_search_leaves_it_unchecked():
    result = explore(claiming(lambda m: eventually(taken(m.cancel))), states=3)
    assert (result.verdict, result.unchecked_liveness) == (Verdict.UNDECIDED, ("claim",))


@pytest.mark.slow
def test_a_depth_leaves_it_in_doubt():
    assert "cannot decide finishes" in explore(Fixed(), depth=1).sentence()
    assert explore(Fixed(), depth=1, properties=["finishes"]).verdict is Verdict.UNDECIDED
    assert explore(Broken(), depth=3).verdict is Verdict.VIOLATED


class Worker(Node):
    is_busy: bool = var(False)


class Workers(Model):
    def setup(self):
        self.make(Worker, 3, "w")

    @action
    def toggle(self, w: Worker):
        w.is_busy = not w.is_busy

    @temporal
    def works(self, w: Worker):
        return always_eventually(lambda: w.is_busy)


def test_symmetry_reduction_refuses_a_formula():
    with pytest.raises(DscheckError, match="does not support @temporal works"):
        explore(Workers(), symmetry="on")


@pytest.mark.slow
def test_prove_searches_it_and_follow_leaves_it_out():
    with pytest.raises(DscheckError, match="finishes is marked @temporal"):
        prove(Broken(), properties=["finishes"])
    assert prove(Broken()).finding.name == "finishes"
    log = [{"action": "start", "j": "j2"}]
    assert "finishes" in left_out(follow(Broken(), log))
    with pytest.raises(DscheckError, match="finishes"):
        follow(Broken(), log, properties=["finishes"])


@pytest.mark.slow
def test_a_lasso_stops_replaying_once_it_is_unfair():
    saved = explore(Broken()).to_json()
    assert replay(saved, Broken()).verdict is Verdict.VIOLATED
    assert replay(saved, Fixed())
    assert retrace(Broken(), "start(j2)", "cancel()", breaks="finishes", loop=0).finding.name == "finishes"
    assert retrace(Broken(), "start(j2)", "cancel()", breaks="finishes", loop=1).finding is None
    assert retrace(Broken(), "start(j2)", "cancel()", breaks="finishes").finding is None


def test_a_replay_skips_steps_that_change_nothing():
    model = claiming(lambda m: always(~taken(m.cancel)))
    assert retrace(model, "cancel()", breaks="claim", loop=0).finding is None
    assert retrace(model, "start(j2)", "cancel()", "cancel()", breaks="claim", loop=2).finding is not None


@pytest.mark.slow
def test_pictures_and_itf_show_the_lasso(tmp_path):
    files = {
        kind: tmp_path / f"trace.{kind}"
        for kind in ("html", "svg", "mermaid", "dot", "itf", "json", "sarif", "junit")
    }
    options = [part for kind, path in files.items() for part in (f"--{kind}", path)]
    assert dscheck("explore", f"{__file__}:Broken", *options).exit_code == 1
    text = {kind: path.read_text() for kind, path in files.items()}
    assert "eventually(always(j2.done)) is false at the start" in text["html"]
    assert 'class="loop"' in text["svg"]
    assert "loop forever" in text["mermaid"]
    assert "2 -> 1" in text["dot"]
    assert itf_py.trace_from_json(json.loads(text["itf"])).loop == 0
    assert all("finishes" in text[kind] for kind in ("sarif", "junit"))
    assert dscheck("replay", files["json"]).exit_code == 1


@pytest.mark.slow
def test_a_formula_catches_mutants():
    report = mutate(Fixed(), workers=1, properties=["finishes"])
    assert report.catches["finishes"] > 0


@pytest.mark.slow
def test_a_formula_whose_premise_never_holds_is_vacuous():
    result = explore(claiming(lambda m: implies(lambda: m.first.started, eventually(m.all_done))))
    assert (result.finding, result.vacuous) == (None, (("claim", "its premise holds in no fair run"),))
    assert explore(claiming(lambda m: always(lambda: True))).vacuous == (("claim", "it reads no variable"),)
    assert explore(claiming(lambda m: eventually_always(~taken(m.finish)))).vacuous == ()


class Counter(Model):
    """It may stay at 0 forever. Once it has left, it counts on beyond the bound."""

    count: int = var(0)

    @action(fair=False)
    def begin(self):
        require(self.count == 0)
        self.count = 1

    @action
    def go_on(self):
        require(self.count > 0)
        self.count += 1

    @bound
    def is_small(self):
        return self.count <= 5


class Restless(Counter):
    @action
    def begin(self):
        super().begin()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("base", "formula", "reason"),
    [
        (
            Counter,
            lambda m: leads_to(lambda: m.count == 1, lambda: m.count < 0),
            "no fair run to which claim",
        ),
        (Restless, lambda m: eventually(lambda: m.count < 0), "no fair run to which claim"),
    ],
)
def test_a_bound_that_hides_the_runs_leaves_it_undecided(base, formula, reason):
    result = explore(claiming(formula, base))
    assert result.verdict is Verdict.UNDECIDED
    assert result.undecided["claim"].startswith(reason)


@pytest.mark.slow
def test_under_a_bound_the_runs_within_it_decide():
    result = explore(
        claiming(
            lambda m: until(lambda: m.count == 0, taken(m.begin)) | always(lambda: m.count == 0), Counter
        )
    )
    assert result.verdict is Verdict.HOLDS
    assert "runs stay within @bound is_small" in result.account.assumptions
    assert explore(claiming(lambda m: eventually(taken(m.begin)), Counter)).verdict is Verdict.VIOLATED


class Viewed(Restless):
    is_small = None

    @view
    def has_begun(self):
        return self.count > 0


@pytest.mark.slow
def test_a_step_that_a_view_hides_is_still_taken():
    assert explore(claiming(lambda m: eventually_always(taken(m.go_on)), Viewed)).verdict is Verdict.HOLDS
    model = claiming(lambda m: eventually_always(~taken(m.go_on)), Viewed)
    result = explore(model)
    assert ([step.name for step in result.trace.steps], result.trace.loop) == (["begin", "go_on"], 1)
    check_trace(model, result)


class Resetting(Viewed):
    @action(fair=False)
    def skip(self):
        require(self.count >= 2)
        self.count += 2


def test_a_view_that_hides_whether_a_step_is_enabled_leaves_it_undecided():
    result = explore(claiming(lambda m: always(~taken(m.skip)), Resetting))
    assert result.verdict is Verdict.UNDECIDED
