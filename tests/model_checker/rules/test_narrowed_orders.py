"""The footprints of a narrowed action prove that the order of keys is harmless only if it is."""

from typing import Literal

import pytest

from dscheck import Model, Verdict, action, always, choose, explore, param, require, var
from dscheck.checker.rules import system
from dscheck.checker.rules.audits import dict_order

pytestmark = pytest.mark.slow

OPTIONS = {"direct": "off", "workers": 1, "auto_walks": False}
ROUNDS = 12


@pytest.fixture(autouse=True)
def has_no_sample(monkeypatch):
    monkeypatch.setattr(dict_order, "_FOR_SMALL_SEARCH", dict_order.Effort(0, 0))


@pytest.fixture(params=[0, 300], ids=["at once", "later"])
def narrowing_cost(request, monkeypatch):
    monkeypatch.setattr(system, "MIN_NARROWING_COST", request.param)
    return request.param


class Election(Model):
    """Each round has two promises, in any order. In the round `tied`, they have the same ballot."""

    tied: int = param(-1)
    round: int = var(0)
    bag: dict = var({})
    winner: str = var("a")

    @action
    def promise(self, voter: Literal["a", "b"]):
        require(self.round < ROUNDS)
        ballot = 2 if voter == "a" or self.round == self.tied else 1
        self.bag["promise", self.round, voter, ballot] = 1
        self.bag["request", self.round, voter, 0] = 1

    @action
    def elect(self):
        require(len(self.bag) == 4)
        current = self.round
        choose([m for m in self.bag if m[0] == "request" and m[1] == current])
        promises = [m for m in self.bag if m[0] == "promise" and m[1] == current]
        self.winner = max(promises, key=lambda m: m[3])[2]
        self.round += 1
        self.bag.clear()

    @always
    def a_wins(self):
        return self.winner == "a"


def explore_in_two_parts(model_class, folder, **params):
    first = explore(model_class(**params), checkpoint=folder, states=3 * ROUNDS, **OPTIONS)
    return explore(model_class(**params), checkpoint=folder, **OPTIONS) if first.stop == "states" else first


def assert_is_proved(result):
    assert (result.verdict, result.account.left_out) == (Verdict.HOLDS, ())
    assert "the search with ordered keys" not in result.audit_seconds
    assert result.graph.system.member_methods == {"elect"}


def test_a_maximum_without_a_tie_needs_no_second_search(narrowing_cost):
    result = explore(Election(), **OPTIONS)
    assert_is_proved(result)
    if narrowing_cost:
        assert 8 < result.graph.system.narrowed_after["elect"] < result.states - 8


@pytest.mark.sampled(ci=2)
def test_it_needs_none_after_a_checkpoint(narrowing_cost, tmp_path):
    assert_is_proved(explore_in_two_parts(Election, tmp_path))


@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("tied", [0, ROUNDS - 1])
def test_a_tie_in_one_round_is_found(narrowing_cost, tied):
    result = explore(Election(tied=tied), **OPTIONS)
    assert (result.verdict, len(result.trace.steps)) == (Verdict.VIOLATED, 3 * tied + 3)


@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("tied", [0, ROUNDS - 1])
def test_a_tie_is_found_after_a_checkpoint(narrowing_cost, tied, tmp_path):
    result = explore_in_two_parts(Election, tmp_path, tied=tied)
    assert (result.verdict, len(result.trace.steps)) == (Verdict.VIOLATED, 3 * tied + 3)


@pytest.mark.exhaustive
def test_a_tie_in_the_last_expanded_level_is_found(narrowing_cost):
    result = explore(Election(tied=ROUNDS - 2), depth=3 * (ROUNDS - 1), **OPTIONS)
    assert result.verdict is Verdict.VIOLATED
