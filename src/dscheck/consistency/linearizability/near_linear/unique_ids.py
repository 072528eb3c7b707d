"""Check the linearizability of generators of unique ids, and of sequences, by sorting their results.

Ids need only be distinct. The results of a sequence must also increase, so they determine the order of the
operations. The history is linearizable if that order respects real time. This one is not:

    time  process  operation
    1-2   ann      next() -> 8
    3-4   bob      next() -> 5

A sequence may have gaps. Its update, `next`, returns a number greater than all earlier results, and its
`read` returns one that is not less. Its initial value is the last number that was issued before the history.

Only successful operations with a result are compared, since the others cannot contradict anything.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, NamedTuple

import numpy as np

from dscheck.common.verdict import Verdict
from dscheck.consistency.level_result import Witness
from dscheck.consistency.operation_formatting import cite, format_location, format_process, format_value
from dscheck.consistency.type_interface.algorithm import Algorithm, KeyResult
from dscheck.histories.history import FAIL, NEVER, OK, History
from dscheck.histories.values import COMPOUND, NIL, Codes
from dscheck.specifications.numbers import exact, is_number, to_number


class _Conflict(NamedTuple):
    """Two rows that contradict each other, or one row twice if it is wrong by itself."""

    earlier: int
    later: int
    sentence: str


def check(history: History, *, is_sequence: bool) -> list[KeyResult]:
    selected = np.flatnonzero(history.outcome != FAIL)
    with_result = selected[(history.outcome[selected] == OK) & (history.result[selected] != NIL)]
    with_result = with_result[np.argsort(history.key[with_result], kind="stable")]
    ranks = _rank_results(history, with_result) if is_sequence else {}
    results = []
    sorted_keys = history.key[with_result]
    keys, first = np.unique(history.key[selected], return_index=True)
    for index in np.argsort(first):
        key = history.values.value(int(keys[index]))
        start, end = np.searchsorted(sorted_keys, [keys[index], keys[index] + 1])
        key_rows = with_result[start:end]
        if ranks is None:  # some results are not numbers
            results.append(KeyResult(key=key, verdict=None))
            continue
        conflict = (
            _find_decrease(history, key_rows, ranks)
            if is_sequence
            else _find_duplicate(history, key_rows, history.result[key_rows])
        )
        results.append(_build_result(history, key, conflict))
    return results


def _find_duplicate(history: History, rows: Codes, results: Codes) -> _Conflict | None:
    """Find the two operations with equal `results` whose second completes first."""
    order = np.lexsort((history.returned[rows], results))
    rows, results = rows[order], results[order]
    same = np.flatnonzero(results[1:] == results[:-1])
    if not len(same):
        return None
    index = same[history.returned[rows[same + 1]].argmin()]
    first, second = int(rows[index]), int(rows[index + 1])
    call = history.operation(first)
    value = format_value(call.result)
    if history.process[first] == history.process[second]:
        places = f"{format_location(history, first)} and {format_location(history, second)}"
        return _Conflict(
            first, second, f"two calls of {format_process(call.process)} ({places}) both returned {value}"
        )
    return _Conflict(
        first, second, f"{cite(history, first)} and {cite(history, second)} both returned {value}"
    )


def _find_decrease(history: History, rows: Codes, ranks: Mapping[int, int]) -> _Conflict | None:
    """Find the first operation that returned less than one that had completed before it, or a duplicate.

    `ranks` maps the code of each result to its rank among the results. Operations must take effect in the
    order of their results, and the update that returned a number must precede the reads of that number. So
    in `order_key`, the update with the result of rank r has 2r, and the reads of that result have 2r + 1:

        operation     order_key   invoked   returned   first completion of a higher one
        next() -> 5   0           1         2          4
        read() -> 5   1           5         6          4
        next() -> 8   2           3         4          NEVER

    The order contradicts real time exactly if some operation is *late*: it was invoked after a higher one had
    completed. Here the read is late. Of several conflicts, the one whose late or repeating operation
    completed first is returned.
    """
    order_key = 2 * np.array([ranks[code] for code in history.result[rows].tolist()], np.int64)
    order_key += history.calls("read")[rows]
    if (start := history.metadata.initial) is not None:
        # A read may return the initial value, but an update must exceed it.
        early = rows[order_key <= 2 * ranks[history.values.code(start)]]
        if len(early):
            row = int(early[0])
            sentence = (
                f"{cite(history, row)} is too small for a sequence that starts at {format_value(start)}"
            )
            return _Conflict(row, row, sentence)
    order = np.argsort(order_key, kind="stable")
    rows, order_key = rows[order], order_key[order]
    # From here on, the arrays are in that order. For each index, `earliest_completion` is the first
    # completion from there to the end, and `above` is the first index with a higher `order_key`.
    returned = np.append(history.returned[rows], NEVER)
    earliest_completion = np.minimum.accumulate(returned[::-1])[::-1]
    above = np.searchsorted(order_key, order_key, "right")
    late = np.flatnonzero(earliest_completion[above] < history.invoked[rows])
    is_update = order_key % 2 == 0
    duplicate = _find_duplicate(history, rows[is_update], order_key[is_update])
    if not len(late):
        return duplicate
    index = late[returned[late].argmin()]
    row = int(rows[index])
    if duplicate is not None and history.returned[duplicate.later] < history.returned[row]:
        return duplicate
    # The higher operation that completed first. The slice leaves out the NEVER that was appended.
    other = int(rows[above[index] + returned[above[index] : -1].argmin()])
    sentence = f"{cite(history, row)} was invoked after {cite(history, other)} completed"
    return _Conflict(other, row, f"{sentence}, but a sequence only grows")


def _rank_results(history: History, rows: Codes) -> dict[int, int] | None:
    codes = np.unique(history.result[rows])
    if history.metadata.initial is not None:
        codes = np.union1d(codes, [history.values.code(history.metadata.initial)])
    # A code below COMPOUND is a small integer that stands for itself, so such codes are in numeric order.
    if not len(codes) or codes[-1] < COMPOUND:
        return {code: rank for rank, code in enumerate(codes.tolist())}
    values = {code: history.values.value(code) for code in codes.tolist()}
    if not all(map(is_number, values.values())):
        return None
    # Different codes may be the same number, as for 2 and 2.0, and then share a rank.
    numbers = {code: exact(to_number(value)) for code, value in values.items()}
    ranks = {value: rank for rank, value in enumerate(sorted(set(numbers.values())))}
    return {code: ranks[value] for code, value in numbers.items()}


def _build_result(history: History, key: Any, conflict: _Conflict | None) -> KeyResult:
    if conflict is None:
        return KeyResult(key=key, verdict=Verdict.HOLDS)
    *rows, sentence = conflict
    return KeyResult(
        key=key,
        verdict=Verdict.VIOLATED,
        witness=Witness(operations=tuple(sorted({*rows})), sentence=sentence, minimal=True),
        position=int(history.returned[rows].max()),
        cited_rows=tuple(rows),
    )


@dataclass(frozen=True, slots=True, kw_only=True)
class IdAlgorithm(Algorithm):
    is_sequence: bool

    def check_keys(self, history: History, *, seconds: float | None) -> list[KeyResult]:
        return check(history, is_sequence=self.is_sequence)
