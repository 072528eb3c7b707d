"""A change outside the state that only one call makes is refused, or listed as an assumption."""

import itertools
import threading
from contextvars import ContextVar
from functools import lru_cache

import pytest

from dscheck import Model, action, always, choose, explore, require, var
from dscheck.checker.rules.audits import cached_results, hidden_state
from dscheck.checker.search import auditing
from dscheck.common.errors import HiddenState


@pytest.fixture(autouse=True)
def small_samples(monkeypatch):
    monkeypatch.setattr(auditing, "AUDIT_SAMPLE_SIZE", 2)
    monkeypatch.setattr(hidden_state, "_SAMPLE_AFTER_CHANGE", 2)


def search(allow, **options):
    class Service(Model):
        served: int = var(0)
        is_allowed: bool = var(True)

        @action
        def serve(self):
            require(self.served < 20)
            self.served += 1
            self.is_allowed = allow(self.served)

        @always
        def allows(self):
            return self.is_allowed

    return explore(Service(), **options)


def count_in_list():
    calls = []
    return lambda: calls.append(1) or len(calls)


def count_in_thread():
    local = threading.local()

    def count():
        local.calls = getattr(local, "calls", 0) + 1
        return local.calls

    return count


def count_in_context():
    calls = ContextVar("calls", default=0)
    return lambda: calls.set(calls.get() + 1) and calls.get()


@pytest.mark.parametrize("make_counter", [count_in_list, count_in_thread, count_in_context])
def test_a_change_outside_the_sample_is_refused(make_counter):
    count = make_counter()
    with pytest.raises(HiddenState, match=r"has changed (calls|local)"):
        search(lambda served: served != 13 or count() < 2)


def test_a_sampled_audit_of_a_log_is_an_assumption(monkeypatch):
    monkeypatch.setattr(hidden_state, "_WIDE_SAMPLE", 3)
    log = []
    assumed = ("the changes to log affect no step or property (tested on a sample)",)
    assert search(lambda served: not log.append(served)).account.assumptions == assumed
    assert search(lambda served: not log.append(served), audit="all").account.assumptions == ()


class Limiter:
    def __init__(self):
        self.calls, self.lock = [], threading.Lock()

    def count(self):
        self.calls.append(1)
        return len(self.calls)


@pytest.mark.sampled(12)
@pytest.mark.parametrize("created", ["before", "early", "by the change"])
@pytest.mark.parametrize(
    ("create", "count"),
    [
        (Limiter, Limiter.count),
        (lambda: (1, {"a": Limiter()}), lambda pair: pair[1]["a"].count()),
        (lambda: itertools.count(1), next),
        (count_in_list, lambda count: count()),
    ],
)
def test_a_change_to_a_cached_result_is_refused(create, count, created):
    get = lru_cache(lambda: create())
    if created == "before":
        get()

    def allow(served):
        if created == "early":
            get()
        return served != 13 or count(get()) < 2

    with pytest.raises(HiddenState, match="has changed the cached result"):
        search(allow)


@pytest.mark.sampled(12)
@pytest.mark.parametrize("size", [None, 8])
@pytest.mark.parametrize("typed", [False, True])
@pytest.mark.parametrize(("given", "named"), [((1,), {}), ((1, 2), {}), ((1,), {"b": 2, "c": 3})])
def test_a_flag_that_is_set_as_its_cache_is_filled_is_refused(size, typed, given, named):
    get = lru_cache(size, typed)(lambda a, b=0, *, c=0: {"sum": a + b + c})

    def allow(served):
        if served == 13:
            get(*given, **named)["is_open"] = True
        return served != 15 or "is_open" in get(*given, **named)

    with pytest.raises(HiddenState, match="has changed the cached result"):
        search(allow)


@pytest.mark.parametrize("use", [bool, pytest.param(Limiter.count, marks=pytest.mark.slow)])
def test_a_cached_result_may_be_a_constant_or_a_log(use):
    get = lru_cache(lambda _: Limiter())
    result = search(lambda served: use(get(served % 2)) > 0)
    assert (result.exit_code, result.account.assumptions) == (0, ())


@pytest.mark.parametrize("is_filled", [False, True])
def test_a_change_to_one_of_many_cached_objects_is_refused(is_filled, monkeypatch):
    monkeypatch.setattr(cached_results, "_MAX_RESULTS", 3)
    get = lru_cache(lambda _: [True])
    for served in range(21 if is_filled else 0):
        get(served)

    def allow(served):
        entry = get(served)
        is_allowed, entry[0] = entry[0], served != 17
        return is_allowed

    with pytest.raises(HiddenState, match="has changed the cached result"):
        search(allow)


@pytest.mark.slow
@pytest.mark.parametrize("direct", ["on", "off"])
def test_a_change_to_an_evicted_object_is_noticed(direct, monkeypatch):
    monkeypatch.setattr(cached_results, "_MAX_RESULTS", 3)
    get = lru_cache(4)(lambda _: [True])

    class Wide(Model):
        key: int = var(0)
        is_allowed: bool = var(True)

        @action
        def select(self):
            require(self.key == 0)
            self.key = choose(range(40))

        @action
        def serve(self):
            entry = get(self.key)
            self.is_allowed, entry[0] = entry[0], self.key != 17

        @always
        def allows(self):
            return self.is_allowed

    with pytest.raises(HiddenState, match="has changed the cached result"):
        explore(Wide(), direct=direct, compile="off")


@pytest.mark.parametrize(("cls", "is_mutable"), [(dict, True), (tuple, False)])
def test_too_many_cached_objects_are_an_assumption(cls, is_mutable, monkeypatch):
    monkeypatch.setattr(cached_results, "_MAX_RESULTS", 3)
    get = lru_cache(lambda _: cls())
    assumptions = search(lambda served: get(served) is not None).account.assumptions
    assert any("cached results" in text for text in assumptions) == is_mutable
