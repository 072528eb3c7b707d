"""Processes under each way of checking a model."""

from __future__ import annotations

import json
import random
from contextlib import nullcontext

import pytest

from dscheck import (
    HiddenState,
    Model,
    Node,
    Verdict,
    action,
    always,
    always_eventually,
    at,
    before,
    enabled,
    eventually,
    every_step,
    explore,
    follow,
    leads_to,
    lemma,
    mutate,
    process,
    prove,
    refines,
    replay,
    require,
    retrace,
    taken,
    temporal,
    var,
    view,
)
from dscheck.checker.catalogue import model_class
from dscheck.testing import conforms
from support.command import dscheck
from support.set_orders import recording_dependences


class Thread(Node):
    pass


class Lock(Model):
    owner: Thread | None = var(None)

    def setup(self):
        self.threads = self.make(Thread, 3, "t")

    def acquire(self, me):
        yield "waiting"
        require(self.owner is None)
        self.owner = me

    @process(fair_at={"idle": False})
    def run(self, me: Thread):
        while True:
            yield "idle"
            yield from self.acquire(me)
            yield "critical"
            self.owner = None

    @always
    def mutual_exclusion(self):
        return sum(at("critical", self.run, t) for t in self.threads) <= 1


class Racy(Lock):
    def acquire(self, me):
        yield "waiting"
        is_free = self.owner is None
        yield
        require(is_free)
        self.owner = me


LOCK_STATES = 2**3 + 3 * 2**2


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize(
    "options",
    [
        {"symmetry": "off"},
        {"symmetry": "on"},
        {"direct": "on", "compile": "off"},
        {"direct": "on", "compile": "check"},
        pytest.param({"engine": "symbolic"}, marks=pytest.mark.slow),
    ],
    ids=str,
)
def test_every_search_finds_the_same_states_and_the_shortest_trace(options):
    result = explore(Lock(), **options)
    assert (result.verdict, result.states) == (Verdict.HOLDS, LOCK_STATES)
    assert len(explore(Racy(), **options).trace.steps) == 6


def test_symmetry_renames_the_nodes_in_locals():
    assert "the others differ only by a renaming of t1, t2, t3" in str(explore(Lock(), symmetry="on"))


@pytest.mark.parametrize("name", ["bakery", "ricart_agrawala"])
@pytest.mark.slow
def test_the_steps_of_processes_are_compiled(name):
    result = explore(model_class(name)(), direct="on", compile="check", profile=True)
    assert result.states == model_class(name).pinned[0].states
    assert [(cost.name, cost.fallbacks) for cost in result.profile if cost.fallbacks] == []


@pytest.mark.slow
def test_a_position_may_have_its_own_fairness():
    class Served(Lock):
        @leads_to
        def is_served(self, t: Thread):
            return at("waiting", self.run, t), at("critical", self.run, t)

        @eventually
        def is_used(self):
            return self.owner is not None

    class Strong(Served):
        @process(fair_at={"waiting": "strong"})
        def run(self, me: Thread):
            while True:
                yield "idle"
                yield from self.acquire(me)
                yield "critical"
                self.owner = None

    assert '@process(fair_at={"idle": "weak"}) on run' in str(explore(Served(), properties=["is_used"]))
    for name in ("is_served", "is_used"):
        assert explore(Served(), properties=[name]).verdict is Verdict.VIOLATED
        assert explore(Strong(), properties=[name]).verdict is Verdict.HOLDS


def test_taken_and_enabled_mean_all_steps_of_a_process():
    class Steps(Lock):
        @temporal
        def can_always_step(self):
            return always(enabled(self.run))

        @temporal
        def steps_forever(self):
            return always_eventually(taken(self.run, self.threads[0]))

    assert explore(Steps(), properties=["can_always_step"]).verdict is Verdict.HOLDS
    assert explore(Steps(), properties=["steps_forever"]).verdict is Verdict.VIOLATED


class Spec(Model):
    inside: int = var(0)

    @action
    def toggle(self):
        self.inside = 1 - self.inside


@pytest.mark.slow
@pytest.mark.parametrize(("base", "verdict"), [(Lock, Verdict.HOLDS), (Racy, Verdict.VIOLATED)])
def test_mappings_and_step_properties_read_positions(base, verdict):
    class Checked(base):
        @refines(lambda self: Spec())
        def mapping(self, spec):
            spec.inside = sum(at("critical", self.run, t) for t in self.threads)

        @every_step
        def enters_a_free_lock(self, t: Thread):
            enters = at("critical", self.run, t) and not before(lambda: at("critical", self.run, t))
            return not enters or before(lambda: self.owner is None)

    for name in ("mapping", "enters_a_free_lock"):
        assert explore(Checked(), properties=[name]).verdict is verdict


