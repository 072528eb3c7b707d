"""Self-consistency: implied levels hold, measured bounds are right, and witnesses suffice.

These run on every 37th small history (all would take minutes), and on random larger ones.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from itertools import islice, product

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from dscheck import Verdict
from dscheck.consistency.definitions.session_levels import LEVELS
from dscheck.consistency.levels import list_implied
from dscheck.consistency.linearizability.check import check as check_order
from dscheck.consistency.sessions.registers.check import check
from dscheck.consistency.sessions.registers.uncertain_reads import PossibleWorlds
from dscheck.histories.building import Builder
from dscheck.histories.history import FAIL, INFO, OK, History
from history_checker.sessions.generators import sessions, transactions
from support.sampling import scale_count, subsample

CHECKED_LEVELS = (
    *(name for name in LEVELS[:11] if name not in ("bounded-staleness", "eventual")),
    *(f"bounded-staleness:{bound}" for bound in ("k=1", "k=2", "k=3", "t=0ns", "t=2ns", "k=2,t=2ns")),
    "cosmos-strong",
    "cosmos-session",
    "cosmos-consistent-prefix",
)
SAMPLING_STEP = 37
ORDERS = ("linearizable", "sequentially-consistent")
TIMES = {
    "one after the other": ((0, 1), (2, 3), (4, 5)),
    "touching": ((0, 2), (2, 4), (4, 6)),
    "at once": ((0, 2), (1, 4), (4, 5)),
}
PROCESS_ASSIGNMENTS = ((0, 0, 0), (0, 0, 1), (0, 1, 0), (0, 1, 1), (0, 1, 2))


def all_small_histories(times: tuple[tuple[int, int], ...]) -> Iterator[History]:
    """Yield histories of three reads, writes and compare-and-sets of one key; capitals are indeterminate."""
    for kinds, processes in product(product("rwcWC", repeat=3), PROCESS_ASSIGNMENTS):
        if len({*kinds} & {*"rcC"}) == 0:
            continue
        values = [None, *(index for index, kind in enumerate(kinds, 1) if kind != "r")]
        choices = [
            (values if kind == "r" else [old for old in values if old != index] if kind in "cC" else [None])
            for index, kind in enumerate(kinds, 1)
        ]
        for seen in product(*choices):
            if has_overlapping_process(processes, times):
                continue
            yield build_history(kinds, processes, seen, times)


def has_overlapping_process(processes: tuple[int, ...], times: tuple[tuple[int, int], ...]) -> bool:
    pairs = [(0, 1), (1, 2), (0, 2)]
    return any(processes[a] == processes[b] and times[a][1] > times[b][0] for a, b in pairs)


def build_history(
    kinds: tuple[str, ...],
    processes: tuple[int, ...],
    seen: tuple[object, ...],
    times: tuple[tuple[int, int], ...],
) -> History:
    builder = Builder()
    for index, (kind, process, value, (start, end)) in enumerate(
        zip(kinds, processes, seen, times, strict=True), 1
    ):
        function = {"r": "read", "w": "write", "c": "cas"}[kind.lower()]
        argument = {"r": None, "w": index, "c": (value, index)}[kind.lower()]
        number = builder.invoke(process, function, argument, key="x", at=start)
        outcome = INFO if kind.isupper() else OK
        result = value if kind == "r" else True if kind == "c" else None
        builder.respond(number, result, outcome=outcome, at=end)
    return builder.build()


def assert_implications_hold(history: History) -> None:
    operations = [history.operation(row) for row in range(len(history))]
    results = check(history, CHECKED_LEVELS)
    if history.micro is None:
        results += [result for name in ORDERS for result in check_order(history, level=name)]
    verdicts = {result.level: result.verdict for result in results}
    has_ambiguous_reads = PossibleWorlds.from_history(history).has_ambiguous_reads
    for strong, verdict in verdicts.items():
        weaker = list_implied(strong) & verdicts.keys()
        if "bounded-staleness:k=1" in weaker:
            weaker |= {name for name in verdicts if name.startswith("bounded-staleness")}
        for weak in weaker if history.micro is None else weaker - {"bounded-staleness:t=0ns"}:
            if verdict is Verdict.HOLDS and verdicts[weak] is Verdict.UNDECIDED and strong in ORDERS:
                # only a repeated value or a failed comparison can leave a session level undecided
                assert has_ambiguous_reads, (strong, weak, operations)
            elif verdict is Verdict.HOLDS:
                assert verdicts[weak] is Verdict.HOLDS, (strong, weak, operations)
            elif verdict is Verdict.UNDECIDED:
                assert verdicts[weak] is not Verdict.VIOLATED, (strong, weak, operations)


def assert_measured_bounds_are_right(history: History) -> None:
    """Assert that the measured upper bound holds, and that anything below the lower bound is violated."""
    operations = [history.operation(row) for row in range(len(history))]
    result = check(history, ["bounded-staleness"])[0]
    for name, unit, minimum in (("k", "", 1), ("t", "ns", 0)):
        least, enough = result.measures.get(f"least_{name}"), result.measures.get(f"enough_{name}")
        if enough is not None:
            assert least <= enough, operations
            level = f"bounded-staleness:{name}={enough}{unit}"
            assert check(history, [level])[0].verdict is Verdict.HOLDS, (level, operations)
        if least is not None and least > minimum:
            level = f"bounded-staleness:{name}={least - 1}{unit}"
            assert check(history, [level])[0].verdict is Verdict.VIOLATED, (level, operations)


def assert_witnesses_suffice(history: History) -> None:
    """Assert that each witness violates the level on its own, unless it states that the proof needs more."""
    for level_result in check(history, CHECKED_LEVELS):
        for anomaly in () if level_result.implied_by else level_result.anomalies:
            if any("the proof " in text for text in anomaly.witness.details):
                continue
            in_witness = np.isin(np.arange(len(history)), anomaly.witness.operations)
            reduced = replace(
                history, outcome=np.where(in_witness, history.outcome, np.uint8(FAIL)).astype(np.uint8)
            )
            operations = [history.operation(row) for row in range(len(history))]
            result = check(reduced, [level_result.level])[0]
            assert result.verdict is Verdict.VIOLATED, (level_result.level, anomaly, result, operations)


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("name", TIMES)
def test_small_histories_are_self_consistent(name: str) -> None:
    for history in subsample(islice(all_small_histories(TIMES[name]), 0, None, SAMPLING_STEP)):
        assert_implications_hold(history)
        assert_measured_bounds_are_right(history)
        assert_witnesses_suffice(history)


def test_read_of_a_value_that_two_later_writes_may_have_written() -> None:
    builder = Builder()
    builder.respond(builder.invoke(0, "read", key="x"), 1)
    for process in (1, 0):
        builder.respond(builder.invoke(process, "write", 1, key="x"), outcome=INFO)
    builder.respond(builder.invoke(1, "read", key="x"), None)
    assert_implications_hold(builder.build())


ANY = st.one_of(
    sessions(max_operations=8, processes=3, infos=True, cas=True),
    sessions(max_operations=7, keys="xy", touching=True, infos=True, cas=True),
    sessions(max_operations=7, keys="x", timed=True, infos=True, cas=True, duplicates=True),
    sessions(max_operations=6, timed=True, infos=True, cas=True, garbage=True),
)


@settings(max_examples=scale_count(80))
@given(ANY)
def test_larger_histories_are_self_consistent(history: History) -> None:
    assert_implications_hold(history)
    assert_measured_bounds_are_right(history)


@settings(max_examples=scale_count(60))
@given(
    st.one_of(
        sessions(max_operations=10, processes=3),
        sessions(max_operations=10, keys="xy", touching=True, cas=True),
    )
)
def test_witnesses_of_larger_histories_suffice(history: History) -> None:
    assert_witnesses_suffice(history)


@settings(max_examples=scale_count(60))
@given(transactions())
def test_implications_hold_for_transactions(history: History) -> None:
    assert_implications_hold(history)
