"""The rules agree with their definitions on concurrent histories with arbitrary results."""

from random import Random

import pytest

from dscheck import Verdict, verify
from dscheck.consistency.workloads.catalogue import JEPSEN_WORKLOADS
from dscheck.histories.building import Builder
from dscheck.histories.history import FAIL, INFO, OK
from history_checker.brute import workloads as brute


def draw_set_call(rng, number):
    if number % 2 == 0:
        return "add", number, None, ()
    return "read", None, frozenset(one for one in range(0, number, 2) if rng.random() < 0.8), ()


def draw_counter_call(rng, number):
    if number % 2 == 0:
        return "add", rng.choice([-1, 1, 2]), None, ()
    return "read", None, rng.randrange(3), ()


def draw_monotonic_call(rng, number):
    return "read", None, {key: number // 2 + rng.randrange(3) for key in rng.sample(range(3), 2)}, ()


def draw_long_fork_call(rng, number):
    if number < 3:
        return "write", None, None, [("w", number, 1)]
    return "read", None, None, [("r", key, rng.choice([None, 1])) for key in range(3)]


def draw_history(rng, draw_call):
    builder, pending = Builder(), []
    for number in range(6):
        function, argument, result, micro = draw_call(rng, number)
        pending.append((builder.invoke(number, function, argument, micro=micro), result))
        while pending and (number == 5 or rng.random() < 0.5):
            call, result = pending.pop(rng.randrange(len(pending)))
            builder.respond(call, result, outcome=rng.choice([*[OK] * 8, FAIL, INFO]))
    return builder.build()


@pytest.mark.sampled(10, ci=2)
@pytest.mark.parametrize("seed", range(10))
@pytest.mark.parametrize(
    ("name", "draw_call", "violates"),
    [
        ("set-full", draw_set_call, brute.violates_set_full),
        ("counter", draw_counter_call, brute.violates_counter),
        ("monotonic", draw_monotonic_call, brute.violates_monotonic),
        ("long-fork", draw_long_fork_call, brute.violates_long_fork),
    ],
)
def test_a_rule_agrees_with_its_definition(name, draw_call, violates, seed):
    rng, workload, seen = Random(seed), JEPSEN_WORKLOADS[name], set()
    for _ in range(30):
        history = draw_history(rng, draw_call)
        operations = [history.operation(row) for row in range(len(history))]
        is_violated = violates(operations)
        finding = workload.rule(history)
        assert bool(workload.drop_tolerated(finding).anomalies) == is_violated, operations
        if finding.anomalies and workload.refutes_linearizability:
            assert verify(history, model=workload.model).verdict is Verdict.VIOLATED
        seen.add(is_violated)
    assert seen == {False, True}