@pytest.mark.slow
def test_a_view_does_not_hide_the_processes():
    class Viewed(Lock):
        @view
        def holder(self):
            return self.owner

    assert explore(Viewed()).states == LOCK_STATES


@pytest.mark.slow
def test_prove_uses_lemmas_about_positions():
    class Proved(Lock):
        @lemma
        def owner_is_inside(self, t: Thread):
            return at("critical", self.run, t) == (self.owner is t)

    assert prove(Proved()).verdict is Verdict.HOLDS
    assert prove(Racy()).verdict is not Verdict.HOLDS


@pytest.mark.slow
def test_mutate_edits_processes_and_their_helpers():
    statuses = {mutant.mutation.key: mutant.status for mutant in mutate(Lock(), workers=1).mutants}
    assert statuses["Lock.acquire: without `require(self.owner is None)`"] == "caught"
    assert statuses["Lock.acquire: without `self.owner = me`"] == "caught"
    assert statuses["Lock.run: without `self.owner = None`"] not in ("caught", "unchanged")
    assert explore(Lock()).states == LOCK_STATES


@pytest.mark.slow
@pytest.mark.parametrize(("second", "verdict"), [("t1", Verdict.HOLDS), ("t2", Verdict.VIOLATED)])
def test_follow_takes_the_next_step_of_a_process(second, verdict, tmp_path):
    steps = [("run_idle", "t1"), ("run", "t2"), ("run", "t1"), ("run", second)]
    (log := tmp_path / "log.jsonl").write_text(
        "\n".join(json.dumps({"action": a, "me": t}) for a, t in steps)
    )
    assert follow(Lock(), log).verdict is verdict


@pytest.mark.slow
def test_a_counterexample_is_replayed():
    result = explore(Racy())
    assert replay(result.to_json(), Racy()).trace.end == result.trace.end
    assert retrace(Lock(), "run_idle(t1)", "run(t1)", breaks="mutual_exclusion").trace.end["owner"] == "t1"


@pytest.mark.slow
def test_a_checkpoint_is_resumed(tmp_path):
    model = model_class("ricart_agrawala")
    assert explore(model(), states=60, checkpoint=tmp_path / "saved").stop == "states"
    assert explore(model(), checkpoint=tmp_path / "saved").states == model.pinned[0].states


@pytest.mark.slow
def test_the_audits_see_the_code_of_a_process():
    class Ordered(Model):
        last: str = var("")

        def helper(self):
            for name in {"a", "b"}:
                self.last = name
                yield

        @process
        def run(self):
            yield from self.helper()

    class Drawing(Model):
        last: float = var(0.0)

        @process
        def run(self):
            self.last = 1.0
            yield
            self.last = random.random()

    line = Ordered.helper.__code__.co_firstlineno + 1
    with recording_dependences() as found:
        explore(Ordered())
    assert [site.line for site, _ in found] == [line]
    with pytest.raises(HiddenState, match="random"):
        explore(Drawing())


@pytest.mark.slow
def test_symmetry_renames_all_arguments_of_a_process():
    class Pairs(Model):
        last: Thread | None = var(None)

        def setup(self):
            self.make(Thread, 3, "t")

        @process
        def greet(self, me: Thread, other: Thread):
            require(me is not other)
            seen = self.last
            yield
            self.last = other if seen is None else seen

    reduced, plain = (explore(Pairs(), symmetry=mode, allow_vacuous=True, depth=4) for mode in ("on", "off"))
    assert reduced.levels == plain.levels
    assert "differ only by a renaming" in str(reduced)


@pytest.mark.slow
def test_walks_in_other_processes_find_a_violation():
    model = model_class("ricart_agrawala").mutants[0]
    assert explore(model(), walks=2_000, workers=2, seed=1).finding.name == "mutual_exclusion"


@pytest.mark.slow
def test_a_trace_is_exported_and_followed(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    model = "ricart_agrawala:NoTieBreak"
    assert dscheck("explore", model, "--itf", "found.itf.json", "--html", "found.html").exit_code == 1
    followed = dscheck("follow", model, "found.itf.json", "--itf", "again.itf.json")
    assert "violates mutual_exclusion" in followed.output
    found, again = (json.loads((tmp_path / f"{name}.itf.json").read_text()) for name in ("found", "again"))
    assert found["vars"] == again["vars"]
    assert not [name for name in found["vars"] if "compete" in name]


@pytest.mark.slow
@pytest.mark.parametrize("releases", [True, False])
def test_an_implementation_conforms_to_a_process(releases):
    class Adapter:
        owner = None

        def run_idle(self, me):
            pass

        def run(self, me):
            self.owner = None if self.owner == me and releases else me

        def state(self):
            return {"owner": self.owner}

    with nullcontext() if releases else pytest.raises(AssertionError, match="owner"):
        conforms(Lock, Adapter)
