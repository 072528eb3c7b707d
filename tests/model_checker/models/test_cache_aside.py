"""Cache-aside: leases keep stale values out of the cache, but do not make it linearizable."""

from __future__ import annotations

from math import comb

import pytest

from dscheck import Verdict, action, explore, invoke, linearizable, require, respond
from dscheck.models.services.cache_aside import (
    CacheAside,
    CrashBeforeInvalidation,
    FillsWithoutLease,
    Reader,
    Writer,
)
from dscheck.specifications.register import Register


@pytest.mark.sampled(4)
@pytest.mark.parametrize(("writers", "states"), [(1, 22), (2, 114), (3, 552), (4, 2_446)])
def test_state_count_with_one_reader_matches_the_formula(writers: int, states: int) -> None:
    """The formula sums, over the number k of writers that have begun, the compatible local states."""

    def sum_over_started_writers(ways: list[int]) -> int:
        return sum(comb(writers, k) * way for k, way in enumerate(ways))

    ks = range(1, writers + 1)
    # each is writing or done, and one of them wrote last
    database = sum_over_started_writers([1, *(2**k * k for k in ks)])
    # A stale value can still fill the cache while the last writer is unfinished (the initial value: all
    # writers).
    valid = database + sum_over_started_writers([0, *(k + k * (k - 1) * 2 ** (k - 1) for k in ks)])
    # without a lease the reader may have any value
    late = sum_over_started_writers([1, *(2**k * k * (k + 1) for k in ks)])
    idle, missed, fetched = database + valid, 2 * database, valid + late
    assert states == idle + missed + fetched
    result = explore(CacheAside(readers=1, writers=writers))
    assert (result.verdict, result.states, result.never_enabled) == (Verdict.HOLDS, states, ())


def test_fill_without_lease_caches_a_stale_value() -> None:
    result = explore(FillsWithoutLease(readers=1, writers=1))
    assert result.trace is not None
    labels = [step.label for step in result.trace.steps]
    assert labels == ["miss(r1)", "fetch(r1)", "begin(w1)", "finish(w1)", "fill(r1)"]
    assert result.finding is not None
    values = dict(result.finding.reasons[0].values)
    assert values == {"self.cached": "'old'", "self.database": "'w1'"}


@pytest.mark.slow
def test_lost_writer_is_harmless_without_crashes() -> None:
    assert explore(CrashBeforeInvalidation(crashes=0)).verdict is Verdict.HOLDS


class MonitoredCache(CacheAside):
    """Records the clients' operations: hits, fetches and writes."""

    @action
    def hit(self, r: Reader) -> None:
        require(not r.missed and self.cached is not None)
        invoke(r, "read")
        respond(r, self.cached)

    def miss(self, r: Reader) -> None:
        super().miss(r)
        invoke(r, "read")

    def fill(self, r: Reader) -> None:
        respond(r, r.fetched)
        super().fill(r)

    def begin(self, w: Writer) -> None:
        super().begin(w)
        invoke(w, "write", w.name)

    def finish(self, w: Writer) -> None:
        super().finish(w)
        respond(w)

    @linearizable(Register("old"))
    def atomic(self) -> None:
        """Every operation takes effect at one moment between its invocation and its response."""


@pytest.mark.slow
def test_a_cache_is_not_linearizable() -> None:
    """During a write, one reader may see the new value, and a later reader the old one."""
    result = explore(MonitoredCache(writers=1))
    assert result.sentence().startswith("MonitoredCache violates atomic: not linearizable")
    assert result.trace is not None
    assert "finish(w1)" not in [step.label for step in result.trace.steps]
    assert explore(MonitoredCache(readers=1)).verdict is Verdict.HOLDS, (
        "a single reader fills the value that it saw"
    )
