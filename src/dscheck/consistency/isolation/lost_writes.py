"""Report acknowledged writes that the final reads lack as "lost write".

    time  process  transaction
    1-2   ann      append(x, 1)
    5-6   bob      r(x) = []      a final read

The dependency graph calls this a stale read. But if no later read has the write either, it is more useful to
say that it was lost. `add_lost_writes` adds that anomaly to levels that are already violated, so it changes
no verdict.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final, NamedTuple

import numpy as np
import numpy.typing as npt

from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions.implications import implies
from dscheck.consistency.definitions.isolation_levels import IMPLICATIONS
from dscheck.consistency.level_result import Anomaly, LevelResult, Witness
from dscheck.consistency.operation_formatting import format_transaction, format_value
from dscheck.histories.history import ADD, APPEND, FAIL, OK, READ, SCAN, WRITE, History
from dscheck.histories.values import NIL

_WEAKEST_LEVEL: Final = "strong-read-atomic"
"""The weakest level at which a read must see the writes that completed before it began."""
_VERBS: Final = {WRITE: "wrote", APPEND: "appended", ADD: "added"}


class _Step(NamedTuple):
    """A micro-operation of the transaction in `row`. `value` is a value code."""

    row: int
    kind: int
    value: int


class _Loss(NamedTuple):
    """A write, and the first final read of its key."""

    key: int
    write: _Step
    read: _Step


def add_lost_writes(history: History, results: Sequence[LevelResult]) -> list[LevelResult]:
    def is_concerned(result: LevelResult) -> bool:
        return result.verdict is Verdict.VIOLATED and implies(result.level, _WEAKEST_LEVEL, IMPLICATIONS)

    # A loss can be shown only if the real-time order is known, and the history has all writers.
    is_certain = history.ordered_in_time and not history.metadata.is_partial
    if not is_certain or not any(map(is_concerned, results)):
        return list(results)
    losses = list(_iter_losses(history))
    if not losses:
        return list(results)
    anomaly = _build_anomaly(history, losses[0], len(losses))
    return [
        replace(result, anomalies=(*result.anomalies, anomaly)) if is_concerned(result) else result
        for result in results
    ]


def _iter_losses(history: History) -> Iterator[_Loss]:
    """Yield each acknowledged write that no read has from the first final read of its key on.

    The write must have completed before that read began. Otherwise the read need not have seen it.
    """
    micro = history.micro
    if micro is None or history.final is None:
        return
    owners = micro.owners()
    is_read = (micro.kind == READ) & (history.outcome[owners] == OK)
    is_final = is_read & history.final[owners]
    if not is_final.any():
        return
    # A late read is one from the first final read of any key on, whether or not it is marked as final.
    is_late = owners >= owners[is_final].min()
    # Indeterminate writes are included, since a read may have seen them.
    is_write = (micro.kind != READ) & (micro.kind != SCAN) & (history.outcome[owners] != FAIL)

    def group_by_key(mask: npt.NDArray[np.bool_]) -> dict[int, list[_Step]]:
        steps = defaultdict(list)
        columns = (column[mask].tolist() for column in (micro.key, owners, micro.kind, micro.value))
        for key, *step in zip(*columns, strict=True):
            steps[key].append(_Step(*step))
        return steps

    writes = group_by_key(is_write & np.isin(micro.key, micro.key[is_final]))
    late_reads = group_by_key(is_read & is_late)
    for key, (first_final, *_) in group_by_key(is_final).items():
        seen = {read.value for read in late_reads[key] if read.row >= first_final.row}
        for write in _find_missing(history, writes[key], seen):
            if (
                history.outcome[write.row] == OK
                and history.returned[write.row] < history.invoked[first_final.row]
            ):
                yield _Loss(key, write, first_final)


def _find_missing(history: History, writes: Sequence[_Step], seen: set[int]) -> list[_Step]:
    """Return the writes of one key that are missing from all the `seen` values.

    An element is missing if no list or set contains it. A register's write is missing only if it began after
    all writes of the seen values had completed, since otherwise one of these may have overwritten it. If
    w(1), w(2) and w(3) run one after another and only 2 is seen, then w(3) is missing, but w(1) is not. A
    register's latest write is returned first.

    Nothing is returned if the values cannot be interpreted: the key has writes of different kinds, a list or
    set was read as something else, or a register was read with a value of unknown origin.
    """
    kinds = {write.kind for write in writes}
    if kinds in ({APPEND}, {ADD}):
        if not all(code == NIL or isinstance(history.values.value(code), tuple | frozenset) for code in seen):
            return []
        elements = {item for code in seen - {NIL} for item in history.values.item_codes(code)}
        return [write for write in writes if write.value not in elements]
    known = {history.values.code(history.metadata.initial), *(write.value for write in writes)}
    if kinds != {WRITE} or not seen <= known:
        return []
    latest = max((history.returned[write.row] for write in writes if write.value in seen), default=-1)
    return [write for write in reversed(writes) if history.invoked[write.row] > latest]


def _build_anomaly(history: History, loss: _Loss, count: int) -> Anomaly:
    key, value = history.values.value(loss.key), history.values.value(loss.write.value)
    sentence = (
        f"{format_transaction(history, loss.write.row)} {_VERBS[loss.write.kind]} {format_value(value)} "
        f"to key {format_value(key)} and committed, but "
    )
    if loss.write.kind == WRITE:
        sentence += "every final read returned an older value."
    else:
        sentence += "no final read has it."
    witness = Witness(operations=(loss.write.row, loss.read.row), sentence=sentence)
    everyday = "an acknowledged write is missing at the end"
    return Anomaly(name="lost write", everyday=everyday, witness=witness, key=key, count=count)
