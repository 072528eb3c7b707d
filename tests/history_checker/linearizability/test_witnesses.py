"""Witnesses prove their violation, and claim nothing false."""

from __future__ import annotations

from dataclasses import replace
from random import Random
from typing import Any

import numpy as np
import pytest

from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions.object_levels import LEVELS
from dscheck.consistency.linearizability.check import check
from dscheck.consistency.verify import verify
from dscheck.histories.history import FAIL, INFO, OK, History
from dscheck.specifications.catalogue import by_name
from dscheck.specifications.register import CasRegister
from dscheck.specifications.specification import REFUSED, UNKNOWN, Call
from history_checker.brute.orders import is_linearizable, is_linearizable_in_process_order
from history_checker.linearizability.builders import Timed, build_sequential, build_timed
from support.sampling import scale_count

REGISTER = by_name("cas-register")


def generate_stale_history(random: Random, size: int) -> History:
    """Return the history of a register whose calls overlap and time out, and sometimes see an old value."""
    values, rows, is_unique = [None], list[Timed](), random.random() < 0.5
    for process in range(size):
        new = process if is_unique else random.randrange(3)
        seen = random.choice(values[-2:]) if random.random() < 0.5 else values[-1]
        old = seen if random.random() < 0.7 else random.choice(values)
        function, argument, result = random.choice(
            [
                ("read", None, seen),
                ("read", None, seen),
                ("write", new, None),
                ("cas", (old, new), old == seen),
            ]
        )
        if function == "write" or result is True:
            values.append(new)
        outcome = INFO if function != "read" and random.random() < 0.3 else OK
        start, end = 100 * (process + 2 - random.randrange(3)), 100 * (process + 2 + random.randrange(3))
        rows.append((process, function, argument, result, start + process, end + 50 + process, outcome))
    return build_timed(*sorted(rows, key=lambda row: row[4]))


def is_possible(history: History, required: set[int], optional: set[int]) -> bool:
    """Whether the required rows are linearizable with some of the optional ones, by brute force."""
    updates = [row for row in optional - required if history.operation(row).function != "read"]
    for chosen in range(2 ** len(updates)):
        rows = [*required, *(row for index, row in enumerate(updates) if chosen >> index & 1)]
        outcome = np.where(np.isin(np.arange(len(history)), rows), history.outcome, FAIL)
        if is_linearizable(replace(history, outcome=outcome), REGISTER):
            return True
    return False


def can_be_right(history: History, row: int) -> bool:
    """Whether the history is linearizable for some results of the other operations."""

    class AnyOtherResult(CasRegister):
        def step(self, state: Any, call: Call) -> Any:
            is_checked = call.process == history.operation(row).process
            return super().step(state, call if is_checked else Call(call.function, call.argument, UNKNOWN))

    return is_linearizable(history, AnyOtherResult())


@pytest.mark.slow
def test_register_witnesses_show_a_contradiction_with_all_that_it_needs() -> None:
    random, marks = Random(1), list[bool]()
    while len(marks) < scale_count(400):
        history = generate_stale_history(random, random.randint(4, 8))
        for anomaly in check(history, REGISTER)[0].anomalies:
            witness, everything = anomaly.witness, set(range(len(history)))
            shown = set(witness.operations)
            assert not is_possible(history, shown, everything), history
            completed = {row for row in shown if history.outcome[row] == OK}
            for part in [*({row} for row in completed), *(completed - {row} for row in completed)]:
                assert is_possible(history, part, shown) == is_possible(history, part, everything), history
            wrong = tuple(row for row in witness.stuck if row in shown and not can_be_right(history, row))
            assert witness.impossible == wrong, history
            assert wrong or "impossible" not in witness.sentence
            marks.append(bool(wrong))
    assert set(marks) == {True, False}


def test_a_call_that_is_right_by_itself_is_not_called_impossible() -> None:
    """The cas ran on a leader whose lease had ended, but the read alone could as well be wrong."""
    history = build_timed(
        (0, "write", 1, None, 0, 1, OK),
        (1, "write", 1, None, 2, 3, OK),
        (2, "write", 2, None, 4, 5, INFO),
        (3, "read", None, 2, 6, 7, OK),
        (4, "cas", (1, 3), True, 8, 9, OK),
        (5, "read", None, 2, 10, 11, OK),
    )
    result = verify(history, consistency=["linearizable"])
    witness = result.level_result("linearizable").anomalies[0].witness
    assert (witness.operations, witness.impossible) == ((1, 2, 3, 4), ())
    assert "contradict each other" in witness.sentence
    assert "write 2 (outcome unknown)" in str(result)
    assert "bar stuck" not in result.to_html()


