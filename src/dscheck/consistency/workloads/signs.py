"""Conditions on a whole history, which distinguish workloads whose calls have the same forms."""

from collections.abc import Callable

import numpy as np

from dscheck.consistency.groups import Rows, has_repeats, number_groups, reduce_groups
from dscheck.consistency.interpretation.function_names import are_writes_adds
from dscheck.histories.formats.jepsen.draining import mark_drains
from dscheck.histories.history import APPEND, OK, READ, WRITE, History
from dscheck.histories.values import NIL


def has_call(*functions: str) -> Callable[[History], bool]:
    return lambda history: bool(history.calls(*functions).any())


def has_result(function: str) -> Callable[[History], bool]:
    return lambda history: bool((history.result[history.calls(function)] != NIL).any())


def is_added_and_read(history: History) -> bool:
    """Whether there are updates, and a read whose result shows that they add, and do not overwrite."""
    if history.calls("write").any():
        return not history.calls("add").any() and are_writes_adds(history)
    return has_call("add")(history) and has_result("read")(history)


def is_read_at_end(history: History) -> bool:
    return is_added_and_read(history) and _are_all_reads_final(history)


def is_read_during_adds(history: History) -> bool:
    return is_added_and_read(history) and not _are_all_reads_final(history)


def _are_all_reads_final(history: History) -> bool:
    is_read = history.calls("read")
    return bool(_mark_after_all(history, ~is_read)[is_read & (history.outcome == OK)].all())


def is_drained(history: History) -> bool:
    """Whether each queue was drained after its last acknowledged enqueue."""
    is_enqueue = history.calls("enqueue")
    drained = history.key[mark_drains(history) & _mark_after_all(history, is_enqueue)]
    return bool(len(drained) and np.isin(history.key[is_enqueue], drained).all())


def _mark_after_all(history: History, updates: Rows) -> Rows:
    """Return the calls that began after all successful `updates` of their key had returned."""
    keys, rows = number_groups(history.key), updates & (history.outcome == OK)
    return history.invoked > reduce_groups(np.maximum, history.returned[rows], keys[rows], at=keys)


def has_competing_inserts(history: History) -> bool:
    """Whether the inserts have keys, and each has an id for exactly one of the two tables."""
    pairs = [history.values.list_items(code) for code in history.argument[history.calls("insert")].tolist()]
    return history.has_keys and bool(pairs) and all(ids.count(NIL) == 1 for ids in pairs)


def has_subkey_reads(history: History) -> bool:
    return has_call("write")(history) and has_result("read")(history)


def has_versions(history: History) -> bool:
    """Whether an update has completed with something else than its argument."""
    return has_result("write")(history) or has_result("cas")(history)


def has_single_writes(history: History) -> bool:
    """Whether each key is written once, by a transaction that does nothing else."""
    micro = history.micro
    assert micro is not None
    is_write = history.calls("write")
    if history.calls("txn").any() or (np.diff(micro.offsets)[is_write] != 1).any():
        return False
    if (micro.kind != np.where(is_write[micro.owners()], WRITE, READ)).any():
        return False
    return not has_repeats(micro.key[micro.kind == WRITE])


def has_appends(history: History) -> bool:
    return history.micro is not None and APPEND in history.micro.kinds


def has_unique_writes(history: History) -> bool:
    micro = history.micro
    assert micro is not None
    is_write = micro.kind == WRITE
    return not has_repeats(number_groups(micro.key[is_write], micro.value[is_write]))


def has_increments_by_key(history: History) -> bool:
    """Whether some call has returned a map, without which the argument of `inc` may be an amount."""
    return has_call("inc")(history) and bool((history.result != NIL).any())
