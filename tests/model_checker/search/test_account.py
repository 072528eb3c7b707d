"""The account of a search or a proof, and the verdicts that follow from it."""

from __future__ import annotations

import json
from dataclasses import replace
from functools import partial
from xml.etree import ElementTree

import pytest

from dscheck import (
    Message,
    Model,
    ModelError,
    Node,
    Verdict,
    action,
    always,
    bound,
    budget,
    durable,
    eventually,
    explore,
    mutant,
    prove,
    receive,
    recoverable,
    refines,
    require,
    sometimes,
    var,
)
from dscheck.checker.search.junit import render_junit
from dscheck.checker.search.sarif import render_sarif
from dscheck.common.account import Account
from support.command import dscheck
from support.doubts import list_doubts, name_doubts


class Proposer(Node):
    ballot: int = var(0)


class Duel(Model):
    """Two proposers outbid each other forever."""

    decided: bool = var(False)

    def setup(self):
        self.make(Proposer, 2, "p")

    @action
    def outbid(self, p: Proposer):
        p.ballot = max(q.ballot for q in self.all(Proposer)) + 1

    @bound
    def few(self, p: Proposer):
        return p.ballot <= 3

    @always
    def natural(self, p: Proposer):
        return p.ballot >= 0

    @eventually
    def decides(self):
        return self.decided

    @recoverable
    def can_decide(self):
        return self.decided


class Order(Message): ...


class Party(Node):
    done: bool = durable(False)


class Shop(Model):
    crashes: int = budget("crash", 0)

    def setup(self):
        self.shop, self.store = self.make(Party, 2, "p")

    @action(fair="strong")
    def order(self):
        require(not self.shop.done)
        self.shop.done = True
        self.shop.send(self.store, Order())

    @action(fair=False)
    def browse(self):
        pass

    @receive
    def on_order(self, p: Party, m: Order):
        p.done = True

    @always
    def ordered_first(self):
        return self.shop.done or not self.store.done

    @eventually
    def shipped(self):
        return self.store.done

    @sometimes
    def can_ship(self):
        return self.store.done


def list_passed(result):
    suite = ElementTree.fromstring(render_junit(result).partition("\n")[2])
    return {test.get("name") for test in suite if all(part.tag == "system-out" for part in test)}


@pytest.mark.slow
@pytest.mark.parametrize("check", [explore, partial(prove, infer=False)])
def test_nothing_holds_without_an_account(check):
    result = check(Duel(), properties=["natural"])
    assert result
    assert result.to_json()["account"]["assumptions"] == ["runs stay within @bound few"]
    assert replace(result, account=Account()).verdict is Verdict.UNDECIDED


def test_no_proof_holds_if_the_bound_excludes_the_initial_state():
    class Beyond(Duel):
        def few(self, p: Proposer):
            return p.ballot < 0

    proof = prove(Beyond())
    assert proof.sentence().endswith("is undecided: no initial state is within its bound")


@pytest.mark.slow
@pytest.mark.parametrize(
    "options",
    [{"engine": "explicit"}, {"engine": "symbolic"}, {"engine": "auto"}, {"disk": "states"}],
    ids=str,
)
def test_a_bound_that_hides_the_goal_is_undecided(options, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    result = explore(Duel, **options)
    assert result.sentence() == "Duel is undecided: the goal of can_decide holds in no state within the bound"
    assert set(result.to_json()["covered"]["undecided"]) == {"decides", "can_decide"}
    assert list_passed(result) == {"natural"}
    accepted = explore(Duel, allow_vacuous=True, **options)
    assert accepted
    assert list_passed(accepted) == {"natural", "search"}


def test_a_bound_is_undecided_with_symmetry():
    result = explore(Duel, properties=["can_decide"], symmetry="on")
    assert result.symmetry.classes
    assert (result.verdict, list(result.undecided)) == (Verdict.UNDECIDED, ["can_decide"])


@pytest.mark.parametrize("engine", ["explicit", "symbolic"])
def test_a_goal_within_the_bound_is_not_enough(engine):
    class Lucky(Duel):
        def outbid(self, p: Proposer):
            super().outbid(p)
            self.decided = p.ballot == 2

    assert explore(Lucky, engine=engine).undecided == {
        "can_decide": "from some states, no path within the bound reaches the goal of can_decide",
        "decides": "no fair run stays within the bound, so decides could not fail",
    }


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["explicit", "symbolic", "auto"])
def test_a_depth_decides_safety_and_leaves_liveness_in_doubt(engine):
    assert "liveness:shipped" in name_doubts(explore(Shop, depth=1, engine=engine))
    result = explore(Shop, depth=1, engine=engine, allow_vacuous=True)
    assert result.exit_code == 0
    assert result.sentence().startswith("Shop: safety holds up to depth 1 (")
    walked = {goal.name for goal in result.goals if goal.is_only_walked}
    assert list_passed(result) == {"ordered_first", "search", *walked}
    assert explore(Shop, depth=10, engine=engine).sentence().startswith("Shop holds in all")


