"""Event positions: back-to-back operations, ties and invalid positions."""

from __future__ import annotations

from random import Random

import pytest

from dscheck.common.errors import DscheckError
from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions.object_levels import LEVELS
from dscheck.consistency.linearizability.check import check
from dscheck.consistency.linearizability.near_linear.dispatch import check_keys
from dscheck.histories.history import INFO, OK
from dscheck.specifications.catalogue import by_name
from history_checker.brute.orders import is_linearizable_in_process_order, is_sequentially_consistent
from history_checker.linearizability.builders import Timed, build_timed
from history_checker.linearizability.small import build_history
from support.sampling import scale_count


@pytest.mark.parametrize("level", LEVELS)
def test_back_to_back_operations_keep_program_order(level: str) -> None:
    history = build_timed((0, "write", 1, None, 0, 5, OK), (0, "read", None, None, 5, 9, OK))
    assert check(history, level=level)[0].verdict is Verdict.VIOLATED


@pytest.mark.slow
def test_tries_every_order_of_simultaneous_pairs() -> None:
    spec, random = by_name("cas-register"), Random(1)
    menu = [("write", 1, None), ("write", 2, None), ("read", None, 1), ("read", None, None)]
    menu.append(("cas", (1, 2), True))
    for _ in range(scale_count(400)):
        rows: list[Timed] = []
        for process in range(random.randint(1, 3)):
            now = random.randint(0, 1)
            for _ in range(random.randint(1, 3)):
                end = now + random.choice([0, 1, 1, 2])
                outcome = INFO if random.random() < 0.15 else OK
                rows.append((process, *random.choice(menu), now, end, outcome))
                now = end + random.choice([0, 0, 1])
        history = build_timed(*sorted(rows, key=lambda row: row[4]))
        expected = Verdict.HOLDS if is_linearizable_in_process_order(history, spec) else Verdict.VIOLATED
        assert check(history, spec)[0].verdict is expected
        expected = Verdict.HOLDS if is_sequentially_consistent(history, spec) else Verdict.VIOLATED
        assert check(history, spec, level="sequentially-consistent")[0].verdict is expected


def test_too_many_simultaneous_pairs_never_give_a_false_holds() -> None:
    """Each process reads another's write, which no order of the pairs allows."""
    rows: list[Timed] = []
    for process in range(8):
        rows.append((process, "write", process, None, 0, 5, OK))
    rows += [(process, "read", None, (process + 4) % 8, 5, 9, OK) for process in range(8)]
    result = check(build_timed(*rows))[0]
    assert result.verdict is not Verdict.HOLDS


def test_overlapping_operations_of_one_process_keep_program_order() -> None:
    history = build_history([("write", 1, None, OK), ("read", None, None, OK)], [0, 1], [2, 3], [0, 0])
    assert check(history)[0].verdict is Verdict.HOLDS
    assert check(history, level="sequentially-consistent")[0].verdict is Verdict.VIOLATED


def test_rejects_invalid_positions() -> None:
    choices = [("write", 1, None, OK), ("read", None, 1, OK)]
    backwards, twice = ([2, 3], [1, 4], "the completion at position 1"), ([0, 1], [2, 2], "the same position")
    for invoked, returned, message in (backwards, twice):
        history = build_history(choices, invoked, returned, [0, 1])
        with pytest.raises(DscheckError, match=message):
            check(history)
        with pytest.raises(DscheckError, match=message):
            check_keys(history, "register")
