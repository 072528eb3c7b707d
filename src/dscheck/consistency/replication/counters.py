"""Check that counters converge: each final read is the sum of the updates that took effect.

    add(1), add(2), add(4) timed out, add(8) failed

The acknowledged updates count, the failed one does not, and the indeterminate one may. So a final read must
return 3 or 7.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from fractions import Fraction
from typing import Any, Final

import numpy as np

from dscheck.common.errors import DscheckError
from dscheck.common.formatting import join_first, plural
from dscheck.consistency.level_result import Anomaly, Finding, Witness
from dscheck.consistency.operation_formatting import format_location, format_transaction, format_value
from dscheck.consistency.reasons import Reason, Remedy
from dscheck.consistency.replication.final_reads import NO_FINAL_READ, list_final_reads, name_final_reads
from dscheck.consistency.subset_sums import SumSearch, TooManyChoicesError
from dscheck.histories.history import FAIL, History
from dscheck.specifications.numbers import is_number

_MAX_STEPS: Final = 1 << 21
_MAX_WITNESS_UPDATES: Final = 19


@dataclass(frozen=True, slots=True)
class _Totals:
    """The values to which one counter may converge."""

    updates: Sequence[int]
    """The rows of the updates that did not fail."""
    acknowledged: int
    """The value after the acknowledged updates."""
    optional: Sequence[int]
    """The amounts of the updates that may or may not count: those that are indeterminate, or overlap the
    read.
    """
    sums: SumSearch


def check_convergence(history: History, objects: Iterable[list[int]]) -> Finding:
    """Check the final reads. `objects` has the rows of each counter. Raises DscheckError for a fraction."""
    is_read = history.calls("read")
    wrong: list[tuple[int, _Totals, list[int]]] = []
    inconclusive, has_final = None, False
    for rows in objects:
        final = list_final_reads(history, rows, is_read)
        has_final |= bool(final)
        updates = np.array(
            [row for row in rows if not is_read[row] and history.outcome[row] != FAIL], np.int64
        )
        known: dict[tuple[int, int], _Totals] = {}
        for row in final:
            # A read that is marked as final may overlap or precede some updates. It must include those that
            # completed before it began, and may include the others that began before it returned. Both sets
            # only grow with time, so their sizes identify them, and are the key of the cache `known`.
            begun = updates[history.invoked[updates] < history.returned[row]]
            progress = len(begun), int((history.returned[begun] < history.invoked[row]).sum())
            if progress not in known:
                known[progress] = _add_up(history, begun.tolist(), row)
            totals = known[progress]
            result = history.values.value(int(history.result[row]))
            # A read of nil means that the counter does not exist yet, which counts as 0.
            value = _to_integer(0 if result is None else result)
            try:
                if value is None or not totals.sums.has(value - totals.acknowledged):
                    wrong.append((row, totals, final))
            except TooManyChoicesError:
                inconclusive = Reason(
                    "the indeterminate updates have too many different sums", Remedy.SMALLER_RUN
                )
    if wrong:
        return Finding((_report(history, *wrong[0], count=len(wrong)),))
    return Finding(inconclusive=inconclusive if has_final else NO_FINAL_READ)


def _to_integer(value: Any) -> int | None:
    exact = Fraction(value) if is_number(value) else None
    return exact.numerator if exact is not None and exact.denominator == 1 else None


def _add_up(history: History, updates: Sequence[int], read: int) -> _Totals:
    def require_integer(value: Any, row: int) -> int:
        if (integer := _to_integer(value)) is None:
            raise DscheckError(
                f"{history.name} has the amount {format_value(value)} at {format_location(history, row)}, "
                "but convergent needs integers: record the counter in its smallest unit"
            )
        return integer

    # The initial value has no row, so -1 stands for it. An update without an argument has the amount 1.
    acknowledged, optional = require_integer(history.metadata.initial or 0, -1), []
    for row in updates:
        argument = history.values.value(int(history.argument[row]))
        amount = require_integer(1 if argument is None else argument, row)
        if history.functions[history.function[row]] == "dec":
            amount = -amount
        if history.returned[row] < history.invoked[read]:
            acknowledged += amount
        else:
            optional.append(amount)
    return _Totals(updates, acknowledged, optional, SumSearch(optional, _MAX_STEPS))


def _report(history: History, row: int, totals: _Totals, final: Sequence[int], *, count: int) -> Anomaly:
    result = format_value(history.values.value(int(history.result[row])))
    acknowledged = plural(len(totals.updates) - len(totals.optional), "acknowledged update")
    sentence = (
        f"the final read of {format_transaction(history, row)} returned {result}, but after {acknowledged} "
        f"the counter is {totals.acknowledged}"
    )
    if totals.optional:
        sentence += f", and no choice among {plural(len(totals.optional), 'indeterminate update')} "
        sentence += f"makes it {result}"
    if len(final) > 1:
        codes = dict.fromkeys(history.result[final].tolist())
        results = join_first([format_value(history.values.value(code)) for code in codes])
        sentence += (
            f"; {'each of ' if len(codes) == 1 else ''}{name_final_reads(history, final)} returned {results}"
        )
    shown = totals.updates if len(totals.updates) <= _MAX_WITNESS_UPDATES else ()
    return Anomaly(
        name="not convergent",
        everyday="wrong final value",
        witness=Witness(operations=(*shown, row), sentence=sentence),
        key=history.values.value(int(history.key[row])),
        count=count,
    )
