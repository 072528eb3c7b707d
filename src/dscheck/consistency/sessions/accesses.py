"""Split a history of registers or lists into accesses.

The accesses are sorted by session, and then in the session's order. `extract_accesses` returns them as
columns:

    row  operation                        access  session  write  key  value
    0    ann: write(x, 1)                 0       0        1      x    1
    1    bob: cas(x, 1, 2)                1       1        0      x    1
                                          2       1        1      x    2

* A compare-and-set is a read immediately followed by a write. If the comparison fails, it only shows that the
  value differed from the expected one.
* Each micro-operation is a separate access: atomicity is left to the isolation levels.
* Failed operations are omitted.
* An indeterminate write is extracted with a flag. The engine keeps it only if it was read, which is the least
  constraining possibility.
* A read of a list counts as a read of its last element. The list also shows the order of the appends.
"""

from dataclasses import dataclass
from typing import Final, NamedTuple

import numpy as np
import numpy.typing as npt

from dscheck import _engine
from dscheck.common.errors import DscheckError
from dscheck.consistency.definitions.register_functions import CAS, READS, TRANSACTIONS, WRITES
from dscheck.consistency.interpretation.initial_values import strip_initial_elements
from dscheck.consistency.sessions.session_order import Sessions
from dscheck.histories.history import APPEND, DELETE, FAIL, INFO, NEVER, OK, READ, WRITE, History
from dscheck.histories.values import COMPOUND, LIST, NIL

IntArray = npt.NDArray[np.int64]


# Flags of an access; they must match the engine's.
PENDING: Final = 1
"""An indeterminate write."""
SHADOWED: Final = 2
"""A write that its own transaction overwrites."""
CHAINED: Final = 4
"""The write of a compare-and-set."""
PENDING_CAS_READ: Final = 8
"""The read of an indeterminate compare-and-set: it counts only if the write took effect."""
DIFFERS: Final = 16
"""The read of a compare-and-set whose comparison failed."""


INITIAL_SOURCE: Final = -1
"""The source of a read of the initial value."""
NOT_A_READ: Final = -2
"""The source of a write."""


class Sources(NamedTuple):
    """The source of each access, as two parallel arrays."""

    access: IntArray
    """The accesses that the engine has kept. It omits some, such as indeterminate writes that no read saw."""
    source: IntArray
    """The write that the access read, INITIAL_SOURCE or NOT_A_READ."""

    @classmethod
    def of(cls, engine_accesses: _engine.Accesses) -> Sources:
        access, source = engine_accesses.sources()
        return cls(np.frombuffer(access, np.int64), np.frombuffer(source, np.int64))

    def to_dict(self) -> dict[int, int]:
        return dict(zip(self.access.tolist(), self.source.tolist(), strict=True))


@dataclass(frozen=True, slots=True)
class SessionAccesses:
    history: History
    columns: dict[str, npt.NDArray[np.generic]]
    """The engine's input. These columns have one entry per access:

        session         the number of its session
        before          the previous access in session order, or NO_ACCESS, which is greater than every index
        write           1 for a write, 0 for a read
        flags           a combination of PENDING, SHADOWED, ...
        key, value      value codes
        list            for a read of a list, its index among the history's compound values; otherwise -1
        row             its history row
        begin, end      the event positions of that operation's invocation and completion
        started, ended  their timestamps, or the positions if there are none

    Two more, `earlier` and `later`, list the pairs of writes that the database's timestamps order.
    """
    processes: IntArray
    """The value code of each session's process. The extra sessions of `session_order` come last."""
    initial: int
    failed_comparisons: int
    rejected_values: dict[int, set[int]]
    """By key, the codes of the values that unsuccessful compare-and-sets tried to write."""
    has_lists: bool
    """Whether the keys hold lists, so that the writes are appends."""

    def __len__(self) -> int:
        return len(self.columns["row"])


class _Accesses(NamedTuple):
    row: IntArray
    step: IntArray
    """Orders the accesses within a row."""
    write: IntArray
    key: IntArray
    value: IntArray
    flags: IntArray


