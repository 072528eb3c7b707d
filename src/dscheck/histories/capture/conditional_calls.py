"""Decide what the recorded calls did whose effect depends on whether their key existed just before.

    the key    set(k, 1, nx=True)    get(k, default=0) that returned 0
    existed    FAIL                  unchanged: it read a stored 0
    did not    OK                    it returned nil
    unknown    INFO                  INFO if the key may have held 0; otherwise it returned nil

The other calls on the key show whether it existed.
"""

from collections import defaultdict
from collections.abc import Callable
from dataclasses import replace

import numpy as np
import numpy.typing as npt

from dscheck.common.lexicon.options import (
    NEEDS_PRESENCE,
)
from dscheck.histories.capture.option_effects import Effect
from dscheck.histories.history import FAIL, INFO, NEVER, OK, History, renumber_positions
from dscheck.histories.values import NIL
from dscheck.histories.watched_calls import iter_watched
from dscheck.specifications import functions
from dscheck.specifications.functions import ArgumentKind, Function
from dscheck.specifications.meanings import select_names

Rows = npt.NDArray[np.int64]


def resolve_outcomes(
    history: History, effects: dict[int, dict[str, Effect]], *, starts_empty: bool
) -> tuple[History, set[int]]:
    """Decide the outcomes of conditional writes, and the results of reads with a default.

    A write whose Boolean result contradicts the table above becomes INFO too. The result of each conditional
    write is erased, since it is then checked as a plain write.

    Returns the history, and the rows of the conditional writes that became INFO.
    """
    conditions: dict[int, bool] = {}  # for each conditional write, whether its key must exist
    defaults: set[int] = set()  # the reads that returned their default, which may also be a stored value
    for row, call in iter_watched(history):
        if history.outcome[row] != OK:
            continue
        for name, value in call.options:
            if effects[row][name] is Effect.CONDITION:
                conditions[row] = NEEDS_PRESENCE[name]
            elif effects[row][name] is Effect.DEFAULT:
                returns_default = history.values.code(value) == history.result[row]
                # With `call.result`, as for a watched dict, the history already shows if nothing was found.
                if returns_default and not call.result:
                    defaults.add(row)
    if not conditions and not defaults:
        return history, set()
    outcome, result = history.outcome.copy(), history.result.copy()
    keys, rows_by_key = history.key.tolist(), defaultdict[int, list[int]](list)
    for row in np.flatnonzero(history.outcome != FAIL).tolist():
        rows_by_key[keys[row]].append(row)
    # The effect of each call on the existence of its key. A write that needs the key to exist never changes
    # that. One that needs it to be absent counts as creating it: applied or not, the key exists afterwards.
    changes_nothing = mark_calls(history, lambda function: function.is_lookup)
    changes_nothing[[row for row, needs_presence in conditions.items() if needs_presence]] = True
    deletes = mark_calls(history, lambda function: function.deletes_key)
    creates = mark_calls(history, stores_or_adds)
    only_stores = _mark_plain_accesses(history, deletes)
    for key in {keys[row] for row in (*conditions, *defaults)}:
        rows = np.array(rows_by_key[key])
        may_exist, may_be_absent = _find_presence(
            history, rows, changes_nothing, creates, deletes, starts_empty=starts_empty
        )
        # all values that the key can have had, or None if they are unknown
        stored = set(history.argument[rows].tolist()) if starts_empty and only_stores[rows].all() else None
        for row, exists, is_absent in zip(rows.tolist(), may_exist, may_be_absent, strict=True):
            if row in conditions:
                applies = exists == conditions[row]  # unless the key may also have been absent
                is_contradicted = result[row] == history.values.code(not applies)  # by a Boolean result
                if (exists and is_absent) or is_contradicted:
                    outcome[row] = INFO
                else:
                    outcome[row] = OK if applies else FAIL
                result[row] = NIL
            elif row in defaults and is_absent:
                is_ambiguous = exists and (stored is None or result[row] in stored)
                outcome[row] = INFO if is_ambiguous else OK
                result[row] = NIL
    returned = np.where(outcome == INFO, NEVER, history.returned)
    resolved = renumber_positions(replace(history, outcome=outcome, result=result, returned=returned))
    return resolved, {row for row in conditions if outcome[row] == INFO}


def _mark_plain_accesses(history: History, deletes: npt.NDArray[np.bool_]) -> npt.NDArray[np.bool_]:
    """Mark the calls that can leave no value other than an argument: deletes, reads and plain writes.

    An increment or an append of text is not among them, since it makes a new value of several arguments.
    """
    accesses = mark_calls(history, lambda function: stores_or_adds(function) or function.may_find_nothing)
    combining = (ArgumentKind.TEXT, ArgumentKind.AMOUNT)
    return (deletes | accesses) & ~mark_calls(history, lambda function: function.argument in combining)


def _find_presence(
    history: History,
    rows: Rows,
    changes_nothing: npt.NDArray[np.bool_],
    creates: npt.NDArray[np.bool_],
    deletes: npt.NDArray[np.bool_],
    *,
    starts_empty: bool,
) -> tuple[npt.NDArray[np.bool_], npt.NDArray[np.bool_]]:
    """Return two masks over one key's `rows`: the key may exist just before the row; it may be absent.

    The three masks that are passed classify all rows of the history. The key may exist if a write that
    creates it may be the last write before the row, and may be absent if a delete may be the last:

        put      delete    row       may exist    may be absent
        1 to 2   3 to 4    5 to 6    no           yes              the delete certainly follows the put
        1 to 3   2 to 4    5 to 6    yes          yes              the two writes overlap
        1 to 2   7 to 8    5 to 6    yes          no               the delete begins too late

    If no write has returned before the row, the key may also be in its initial state. If the history has no
    real-time order, or some write is neither a creation nor a delete, both masks are true everywhere.
    """
    writes = rows[~changes_nothing[rows]]
    if not history.ordered_in_time or not (creates[writes] | deletes[writes]).all():
        return np.ones(len(rows), np.bool_), np.ones(len(rows), np.bool_)
    invoked, returned = history.invoked, history.returned
    # For each row, `completed` counts the writes that returned before it began, and `latest` is the last
    # invocation among those. A write that returned even before `latest` has certainly been overwritten.
    by_return = writes[np.argsort(returned[writes])]
    completed = np.searchsorted(returned[by_return], invoked[rows])
    latest = np.maximum.accumulate(np.concatenate([[-1], invoked[by_return]]))[completed]

    def may_come_last(chosen: Rows) -> npt.NDArray[np.bool_]:
        """Mark the operations before which one of these writes, other than itself, may be the last."""
        # The candidates are the writes that began before the row returned. From their count, subtract those
        # that were overwritten, and the row itself. Both are among the candidates, and they are disjoint.
        begun = np.searchsorted(invoked[chosen], returned[rows])
        overwritten = np.searchsorted(np.sort(returned[chosen]), latest)
        is_possible: npt.NDArray[np.bool_] = begun - overwritten - np.isin(rows, chosen) > 0
        return is_possible

    is_first = completed == 0
    may_exist = may_come_last(writes[creates[writes]]) | (is_first & (not starts_empty))
    return may_exist, may_come_last(writes[deletes[writes]]) | is_first


def mark_calls(history: History, condition: Callable[[Function], bool]) -> npt.NDArray[np.bool_]:
    return history.calls(*select_names(history.functions, condition))


def stores_or_adds(function: Function) -> bool:
    added = (ArgumentKind.VALUE, ArgumentKind.TEXT, ArgumentKind.AMOUNT)
    return function.effect is functions.Effect.WRITE and function.argument in added
