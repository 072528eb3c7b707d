"""Larger simulated histories: correct objects pass, and the algorithms agree on incorrect ones."""

from __future__ import annotations

from random import Random

import pytest

from dscheck.common.limits import Limits
from dscheck.common.verdict import Verdict
from dscheck.consistency.linearizability.near_linear import dispatch
from dscheck.consistency.linearizability.search import HistorySearch
from dscheck.consistency.linearizability.transition_table import TransitionTable
from dscheck.specifications.catalogue import by_name
from history_checker.linearizability.simulated import (
    CLIENTS,
    inject_error,
    record_concurrently,
    run_sequentially,
)

LIMITS = Limits(seconds=3)


@pytest.mark.sampled(6)
@pytest.mark.parametrize("name", CLIENTS)
def test_accepts_a_correct_object(name: str) -> None:
    spec = by_name(name)
    random = Random(name)
    for size in (20, 60):
        for info in (0.0, 0.05 if size < 50 else 0.0):
            history = record_concurrently(
                run_sequentially(spec, CLIENTS[name], size, random), 4, random, info=info
            )
            search = HistorySearch.prepare(history, TransitionTable(spec))
            assert search.linearize(LIMITS).violated == []
            result = search.find_sequential_order(Limits(seconds=1))
            assert result.possible or result.stop == "time"


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("name", sorted(CLIENTS.keys() & set(dispatch.list_supported())))
def test_near_linear_algorithms_and_search_agree(name: str) -> None:
    spec = by_name(name)
    random = Random(name)
    verdicts = []
    for _ in range(120):
        calls = run_sequentially(spec, CLIENTS[name], random.randint(10, 30), random)
        history = record_concurrently(inject_error(calls, random), 4, random)
        [key_result] = dispatch.check_keys(history, name)
        searched = HistorySearch.prepare(history, TransitionTable(spec)).linearize(LIMITS)
        if key_result.verdict is None or searched.stop != "done":
            continue
        expected = Verdict.VIOLATED if searched.violated else Verdict.HOLDS
        assert key_result.verdict is expected, [history.operation(row) for row in range(len(history))]
        verdicts.append(expected)
    assert min(verdicts.count(Verdict.VIOLATED), verdicts.count(Verdict.HOLDS)) >= 3