class OnlyLiveness(Shop):
    ordered_first = None


class VacuousSafety(Shop):
    def ordered_first(self):
        return True


@mutant(of=Shop, breaks="shipped")
class NeverShips(Shop):
    def on_order(self, p: Party, m: Order):
        require(not self.store.done)


@pytest.mark.sampled(4)
@pytest.mark.parametrize(
    ("model", "properties"),
    [(Shop, ["shipped"]), (OnlyLiveness, None), (VacuousSafety, None)],
)
def test_a_depth_leaves_a_search_for_liveness_undecided(model, properties):
    result = explore(model, depth=1, properties=properties, allow_vacuous=True)
    assert result.exit_code == 3
    assert "but a search with a depth limit cannot decide shipped" in result.sentence()


def test_every_report_has_the_account():
    result = explore(Duel)
    [run] = json.loads(render_sarif(result))["runs"]
    rules = [entry["ruleId"] for entry in run["results"]]
    assert rules == ["undecided", "can_decide", "decides", "doubt", "doubt"]
    for report in (str(result), result.to_html(), render_junit(result), json.dumps(run["properties"])):
        assert "weak fairness of outbid" in report
        assert "the goal of decides holds in no state" in report


@pytest.mark.slow
def test_fairness_and_zero_budgets_are_named():
    fairness, budgets, _ = explore(Shop).account.assumptions
    assert fairness.startswith("weak fairness of on_order and strong fairness of order (")
    assert budgets == "no crashes"
    assert explore(Shop, crashes=1, properties=["ordered_first"]).account.assumptions == ()


@pytest.mark.slow
def test_durable_without_crashes_is_a_row():
    result = explore(Shop, strict=True)
    assert result.verdict is Verdict.HOLDS
    assert "no node crashes, so durable(...) has no effect on Party.done" in result.account.assumptions[-1]
    assert not list_doubts(explore(Shop, crashes=1))
    assert not list_doubts(explore(Duel, properties=["natural"]))


@pytest.mark.slow
def test_a_persistent_network_is_not_advised_for_liveness_with_losses():
    class Persistent(Shop):
        network = "persistent"

    class Lossy(Persistent):
        losses: int = budget("lose", 1)

    class AsAdvised(Lossy):
        network = "set"

    assert "no message is lost forever" in str(explore(Persistent))
    with pytest.raises(ModelError, match='shipped would assume that all arrive; write network = "set"'):
        Lossy()
    assert explore(AsAdvised).verdict is Verdict.VIOLATED


def test_refinement_names_the_liveness_that_it_leaves_out():
    class Idle(Model):
        @action
        def wait(self):
            pass

        @refines(lambda model: Duel())
        def implements(self, spec):
            pass

    [omission] = explore(Idle).account.left_out
    assert omission.what == "Duel.can_decide, Duel.decides"


@pytest.mark.slow
def test_a_depth_that_cuts_off_every_operation_tests_nothing():
    model = "single_copy_register"
    [name] = (
        checked.name for checked in explore(model, depth=0).properties if checked.kind == "linearizable"
    )
    assert explore(model, depth=0, properties=[name]).verdict is Verdict.UNDECIDED
    assert f"vacuous:{name}" not in name_doubts(explore(model, depth=3, properties=[name]))


@pytest.mark.slow
def test_a_finished_checkpoint_resumes_with_allow_vacuous(tmp_path):
    first = dscheck("explore", f"{__file__}:Duel", "--checkpoint", str(tmp_path / "kept"))
    assert first.exit_code == 3
    assert "dscheck resume" not in first.output
    assert dscheck("resume", str(tmp_path / "kept"), "--allow-vacuous").exit_code == 0
