"""Propose the initial values of registers, inside and outside of transactions, for a log begun in mid-run.

    r(x) = 7    w(x, 1)    r(x) = 1    r(y) = 9

Only a value that some operation observes can matter. Here nothing writes 7 or 9, so x must have started with
7, and y with 9. Where every observed value is also written, `_Rank` orders the candidates. If values are
unique, as in Elle's workloads, one that the log writes is no candidate.

On each key, the chosen value is renamed to the placeholder UNSEEN, which is then the initial value of all:
`r(x) = UNSEEN ... r(y) = UNSEEN`. Identifiers call a compare-and-set a swap.
"""

from collections.abc import Mapping
from dataclasses import replace
from enum import IntEnum
from typing import Any, NamedTuple

import numpy as np
import numpy.typing as npt

from dscheck.consistency.definitions.register_functions import CAS, OVERWRITES, READS
from dscheck.consistency.groups import number_groups, reduce_groups
from dscheck.consistency.type_interface.prelude import UNSEEN
from dscheck.histories.history import DELETE, FAIL, NEVER, OK, READ, WRITE, History
from dscheck.histories.values import ATOM, COMPOUND, NIL, Codes
from dscheck.specifications.key_value import describes_key


class Accesses(NamedTuple):
    """Values that were observed, or that were written, as columns."""

    row: npt.NDArray[np.int64]
    key: Codes
    value: Codes

    def join(self, other: Accesses) -> Accesses:
        return Accesses(*(np.concatenate(columns) for columns in zip(self, other, strict=True)))


class _Rank(IntEnum):
    """The reasons to take an observed value for the initial one, the strongest first."""

    NEVER_WRITTEN = 0
    ALL_WRITES_FAILED = 1
    WRITTEN_LATER = 2
    """The value was observed before any write of it began."""
    KEY_HAS_REPEATS = 3
    """An earlier write can explain it, but some value is written twice to its key.

    A key that starts with a written value has that value twice, and the check is fast only with unique
    values. So such a start is tried first only on a key whose values repeat anyway.
    """
    UNLIKELY = 4


class Registers:
    """Proposes initial values, as a map from key code to value code.

    A key that is not in the map starts with a value that no operation reads or writes.
    """

    initial: Any = UNSEEN

    def __init__(self, history: History, *, has_unique_values: bool = False) -> None:
        self.has_unique_values = has_unique_values
        self._unseen = history.values.code(UNSEEN)
        seen = list_observed(history)
        # An indeterminate swap may not have happened, so it is no evidence for its old value.
        seen = Accesses(*(column[history.outcome[seen.row] == OK] for column in seen))
        rank = _rank_as_initial(history, seen)
        order = np.lexsort((seen.row, rank))
        _, first_of_key = np.unique(seen.key[order], return_index=True)
        best = order[first_of_key]
        best = best[rank[best] == _Rank.NEVER_WRITTEN if has_unique_values else rank[best] != _Rank.UNLIKELY]
        self.likely: dict[int, int] = dict(
            zip(seen.key[best].tolist(), seen.value[best].tolist(), strict=True)
        )
        self.forced = {key: self.likely[key] for key in seen.key[rank == _Rank.NEVER_WRITTEN].tolist()}
        """The keys with a certain initial value: it was observed, but no operation tried to write it."""

    def list_choices(self, part: History, key: int) -> list[int]:
        """Return the initial values of a key that make a difference to a part of the history.

        `part` has some of the history's operations. All values that it does not observe have the same effect,
        so UNSEEN stands for them.
        """
        if key in self.forced:
            return [self.forced[key]]
        if self.has_unique_values:
            return [self._unseen]
        seen = list_observed(part)
        return list(dict.fromkeys([self._unseen, *seen.value[seen.key == key].tolist()]))

    def apply(self, history: History, chosen: Mapping[int, int]) -> History:
        # The final NEVER keeps the result of each binary search in range.
        keys = np.array([*sorted(chosen), NEVER], np.int64)
        values = np.array([*(chosen[key] for key in keys[:-1].tolist()), NEVER], np.int64)

        def rename(key: Codes, value: Codes, mask: npt.NDArray[np.bool_] | bool = True) -> Codes:
            index = np.searchsorted(keys, key)
            return np.where(mask & (keys[index] == key) & (values[index] == value), self._unseen, value)

        argument = rename(history.key, history.argument, history.calls(*OVERWRITES))
        swaps, old, new = _list_swaps(history)
        old, new = rename(history.key[swaps], old), rename(history.key[swaps], new)
        for row, *pair in zip(swaps.tolist(), old.tolist(), new.tolist(), strict=True):
            if self._unseen in pair:
                argument[row] = history.values.code(tuple(map(history.values.value, pair)))
        functions, function = history.functions, history.function
        # Where the chosen value is nil, a delete restores it, and so becomes a put of UNSEEN.
        if (restores := history.calls("delete") & (argument != NIL)).any():
            functions = tuple(dict.fromkeys([*functions, "put"]))
            function = np.where(restores, np.uint16(functions.index("put")), function)
        micro = history.micro
        if micro is not None:
            # The value of a read is known only if its transaction succeeded.
            is_known = (micro.kind != READ) | np.repeat(history.outcome == OK, np.diff(micro.offsets))
            value = rename(micro.key, micro.value, is_known)
            kind = np.where((micro.kind == DELETE) & (value != NIL), np.uint8(WRITE), micro.kind)
            micro = replace(micro, kind=kind, value=value)
        result = rename(history.key, _get_results(history), history.calls(*READS))
        return replace(
            history.with_initial(UNSEEN),
            functions=functions,
            function=function,
            argument=argument,
            result=result,
            micro=micro,
        )


