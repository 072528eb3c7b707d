"""Remove from the reads of transactions what a history's missing transactions may have written.

    recorded    append(x, 3)    r(x) = [1, 2, 3, 4]    w(y, 6)    r(y) = 5
    checked     append(x, 3)    r(x) = [3]             w(y, 6)    (no read)

If a run satisfies a level, so does any subset of its transactions, once the reads show only the writes of
that subset. So a violation that remains is one of the run, whatever is missing. This needs unique values: a
missing transaction must not have written what a recorded one writes too. Where the history itself repeats a
value, that cannot be assumed, and the reads of that key are left out.

Messages still show the lists as they were recorded.
"""

from collections import defaultdict
from collections.abc import Callable
from dataclasses import replace

import numpy as np
import numpy.typing as npt

from dscheck.consistency.groups import number_groups
from dscheck.consistency.isolation.initial_elements import AliasedValues
from dscheck.consistency.isolation.transactions import has_read_of_kind
from dscheck.histories.history import APPEND, FAIL, OK, PARTIAL, READ, History, MicroOperations
from dscheck.histories.values import LIST, NIL, Codes

_Steps = npt.NDArray[np.bool_]


def keep_recorded_writes(history: History) -> History:
    """Return the history whose reads show only what it writes itself, and one initial value of a register."""
    micro = _get_micro(history)
    is_write = micro.kind != READ
    if has_lists(history):
        appended = _collect_elements(micro, is_write)
        history = _filter_lists(history, lambda key, element: element in appended[key])
        return _without_reads(history, np.isin(micro.key, find_repeating_keys(history)))
    versions = number_groups(micro.key, micro.value)
    is_old = (history.outcome == OK)[micro.owners()] & ~np.isin(versions, versions[is_write])
    _, first_reads = np.unique(versions[is_old], return_index=True)
    keys, counts = np.unique(micro.key[is_old][first_reads], return_counts=True)
    # A value that precedes all others on its key can stand for the initial one. Nil always does.
    unordered = np.union1d(keys[counts > 1], _find_blindly_written_keys(history))
    is_unexplained = is_old & (micro.value != NIL) & np.isin(micro.key, unordered)
    return _without_reads(history, is_unexplained | np.isin(micro.key, find_repeating_keys(history)))


def mark_partial(history: History, *, is_partial: bool = True) -> History:
    return replace(history, hints={**history.hints, PARTIAL: is_partial})


def remove_transactions(rows: npt.NDArray[np.bool_], history: History) -> History:
    """Empty these transactions, and remove their elements from the lists that others read."""
    micro = _get_micro(history)
    is_removed = rows[micro.owners()]
    removed = _collect_elements(micro, is_removed & (micro.kind == APPEND))
    # The element of a failed append may have been appended again, by a transaction that stays.
    kept = _collect_elements(micro, ~is_removed & _mark_possible_writes(history))
    emptied = replace(
        history, outcome=np.where(rows, np.uint8(FAIL), history.outcome), micro=micro.select(~is_removed)
    )
    filtered = _filter_lists(
        emptied, lambda key, element: element in kept[key] or element not in removed[key]
    )
    return _without_reads(filtered, np.isin(_get_micro(filtered).key, find_repeating_keys(history)))


def find_repeating_keys(history: History) -> Codes:
    """Return the keys to which some value may have been written or appended twice."""
    micro, is_write = _get_micro(history), _mark_possible_writes(history)
    keys = micro.key[is_write]
    versions = number_groups(keys, micro.value[is_write])
    return np.unique(keys[np.bincount(versions)[versions] > 1])


def has_lists(history: History) -> bool:
    """Whether the transactions append, or only read and find a list."""
    kinds = _get_micro(history).kinds
    return APPEND in kinds or (kinds == {READ} and has_read_of_kind(history, LIST))


def _find_blindly_written_keys(history: History) -> Codes:
    """Return the keys that some transaction may have written without first reading them."""
    micro = _get_micro(history)
    owners = micro.owners()
    accesses = number_groups(owners, micro.key)
    _, first_steps = np.unique(accesses, return_index=True)
    begins_with_read = ((micro.kind == READ) & (history.outcome == OK)[owners])[first_steps]
    return np.unique(micro.key[_mark_possible_writes(history) & ~begins_with_read[accesses]])


def _get_micro(history: History) -> MicroOperations:
    assert history.micro is not None
    return history.micro


def _mark_possible_writes(history: History) -> _Steps:
    micro = _get_micro(history)
    is_write: _Steps = (micro.kind != READ) & (history.outcome != FAIL)[micro.owners()]
    return is_write


def _collect_elements(micro: MicroOperations, steps: _Steps) -> defaultdict[int, set[int]]:
    elements = defaultdict[int, set[int]](set)
    for key, element in zip(micro.key[steps].tolist(), micro.value[steps].tolist(), strict=True):
        elements[key].add(element)
    return elements


def _filter_lists(history: History, is_kept: Callable[[int, int], bool]) -> History:
    """`is_kept` takes the codes of a key and of an element."""
    micro = _get_micro(history)
    values, column = AliasedValues.copy_from(history.values), micro.value.copy()
    filtered: dict[tuple[int, int], int] = {}
    for step in np.flatnonzero((micro.kind == READ) & (history.outcome == OK)[micro.owners()]).tolist():
        key, code = int(micro.key[step]), int(column[step])
        if (key, code) not in filtered:
            items = values.list_items(code)
            kept = [item for item in items if is_kept(key, item)]
            filtered[key, code] = code if len(kept) == len(items) else values.add_list(code, kept)
        column[step] = filtered[key, code]
    return replace(history, micro=replace(micro, value=column), values=values)


def _without_reads(history: History, steps: _Steps) -> History:
    micro = _get_micro(history)
    return replace(history, micro=micro.select(~steps | (micro.kind != READ)))
