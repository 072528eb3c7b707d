"""Generator of small transactional histories with edge cases.

These are repeated values, aborted and indeterminate writers, garbage reads, reads of own writes, and initial
values.
"""

from __future__ import annotations

from random import Random
from typing import Any

from dscheck.histories.building import Micro
from dscheck.histories.history import FAIL, INFO, OK, History
from history_checker.isolation.generators import interleave

KINDS = ("registers", "lists", "sets", "scans")
_WRITES = {"registers": "w", "lists": "append", "sets": "add", "scans": "w"}
_GARBAGE_VALUE = 99

Written = tuple[str, int]
"""A key and a value."""


def generate_edge_case_history(rng: Random, kind: str, *, transactions: int = 4) -> History:
    """Generate transactions that commit in some order, and read earlier states and their own writes."""
    count = rng.randint(2, transactions)
    outcomes = [rng.choices([OK, INFO, FAIL], [6, 1, 1])[0] for _ in range(count)]
    initial_values = [7] if rng.random() < 0.25 else []
    writes: list[Written] = []
    plans: list[list[Written | str]] = []
    for _ in range(count):
        plans.append([])
        for _ in range(rng.randint(1, 3)):
            key = rng.choice("xxy")
            if rng.random() < 0.5:
                plans[-1].append(key)
            else:
                repeatable = (
                    [value for other_key, value in writes if other_key == key] if rng.random() < 0.15 else []
                )
                writes.append(
                    (key, rng.choice([*repeatable, *initial_values]) if repeatable else len(writes) + 1)
                )
                plans[-1].append(writes[-1])
    states: list[list[Written]] = [[(key, value) for key in "xy" for value in initial_values]]
    micros: list[list[Micro]] = [[] for _ in plans]
    for index in rng.sample(range(count), count) if rng.random() < 0.3 else range(count):
        snapshot, own = (
            rng.choice(states[-2:]),
            [written for written in plans[index] if not isinstance(written, str)],
        )
        own_so_far: list[Written] = []
        for step in plans[index]:
            if not isinstance(step, str):
                own_so_far.append(step)
                micros[index].append((_WRITES[kind], *step))
                continue
            snapshot = rng.choice(states) if rng.random() < 0.2 else snapshot
            visible_own = own_so_far if rng.random() < 0.95 else []
            micros[index].append(_generate_read(rng, kind, step, [*snapshot, *visible_own]))
        if outcomes[index] != FAIL or rng.random() < 0.2:
            states.append([*states[-1], *own])
    sessions = [rng.randrange(rng.randint(1, 3)) for _ in plans]
    initial: Any = (
        (initial_values[0] if kind in ("registers", "scans") else tuple(initial_values))
        if initial_values
        else None
    )
    return interleave(rng, sessions, micros, outcomes, initial)


def _generate_read(rng: Random, kind: str, key: str, state: list[Written]) -> Micro:
    """Generate a read of one key or a scan, given the visible writes in order."""
    if rng.random() < 0.04:
        state = [*state, (key, _GARBAGE_VALUE)]
    if rng.random() < 0.06:
        state = rng.sample(state, len(state))
    values = [value for other_key, value in state if other_key == key]
    match kind:
        case "registers":
            return "r", key, values[-1] if values else None
        case "lists":
            return "r", key, tuple(values) or rng.choice([(), None])
        case "sets":
            return "r", key, frozenset(values)
    return ("scan", "*", dict(state)) if rng.random() < 0.6 else ("r", key, values[-1] if values else None)
