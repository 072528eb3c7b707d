"""Acknowledgements do not affect the verdict.

Other results of updates are checked, or reported as unchecked.
"""

from __future__ import annotations

from dataclasses import replace
from random import Random
from typing import Any

import pytest

from dscheck.common.errors import DscheckError
from dscheck.common.verdict import Verdict
from dscheck.consistency.interpretation.acknowledgements import (
    AMBIGUOUS,
    ResultKind,
    interpret_result,
    list_result_kinds,
)
from dscheck.consistency.interpretation.locks import suggest_reentrant_lock
from dscheck.consistency.verify import verify
from dscheck.histories.building import Builder
from dscheck.histories.errors import HistoryError
from dscheck.histories.history import FAIL, INFO, OK, History
from dscheck.specifications.catalogue import by_name
from history_checker.linearizability.simulated import CLIENTS, inject_error, run_sequentially
from history_checker.rows import join_rows, list_left_out
from support.sampling import scale_count

ACKNOWLEDGEMENTS = ["OK", "ok", ":ok", "+OK", "Success", "STORED", 1]


def build_sequential(operations: list[tuple[str, Any, Any]]) -> History:
    builder = Builder()
    for function, argument, result in operations:
        builder.respond(builder.invoke(0, function, argument), result)
    return builder.build()


@pytest.mark.slow
@pytest.mark.sampled(ci=10)
@pytest.mark.parametrize("name", CLIENTS)
def test_acknowledgements_do_not_change_the_verdict(name: str) -> None:
    kinds, random = list_result_kinds(name), Random(name)
    verdicts = set()
    for _ in range(60):
        operations = run_sequentially(by_name(name), CLIENTS[name], random.randint(4, 12), random)
        operations = inject_error(operations, random) if random.random() < 0.5 else operations
        without_results = [
            (f, a, None if kinds.get(f, ResultKind.BOOLEAN) is not ResultKind.BOOLEAN else r)
            for f, a, r in operations
        ]
        acknowledged = [
            (
                f,
                a,
                random.choice(ACKNOWLEDGEMENTS)
                if kinds.get(f, ResultKind.BOOLEAN) is not ResultKind.BOOLEAN
                else r,
            )
            for f, a, r in operations
        ]
        expected = verify(build_sequential(without_results), model=name).verdict
        assert verify(build_sequential(acknowledged), model=name).verdict is expected
        verdicts.add(expected)
    assert verdicts >= {Verdict.HOLDS, Verdict.VIOLATED} or name == "set", (
        "a set's errors are all in the results of its updates"
    )


def test_accepts_the_results_of_a_redis_set() -> None:
    """SADD and SREM return the number of changed elements, and SISMEMBER returns 1 or 0."""
    history = build_sequential(
        [("add", 1, 1), ("add", 1, 0), ("contains", 1, 1), ("remove", 1, 1), ("contains", 1, 0)]
    )
    assert verify(history).verdict is Verdict.HOLDS
    assert verify(build_sequential([("add", 1, 1), ("contains", 1, 0)])).verdict is Verdict.VIOLATED


def test_accepts_the_results_of_a_redis_lock() -> None:
    """SETNX returns 1 on each success, which is not a fencing token; 0 is ambiguous."""
    history = build_sequential([("acquire", None, 1), ("release", None, 1), ("acquire", None, 1)])
    result = verify(history)
    assert (result.datatype, result.verdict) == ("mutex", Verdict.HOLDS)
    with pytest.raises(HistoryError, match=r"line 1: acquire returned 0, which is neither .* true or false"):
        verify(build_sequential([("acquire", None, 0), ("acquire", None, 1)]))


