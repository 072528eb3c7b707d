"""The alternative readings in which a number that an update returns is more than an acknowledgement.

    add(1) -> 1, add(1) -> 1                              the amount, or the counter's new value
    enqueue(a) -> 1, enqueue(b) -> 2, enqueue(c) -> 2     anything, or the length, or the element's position

The second meaning makes each of these a violation. A length or a position is checked as a counter: each put
adds 1 and returns the new value, and for a length, each removal subtracts 1.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import NamedTuple

import numpy as np

from dscheck.common.account import Omission, name_doubt
from dscheck.common.verdict import Verdict
from dscheck.consistency.groups import Rows, number_groups
from dscheck.consistency.interpretation.acknowledgements import restore_echoes
from dscheck.consistency.interpretation.counter_results import IF_NEW_VALUE, mark_doubtful_echoes
from dscheck.consistency.interpretation.passes import Interpretation
from dscheck.consistency.level_result import LevelResult
from dscheck.consistency.readings import AlternativeReading
from dscheck.histories.history import FAIL, INFO, OK, History
from dscheck.histories.values import COMPOUND, NIL, Codes
from dscheck.specifications.catalogue import is_own
from dscheck.specifications.counter import Counter
from dscheck.specifications.meanings import PUTS_AND_TAKES


class _Count(NamedTuple):
    """What the result of a put may count."""

    noun: str
    removals: Rows
    """The calls that may lower the count."""
    first: int
    """The result of the first put."""


def iter_number_readings(
    interpretation: Interpretation, results: Sequence[LevelResult]
) -> Iterator[AlternativeReading]:
    decisions, history = interpretation.decisions, interpretation.history
    # Jepsen's clients repeat the argument by convention.
    if decisions.specification is None or is_own(decisions.specification) or history.is_from_jepsen:
        return
    if decisions.datatype == "counter":
        yield from _iter_sum_readings(interpretation)
    is_linearizable = any(one.level == "linearizable" and one.verdict is Verdict.HOLDS for one in results)
    if (
        is_linearizable
        and decisions.datatype in PUTS_AND_TAKES
        and not (decisions.is_initial_unknown or decisions.workload)
    ):
        yield from _iter_count_readings(interpretation)


def _iter_sum_readings(interpretation: Interpretation) -> Iterator[AlternativeReading]:
    recorded = restore_echoes(interpretation.recorded).result
    echoes = mark_doubtful_echoes(interpretation.history, recorded)
    if not echoes.any():
        return

    def interpret(other: Interpretation) -> list[Interpretation]:
        result = np.where(echoes & (other.history.outcome == OK), recorded, other.history.result)
        return [replace(other, history=replace(other.history, result=result))]

    reason = "they equal their amounts, but the history does not pass if they are the counter's value"
    remedy = f"record null if they only acknowledge the call; {IF_NEW_VALUE}"
    doubt = Omission(
        "results of updates",
        int(echoes.sum()),
        reason,
        remedy,
        may_hide_violation=True,
        name="echoed-amounts",
    )
    yield AlternativeReading(reason, remedy, interpret, (doubt,))


def _iter_count_readings(interpretation: Interpretation) -> Iterator[AlternativeReading]:
    """Yield the reading that fits the most results of puts, if it fits more than half of them."""
    history, recorded = interpretation.history, restore_echoes(interpretation.recorded).result
    put, take = PUTS_AND_TAKES[interpretation.decisions.datatype]
    puts = history.calls(put) & (history.outcome != FAIL)
    numbered = (
        puts & (history.outcome == OK) & (history.result == NIL) & (recorded >= 0) & (recorded < COMPOUND)
    )
    numbers = recorded[numbered]
    # A constant is a status, or a count of rows.
    if len(np.unique(numbers)) < 2 or (numbers == history.argument[numbered]).all():
        return
    has_element = (history.outcome == OK) & (history.result != NIL)
    takes = history.calls(take) & (has_element | (history.outcome == INFO))
    size, none = len(history.metadata.initial or ()), np.zeros_like(takes)
    counts = [
        _Count("position", none, size),
        _Count("position", none, size + 1),
        _Count("length", takes, size + 1),
    ]
    fitting = [_count_fitting(history, puts, numbered, numbers, count) for count in counts]
    if 2 * max(fitting) <= len(numbers):
        return
    count = counts[fitting.index(max(fitting))]
    reason = f"most look like a {count.noun}, but the history does not pass if they are"
    remedy = "record null if they only acknowledge the call"
    name = name_doubt("unchecked-results", put)
    doubt = Omission(f"results of {put}", len(numbers), reason, remedy, may_hide_violation=True, name=name)
    interpret = partial(_as_counter, puts, np.where(numbered, recorded, NIL), count)
    yield AlternativeReading(reason, remedy, interpret, (doubt,))


def _count_fitting(history: History, puts: Rows, numbered: Rows, numbers: Codes, count: _Count) -> int:
    """Count the `numbered` puts whose result is within the bounds that real time gives it."""
    is_ok, keys = history.outcome == OK, number_groups(history.key)
    span = int(max(history.invoked.max(), history.returned[is_ok].max())) + 1

    def count_before(rows: Rows, events: Codes, limits: Codes) -> Codes:
        # Each key has its own range of integers, so one sorted array serves all keys.
        starts, ordered = keys[numbered] * span, np.sort(keys[rows] * span + events[rows])
        return np.searchsorted(ordered, starts + limits[numbered]) - np.searchsorted(ordered, starts)

    begun = partial(count_before, events=history.invoked, limits=history.returned)
    ended = partial(count_before, events=history.returned, limits=history.invoked)
    least = np.maximum(count.first + ended(puts & is_ok) - begun(count.removals), 0)
    greatest = count.first - 1 + begun(puts) - ended(count.removals & is_ok)
    fits = (least <= numbers) & (numbers <= greatest)
    if count.removals.any():
        return int(fits.sum())
    return len(np.unique(number_groups(keys[numbered], numbers)[fits]))  # each position is taken once


def _as_counter(puts: Rows, results: Codes, count: _Count, other: Interpretation) -> list[Interpretation]:
    history = other.history
    counter = replace(
        history,
        functions=("add",),
        function=np.zeros_like(history.function),
        outcome=np.where(puts | count.removals, history.outcome, np.uint8(FAIL)),
        argument=np.where(puts, history.values.code(1), history.values.code(-1)),
        result=np.where(history.outcome == OK, results, NIL),
        hints={"initial": count.first - 1},
        echoed=None,
        final=None,
    )
    variant = replace(other, history=counter, recorded=counter)
    return [
        variant.decide(datatype="counter", specification=Counter(count.first - 1), levels=("linearizable",))
    ]