class _AccessBatches:
    def __init__(self) -> None:
        self._batches: list[_Accesses] = []

    def add(
        self,
        row: IntArray,
        key: IntArray,
        value: IntArray,
        *,
        is_write: bool,
        step: int | IntArray = 0,
        flags: int | IntArray = 0,
    ) -> None:
        zeros = np.zeros(len(row), np.int64)
        self._batches.append(_Accesses(row, zeros + step, zeros + int(is_write), key, value, zeros + flags))

    def sort(self, session_by_row: IntArray, invoked: IntArray) -> _Accesses:
        columns = zip(*self._batches, strict=True)
        joined = _Accesses(*(np.concatenate([np.zeros(0, np.int64), *parts]) for parts in columns))
        order = np.lexsort((joined.step, invoked[joined.row], session_by_row[joined.row]))
        return _Accesses(*(column[order] for column in joined))


def extract_accesses(history: History) -> SessionAccesses:
    _validate_functions(history)
    # The checks assume that lists start empty. If they start as [1], a read of [1, 2] becomes one of [2].
    history = strip_initial_elements(history) if _has_appends(history) else history
    batches = _AccessBatches()
    _add_reads_and_writes(history, batches)
    failed_comparisons, rejected_values = _add_compare_and_sets(history, batches)
    _add_micro_operations(history, batches)
    sessions = Sessions(history)
    row, _, write, key, value, flags = batches.sort(sessions.by_row, history.invoked)
    flags[(history.outcome[row] == INFO) & (write != 0)] |= PENDING
    initial = history.values.code(history.metadata.initial)
    has_lists = _has_appends(history) or _has_only_empty_lists(history, write, value, initial)
    lists = np.full(len(row), -1, np.int64)
    if has_lists:
        value, lists = _resolve_list_versions(history, write, value, initial)
    order = sessions.order_accesses(row)
    invoke_times, return_times = history.invoke_time, history.return_time
    if invoke_times is None or return_times is None:
        invoke_times, return_times = history.invoked, history.returned
    columns: dict[str, npt.NDArray[np.generic]] = {
        "session": order.session.astype(np.uint32),
        "before": order.before.astype(np.uint32),
        "write": write.astype(np.uint8),
        "flags": flags.astype(np.uint8),
        "key": key,
        "value": value,
        "list": lists,
        "row": row.astype(np.uint32),
        "begin": history.invoked[row],
        "end": history.returned[row],
        "started": invoke_times[row],
        "ended": return_times[row],
    }
    columns["earlier"], columns["later"] = _order_by_commit_timestamp(history, columns)
    return SessionAccesses(
        history, columns, order.processes, initial, failed_comparisons, rejected_values, has_lists
    )


def _validate_functions(history: History) -> None:
    allowed = READS | WRITES | TRANSACTIONS | {CAS}
    is_single = np.ones(len(history), bool) if history.micro is None else np.diff(history.micro.offsets) == 0
    used = {history.functions[number] for number in np.unique(history.function[is_single])}
    if unsupported := sorted(used - allowed):
        raise DscheckError(
            f"{history.name}: session guarantees and staleness do not apply to {', '.join(unsupported)}. "
            f"Supported operations: {', '.join(sorted(allowed))}"
        )


def _select_calls(
    history: History, names: frozenset[str], *, include_failed: bool = False
) -> npt.NDArray[np.bool_]:
    mask: npt.NDArray[np.bool_] = history.calls(*names) & (include_failed | (history.outcome != FAIL))
    if history.micro is not None:
        mask &= np.diff(history.micro.offsets) == 0
    return mask


def _add_reads_and_writes(history: History, batches: _AccessBatches) -> None:
    reads = np.flatnonzero(_select_calls(history, READS) & (history.outcome == OK))
    batches.add(reads, history.key[reads], history.result[reads], is_write=False)
    writes = np.flatnonzero(_select_calls(history, WRITES))
    is_delete = _select_calls(history, frozenset({"delete"}))[writes]
    value = np.where(is_delete, NIL, history.argument[writes])
    batches.add(writes, history.key[writes], value, is_write=True)