def test_a_repeated_payment_must_return_the_same_receipt() -> None:
    first, other = ("pay", ("order 7", 100), "ch_1"), ("pay", ("order 8", 30), "ch_2")
    assert verify(build_sequential([first, other, first, ("read", None, 130)]))
    assert verify(build_sequential([first, other, (*first[:2], "ch_3")])).verdict is Verdict.VIOLATED
    words = [(*first[:2], "paid"), (*other[:2], "paid"), (*first[:2], "already paid")]
    assert verify(build_sequential([*words, ("read", None, 130)])), (
        "a result shared by two payments is not a receipt"
    )
    assert not verify(build_sequential([*words, ("read", None, 230)]))
    refused = [(function, (order, amount + 1), False) for function, (order, amount), _ in (first, other)]
    assert (
        verify(build_sequential([first, other, *refused, (*first[:2], "ch_3")])).verdict is Verdict.VIOLATED
    )
    assert verify(build_sequential([first, other, *((*payment[:2], "OK") for payment in (first, other))])), (
        "OK is not a receipt"
    )


def test_two_results_of_a_single_payment_are_undecided() -> None:
    """`created` and `duplicate` would be correct and two receipts would not, but they look alike."""
    result = verify(build_sequential([("pay", ("order 7", 100), "ch_1"), ("pay", ("order 7", 100), "ch_2")]))
    assert result.verdict is Verdict.UNDECIDED
    assert "if ch_1 and ch_2 are receipts, order 7 was paid twice" in result.sentence()


def test_a_foreign_release_violates_only_an_owned_lock() -> None:
    builder = Builder()
    for process, function in ((0, "acquire"), (1, "release"), (1, "acquire"), (1, "acquire")):
        builder.respond(builder.invoke(process, function), 1)
    foreign, twice = (replace(builder.build(), name=name) for name in "ab")
    foreign.outcome[3] = FAIL
    assert "process 1 released a lock that it had not acquired, at line 2" in verify(foreign).sentence()
    assert verify(foreign, model="owned-lock").verdict is Verdict.VIOLATED
    assert 'use model="reentrant-lock"' in str(verify(twice))


@pytest.mark.parametrize("outcome", [OK, FAIL, INFO])
def test_suggests_reentrancy_only_without_a_successful_release(outcome: int) -> None:
    builder = Builder()
    for function, call_outcome in (("acquire", OK), ("release", outcome), ("acquire", OK)):
        builder.respond(builder.invoke(0, function), outcome=call_outcome)
    assert bool(suggest_reentrant_lock(builder.build(), "mutex", [0, 2])) == (outcome != OK)


@pytest.mark.slow
def test_reacquiring_is_undecided_unless_the_lock_type_is_named() -> None:
    builder = Builder()
    for process, function in ((0, "acquire"), (0, "acquire"), (0, "release"), (1, "acquire")):
        builder.respond(builder.invoke(process, function), True)
    contended = builder.build()
    history = replace(contended, outcome=contended.outcome.copy())
    history.outcome[3] = FAIL
    result = verify(history)
    assert result.verdict is Verdict.UNDECIDED
    assert 'if it is one, use model="mutex"; if not, use model="reentrant-lock"' in str(result)
    assert verify(history, model="reentrant-lock").verdict is Verdict.HOLDS
    assert verify(history, model="mutex").verdict is Verdict.VIOLATED
    assert verify(contended).verdict is Verdict.VIOLATED, "no lock type lets process 1 acquire it"


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("function", "argument", "result", "model"),
    [
        ("inc", None, 3, "counter"),
        ("enqueue", 1, 2, "queue"),
        ("push", 1, 2, "stack"),
        ("put", "a", "b", "kv"),
    ],
)
def test_lists_unchecked_results(function: str, argument: Any, result: Any, model: str) -> None:
    [row] = list_left_out(verify(build_sequential([(function, argument, result)]), model=model))
    assert row.startswith(f"results of {function} (read as acknowledgements")
    assert not list_left_out(verify(build_sequential([(function, argument, "OK")]), model=model))


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("results", "expected", "row"),
    [
        ([1, 2, 3], Verdict.HOLDS, ""),
        ([1, 2, 2], Verdict.VIOLATED, "counter's new value"),
        ([1, 2, 1], Verdict.VIOLATED, "counter's new value"),
        ([1, 2, 4], Verdict.UNDECIDED, "results of inc"),  # an increment may have been applied twice
        ([1, 2, 2, 9], Verdict.UNDECIDED, "results of inc"),
        ([17, 18, 18], Verdict.UNDECIDED, "results of inc"),
        ([0, 1, 2], Verdict.HOLDS, "the value before"),
        ([1, 1, 1], Verdict.UNDECIDED, "results of inc"),  # rows that were changed
        ([17, 19, 24], Verdict.UNDECIDED, "results of inc"),  # revisions of a store
        (["+OK", None, 3], Verdict.UNDECIDED, "results of inc"),
    ],
)
def test_interprets_the_results_of_increments(results: list[Any], expected: Verdict, row: str) -> None:
    result = verify(build_sequential([("inc", None, number) for number in results]))
    assert (result.datatype, result.verdict) == ("counter", expected)
    assert row in str(result)


