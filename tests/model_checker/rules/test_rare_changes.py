"""A change outside the state that only one call makes is refused, or listed as an assumption."""

import threading
from contextvars import ContextVar
from functools import lru_cache

import pytest

from dscheck import Model, action, always, explore, require, var
from dscheck.checker.rules.audits import hidden_state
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
    tokens = 1


@pytest.mark.parametrize("size", [None, 8])
@pytest.mark.parametrize(("cls", "is_mutable"), [(Limiter, True), (dict, True), (tuple, False)])
def test_a_mutable_object_in_a_cache_is_an_assumption(cls, is_mutable, size):
    get = lru_cache(size)(lambda: cls())
    assumptions = search(lambda _: get() is not None).account.assumptions
    assert any("cached results" in text for text in assumptions) == is_mutable