def _add_compare_and_sets(history: History, batches: _AccessBatches) -> tuple[int, dict[int, set[int]]]:
    """Return the `failed_comparisons` and the `rejected_values` of `SessionAccesses`."""
    cas_rows = np.flatnonzero(_select_calls(history, frozenset({CAS}), include_failed=True))
    if not len(cas_rows):
        return 0, {}
    # A compare-and-set gives these accesses:
    #
    #   outcome                 read of `old`       write of `new`
    #   OK, and not False       no flag             CHAINED
    #   INFO                    PENDING_CAS_READ    CHAINED
    #   OK, and returned False  DIFFERS             none; `new` is a rejected value
    #   FAIL                    none                none; `new` is a rejected value
    #
    # FAIL says only that the call had no effect. It need not have made the comparison, so it has no read.
    old, new = _split_cas_arguments(history, cas_rows)
    rejected_values: dict[int, set[int]] = {}
    failed = history.outcome[cas_rows] == FAIL
    for key_code, value in zip(history.key[cas_rows][failed].tolist(), new[failed].tolist(), strict=True):
        rejected_values.setdefault(key_code, set()).add(value)
    happened = history.outcome[cas_rows] != FAIL
    rows, old, new = cas_rows[happened], old[happened], new[happened]
    is_match = (history.result[rows] != history.values.code(False)) | (history.outcome[rows] == INFO)
    swap_rows, key = rows[is_match], history.key[rows]
    read_flags = np.where(history.outcome[swap_rows] == INFO, PENDING_CAS_READ, 0)
    batches.add(swap_rows, key[is_match], old[is_match], is_write=False, flags=read_flags)
    batches.add(swap_rows, key[is_match], new[is_match], is_write=True, step=1, flags=CHAINED)
    batches.add(rows[~is_match], key[~is_match], old[~is_match], is_write=False, flags=DIFFERS)
    for key_code, value in zip(key[~is_match].tolist(), new[~is_match].tolist(), strict=True):
        rejected_values.setdefault(key_code, set()).add(value)
    return int((~is_match).sum()), rejected_values


def _split_cas_arguments(history: History, rows: IntArray) -> tuple[IntArray, IntArray]:
    values, codes = history.values, history.argument[rows]
    # The index of each argument among the compound values. It is out of range if the argument is not one.
    lists = codes - COMPOUND
    offsets, items = np.array(values.offsets, np.int64), np.array(values.items, np.int64)
    is_pair = (lists >= 0) & (lists < len(offsets) - 1)
    if is_pair.all():
        is_pair = (np.array(values.kinds)[lists] == LIST) & (offsets[lists + 1] - offsets[lists] == 2)
    if not is_pair.all():
        raise history.error_at(int(rows[~is_pair][0]), "the argument of cas must be a pair [expected, new]")
    return items[offsets[lists]], items[offsets[lists] + 1]


def _add_micro_operations(history: History, batches: _AccessBatches) -> None:
    micro = history.micro
    if micro is None:
        return
    counts = np.diff(micro.offsets)
    row = np.repeat(np.arange(len(history)), counts)
    kinds = np.unique(micro.kind)
    if unsupported := set(kinds.tolist()) - {READ, WRITE, APPEND, DELETE}:
        raise DscheckError(
            f"{history.name}: transactions that increment, add or scan have no comparable versions "
            f"({len(unsupported)} unsupported kinds). Session guarantees need reads, writes, "
            "appends or deletes"
        )
    step = np.arange(len(row)) - micro.offsets[row]
    happened = history.outcome[row] != FAIL
    reads = np.flatnonzero((micro.kind == READ) & (history.outcome[row] == OK))
    batches.add(row[reads], micro.key[reads], micro.value[reads], is_write=False, step=step[reads])
    writes = np.flatnonzero((micro.kind != READ) & happened)
    value = np.where(micro.kind[writes] == DELETE, NIL, micro.value[writes])
    # In this order, a write is overwritten if the next one has the same transaction and key.
    order = np.lexsort((step[writes], micro.key[writes], row[writes]))
    is_overwritten = (np.diff(row[writes][order]) == 0) & (np.diff(micro.key[writes][order]) == 0)
    flags = np.zeros(len(writes), np.int64)
    flags[order[:-1][is_overwritten]] = SHADOWED
    batches.add(row[writes], micro.key[writes], value, is_write=True, step=step[writes], flags=flags)


