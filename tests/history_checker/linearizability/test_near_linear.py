"""The near-linear checks against brute force, on all small histories and on random ones."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from itertools import permutations
from random import Random

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from dscheck.common.verdict import Verdict
from dscheck.consistency.linearizability.near_linear.dispatch import check_keys, list_supported
from dscheck.consistency.type_interface.algorithm import KeyResult
from dscheck.histories.building import Builder
from dscheck.histories.history import INFO, NEVER, OK, History
from dscheck.histories.values import NIL
from dscheck.specifications.catalogue import by_name
from history_checker.brute.orders import is_linearizable
from history_checker.linearizability.small import enumerate_concurrent, generate_history, with_info
from history_checker.linearizability.unique import MENUS, mutate, select_rows, simulate
from support.sampling import scale_count, subsample


def get_datatype(case: str) -> str:
    return "set" if case == "growing-set" else case


def check_single_key(history: History, datatype: str) -> KeyResult:
    (result,) = check_keys(history, get_datatype(datatype))
    return result


def assert_matches_oracle(history: History, datatype: str, *, least_first: bool = False) -> Verdict | None:
    """Assert that the verdict is correct or not applicable, and return it."""
    options = {"largest_first": False} if least_first else {}
    spec = by_name(get_datatype(datatype), **options)
    ordered = replace(history, hints={**history.hints, "order": "min"}) if least_first else history
    (result,) = check_keys(ordered, get_datatype(datatype))
    if result.verdict is not None:
        expected = Verdict.HOLDS if is_linearizable(history, spec) else Verdict.VIOLATED
        assert result.verdict is expected, list(map(history.operation, range(len(history))))
    return result.verdict


def test_every_data_type_is_tested() -> None:
    assert {*map(get_datatype, MENUS), "counter"} == set(list_supported())  # see test_counters.py


@pytest.mark.slow
@pytest.mark.sampled(ci=10)
@pytest.mark.parametrize("datatype", MENUS)
def test_agrees_with_brute_force_on_all_small_histories(datatype: str) -> None:
    counts: dict[Verdict | None, int] = {Verdict.HOLDS: 0, Verdict.VIOLATED: 0, None: 0}
    for history in subsample(enumerate_concurrent(with_info(MENUS[datatype]), 3)):
        counts[assert_matches_oracle(history, datatype)] += 1
    assert counts[Verdict.HOLDS] > scale_count(100)
    assert counts[Verdict.VIOLATED] > scale_count(100)
    assert counts[None] < sum(counts.values()) * 0.7


@pytest.mark.slow
def test_log_consumers_agree_with_brute_force() -> None:
    menu = [
        *(("send", value, offset) for offset, value in ((0, 1), (2, 2), (5, 3), (None, 4))),
        *(("poll", None, records) for records in (((0, 1),), ((2, 2),), ((0, 1), (2, 2)), ((2, 2), (5, 3)))),
        *(("poll", None, records) for records in (((3, 4),), ((5, 3),), ((2, 2), (3, 4)), ())),
        ("assign", None, None),
    ]
    random, counts = Random(1), Counter[Verdict | None]()
    sends = [choice for choice in with_info(menu) if choice[0] == "send"]
    for _ in range(scale_count(6000)):
        chosen = [*random.sample(sends, 4), *with_info(menu[4:])]
        counts[assert_matches_oracle(generate_history(chosen, random.randint(3, 8), random), "log")] += 1
    assert min(counts[verdict] for verdict in (Verdict.HOLDS, Verdict.VIOLATED, None)) > scale_count(50), (
        counts
    )


@pytest.mark.slow
def test_a_min_priority_queue_agrees_with_brute_force() -> None:
    for history in subsample(enumerate_concurrent([(*choice, OK) for choice in MENUS["priority-queue"]], 3)):
        assert_matches_oracle(history, "priority-queue", least_first=True)


@pytest.mark.sampled(18, ci=3)
@pytest.mark.parametrize("datatype", MENUS)
@settings(max_examples=scale_count(400))
@given(seed=st.integers(0, 10**9), count=st.integers(4, 9), pending=st.sampled_from([0.0, 0.2]))
def test_agrees_with_brute_force_on_simulated_and_mutated_histories(
    datatype: str, seed: int, count: int, pending: float
) -> None:
    history = simulate(datatype, count, seed, pending=pending)
    assert check_single_key(history, datatype).verdict is not Verdict.VIOLATED
    assert_matches_oracle(history, datatype)
    assert_matches_oracle(mutate(history, seed), datatype)


@pytest.mark.sampled(6)
@pytest.mark.parametrize(
    "datatype", [name for name in MENUS if name not in ("set", "mutex", "growing-set", "log", "payments")]
)
def test_a_minimal_witness_is_a_violation_by_itself(datatype: str) -> None:
    spec = by_name(datatype)
    minimal = 0
    for seed in range(scale_count(150)):
        history = mutate(simulate(datatype, 30, seed, pending=0.1), seed)
        result = check_single_key(history, datatype)
        if result.witness is None or not result.witness.minimal:
            continue
        rows = list(result.witness.operations)
        if len(rows) <= 10:
            assert not is_linearizable(select_rows(history, rows), spec), rows
            minimal += 1
    assert minimal > scale_count(20)


@pytest.mark.slow
@pytest.mark.sampled(ci=5)
@pytest.mark.parametrize("datatype", MENUS)
@pytest.mark.parametrize("clients", [3, 30])
def test_long_histories_hold_and_mutations_are_caught(datatype: str, clients: int) -> None:
    history = simulate(datatype, 500 if datatype == "growing-set" else 3_000, clients, clients=clients)
    unequal = datatype == "cas-register"
    assert check_single_key(history, datatype).verdict is (None if unequal else Verdict.HOLDS)
    caught = [check_single_key(mutate(history, seed), datatype).verdict for seed in range(20)]
    assert caught.count(Verdict.VIOLATED) >= (1 if datatype in ("mutex", "set", "growing-set") else 8)


@pytest.mark.parametrize("datatype", MENUS)
def test_the_history_is_violated_at_the_reported_position(datatype: str) -> None:
    """It is the first such position, except for collections, where pending removals obscure it."""
    spec = by_name(get_datatype(datatype))
    for seed in range(scale_count(60)):
        history = mutate(simulate(datatype, 8, seed), seed)
        result = check_single_key(history, datatype)
        if result.position is not None:
            if datatype in ("register", "kv", "cas-register", "set", "growing-set", "mutex"):
                assert is_linearizable(truncate(history, result.position - 1), spec)
            assert not is_linearizable(truncate(history, result.position), spec)


@pytest.mark.sampled(5)
@pytest.mark.parametrize("order", list(permutations("abc")), ids="".join)
def test_a_slow_dequeue_does_not_hide_the_order_of_two_others(order: tuple[str, ...]) -> None:
    slow, first, second = order
    builder = Builder()
    for element in "abc":
        builder.respond(builder.invoke(0, "enqueue", element))
    pending = builder.invoke(1, "dequeue")
    for element in (first, second):
        builder.respond(builder.invoke(2, "dequeue"), element)
    builder.respond(pending, slow)
    expected = Verdict.HOLDS if first < second else Verdict.VIOLATED
    assert assert_matches_oracle(builder.build(), "queue") is expected


def truncate(history: History, position: int) -> History:
    """Return the history as of a position: operations that complete later are indeterminate."""
    later = history.returned > position
    outcome, result, returned = history.outcome.copy(), history.result.copy(), history.returned.copy()
    outcome[later], result[later], returned[later] = INFO, NIL, NEVER
    seen = replace(history, outcome=outcome, result=result, returned=returned)
    return select_rows(seen, [row for row in range(len(history)) if history.invoked[row] <= position])
