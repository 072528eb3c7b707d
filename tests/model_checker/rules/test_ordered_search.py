"""A second search, or a replay, decides the orders of keys that the audit has not tried."""

import json

import pytest

from dscheck import (
    Message,
    Model,
    Node,
    Verdict,
    action,
    always,
    choose,
    eventually,
    explore,
    process,
    prove,
    receive,
    refines,
    require,
    sometimes,
    var,
)
from dscheck.checker.rules.audits import dict_order, repeated_orders
from dscheck.checker.search import ordered_search

SECOND_SEARCH = "the search with ordered keys"


@pytest.fixture(autouse=True)
def has_no_sample(monkeypatch):
    monkeypatch.setattr(dict_order, "_FOR_SMALL_SEARCH", dict_order.Effort(0, 0))


class Line(Model):
    waiting: dict = var({})

    @action
    def join(self, client: range(2)):
        self.waiting[client] = 1

    def is_swapped(self):
        return list(self.waiting) == [1, 0]


class NeverSwapped(Line):
    @always
    def is_sorted(self):
        return not self.is_swapped()


class SortedAtLast(Line):
    @eventually
    def is_sorted(self):
        return len(self.waiting) == 2 and not self.is_swapped()


class Flag(Model):
    is_set: bool = var(False)

    @action
    def clear(self):
        self.is_set = False


class Refining(Line):
    @refines(lambda _: Flag())
    def as_flag(self, flag):
        flag.is_set = self.is_swapped()


class Serving(Line):
    has_failed: bool = var(False)

    @process
    def serve(self):
        seen = dict(self.waiting)
        yield
        self.has_failed = list(seen) == [1, 0]

    @always
    def never_fails(self):
        return not self.has_failed


class Harmless(Line):
    @always
    def has_two_if_swapped(self):
        return not self.is_swapped() or len(self.waiting) == 2


def test_a_violation_outside_the_sample_is_found():
    assert explore(NeverSwapped()).verdict is Verdict.VIOLATED


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("model", [NeverSwapped, SortedAtLast, Refining, Serving])
@pytest.mark.parametrize("options", [{}, {"engine": "symbolic"}, {"engine": "auto"}, {"walks": 100}])
def test_each_kind_of_search_finds_it(model, options):
    assert explore(model(), workers=1, **options).verdict is Verdict.VIOLATED


@pytest.mark.slow
@pytest.mark.parametrize("search", [3, 100])
def test_a_proof_does_not_rest_on_the_sample(search, monkeypatch):
    monkeypatch.setattr(dict_order, "_FOR_EVIDENCE", dict_order.Effort(0, 100))
    assert prove(NeverSwapped(), search=search).verdict is Verdict.VIOLATED
    proof = prove(Harmless(), search=search)
    assert (proof.verdict, proof.account.left_out) == (Verdict.HOLDS, ())


@pytest.mark.slow
def test_a_goal_that_needs_another_order_is_reached():
    class Goal(Line):
        @sometimes
        def swaps(self):
            return self.is_swapped()

    assert explore(Goal()).verdict is Verdict.HOLDS


@pytest.mark.slow
def test_a_correct_model_keeps_its_counts_and_its_checkpoint(tmp_path):
    for _ in range(2):
        result = explore(Harmless(), checkpoint=tmp_path)
        assert (result.verdict, result.states, result.account.left_out) == (Verdict.HOLDS, 4, ())
        assert SECOND_SEARCH in result.audit_seconds


@pytest.mark.slow
def test_a_second_search_that_reaches_its_limit_is_reported(monkeypatch):
    monkeypatch.setattr(ordered_search, "limit_states", lambda _: 2)
    with monkeypatch.context() as patch:
        patch.setitem(dict_order._BY_MODE, "strict", dict_order.Effort(1, 1))
        assert [doubt.name for doubt in explore(Harmless()).account.doubts] == ["key-order:Harmless.waiting"]
    # A strict audit then tries the orders that it had left to the second search.
    monkeypatch.setattr(repeated_orders, "_FEW_ORDERS", 1)
    assert explore(Harmless(), strict=True).verdict is Verdict.HOLDS


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arrivals", "verdict"), [("abcdefghi", Verdict.VIOLATED), ("abcdegfhi", Verdict.HOLDS)]
)
def test_a_counterexample_with_many_keys_is_replayed_in_its_real_order(arrivals, verdict):
    class Wide(Model):
        held: dict = var({})

        @action
        def admit(self):
            require(len(self.held) < 9)
            self.held[arrivals[len(self.held)]] = 1

        @always
        def has_rare_order(self):
            return len(self.held) < 9 or "".join(self.held) == "abcdegfhi"

    result = explore(Wide())
    assert (result.verdict, result.states, result.account.left_out) == (verdict, 10, ())


class Sync(Message):
    entries: dict


class Sender(Node):
    pass


class Resending(Line):
    network = "set"

    def setup(self):
        self.make(Sender, 1, "s")

    @action
    def sync(self, s: Sender):
        s.send(s, Sync(entries=dict(self.waiting)))
        require(len(self.waiting) == 2)  # so some messages are in no state
        self.waiting.clear()

    @receive
    def on_sync(self, s: Sender, m: Sync):
        json.dumps(m.entries)

    @always
    def equal_messages_are_one(self):
        return len(self.in_flight(Sync)) <= 1


class Touching(Line):
    is_done: bool = var(False)

    @action
    def touch(self):
        client = choose(sorted(self.waiting, key=self.waiting.get))
        self.waiting[client] = self.waiting.pop(client)
        self.is_done = self.is_done or choose((False, True))

    @eventually
    def finishes(self):
        return self.is_done


@pytest.mark.slow
@pytest.mark.parametrize("model", [Resending, Touching])
def test_distinguishing_equal_dicts_adds_no_violation(model):
    assert explore(model()).verdict is Verdict.HOLDS


@pytest.mark.slow
def test_the_long_audit_follows_if_the_second_search_fails(monkeypatch):
    assert SECOND_SEARCH in explore(Harmless(), strict=True).audit_seconds
    monkeypatch.setattr(ordered_search, "limit_states", lambda _: 1)
    result = explore(Harmless())
    assert (result.verdict, result.account.left_out) == (Verdict.HOLDS, ())
