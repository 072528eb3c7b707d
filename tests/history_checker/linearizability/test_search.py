"""The general search against brute force, on all small histories."""

from __future__ import annotations

from random import Random
from typing import Any

import pytest

from dscheck.common.limits import Limits
from dscheck.common.verdict import Verdict
from dscheck.consistency.linearizability.check import check
from dscheck.consistency.linearizability.search import HistorySearch
from dscheck.consistency.linearizability.transition_table import TransitionTable
from dscheck.histories.history import INFO, NEVER, OK
from dscheck.specifications.catalogue import SPECIFICATIONS, by_name
from dscheck.specifications.specification import REFUSED, Call, Specification
from history_checker.brute.orders import is_linearizable, is_sequentially_consistent
from history_checker.linearizability.menus import MENUS, OPTIONS
from history_checker.linearizability.small import (
    build_history,
    enumerate_concurrent,
    enumerate_sequential,
    generate_history,
    with_info,
)
from support.sampling import scale_count, subsample

LIMITS = Limits()


def test_every_specification_has_a_menu() -> None:
    assert MENUS.keys() == SPECIFICATIONS.keys()


@pytest.mark.slow
@pytest.mark.sampled(ci=14)
@pytest.mark.parametrize("name", MENUS)
def test_linearizability_agrees_with_brute_force(name: str) -> None:
    spec = by_name(name, **OPTIONS.get(name, {}))
    table = TransitionTable(spec)
    counts = {True: 0, False: 0}
    for history in subsample(enumerate_concurrent(with_info(MENUS[name]), 3)):
        expected = is_linearizable(history, spec)
        violations = HistorySearch.prepare(history, table).linearize(LIMITS).violated
        assert (not violations) is expected, list_operations(history)
        counts[expected] += 1
    assert min(counts.values()) > scale_count(100)


@pytest.mark.slow
@pytest.mark.sampled(ci=14)
@pytest.mark.parametrize("name", sorted(MENUS, key=lambda name: name == "register"))  # it takes longest
def test_sequential_consistency_agrees_with_brute_force(name: str) -> None:
    spec = by_name(name, **OPTIONS.get(name, {}))
    table = TransitionTable(spec)
    counts = {True: 0, False: 0}
    for history in subsample(
        enumerate_sequential(with_info(MENUS[name]), 4 if name in ("register", "mutex") else 3)
    ):
        expected = is_sequentially_consistent(history, spec)
        result = HistorySearch.prepare(history, table).find_sequential_order(LIMITS)
        assert result.possible is expected, list_operations(history)
        counts[expected] += 1
    assert min(counts.values()) > scale_count(100)


def list_operations(history):  # type: ignore[no-untyped-def]
    return list(map(history.operation, range(len(history))))


TEXTS = ["", "a", "b", "ab", "ba", "abb"]


@pytest.mark.slow
def test_merging_unread_strings_agrees_with_brute_force() -> None:
    choices = [("get", None, text) for text in TEXTS]
    choices += [(function, letter, None) for function in ("put", "append") for letter in "ab"]
    random, spec = Random(5), by_name("kv")
    for _ in range(scale_count(3000)):
        history = generate_history(with_info([*choices, *choices[-2:]]), random.randint(4, 7), random)
        [result] = check(history, spec)
        assert (result.verdict is Verdict.HOLDS) is is_linearizable(history, spec), history


@pytest.mark.slow
def test_many_concurrent_appends_are_checked_quickly() -> None:
    """There are 16! orders, one of which was read."""
    letters = "abcdefghijklmnop"
    calls = [*(("append", letter, None, OK) for letter in letters), ("get", None, letters[::-1], OK)]
    history = build_history(calls, [*range(16), 40], [*range(16, 32), 41], range(17))
    [result] = check(history, by_name("kv"))
    assert result.verdict is Verdict.HOLDS


class Notes(Specification):
    """Every order of the notes is a different state."""

    name = "notes"
    functions = ("note", "last")
    pure = ("last",)

    def initial(self) -> tuple[int, ...]:
        return ()

    def step(self, state: Any, call: Call) -> Any:
        if call.function == "note":
            return (*state, call.argument)
        return state if state[-1:] == (call.result,) else REFUSED


def test_stops_at_the_first_violated_key() -> None:
    """The search of the other key would never finish."""
    wrong = [("note", 1, None, OK), ("last", None, 2, OK)]
    hard = [("note", number, None, OK) for number in range(30)]
    hard += [("last", None, 3, OK), ("last", None, 4, OK)]
    invoked, returned = [0, 2, *range(10, 40), 80, 82], [1, 3, *range(40, 70), 81, 83]
    history = build_history([*wrong, *hard], invoked, returned, range(len(invoked)), [0, 0, *[1] * len(hard)])
    [result] = check(history, Notes())
    assert result.verdict is Verdict.VIOLATED
    assert "1 key undecided" in result.covered


@pytest.mark.parametrize("name", ["lock", "owned-lock", "reentrant-lock"])
def test_an_acquire_that_timed_out_may_go_before_one_without_a_token(name: str) -> None:
    calls = [
        ("release", 1, None, OK),
        ("acquire", None, None, INFO),
        ("acquire", None, None, OK),
        ("release", None, None, OK),
        ("acquire", None, 2, OK),
    ]
    history = build_history(calls, [0, 1, 2, 5, 7], [4, NEVER, 3, 6, 8], [0] * 5)
    assert is_linearizable(history, by_name(name))
    assert check(history, by_name(name))[0].verdict is Verdict.HOLDS