@pytest.mark.slow
@pytest.mark.parametrize("answer", ["after", "before", "rows", "revision", "nothing"])
def test_a_correct_counter_holds_under_every_result_convention(answer: str) -> None:
    random = Random(answer)
    for _ in range(scale_count(300)):
        value, revision, builder = 0, random.choice([0, 1, 7]), Builder()
        events, calls = [], {}
        for row in range(random.randint(2, 9)):
            function, amount = random.choice([("inc", 1), ("inc", 1), ("dec", -1), ("add", 2), ("read", 0)])
            revision += random.randint(1, 2) if amount else 0
            value += amount
            answers = {"after": value, "before": value - amount, "rows": 1, "revision": revision}
            calls[row] = function, 2 if function == "add" else None, answers.get(answer) if amount else value
            events += [(row - 2 * random.random(), row, False), (row + 2 * random.random(), row, True)]
        rows = {}
        for _, row, is_return in sorted(events):
            if is_return:
                builder.respond(rows[row], calls[row][2])
            else:
                rows[row] = builder.invoke(row, *calls[row][:2])
        result = verify(builder.build(), model="counter", allow_vacuous=True)
        assert result
        # A count of 1 from every increment could also be the value of a counter that loses them.
        names = {doubt.name for doubt in result.account.doubts if not doubt.is_vacuity}
        assert answer == "revision" or names <= ({"echoed-amounts"} if answer == "rows" else set())


def test_store_wide_revisions_are_not_counter_values() -> None:
    builder = Builder()
    for number in range(1, 9):
        builder.respond(builder.invoke(0, "add", 1, key=number % 4), number + 1)
    builder.respond(builder.invoke(0, "read", key=0), 2)
    result = verify(builder.build())
    assert result.verdict is Verdict.HOLDS
    assert "read as acknowledgements" in join_rows(result)


@pytest.mark.parametrize(
    ("value", "kind", "expected"),
    [
        (False, ResultKind.ACKNOWLEDGEMENT, AMBIGUOUS),
        (False, ResultKind.CHANGED, False),
        (False, ResultKind.SUCCESS, False),
        (0, ResultKind.SUCCESS, AMBIGUOUS),
        ("EXISTS", ResultKind.SUCCESS, AMBIGUOUS),
        (1, ResultKind.SUCCESS, None),
        (0, ResultKind.BOOLEAN, False),
        ("yes", ResultKind.BOOLEAN, AMBIGUOUS),
    ],
)
def test_interprets_each_kind_of_result(value: Any, kind: ResultKind, expected: Any) -> None:
    assert interpret_result(value, kind) is expected


