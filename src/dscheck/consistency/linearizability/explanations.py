"""Put violations of linearizability into words. Nothing here affects a verdict.

The most common violation, a stale read, is recognised without a search: "bob read 1 (line 3) after ann had
overwritten it with 2 (line 2), and 1 was not written again". Any other is explained from the stuck operation.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from dscheck.common.formatting import join_with_and, plural, shorten
from dscheck.consistency.level_result import Witness
from dscheck.consistency.operation_formatting import (
    abridge,
    cite,
    find_first_difference,
    format_location,
    format_never_written,
    format_process,
    format_value,
)
from dscheck.histories.history import FAIL, NEVER, OK, History, Operation
from dscheck.histories.values import ATOM, COMPOUND
from dscheck.specifications.equality import same
from dscheck.specifications.functions import ArgumentKind
from dscheck.specifications.key_value import NO_VALUE
from dscheck.specifications.meanings import list_names

MAX_STATE_CHARS: Final = 100
_MAX_CITED: Final = 4
_MAX_WRITERS: Final = 3
_REGISTER_WRITES: Final = list_names(
    lambda function: function.overwrites or function.argument is ArgumentKind.OLD_AND_NEW, synonyms=False
)
_REGISTER_FUNCTIONS = list_names(lambda function: function.is_lookup, synonyms=False) | _REGISTER_WRITES
"""Reads, writes and compare-and-sets. With only these, a register holds its initial value or a written one.

That is not so with `append` or `add`, whose results need not be the argument of any write.
"""


def explain_stuck(history: History, witness: Witness, states: Sequence[str]) -> Witness:
    """Return the witness with a sentence, and the rows that this cites. `states` are its own, unabridged."""
    [stuck] = witness.stuck
    observed = get_observed_value(history.operation(stuck)) if _is_register(history, stuck) else ()
    if observed and not is_initial(history, observed[0]):
        writers = find_writers(history, stuck, observed[0])
        value = shorten(format_value(observed[0]), 100)
        claim = f"{cite(history, stuck)} observed {value}"
        if not writers:
            sentence = f"{claim}, which was {format_never_written(history)} and is not the initial value"
            if failure := describe_failed_writes(history, stuck):
                sentence = f"{claim}, but {failure}"
            return replace(witness, sentence=sentence)
        if all(history.invoked[row] > history.returned[stuck] for row in writers):
            return replace(
                witness,
                operations=(*witness.operations, *writers[:_MAX_WRITERS]),
                sentence=f"{claim}, but completed before any write of {value} was invoked",
                minimal=False,
            )
    if witness.impossible:
        return replace(witness, sentence=_explain_by_states(history, witness, states))
    return replace(witness, sentence=_explain_contradiction(history, witness.operations))


def describe_failed_writes(history: History, row: int) -> str:
    """Return a clause if the value that a row observed has writes on its key, and all failed; else ""."""
    observed = get_observed_value(history.operation(row))
    if not observed or find_writers(history, row, observed[0]):
        return ""
    if not (failed := find_writers(history, row, observed[0], failed=True)):
        return ""
    where = " to this key" if history.has_keys else ""
    return f"{'the only' if len(failed) == 1 else 'every'} write of that value{where} failed"


def _explain_contradiction(history: History, rows: Sequence[int]) -> str:
    return (
        f"{cite_last(history, rows)} contradict each other: no order explains their results, whichever of "
        "the other operations took effect"
    )


def describe_prefix(history: History, row: int) -> str:
    """Say that the history is violated by this row's completion, without blaming that row."""
    return f"no order explains all results up to {cite(history, row)}"


def cite_last(history: History, rows: Sequence[int]) -> str:
    """Cite the last few of these operations, and count the others."""
    calls = [cite(history, row) for row in rows[-_MAX_CITED:]]
    if len(rows) > _MAX_CITED:
        calls.insert(0, plural(len(rows) - _MAX_CITED, "earlier operation"))
    return join_with_and(calls)


def find_stale_read(history: History, reads: Sequence[int]) -> Witness | None:
    """Return a witness that one of `reads` observed an overwritten value; None if there is none.

    That is so if another write was invoked after every write of the value had completed, and itself completed
    before the read was invoked.

        write(1)  |---|
        write(2)         |---|
        read -> 1               |---|

    Writes that were invoked after the read had completed do not count, since it cannot have seen them. The
    initial value counts as written at position -1, before all events.
    """
    for row in reads:
        seen = get_observed_value(history.operation(row)) if history.outcome[row] == OK else ()
        if not seen or not _is_register(history, row):
            continue
        writers = [
            writer
            for writer in find_writers(history, row, seen[0])
            if history.invoked[writer] < history.returned[row]
        ]
        writers.sort(key=lambda writer: int(history.returned[writer]))
        if not writers and not is_initial(history, seen[0]):
            continue
        latest = int(history.returned[writers[-1]]) if writers else -1
        if latest == NEVER:  # an indeterminate write of the value may take effect at any time
            continue
        between = _find_writes_between(history, row, latest)
        # An overwrite writes another value. A `cas` that returned False has written none, which is `()`.
        overwrite = next(
            (writer for writer in between if _get_written_value(history.operation(writer)) not in ((), seen)),
            None,
        )
        if overwrite is None:
            continue
        value = shorten(format_value(seen[0]), 100)
        return Witness(
            operations=tuple(sorted({*writers[-1:], overwrite, row}, key=_by_invocation(history))),
            sentence=f"{_format_read(history, row, value)} after {_format_overwrite(history, overwrite)}, "
            f"and {value} was not written again",
        )
    return None