def test_a_mismatched_cas_is_not_shown_as_a_writer() -> None:
    history = build_sequential(
        ("write", 1, None), ("write", 2, None), ("cas", (7, 1), False), ("read", None, 1)
    )
    witness = check(history, REGISTER)[0].anomalies[0].witness
    assert (witness.operations, witness.impossible) == ((0, 1, 3), (3,))


def test_a_failed_cas_whose_value_was_read_is_shown() -> None:
    history = build_timed((0, "cas", (None, 1), None, 0, 1, FAIL), (1, "read", None, 1, 2, 3, OK))
    assert check(history, REGISTER)[0].anomalies[0].witness.operations == (0, 1)


def test_a_long_chain_before_the_witness_is_left_out_but_not_a_pending_write() -> None:
    chain = [(0, "cas", (old or None, old + 1), True, 2 * old, 2 * old + 1, OK) for old in range(12)]
    history = build_timed(
        *chain,
        (1, "write", 99, None, 30, 31, INFO),
        (2, "cas", (12, 0), False, 32, 33, OK),
        (3, "read", None, 12, 34, 35, OK),
    )
    witness = check(history, REGISTER)[0].anomalies[0].witness
    assert witness.operations == (11, 12, 13, 14)
    assert "further operations that lead to these results are not shown" in witness.details


def test_a_specification_need_not_handle_unknown_results() -> None:
    class Numbers(CasRegister):
        def step(self, state: Any, call: Call) -> Any:
            return super().step(state, call) if call.function == "write" or call.result > 0 else REFUSED

    history = build_sequential(("write", 1, None), ("read", None, 1), ("write", 2, None), ("read", None, 1))
    assert check(history, Numbers())[0].verdict is Verdict.VIOLATED


def test_a_lock_witness_proves_the_violation() -> None:
    rows: list[Timed] = [
        (0, "acquire", None, None, 0, 1, OK),
        (0, "release", None, True, 2, 8, OK),
        (2, "acquire", None, None, 2, 3, OK),
        (1, "release", None, False, 4, 5, OK),
        (3, "acquire", None, None, 7, 7, OK),
        (2, "release", None, None, 8, 9, OK),
        (1, "acquire", None, None, 11, 14, OK),
    ]
    history = build_timed(*rows)
    [result] = check(history)
    members = result.anomalies[0].witness.operations
    others = [row for row in range(len(history)) if row not in members]
    spec = by_name("mutex")
    for chosen in range(2 ** len(others)):
        outcome = history.outcome.copy()
        outcome[[row for index, row in enumerate(others) if chosen >> index & 1]] = FAIL
        assert not is_linearizable_in_process_order(replace(history, outcome=outcome), spec)


def test_a_declared_initial_value_is_not_reported_as_unwritten() -> None:
    overwritten = build_sequential(("write", 1, None), ("write", 1, None), ("read", None, 0), initial=0)
    written_later = build_sequential(("write", 1, None), ("read", None, 0), ("write", 0, None), initial=0)
    for history in (overwritten, written_later):
        [result] = check(history, by_name("register", initial=0))
        witness = result.anomalies[0].witness
        assert "read 0 (line " in witness.sentence
        assert "0 was not written again" in witness.sentence
        assert not any("is the initial value" in detail for detail in witness.details)


def test_a_failed_cas_alone_is_not_a_witness() -> None:
    history = build_sequential(("write", 0, None), ("read", None, 2), ("cas", (None, 2), False))
    [result] = check(history, by_name("cas-register"))
    witness = result.anomalies[0].witness
    assert 1 in witness.operations, "the read of the unwritten value"


def test_a_violation_in_a_partial_history_is_undecided() -> None:
    history = build_sequential(("write", 1, None), ("read", None, 7), partial=True)
    for level in LEVELS:
        [result] = check(history, by_name("register"), level=level)
        assert (result.verdict, result.anomalies) == (Verdict.UNDECIDED, ())
        assert "parts of the history are missing" in result.covered
    [complete] = check(replace(history, hints={}), by_name("register"))
    assert complete.verdict is Verdict.VIOLATED
