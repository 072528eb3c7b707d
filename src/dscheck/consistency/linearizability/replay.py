"""Check an order of operations against the definitions. It shares no logic with the searches."""

from collections.abc import Hashable
from typing import Any, NamedTuple

import numpy as np

from dscheck.common.limits import Budget
from dscheck.consistency.linearizability.search import build_call
from dscheck.histories.history import OK, History
from dscheck.specifications.equality import typed_key
from dscheck.specifications.register import MultiRegister
from dscheck.specifications.specification import REFUSED, OneOf, Specification

_States = dict[int, tuple[Any, Any]]
"""By row, the state before and after it."""


class _Run(NamedTuple):
    """The last step of a run of one object. A nondeterministic specification has several runs."""

    state: Any
    row: int = -1
    previous: _Run | None = None


def respects_real_time(history: History, rows: list[int]) -> bool:
    return bool((np.maximum.accumulate(history.invoked[rows]) < history.returned[rows]).all())


def respects_processes(history: History, rows: list[int]) -> bool:
    latest: dict[int, int] = {}
    for row in rows:
        process = int(history.process[row])
        latest[process] = max(latest.get(process, -1), int(history.invoked[row]))
        if history.outcome[row] == OK and latest[process] > history.invoked[row]:
            return False
    return True


def replay(history: History, specification: Specification, rows: list[int], budget: Budget) -> _States | None:
    """Return None if the specification refuses an operation, or if time runs out."""
    if type(specification) is MultiRegister:
        return _replay_transactions(history, specification, rows, budget)
    runs: dict[int, list[_Run]] = {}
    for row in rows:
        call, key = build_call(history, row), int(history.key[row]) if specification.keyed else 0
        extended = []
        for run in runs.get(key) or [_Run(specification.initial())]:
            after = specification.step(run.state, call)
            choices = after.states if isinstance(after, OneOf) else (after,)
            extended += [_Run(state, row, run) for state in choices if state is not REFUSED]
        if not extended or budget.is_expired:
            return None
        if len(extended) > 1:
            extended = list({typed_key(run.state): run for run in extended}.values())
        runs[key] = extended
    states: _States = {}
    for alternatives in runs.values():
        run = alternatives[0]
        while run.previous is not None:
            states[run.row] = run.previous.state, run.state
            run = run.previous
    return states


def _replay_transactions(
    history: History, specification: MultiRegister, rows: list[int], budget: Budget
) -> _States | None:
    """Give each transaction only the registers that it uses, so that its cost does not depend on the rest."""
    registers: dict[Hashable, tuple[Any, Any]] = {}
    states: _States = {}
    for row in rows:
        call, used = build_call(history, row), {}
        for kind, key, _ in call.argument:
            if kind == "scan":
                used.update(registers)
            else:
                used[typed_key(key)] = registers.get(typed_key(key), (key, specification.beginning))
        after = specification.step(tuple(used.values()), call)
        if after is REFUSED or budget.is_expired:
            return None
        registers.update((typed_key(key), (key, value)) for key, value in after)
        states[row] = tuple(used.values()), tuple(registers[key] for key in used)
    return states
