"""Random small histories against an oracle that shares nothing with the checkers, not even specifications.

Here a data type is a function from a state and an operation to the possible (result, next state) pairs. The
oracle tries every order of closed intervals (Herlihy and Wing, TOPLAS 1990).
"""

from __future__ import annotations

from collections.abc import Callable
from random import Random
from typing import Any, NamedTuple

import pytest

from dscheck.consistency.linearizability.check import check
from dscheck.histories.building import Builder
from dscheck.histories.history import FAIL, INFO, OK
from support.sampling import scale_count

Transitions = list[tuple[Any, Any]]


class TimedCall(NamedTuple):
    function: str
    argument: Any
    outcome: int
    result: Any
    start: int
    end: int


def step_register(state: Any, function: str, argument: Any) -> Transitions:
    if function == "cas":
        return [(True, argument[1])] if state == argument[0] else [(False, state)]
    return [(state, state)] if function == "read" else [(None, argument)]


def make_list_step(takes_last: bool) -> Callable[[Any, str, Any], Transitions]:
    def step(state: Any, function: str, argument: Any) -> Transitions:
        if function in ("enqueue", "push"):
            return [(None, (*state, argument))]
        if not state:
            return [(None, state)]
        rest = state[:-1] if takes_last else state[1:]
        return [(state[-1 if takes_last else 0], state if function == "peek" else rest)]

    return step


def step_bag(state: Any, function: str, argument: Any) -> Transitions:
    if function == "enqueue":
        return [(None, tuple(sorted((*state, argument))))]
    return [(state[index], state[:index] + state[index + 1 :]) for index in range(len(state))] or [
        (None, state)
    ]


def step_heap(state: Any, function: str, argument: Any) -> Transitions:
    if function == "insert":
        return [(None, tuple(sorted((*state, argument))))]
    return [(state[-1], state if function == "peek" else state[:-1])] if state else [(None, state)]


def step_set(state: Any, function: str, argument: Any) -> Transitions:
    if function == "read":
        return [(state, state)]
    after = {"add": state | {argument}, "remove": state - {argument}}.get(function, state)
    return [(argument in state if function == "contains" else after != state, after)]


def step_lock(state: Any, function: str, argument: Any) -> Transitions:
    """The state is (the holder's token or None, the last token)."""
    holder, last = state
    if function == "acquire":
        return (
            [(new, (new, new)) for new in range(last + 1, last + 9)] if holder is None else [(False, state)]
        )
    freed: Transitions = [(True, (None, last))] if holder is not None and argument in (None, holder) else []
    # without a token, the holder is unknown
    return freed if argument is not None and freed else [*freed, (False, state)]


VALUES = (1, 2, 3, 4)
TYPES: dict[str, tuple[Any, Any, dict[str, tuple[Any, ...]]]] = {
    "register": (step_register, None, {"read": (None,), "write": VALUES}),
    "cas-register": (
        step_register,
        None,
        {"read": (None,), "write": VALUES, "cas": ((1, 2), (2, 3), (None, 1))},
    ),
    "queue": (make_list_step(False), (), {"enqueue": VALUES, "dequeue": (None,), "peek": (None,)}),
    "stack": (make_list_step(True), (), {"push": VALUES, "pop": (None,), "peek": (None,)}),
    "unordered-queue": (step_bag, (), {"enqueue": VALUES, "dequeue": (None,)}),
    "priority-queue": (step_heap, (), {"insert": VALUES, "poll": (None,), "peek": (None,)}),
    "set": (step_set, frozenset(), dict.fromkeys(("add", "remove", "contains"), (1, 2)) | {"read": (None,)}),
    "lock": (step_lock, (None, 0), {"acquire": (None,), "release": (None, 1, 2)}),
}


def has_order(step: Any, initial: Any, calls: list[TimedCall]) -> bool:
    live = [index for index, call in enumerate(calls) if call.outcome != FAIL]
    required = frozenset(index for index in live if calls[index].outcome == OK)
    stack, seen = [(frozenset(live), initial)], set()
    while stack:
        remaining, state = stack.pop()
        if not remaining & required:
            return True
        if (remaining, state) in seen:
            continue
        seen.add((remaining, state))
        first_end = min(calls[index].end for index in remaining & required)
        for index in remaining:
            call = calls[index]
            if call.start <= first_end:  # touching intervals overlap
                transitions = step(state, call.function, call.argument)
                successors = [
                    new for result, new in transitions if call.outcome == INFO or result == call.result
                ]
                stack.extend((remaining - {index}, new) for new in successors)
    return False


def generate_calls(random: Random, name: str, results: dict[str, list[Any]]) -> list[TimedCall]:
    """Generate a linearizable history, and usually replace one result with one from `results`, which it
    extends.
    """
    step, state, menu = TYPES[name]
    calls = []
    for moment in sorted(random.uniform(0, 9) for _ in range(random.randint(2, 7))):
        function = random.choice(tuple(menu))
        argument = random.choice(menu[function])
        outcome = random.choices((OK, INFO, FAIL), (8, 2, 1))[0]
        result, after = random.choice(step(state, function, argument)[:2])
        results.setdefault(function, []).append(result)
        state = state if outcome == FAIL or (outcome == INFO and random.random() < 0.4) else after
        start, end = int(moment - random.uniform(0, 3)) + 3, int(moment + random.uniform(0, 3)) + 3
        calls.append(TimedCall(function, argument, outcome, result, start, end))
    if random.random() < 0.7:
        index = random.randrange(len(calls))
        calls[index] = calls[index]._replace(result=random.choice(results[calls[index].function]))
    return calls


@pytest.mark.sampled(48)
@pytest.mark.parametrize("name", TYPES)
@pytest.mark.parametrize("seed", range(scale_count(12)))
def test_violated_keys_are_those_without_a_linearization(name: str, seed: int) -> None:
    step, initial, _ = TYPES[name]
    random, builder = Random(seed), Builder(hints={"datatype": name})
    results: dict[str, list[Any]] = {}
    expected = 0
    for key in range(60):
        calls = generate_calls(random, name, results)
        expected += not has_order(step, initial, calls)
        for index, call in enumerate(calls):
            number = builder.invoke(f"{key}.{index}", call.function, call.argument, key=key, at=call.start)
            result = call.result if call.outcome == OK else None
            builder.respond(number, result, outcome=call.outcome, at=call.end)
    (level_result,) = check(builder.build())
    assert level_result.measures["broken keys"] == expected > 0
    assert str(level_result.verdict) == ("violated" if expected else "holds")
