"""The audit finds the runs that list a dict, and tries their orders."""

import json
import pickle
from copy import copy, deepcopy
from math import fsum

import pytest

from dscheck import Model, Verdict, action, always, before, choose, every_step, explore, prove, require, var
from dscheck.checker.notation.codec import WatchedDict
from dscheck.checker.rules.audits import dict_order, repeated_orders, sampled_runs
from dscheck.checker.search import ordered_search
from model_checker.plain_python.cases.arrival_order import Buffer


def test_a_watched_dict_reports_each_use_of_its_order():
    functions = [
        list,
        tuple,
        set,
        dict,
        str,
        reversed,
        min,
        copy,
        deepcopy,
        json.dumps,
        pickle.dumps,
        "".join,
    ]
    functions += [
        lambda d: {**d},
        lambda d: d | {},
        lambda d: {} | d,
        lambda d: d.copy(),
        lambda d: dict(**d),
    ]
    for function in [*functions, dict.fromkeys, lambda d: f"{[d]}", lambda d: d.popitem()]:
        uses = []
        watched = WatchedDict(lambda uses=uses: uses.append(1))
        watched.update(a=1, b=2)
        assert (watched["a"], len(watched), watched == {}, uses) == (1, 2, False, [])
        function(watched)
        assert uses, function


class Buffering(Model):
    buffer: object = var((0, {}, {"x": 0, "y": 0}))

    @action
    def grow(self):
        size, *dicts = self.buffer
        require(size < 15)
        self.buffer = size + 1, *dicts

    @action
    def receive(self, key: range(3)):
        self.buffer[1][key] = True

    @always
    def is_in_order(self):
        return self.list_writes() == sorted(self.buffer[1]) and list(self.buffer[2]) == ["x", "y"]

    def list_writes(self):
        return sorted(self.buffer[1], key=abs)  # the source does not show that it has no ties


@pytest.fixture
def has_few_runs(monkeypatch):
    monkeypatch.setattr(dict_order, "_FOR_SMALL_SEARCH", dict_order.Effort(10_000, 10))
    monkeypatch.setattr(repeated_orders, "_UNPROBED_SUBJECTS", 0)


@pytest.mark.slow
@pytest.mark.usefixtures("has_few_runs")
@pytest.mark.parametrize("direct", ["off", "on"])
def test_a_rare_line_gets_its_turn(direct, monkeypatch):
    class Rare(Buffering):
        def list_writes(self):
            if self.buffer[0] == 11:
                return list(self.buffer[1])
            return super().list_writes()

    monkeypatch.setattr(sampled_runs, "_MAX_KEPT", 4)
    assert explore(Rare(), direct=direct).verdict is Verdict.VIOLATED


@pytest.mark.slow
@pytest.mark.usefixtures("has_few_runs")
def test_the_audit_is_completed_or_the_verdict_is_undecided(monkeypatch):
    monkeypatch.setattr(ordered_search, "limit_states", lambda _: 10)
    assert explore(Buffering()).verdict is Verdict.HOLDS
    assert explore(Buffering(), audit="none").verdict is Verdict.HOLDS
    result = explore(Buffering(), strict=True, profile=True)
    assert (result.verdict, result.states, result.account.left_out) == (Verdict.HOLDS, 16 * 8, ())
    assert "the order of keys" in str(result)
    monkeypatch.setitem(dict_order._BY_MODE, "strict", dict_order.Effort(10, 10))
    assert explore(Buffering()).account.open_doubts[0].name.startswith("key-order:")
    assert explore(Buffering(), strict=True, audit="all").verdict is Verdict.HOLDS
    assert prove(Buffering(), strict=True).verdict is Verdict.UNDECIDED


@pytest.mark.slow
@pytest.mark.parametrize(("read", "verdict"), [(len, Verdict.HOLDS), (fsum, Verdict.UNDECIDED)])
def test_too_many_orders_matter_only_if_the_dict_is_listed(read, verdict, monkeypatch):
    class Wide(Model):
        held: object = var(None)

        @action
        def fill(self):
            self.held = dict.fromkeys(range(4)[:: choose((1, -1))])

        @always
        def is_small(self):
            return self.held is None or read(self.held) < 100

    monkeypatch.setattr("dscheck.checker.notation.key_order._MAX_ORDERS", 6)
    monkeypatch.setattr(ordered_search, "limit_states", lambda _: 1)
    assert explore(Wide(), strict=True).verdict is verdict


@pytest.mark.slow
def test_a_step_property_is_audited_up_to_the_depth():
    class Growing(Buffering):
        @every_step
        def keeps_keys(self):
            return before(lambda: fsum(self.buffer[1])) <= fsum(self.buffer[1])

    assert explore(Growing(), depth=3).account.assumptions == ("depth at most 3",)


@pytest.mark.slow
def test_a_proof_is_undecided_if_its_time_ends_during_the_audit(monkeypatch):
    run = dict_order.DictOrderAudit.run

    def expire(self, path, states, budget, **options):
        if options["scope"] == "any":
            monkeypatch.setattr(type(budget), "seconds_left", 0.0)
        run(self, path, states, budget, **options)

    monkeypatch.setattr(dict_order.DictOrderAudit, "run", expire)
    assert prove(Buffer(), search=3).verdict is Verdict.UNDECIDED