def _rank_as_initial(history: History, seen: Accesses) -> npt.NDArray[np.int64]:
    written = list_written(history)
    both = seen.join(written)
    # A version is a pair of a key and a value.
    seen_version, written_version = np.split(number_groups(both.key, both.value), [len(seen.row)])
    happened = history.outcome[written.row] != FAIL
    begins = history.invoked[written.row[happened]]
    # For each observation: when the first write of its version began, failed ones aside; NEVER if none did.
    first_write = reduce_groups(np.minimum, begins, written_version[happened], at=seen_version)
    is_repeat = np.bincount(written_version)[written_version] > 1
    conditions = {
        _Rank.NEVER_WRITTEN: ~np.isin(seen_version, written_version),
        _Rank.ALL_WRITES_FAILED: first_write == NEVER,
        _Rank.WRITTEN_LATER: (history.returned[seen.row] < first_write) & history.ordered_in_time,
        _Rank.KEY_HAS_REPEATS: np.isin(seen.key, written.key[is_repeat]),
    }
    return np.select(list(conditions.values()), list(conditions), _Rank.UNLIKELY)


def can_rename(history: History) -> bool:
    """Whether renaming a value keeps the meaning of all operations, also if that value is nil.

    It does not in three cases:

    * There is a function such as `append`, whose effect depends on the content of the value.
    * A get returns "", and "" may also have been written. That result may then mean either "" or nil.
    * A delete reports whether the key existed. A key whose nil was renamed would seem to exist.
    """
    empty = history.values.code("")
    may_store_empty = history.calls(CAS) | (history.argument == empty)
    is_ambiguous = may_store_empty.any() and (history.calls("get") & (history.result == empty)).any()
    results = np.unique(history.result[history.calls("delete")]).tolist()
    shows_absence = any(describes_key(history.values.value(code)) for code in results)
    return bool(history.calls(*READS, *OVERWRITES, CAS).all()) and not is_ambiguous and not shows_absence


def list_observed(history: History) -> Accesses:
    """Return the results of successful reads, and the old values of swaps that may have happened."""
    reads = np.flatnonzero(history.calls(*READS) & (history.outcome == OK) & _mark_stepless(history))
    swaps, old, _ = _list_swaps(history)
    did_swap = (history.outcome[swaps] != FAIL) & (history.result[swaps] != history.values.code(False))
    rows = np.concatenate([reads, swaps[did_swap]])
    seen = Accesses(rows, history.key[rows], np.concatenate([_get_results(history)[reads], old[did_swap]]))
    return _with_steps(history, seen, is_read=True)


def list_written(history: History) -> Accesses:
    """Return the values that operations tried to write, whatever their outcome."""
    writes = np.flatnonzero(history.calls(*OVERWRITES) & _mark_stepless(history))
    swaps, _, new = _list_swaps(history)
    rows = np.concatenate([writes, swaps])
    written = Accesses(rows, history.key[rows], np.concatenate([history.argument[writes], new]))
    return _with_steps(history, written, is_read=False)


def _with_steps(history: History, accesses: Accesses, *, is_read: bool) -> Accesses:
    """Add the micro-operations: with `is_read` the reads of successful transactions, otherwise all writes."""
    if (micro := history.micro) is None:
        return accesses
    rows = np.repeat(np.arange(len(history)), np.diff(micro.offsets))
    kept = (micro.kind == READ) & (history.outcome[rows] == OK) if is_read else micro.kind != READ
    return accesses.join(Accesses(rows[kept], micro.key[kept], micro.value[kept]))


def _mark_stepless(history: History) -> npt.NDArray[np.bool_]:
    return np.ones(len(history), np.bool_) if history.micro is None else np.diff(history.micro.offsets) == 0


def _get_results(history: History) -> Codes:
    """Return the results, with nil for each get of "", which means that nothing was found."""
    return np.where(history.calls("get") & (history.result == history.values.code("")), NIL, history.result)


def _list_swaps(history: History) -> tuple[Codes, Codes, Codes]:
    """Return the rows of the well-formed compare-and-sets, and their old and new values."""
    rows = np.flatnonzero(history.calls(CAS) & (history.argument >= COMPOUND) & (history.argument < ATOM))
    swaps = ((row, *history.values.item_codes(int(history.argument[row]))) for row in rows.tolist())
    well_formed = [swap for swap in swaps if len(swap) == 3]
    rows, old, new = np.array(well_formed, np.int64).reshape(-1, 3).T
    return rows, old, new