def _has_appends(history: History) -> bool:
    if history.micro is not None and bool((history.micro.kind == APPEND).any()):
        return True
    return bool(_select_calls(history, frozenset({"append"}), include_failed=True).any())


def _has_only_empty_lists(history: History, write: IntArray, value: IntArray, initial: int) -> bool:
    """Whether nothing was written, and the reads and the initial value are [] or nil, with at least one [].

    This is a history of lists without any append. As registers, its keys would have two values, [] and nil.
    """
    if bool((write != 0).any()):
        return False
    values = history.values
    codes = np.unique(np.append(value, initial))
    lists = codes[codes != NIL] - COMPOUND
    kinds, offsets = np.array(values.kinds, np.int64), np.array(values.offsets, np.int64)
    are_compound = bool(len(lists) and ((lists >= 0) & (lists < len(kinds))).all())
    return are_compound and bool(((kinds[lists] == LIST) & (np.diff(offsets)[lists] == 0)).all())


def _resolve_list_versions(
    history: History, write: IntArray, value: IntArray, initial: int
) -> tuple[IntArray, IntArray]:
    """Return the columns `value` and `list` of a history with appends.

    The value of a read of [4, 7] becomes 7, and that of an empty list or nil the initial value. A read then
    has the value of the last append that it saw, as a read of a register has that of the last write.
    """
    values = history.values
    lists = value - COMPOUND
    kinds = np.array(values.kinds, np.int64)
    is_list = (write == 0) & (lists >= 0) & (lists < len(kinds))
    is_list[is_list] = kinds[lists[is_list]] == LIST
    if bool(((write == 0) & ~is_list & (value != initial) & (value != NIL)).any()):
        raise DscheckError(
            f"{history.name}: the history has appends, so every read must return a list or nil"
        )
    offsets, items = np.array(values.offsets, np.int64), np.array(values.items, np.int64)
    value = value.copy()
    list_indices = lists[is_list]
    empty = offsets[list_indices] == offsets[list_indices + 1]
    value[(write == 0) & (value == NIL)] = initial
    newest = np.full(len(list_indices), initial, np.int64)
    newest[~empty] = items[offsets[list_indices + 1][~empty] - 1]
    value[is_list] = newest
    return value, np.where(is_list, lists, -1)


def _order_by_commit_timestamp(
    history: History, columns: dict[str, npt.NDArray[np.generic]]
) -> tuple[npt.NDArray[np.uint32], npt.NDArray[np.uint32]]:
    """Return the pairs of consecutive writes of each key, in the order of the commit timestamps.

    Only a transaction's last write of a key counts, since that is the one that it commits. The timestamp
    NEVER means that there is none. Two writes with equal timestamps have no known order, and form no pair.
    """
    empty = np.zeros(0, np.uint32)
    if history.commit_stamp is None:
        return empty, empty
    stamp = history.commit_stamp[columns["row"].astype(np.int64)]
    is_last_write = (
        (columns["write"] != 0) & (columns["flags"].astype(np.int64) & SHADOWED == 0) & (stamp != NEVER)
    )
    writes = np.flatnonzero(is_last_write)
    key = columns["key"][writes]
    order = np.lexsort((stamp[writes], key))
    writes, key, stamp = writes[order], key[order], stamp[writes][order]
    is_ordered = (np.diff(key) == 0) & (np.diff(stamp) > 0)
    return writes[:-1][is_ordered].astype(np.uint32), writes[1:][is_ordered].astype(np.uint32)
