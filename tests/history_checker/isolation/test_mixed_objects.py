"""Transactions over several kinds of objects, against the serial and the single-kind oracle."""

from __future__ import annotations

from dataclasses import replace
from itertools import combinations, permutations
from random import Random
from typing import Any

import numpy as np
import pytest

from dscheck.common.errors import DscheckError
from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions.isolation_levels import canonicalize
from dscheck.consistency.isolation.check import check
from dscheck.consistency.verify import verify
from dscheck.histories.building import Builder, Micro
from dscheck.histories.history import FAIL, INCREMENT, INFO, OK, History, MicroOperations
from history_checker.brute.isolation import build_base_order, find_satisfied_levels
from history_checker.isolation.edge_cases import KINDS, generate_edge_case_history
from history_checker.isolation.generators import interleave
from support.sampling import scale_count

SERIAL = {
    "": "serializable",
    "strong-session-": "strong-session-serializable",
    "strong-": "strict-serializable",
}
CHANGES = {"x": ("w", "delete"), "l": ("append",), "s": ("add",), "n": ("inc",), "b": ("w", "inc", "delete")}
"""The write operations that each key supports."""


def execute(state: dict[str, Any], micro: Micro, default: Any = None) -> Any:
    """Apply a micro-operation to the state, and return the value that it reads, or else `default`."""
    kind, key, value = micro
    match kind:
        case "w":
            state[str(key)] = value
        case "delete":
            state.pop(str(key), None)
        case "inc":
            state[str(key)] = state.get(str(key), 0) + value
        case "append":
            state[str(key)] = (*state.get(str(key), ()), value)
        case "add":
            state[str(key)] = state.get(str(key), frozenset()) | {value}
        case "scan":
            return dict(state)
    return state.get(str(key)) if kind == "r" else default


def generate_mixed_history(rng: Random) -> History:
    """Generate serial transactions, some of which see an older state, abort or are indeterminate."""
    states: list[dict[str, Any]] = [{}]
    micros, outcomes = [], []
    for number in range(rng.randint(2, 4)):
        state = dict(rng.choice(states) if rng.random() < 0.3 else states[-1])
        micro: list[Micro] = []
        for _ in range(rng.randint(1, 3)):
            key = rng.choice("xlsnb")
            kind = rng.choice(["r", "r", "scan", *CHANGES[key] * 2])
            value = None if kind in ("r", "scan", "delete") else number + 1
            request: Micro = (kind, "*" if kind == "scan" else key, value)
            micro.append((*request[:2], execute(state, request, value)))
        micros.append(micro)
        outcomes.append(rng.choices([OK, INFO, FAIL], [8, 1, 1])[0])
        states.append(state)
    sessions = [rng.randrange(3) for _ in micros]
    return interleave(rng, sessions, micros, outcomes)


def find_serializable_variants(history: History) -> set[str]:
    """Return the variants of serializability that hold, by trying every order and set of commits."""
    rows = {outcome: np.flatnonzero(history.outcome == outcome).tolist() for outcome in (OK, INFO)}
    levels = set()
    for count in range(len(rows[INFO]) + 1):
        for extra in combinations(rows[INFO], count):
            for order in permutations([*rows[OK], *extra]):
                state: dict[str, Any] = {}
                fits = all(
                    execute(state, micro, micro[2]) == micro[2] or history.outcome[row] == INFO
                    for row in order
                    for micro in history.operation(row).micro
                )
                for variant, level in SERIAL.items() if fits else ():
                    if all(
                        order.index(a) < order.index(b)
                        for a, b in build_base_order(history, list(order), variant)
                    ):
                        levels.add(level)
    return levels


def test_serializability_matches_the_oracle() -> None:
    holding = 0
    for seed in range(scale_count(120)):
        history = generate_mixed_history(Random(seed))
        expected = find_serializable_variants(history)
        context = (seed, [history.operation(row) for row in range(len(history))])
        for result in check(history, list(SERIAL.values())):
            verdict = Verdict.HOLDS if result.level in expected else Verdict.VIOLATED
            assert result.verdict is verdict, (result.level, context)
            holding += verdict is Verdict.HOLDS
    assert scale_count(100) < holding < scale_count(350)


def add_unread_counter(history: History) -> History:
    """Make every transaction also add 0 to a counter that is never read."""
    micro = history.micro
    assert micro is not None
    outcomes = micro.offsets[1:]
    columns = (
        np.insert(column, outcomes, extra).astype(column.dtype)
        for column, extra in (
            (micro.kind, INCREMENT),
            (micro.key, history.values.code("counted")),
            (micro.value, history.values.code(0)),
        )
    )
    offsets = micro.offsets + np.arange(len(micro.offsets))
    return replace(history, micro=MicroOperations(offsets, *columns))


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("kind", KINDS)
def test_unread_counter_changes_no_verdict(kind: str) -> None:
    violations = 0
    for seed in range(60):
        history = generate_edge_case_history(Random(seed), kind)
        expected = {canonicalize(name) for name in find_satisfied_levels(history)}
        results = check(add_unread_counter(history))
        context = (seed, history.hints, [history.operation(row) for row in range(len(history))])
        for result in results:
            if result.verdict is not Verdict.UNDECIDED:
                assert (result.verdict is Verdict.HOLDS) is (result.level in expected), (result, context)
            violations += result.verdict is Verdict.VIOLATED
    assert violations > 60


def build_sequential(*transactions: list[Micro]) -> History:
    builder = Builder()
    for micro in transactions:
        builder.respond(builder.invoke(0, "txn", micro=micro))
    return builder.build()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("before", "right", "wrong"),
    [
        ([("w", "x", 1), ("delete", "x", None)], ("r", "x", None), ("r", "x", 1)),
        ([("inc", "x", 1), ("inc", "x", 2)], ("r", "x", 3), ("r", "x", 2)),
        ([("append", "x", 1)], ("scan", "*", {"x": (1,)}), ("scan", "*", {})),
        ([("w", "x", 1), ("append", "y", 2)], ("r", "y", (2,)), ("r", "y", ())),
        ([("w", "x", 1), ("add", "y", 2)], ("r", "y", (2,)), ("r", "y", None)),
        ([("add", "y", 2), ("delete", "y", None)], ("r", "y", None), ("r", "y", (2,))),
    ],
)
def test_checks_every_kind_of_micro_operation(before: list[Micro], right: Micro, wrong: Micro) -> None:
    for read, verdict in ((right, Verdict.HOLDS), (wrong, Verdict.VIOLATED)):
        history = build_sequential(*([micro] for micro in before), [read])
        assert verify(history).verdict is verdict
        assert verify(history, consistency=["linearizable"]).verdict is verdict


def test_unknown_predicate_leaves_the_level_undecided() -> None:
    history = build_sequential([("append", "x", 1)], [("scan", "x > 0", {"x": (1,)})])
    assert verify(history).verdict is Verdict.UNDECIDED
    with pytest.raises(DscheckError, match="the keys that match 'x > 0' are unknown"):
        verify(history, consistency=["linearizable"])


def test_a_missing_serial_order_is_explained_with_the_clients_names() -> None:
    history = [
        {"process": "ann", "txn": [["append", "log", 1], ["w", "x", 1]], "call": 1, "return": 4},
        {"process": "bob", "txn": [["r", "log", [1]], ["r", "x", None]], "call": 2, "return": 3},
    ]
    report = " ".join(str(verify(history, consistency=["serializable"])).split())
    assert "no serial order of these transactions" in report
    assert "cannot be extended by bob's" in report
    assert "process 1" not in report
