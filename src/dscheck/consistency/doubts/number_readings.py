"""The alternative readings in which a number that an update returns is more than an acknowledgement.

    add(1) -> 1, add(1) -> 1                              the amount, or the counter's new value
    enqueue(a) -> 1, enqueue(b) -> 2, enqueue(c) -> 2     anything, or the length, or the element's position

The second meaning makes each of these a violation. Lengths and positions are only compared with what real
time allows, since a search for their order takes exponential time once a few calls time out.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import NamedTuple

import numpy as np

from dscheck.common.account import Omission, name_doubt
from dscheck.common.verdict import Verdict
from dscheck.consistency.groups import Rows, number_groups
from dscheck.consistency.interpret import Interpretation
from dscheck.consistency.interpretation.acknowledgements import restore_echoes
from dscheck.consistency.interpretation.counter_results import IF_NEW_VALUE, mark_doubtful_echoes
from dscheck.consistency.level_result import LevelResult
from dscheck.consistency.readings import AlternativeReading
from dscheck.histories.history import FAIL, INFO, OK, History
from dscheck.histories.values import COMPOUND, NIL, Codes
from dscheck.specifications.catalogue import is_own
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
    """Yield the reading that fits the most results of puts, if it fits more than half, but not all."""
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
    if not len(numbers) / 2 < max(fitting) < len(numbers):
        return
    count = counts[fitting.index(max(fitting))]
    reason = f"most look like a {count.noun}, but {len(numbers) - max(fitting):,} cannot be one"
    remedy = "record null if they only acknowledge the call"
    name = name_doubt("unchecked-results", put)
    doubt = Omission(f"results of {put}", len(numbers), reason, remedy, may_hide_violation=True, name=name)
    yield AlternativeReading(reason, remedy, lambda _: [], (doubt,))


def _count_fitting(history: History, puts: Rows, numbered: Rows, numbers: Codes, count: _Count) -> int:
    """Count the `numbered` puts whose result is within its bounds, and is no impossible repetition."""
    is_ok, keys = history.outcome == OK, number_groups(history.key)
    # Each key has its own range of integers, so one sorted array of events serves all keys.
    offsets = keys * (int(max(history.invoked.max(), history.returned[is_ok].max())) + 1)

    def count_before(rows: Rows, events: Codes, limits: Codes) -> Codes:
        """For each numbered put, count the events of `rows` on its key that precede its limit."""
        ordered, starts = np.sort(offsets[rows] + events[rows]), offsets[numbered]
        return np.searchsorted(ordered, starts + limits[numbered]) - np.searchsorted(ordered, starts)

    # The calls before a put include all that had ended at its start, and none that began after its end.
    at_most = partial(count_before, events=history.invoked, limits=history.returned)
    at_least = partial(count_before, events=history.returned, limits=history.invoked)
    most_removed, least_removed = at_most(count.removals), at_least(count.removals & is_ok)
    fits = count.first + at_least(puts & is_ok) - most_removed <= numbers
    fits &= numbers <= count.first - 1 + at_most(puts) - least_removed
    # Two puts return the same number only if a removal lies between them.
    groups = number_groups(keys[numbered], numbers)
    order = np.argsort(groups, kind="stable")
    earlier, later = order[:-1], order[1:]
    may_be_separated = np.maximum(most_removed[earlier], most_removed[later]) > least_removed[earlier]
    fits[later[(groups[earlier] == groups[later]) & ~may_be_separated]] = False
    return int(fits.sum())
