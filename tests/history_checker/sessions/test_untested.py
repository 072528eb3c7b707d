"""A level is "not tested" only if it holds whichever earlier writes the reads return."""

from __future__ import annotations

from itertools import combinations, permutations, product
from random import Random

import pytest

from dscheck import Verdict, verify
from support.sampling import scale_count

LEVELS = [
    "read-your-writes",
    "monotonic-reads",
    "monotonic-writes",
    "writes-follow-reads",
    "pram",
    "causal-consistency",
    "causal-convergence",
    "causal-memory",
    "consistent-prefix",
]


def list_results(calls, index, datatype):
    written = [
        row + 1
        for row, (_, is_read, key) in enumerate(calls[:index])
        if not is_read and key == calls[index][2]
    ]
    if datatype == "register":
        return [None, *written]
    select = combinations if datatype == "set" else permutations
    return [list(subset) for size in range(len(written) + 1) for subset in select(written, size)]


def have_opposite_orders(results):
    """Such lists violate every level that needs an order of the writes, whatever the sessions did."""
    pairs = {pair for result in results if isinstance(result, list) for pair in combinations(result, 2)}
    return any(pair[::-1] in pairs for pair in pairs)


def check(calls, results, datatype):
    write = {"register": "write", "set": "add", "append-list": "append"}[datatype]
    operations = [
        {"process": process, "key": key, "call": 2 * row, "return": 2 * row + 1}
        | ({"f": "read", "result": results[row]} if is_read else {"f": write, "argument": row + 1})
        for row, (process, is_read, key) in enumerate(calls)
    ]
    return verify(operations, model=datatype, consistency=LEVELS).level_results


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("datatype", ["register", "set", "append-list"])
def test_no_results_violate_a_level_that_is_not_tested(datatype):
    random, untested_levels = Random(datatype), set()
    for _ in range(scale_count(300)):
        calls = [
            (random.choice("abc"), random.random() < 0.5, random.choice("xxy"))
            for _ in range(random.randint(2, 5))
        ]
        choices = [list_results(calls, row, datatype) if one[1] else [None] for row, one in enumerate(calls)]
        possible = (chosen for chosen in product(*choices) if not have_opposite_orders(chosen))
        results = [result for chosen in possible for result in check(calls, chosen, datatype)]
        untested = {result.level for result in results if result.vacuous}
        assert not untested & {result.level for result in results if result.verdict is Verdict.VIOLATED}, (
            calls
        )
        untested_levels |= untested
    assert untested_levels == set(LEVELS)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("bound", "is_tested"), [("k=2", True), ("k=3", False), ("t=4ns", True), ("t=5ns", False)]
)
def test_a_bound_is_tested_only_if_a_read_could_have_exceeded_it(bound, is_tested):
    history = [("a", "write", 1, None, 0, 1), ("a", "write", 2, None, 2, 3), ("b", "read", None, 2, 4, 5)]
    assert bool(verify(history, consistency=[f"bounded-staleness:{bound}"])) is is_tested


@pytest.mark.slow
def test_the_end_of_a_long_history_can_test_a_level():
    history = [*(("a", "write", value, None) for value in range(2100)), ("a", "read", None, 2099)]
    assert verify(history, consistency=["read-your-writes"])


def test_lists_in_opposite_orders_are_not_blamed_on_a_session():
    history = [
        ("a", "append", 1),
        ("b", "append", 2),
        ("c", "read", None, [1, 2]),
        ("d", "read", None, [2, 1]),
    ]
    assert "contradictory orders" in str(verify(history, consistency=["writes-follow-reads"]))
