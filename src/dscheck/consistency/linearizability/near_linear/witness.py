"""Reduce a violation that a near-linear algorithm found to a few operations that prove it.

A violation concerns only a few values. If a queue returned 2 before the older 1, the proof needs only the
enqueues and dequeues of 1 and 2, however long the history is. These *related* operations are few enough for
the general search.

The search gets a weaker history in two ways. Each keeps a linearizable history linearizable, so a violation
that remains is one of the recorded history too:

1. The unrelated operations are removed. Take a valid order of the queue's operations, and delete both the
   enqueue and the dequeue of 3. The other values still leave in the order in which they came. Likewise, if a
   register's writes and reads of 3 are deleted, each read of 2 still follows its write of 2. `_minimise`
   keeps all operations of a lock or of a collection with initial elements, for which this argument fails.
2. More and more of the related operations are made optional, for as long as the violation remains. A valid
   order stays valid, since it may still include them.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

import numpy as np

from dscheck.common.limits import Budget
from dscheck.common.minimization import minimize
from dscheck.consistency.level_result import Witness
from dscheck.consistency.linearizability import explanations
from dscheck.consistency.linearizability.near_linear.sets_and_locks import explain_double_acquire
from dscheck.consistency.linearizability.search import OPTIONAL, REQUIRED, HistorySearch, Rows
from dscheck.consistency.linearizability.support import add_support
from dscheck.consistency.linearizability.transition_table import TransitionTable
from dscheck.consistency.linearizability.witness import add_stuck
from dscheck.consistency.type_interface.algorithm import KeyResult, PerKeyAlgorithm
from dscheck.consistency.type_interface.registry import get_data_type
from dscheck.histories.history import FAIL, INFO, OK, History
from dscheck.histories.values import ATOM, COMPOUND, NIL
from dscheck.specifications.meanings import PUTS_AND_TAKES, list_names

_MAX_CANDIDATES: Final = 300
_MINIMISE_SECONDS: Final = 0.2
_MAX_PREFIX_OPERATIONS: Final = 5_000
_PREFIX_SECONDS: Final = 0.1
_PUTS: Final = list_names(lambda function: function.overwrites, synonyms=False) | {
    put for put, _ in PUTS_AND_TAKES.values()
}


def build_witness(
    history: History, table: TransitionTable, key: int, result: KeyResult, budget: Budget
) -> Witness:
    """Return the witness to show for one key, given the algorithm's `result` with its preliminary witness.

    For a register, a read of an overwritten value is the simplest proof, and is used if there is one. A
    `PerKeyAlgorithm` needs neither minimising nor support: it cites operations that conflict whatever else
    happened.
    """
    assert result.witness is not None
    rows = np.flatnonzero((history.key == key) & (history.outcome != FAIL))
    name = table.specification.name
    witness = None
    if get_data_type(name).is_register:
        witness = explanations.find_stale_read(
            history, sorted({*result.witness.operations, *result.cited_rows})
        )
    if witness is None:
        witness = _minimise(history, table, rows, result.witness, budget)
        witness = add_writers(history, name, rows, witness, result.cited_rows)
    if (
        name == "mutex"
        and witness.minimal
        and (sentence := explain_double_acquire(history, witness.operations))
    ):
        witness = replace(witness, sentence=sentence)
    if not isinstance(get_data_type(name).near_linear, PerKeyAlgorithm):
        witness = add_support(history, table, rows, witness, budget)
    # The violation is established by the completion at `position`, so the prefix needs no later invocation.
    if result.position is not None:
        rows = rows[history.invoked[rows] <= result.position]
    return _add_prefix(history, table, rows, witness, budget)


def _minimise(
    history: History, table: TransitionTable, rows: Rows, witness: Witness, budget: Budget
) -> Witness:
    """`rows` are all those of the witness's key."""
    name, initial_contents = table.specification.name, table.specification.beginning
    data_type = get_data_type(name)
    if isinstance(data_type.near_linear, PerKeyAlgorithm):
        return witness
    # In two cases, no operation can be left out as unrelated. A lock has no values by which to select them.
    # And a collection would keep its initial elements if the operations that removed them were left out.
    if name == "mutex" or (initial_contents and not data_type.is_register):
        related = rows
    else:
        related = _drop_failed_comparisons(history, _find_related(history, rows, witness.operations))
    if len(related) > _MAX_CANDIDATES:
        return replace(witness, minimal=False)
    search = HistorySearch.prepare_rows(history, related, table)
    deadline = budget.elapsed() + _MINIMISE_SECONDS

    def is_violation(indices: Sequence[int]) -> bool | None:
        """Whether the violation remains if only these related rows are required; None at the time limit."""
        modes = np.full(len(related), OPTIONAL, np.uint8)
        modes[list(indices)] = REQUIRED
        result = search.linearize(
            budget.remaining(max(deadline - budget.elapsed(), 0.0)), weak=modes.tobytes()
        )
        return None if result.stop != "done" else bool(result.violated)

    # The search numbers the related rows from 0. `minimize` is fastest if the needed ones come first, and it
    # prefers those. So the rows of the original witness precede the others. Within each group, the latest to
    # return is first. That is a heuristic: a violation appears only when the last of its operations returns.
    index_of = {int(row): index for index, row in enumerate(related)}
    reported = [row for row in witness.operations if row in index_of and history.outcome[row] == OK]
    others = [row for row in index_of if history.outcome[row] == OK and row not in reported]
    candidates = [
        index_of[row]
        for group in (reported, others)
        for row in sorted(group, key=lambda row: -int(history.returned[row]))
    ]
    if not is_violation(candidates):  # the related rows do not prove it, or the time has run out
        return replace(witness, minimal=False)
    needed, is_minimal = minimize(is_violation, candidates)
    operations = sorted(int(related[index]) for index in needed)
    return replace(witness, operations=tuple(operations), minimal=is_minimal)


