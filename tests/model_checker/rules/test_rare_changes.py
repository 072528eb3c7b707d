"""A change outside the state that only one call makes is refused, or is a doubt or a row."""

import itertools
import threading
from contextvars import ContextVar
from functools import lru_cache

import pytest

from dscheck import Model, Verdict, action, always, choose, explore, require, var
from dscheck.checker.rules.audits import cached_results, hidden_state, sampled_runs
from dscheck.checker.search import auditing
from dscheck.common.errors import HiddenState
from support.doubts import name_doubts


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


def test_a_sampled_audit_of_a_log_is_a_row(monkeypatch):
    monkeypatch.setattr(hidden_state, "_WIDE_SAMPLE", 3)
    log = []
    result = search(lambda served: not log.append(served))
    assert (result.verdict, [one.name for one in result.account.left_out]) == (
        Verdict.HOLDS,
        ["sampled-changes"],
    )
    for options in ({"audit": "all"}, {"strict": True}):
        result = search(lambda served: not log.append(served), **options)
        assert (result.verdict, result.account.left_out) == (Verdict.HOLDS, ())


def test_a_changed_global_that_is_read_is_a_doubt_even_if_no_run_differs():
    count = count_in_list()
    assert name_doubts(search(lambda _: count() < 10**6, audit="all")) == ("changed-global:calls",)


def test_a_global_that_is_only_counted_or_printed_is_allowed():
    counts = {}

    def count(served):
        counts["all"] = counts.get("all", 0) + 1
        counts.setdefault(served, []).append(1)
        print(len(counts))
        return True

    assert search(count).verdict is Verdict.HOLDS


@pytest.mark.slow
@pytest.mark.parametrize("direct", ["on", "off"])
@pytest.mark.parametrize("is_pure", [True, False])
def test_a_cache_is_tested_in_all_runs(is_pure, direct, monkeypatch):
    monkeypatch.setattr(hidden_state, "_WIDE_SAMPLE", 3)
    monkeypatch.setattr(sampled_runs, "_MAX_KEPT", 2)
    cache = {}

    def allow(served):
        is_new = served not in cache
        return cache.setdefault(served, True) and (is_pure or is_new or served != 13)

    if is_pure:
        result = search(allow, direct=direct, compile="off")
        assert (result.verdict, result.account.left_out) == (Verdict.HOLDS, ())
    else:
        with pytest.raises(HiddenState, match="has changed cache"):
            search(allow, direct=direct, compile="off")


class Limiter:
    def __init__(self):
        self.calls, self.lock = [], threading.Lock()

    def count(self):
        self.calls.append(1)
        return len(self.calls)


class Log:
    def __init__(self):
        self.lines = []

    def add(self):
        self.lines.append(1)
        return 1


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


@pytest.mark.parametrize("use", [bool, pytest.param(Log.add, marks=pytest.mark.slow)])
def test_a_cached_result_may_be_a_constant_or_a_log(use):
    get = lru_cache(lambda _: Log())
    result = search(lambda served: use(get(served % 2)) > 0)
    assert (result.exit_code, result.account.left_out) == (0, ())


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
def test_too_many_cached_objects_are_a_row(cls, is_mutable, monkeypatch):
    monkeypatch.setattr(cached_results, "_MAX_RESULTS", 3)
    get = lru_cache(lambda _: cls())
    left_out = search(lambda served: get(served) is not None).account.left_out
    assert any(one.name == "sampled-cached-results" for one in left_out) == is_mutable