def _format_read(history: History, row: int, value: str) -> str:
    operation = history.operation(row)
    process = format_process(operation.process)
    key = "" if operation.key is None else f" from key {format_value(operation.key)}"
    verb = "read" if operation.function in ("read", "get") else "observed"
    return f"{process} {verb} {value}{key} ({format_location(history, row)})"


def _format_overwrite(history: History, row: int) -> str:
    operation = history.operation(row)
    process = format_process(operation.process)
    value = shorten(format_value(*_get_written_value(operation)), 100)
    return f"{process} had overwritten it with {value} ({format_location(history, row)})"


def is_initial(history: History, value: Any) -> bool:
    initial = history.metadata.initial
    return initial is not None and same(initial, value)


def _by_invocation(history: History) -> Callable[[int], int]:
    return lambda row: int(history.invoked[row])


def _find_writes_between(history: History, row: int, begin: int) -> list[int]:
    """Return the OK writes of the row's key between the event position `begin` and the row, latest first."""
    may_write = [number for number, name in enumerate(history.functions) if name in _REGISTER_WRITES]
    mask = (history.outcome == OK) & (history.key == history.key[row]) & (history.invoked > begin)
    mask &= (history.returned < history.invoked[row]) & np.isin(history.function, may_write)
    rows = np.flatnonzero(mask)
    return [int(writer) for writer in rows[np.argsort(-history.returned[rows], kind="stable")]]


def _is_register(history: History, row: int) -> bool:
    used = np.unique(history.function[(history.key == history.key[row]) & (history.outcome != FAIL)])
    return _REGISTER_FUNCTIONS.issuperset(history.functions[number] for number in used)


def get_observed_value(operation: Operation) -> tuple[Any, ...]:
    """Return the value that an operation observed as a 1-tuple; empty if its result shows none.

    A successful `cas` has observed its old value, and a call without an argument its result. A result that
    means "not found" (None, or "" from `get`) needs no writer, and does not count. Nor does a map or set.
    """
    if operation.outcome != "ok":
        return ()
    if operation.function in ("write", "put"):
        return ()
    if operation.function == "cas":
        succeeded = operation.result is not False and isinstance(operation.argument, tuple)
        return operation.argument[:1] if succeeded else ()
    is_scalar_read = operation.argument is None and not isinstance(operation.result, dict | frozenset)
    is_empty = operation.result is None or (operation.function == "get" and operation.result == "")
    return (operation.result,) if is_scalar_read and not is_empty else ()


def _get_written_value(operation: Operation) -> tuple[Any, ...]:
    """Return the value that an operation wrote as a 1-tuple; empty if it may have written none."""
    if operation.function in ("write", "put"):
        return (operation.argument,)
    succeeded = operation.result is not False and isinstance(operation.argument, tuple)
    return operation.argument[1:] if operation.function == "cas" and succeeded else ()


def find_writers(history: History, row: int, value: Any, *, failed: bool = False) -> list[int]:
    """Return the rows that may have written this value to the row's register, in invocation order.

    With `failed`, return instead those that tried to, and failed.
    """
    code = history.values.code(value)
    same_key = ((history.outcome == FAIL) == failed) & (history.key == history.key[row])
    write_functions = [number for number, name in enumerate(history.functions) if name in ("write", "put")]
    writers = np.flatnonzero(
        same_key & np.isin(history.function, write_functions) & (history.argument == code)
    ).tolist()
    if "cas" in history.functions:
        writers += select_cas_writers(history, np.flatnonzero(same_key), code)
    return sorted(writers, key=_by_invocation(history))


def select_cas_writers(history: History, rows: npt.NDArray[np.int64], code: int) -> list[int]:
    is_mismatched = (history.outcome[rows] == OK) & (history.result[rows] == history.values.code(False))
    cas_rows = rows[(history.function[rows] == history.functions.index("cas")) & ~is_mismatched]
    pairs = [int(pair) for pair in np.unique(history.argument[cas_rows]) if COMPOUND <= pair < ATOM]
    matching = [pair for pair in pairs if list(history.values.item_codes(pair))[1:] == [code]]
    writers: list[int] = cas_rows[np.isin(history.argument[cas_rows], matching)].tolist()
    return writers


def _explain_by_states(history: History, witness: Witness, states: Sequence[str]) -> str:
    [stuck] = witness.stuck
    if not witness.states:
        return f"{cite(history, stuck)} is impossible in every order of the operations up to its completion"
    claim = f"{cite(history, stuck, states[0])} is impossible"
    return f"{claim}: while it ran, {describe_states(history, witness)}"


def describe_states(history: History, witness: Witness) -> str:
    """Return a clause with the states that are possible during the stuck operation."""
    # The description of a state may be any phrase, such as "no number yet", so it is quoted.
    quoted = join_with_and(f"`{state}`" for state in witness.states)
    if not witness.states_complete:
        return f"the possible states included {quoted} (there may be others)"
    if len(witness.states) > 1:
        return f"the possible states were {quoted}"
    if witness.states == (NO_VALUE,) and history.operation(witness.stuck[0]).key is not None:
        return f"the key held {NO_VALUE}"
    return f"the only possible state was {quoted}"


def abridge_states(history: History, row: int, states: Sequence[str]) -> tuple[str, ...]:
    """Abridge long states to their start, their end, and their first difference from the row's result."""
    result = format_value(history.operation(row).result)
    return tuple(abridge(state, MAX_STATE_CHARS, [find_first_difference(state, result)]) for state in states)