def add_writers(
    history: History, name: str, rows: Rows, witness: Witness, cited_rows: Sequence[int] = ()
) -> Witness:
    """Add to a witness the rows that its sentence cites, and the writers of the values that it observes.

    `name` is that of the data type, and the writers are taken from `rows`. The witness is no longer minimal
    if anything is added.
    """
    shown = {*witness.operations, *cited_rows}
    if get_data_type(name).returns_written_values:
        codes = history.values.code
        observed = {
            code
            for row in shown
            for code in map(codes, explanations.get_observed_value(history.operation(row)))
        }
        puts = [number for number, function in enumerate(history.functions) if function in _PUTS]
        if observed:
            is_writer = np.isin(history.function[rows], puts)
            is_writer &= np.isin(history.argument[rows], np.fromiter(observed, np.int64))
            shown.update(rows[is_writer].tolist())
        if "cas" in history.functions:
            shown.update(
                writer for code in observed for writer in explanations.select_cas_writers(history, rows, code)
            )
    operations = tuple(sorted(shown, key=lambda row: int(history.invoked[row])))
    return replace(
        witness, operations=operations, minimal=witness.minimal and len(shown) == len(witness.operations)
    )


def _add_prefix(
    history: History, table: TransitionTable, rows: Rows, witness: Witness, budget: Budget
) -> Witness:
    if len(rows) > _MAX_PREFIX_OPERATIONS:
        return witness
    search = HistorySearch.prepare_rows(history, rows, table)
    prefixes = search.find_longest_prefixes(budget.remaining(_PREFIX_SECONDS))
    if not prefixes or prefixes[0].stuck is None:
        return witness
    witness, stuck = replace(witness, order=tuple(rows[prefixes[0].order].tolist())), rows[prefixes[0].stuck]
    return add_stuck(history, table, rows, witness, int(stuck), budget, _PREFIX_SECONDS)


def _find_related(history: History, rows: Rows, witness_rows: Sequence[int]) -> Rows:
    """Return the rows that concern the witness's values, or values linked to them by compare-and-sets.

    Suppose that the witness has `read -> 3`. The first round adds `cas(2, 3)`, whose argument contains 3. The
    second round adds `write(2)` and the reads of 2, and the third finds no new value.

    Indeterminate calls without an argument, such as a dequeue that timed out, are included too, because they
    may have removed any value. If the witness has no values, all of `rows` are returned.
    """
    row_values = np.where(history.argument == NIL, history.result, history.argument)[rows]
    related = np.array(sorted(witness_rows), np.int64)
    values: set[int] = set()
    while len(related) <= _MAX_CANDIDATES:
        reached = _flatten_values(history, row_values[np.searchsorted(rows, related)])
        if not reached:
            return rows
        if reached == values:
            break
        values = reached
        matching = rows[np.isin(row_values, _add_containers(history, values))]
        related = np.union1d(related, matching)
    takes = rows[(history.outcome[rows] == INFO) & (history.argument[rows] == NIL)]
    return np.union1d(related, takes)


def _drop_failed_comparisons(history: History, rows: Rows) -> Rows:
    """Drop the compare-and-sets that compared unequal.

    Such a call may have failed because of a value whose write is not among `rows`, and would then look like a
    violation. It changes nothing, so dropping it from a linearization leaves a linearization.
    """
    if "cas" not in history.functions:
        return rows
    is_swap = history.function[rows] == history.functions.index("cas")
    remaining: Rows = rows[~(is_swap & (history.result[rows] == history.values.code(False)))]
    return remaining


def _flatten_values(history: History, codes: Rows) -> set[int]:
    item_codes = history.values.item_codes
    groups = (item_codes(code) if COMPOUND <= code < ATOM else (code,) for code in codes.tolist())
    return {code for codes in groups for code in codes if code != NIL}


def _add_containers(history: History, values: set[int]) -> Rows:
    codes = np.fromiter(values, np.int64)
    item_indices = np.flatnonzero(np.isin(np.frombuffer(history.values.items, np.int64), codes))
    owners = np.searchsorted(np.frombuffer(history.values.offsets, np.int64), item_indices, "right") - 1
    return np.union1d(codes, COMPOUND + owners)
