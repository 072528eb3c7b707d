"""Convergence, loss and prefixes agree with their definitions on small histories."""

from __future__ import annotations

from collections import Counter
from random import Random

import pytest

from dscheck import Verdict, verify
from dscheck.common.errors import DscheckError
from dscheck.common.limits import Limits
from dscheck.consistency.type_interface.registry import get_data_type
from dscheck.histories.building import Builder
from dscheck.histories.history import FAIL, INFO, OK
from history_checker.brute import replication as brute


def generate(random: Random, datatype: str):
    builder, pending, processes, added = Builder(), {}, [0, 1, 2], 0
    for step in range(20):
        slot = random.randrange(3)
        if slot not in pending:
            is_add = random.random() < (0.7 if step < 9 else 0.05)
            argument = (added if datatype == "set" else random.choice([-3, 2, 2, 2, 1])) if is_add else None
            pending[slot] = builder.invoke(processes[slot], "add" if is_add else "read", argument), is_add
            added += is_add
            continue
        call, is_add = pending.pop(slot)
        outcome = random.choice([OK] * 4 + [FAIL, INFO])
        elements = [
            element for element in range(added + 1) if random.random() < 0.8 - 0.7 * (element == added)
        ]
        result = elements if datatype == "set" else random.randint(0, 4)
        builder.respond(call, None if is_add or outcome != OK else result, outcome=outcome)
        processes[slot] += 3 * (outcome == INFO)
    return builder.build()


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize(
    ("datatype", "level", "definition"),
    [
        ("counter", "convergent", brute.is_convergent_counter),
        ("set", "convergent", brute.is_convergent_set),
        ("set", "lossless", brute.is_lossless),
        ("set", "prefix-closed", brute.is_prefix_closed),
    ],
)
def test_agrees_with_the_definition(datatype, level, definition):
    verdicts = Counter()
    for seed in range(400):
        history = generate(Random(seed), datatype)
        operations = [history.operation(row) for row in range(len(history))]
        (result,) = get_data_type(datatype).check_guarantees(history, [level], Limits())
        assert (result.verdict is not Verdict.VIOLATED) == definition(operations), seed
        if level == "convergent":
            assert (result.verdict is Verdict.UNDECIDED) == (not brute.list_final_reads(operations)), seed
        verdicts[result.verdict] += 1
    assert min(verdicts[Verdict.HOLDS], verdicts[Verdict.VIOLATED]) > 10


@pytest.mark.parametrize(
    ("function", "level", "message"),
    [
        ("remove", "convergent", "applies only to add and read"),
        ("enqueue", "lossless", "applies only to a set or a log"),
        ("add", "available:2", "invalid share"),
    ],
)
def test_refuses_what_does_not_apply(function, level, message):
    builder = Builder()
    builder.respond(builder.invoke(0, function, 1), None)
    with pytest.raises(DscheckError, match=message):
        verify(builder.build(), consistency=[level])


@pytest.mark.parametrize(("second", "verdict"), [(5, Verdict.HOLDS), (1, Verdict.VIOLATED)])
def test_each_counter_converges_to_its_own_total(second, verdict):
    calls = [
        {"f": "add", "key": "a", "argument": 1},
        {"f": "add", "key": "b", "argument": 5},
        {"f": "read", "key": "a", "result": 1, "final": True},
        {"f": "read", "key": "b", "result": second, "final": True},
    ]
    history = [{"process": 0, "call": 2 * at, "return": 2 * at + 1, **call} for at, call in enumerate(calls)]
    assert verify(history, model="counter", consistency=["convergent"]).verdict is verdict


@pytest.mark.sampled(6)
@pytest.mark.parametrize("function", ["add", "dec"])
@pytest.mark.parametrize(
    ("span", "outcome", "counts"),
    [
        ((2, 3), "ok", {1}),
        ((2, 5), "ok", {0, 1}),
        ((5, 6), "ok", {0, 1}),
        ((2, 9), "ok", {0, 1}),
        ((8, 9), "ok", {0}),
        ((2, 3), "info", {0, 1}),
        ((8, 9), "info", {0}),
        ((2, 3), "fail", {0}),
    ],
)
def test_a_final_read_may_or_may_not_count_an_update_that_overlaps_it(function, span, outcome, counts):
    """The read lasts from 4 to 7. `counts` says how often it may count the update."""
    first = {"process": 0, "call": 0, "return": 1, "f": "add", "argument": 10}
    update = {"process": 1, "call": span[0], "return": span[1], "f": function, "argument": 2}
    read = {"process": 0, "call": 4, "return": 7, "f": "read", "final": True}

    def is_accepted(result):
        history = [first, update | {"type": outcome}, read | {"result": result}]
        return verify(history, model="counter", consistency=["convergent"]).verdict is not Verdict.VIOLATED

    amount = 2 if function == "add" else -2
    results = (10, 10 + amount // 2, 10 + amount)
    assert set(filter(is_accepted, results)) == {10 + count * amount for count in counts}