@pytest.mark.sampled(8)
@pytest.mark.parametrize(
    ("change", "argument"),
    [("add", 5), ("remove", 5), ("zadd", ("a", 5)), ("zrem", "a"), ("zincrby", ("a", 5))],
)
def test_true_means_changed_only_if_false_also_occurs(change: str, argument: Any) -> None:
    """Some clients record whether a request succeeded, and others what the system returned."""
    twice = [(change, argument, True), (change, argument, True)]
    result = verify(build_sequential(twice))
    assert result.verdict is Verdict.UNDECIDED
    assert f"results of {change}" in result.sentence()
    assert verify(build_sequential(twice), accept=[f"unchecked-results:{change}", "nothing-tested"])
    assert verify(build_sequential(twice), allow_vacuous=True)
    assert verify(build_sequential([*twice, (change, argument, False)])).verdict is Verdict.VIOLATED


def test_set_sessions_doubt_true_only_if_it_matters() -> None:
    def verdict(*elements: int) -> Verdict:
        operations = [*(("add", element, True) for element in elements), ("read", None, frozenset(elements))]
        return verify(build_sequential(operations), consistency=["read-your-writes"]).verdict

    assert (verdict(1, 2), verdict(1, 1)) == (Verdict.HOLDS, Verdict.UNDECIDED)


def test_true_from_a_cas_always_means_success() -> None:
    operations = [("write", 1, None), ("cas", (1, 2), True), ("cas", (1, 2), True)]
    assert verify(build_sequential(operations)).verdict is Verdict.VIOLATED


def test_explains_how_to_record_a_failed_update() -> None:
    with pytest.raises(HistoryError, match="for a failure, and the result null for a success"):
        verify(build_sequential([("enqueue", 5, False)]))


def test_quoted_numbers_are_strings() -> None:
    with pytest.raises(HistoryError, match='line 2: read must return a number, not the string "1"'):
        verify(build_sequential([("add", 1, None), ("read", None, "1")]))
    assert 'read returned "1"' in str(verify(build_sequential([("write", 1, None), ("read", None, "1")])))


def test_a_counter_may_be_nil_only_before_its_first_update() -> None:
    prefix = [("read", None, None), ("get_and_add", 1, None)]
    assert verify(build_sequential([*prefix, ("read", None, 1)])).verdict is Verdict.HOLDS
    assert (
        verify(build_sequential([*prefix, ("dec", None, None), ("read", None, None)])).verdict
        is Verdict.VIOLATED
    )


def test_rejects_a_set_whose_adds_have_no_element() -> None:
    with pytest.raises(DscheckError, match=r"no data type fits .*: a set's add takes an element"):
        verify(build_sequential([("add", None, (1, 10)), ("read", None, ((1, 10),))]))


def test_lists_an_element_left_after_a_failed_dequeue() -> None:
    """Jepsen's clients record a dequeue from an empty queue as a failure."""
    builder = Builder()
    builder.respond(builder.invoke(0, "enqueue", 1))
    builder.respond(builder.invoke(0, "enqueue", 2))
    builder.respond(builder.invoke(1, "dequeue"), 2)
    builder.respond(builder.invoke(1, "dequeue"), outcome=FAIL)
    result = verify(builder.build(), model="unordered-queue")
    assert result.verdict is Verdict.HOLDS
    assert "1 element (never removed, although a dequeue failed later" in join_rows(result)


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("pops", "is_listed"),
    [
        ([("y", None, FAIL)], False),
        ([("x", None, FAIL), ("y", None, INFO)], True),
        ([("x", None, FAIL), ("y", 1, OK)], True),
        ([("x", 1, OK), ("x", None, FAIL)], False),
    ],
)
def test_only_the_removals_on_its_key_decide_the_row(pops: list[Any], is_listed: bool) -> None:
    builder = Builder()
    builder.respond(builder.invoke(0, "push", 1, key="x"))
    if ("y", 1, OK) in pops:
        builder.respond(builder.invoke(0, "push", 1, key="y"))
    for key, result, outcome in pops:
        builder.respond(builder.invoke(1, "pop", key=key), result, outcome=outcome)
    assert ("never removed" in join_rows(verify(builder.build(), model="stack"))) == is_listed
