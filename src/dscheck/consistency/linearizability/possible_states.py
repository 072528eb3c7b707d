"""Find the states in which the stuck operation of a violation can have found its object.

    time  process  operation
    1-2   ann      write(1)
    3-5   ann      write(2)
    4-6   bob      read() -> 7     the states are 1 and 2

They are the states during its call, in all valid orders of the other operations up to its completion. The
operation itself may have any result in these orders, or no effect.

The search skips states that cannot matter to a verdict. So the operation is replaced by a probe, which is
enabled in one state only. A first search, with a probe that is never enabled, must try it in every candidate.
"""

from contextlib import suppress
from dataclasses import replace
from typing import Final

from dscheck._engine import StepCache
from dscheck.common.errors import DscheckError
from dscheck.common.limits import Budget
from dscheck.consistency.linearizability.search import build_operations
from dscheck.consistency.linearizability.transition_table import TransitionTable
from dscheck.histories.history import History

_MAX_STATES: Final = 12


def find_states(
    history: History, table: TransitionTable, stuck: int, budget: Budget
) -> tuple[list[str], bool]:
    """Return the states' descriptions, and whether these are known to be all. The history has one object."""
    # A function of its own gives the probe a class of its own.
    functions = history.function.copy()
    functions[stuck] = len(history.functions)
    operations = build_operations(replace(history, function=functions), table.specification)
    classes = operations.classes
    probe = next(index for index, (function, *_) in enumerate(classes) if function == functions[stuck])
    _, argument, result, _ = classes[probe]
    classes[probe] = int(history.function[stuck]), argument, result, True
    calls = table.encode_calls(history, classes)
    effects = calls.effects[:probe] + b"\0" + calls.effects[probe + 1 :]
    candidates: list[int] = []

    def compute_successors(state: int, number: int) -> tuple[int, ...]:
        """The numbers after those of the classes stand for the probes of the candidates."""
        if number == probe:
            candidates.append(state)
        elif number < len(classes):
            return table.compute_successors(state, calls.classes[number])
        elif state == candidates[number - len(classes)]:
            with suppress(DscheckError):  # a user's specification may fail on an unknown result
                [unknown] = table.encode_calls(history, [(*classes[probe][:3], False)]).classes
                return tuple({state, *table.compute_successors(state, unknown)})
            return (state,)
        return ()

    steps, numbers = StepCache(compute_successors), list(range(len(classes)))

    def is_linearizable() -> bool | None:
        report = steps.linearize(
            operations,
            numbers,
            effects,
            table.compute_initial_state(),
            until=int(history.returned[stuck]),
            seconds=budget.seconds_left,
            memory=budget.memory,
        )
        if report.stop == "interrupted":
            raise KeyboardInterrupt
        return not report.violated if report.stop == "done" else None

    states: set[str] = set()
    is_complete = is_linearizable() is not None
    for index, state in enumerate(candidates):
        numbers[probe] = len(classes) + index
        if len(states) == _MAX_STATES or budget.is_expired or (is_possible := is_linearizable()) is None:
            return sorted(states), False
        if is_possible:
            states.add(table.describe(state))
    return sorted(states), is_complete
