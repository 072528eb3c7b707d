"""Refuse arguments and scans of the wrong shape, so that no checker has to expect them.

`cas(3)` is invalid input, because `cas` needs [old, new]. So is a transaction's `scan` that returns no map
from keys to values. Other results are left to the checkers: the system returned them, so a wrong one may be a
violation.
"""

from collections.abc import Mapping
from typing import Final

import numpy as np
import numpy.typing as npt

from dscheck.histories.history import FAIL, SCAN, History, MicroOperations
from dscheck.histories.values import ATOM, COMPOUND, LIST, NIL, Codes
from dscheck.specifications.catalogue import is_own
from dscheck.specifications.equality import is_hashable
from dscheck.specifications.functions import ArgumentKind
from dscheck.specifications.specification import UNKNOWN, Call, Specification, format_literal

_ANY_SHAPE: Final = (
    ArgumentKind.NONE,
    ArgumentKind.VALUE,
    ArgumentKind.IGNORED,
    ArgumentKind.TOKEN,
    ArgumentKind.FIELDS,  # the checker validates them as it reads them
)
_SCATTERED_FIX: Final = (
    "if its parts are in several fields, combine them in a mapping: see {draft_mapping=FILE}"
)
"""For an argument that is missing. An option in braces is printed as a flag, or as a keyword in Python."""


def check_shapes(history: History, specification: Specification | None) -> None:
    """Raise HistoryError at an operation that may have taken effect, and whose shape is wrong.

    The arguments of a specification that the user wrote (`is_own`) are not checked.
    """
    if history.micro is not None:
        _check_scans(history)
    elif specification is not None and not is_own(specification):
        for function in specification.declarations:
            if function.argument not in _ANY_SHAPE:
                _check_arguments(history, specification, function.name, function.argument)


def _check_arguments(history: History, specification: Specification, name: str, kind: ArgumentKind) -> None:
    rows = np.flatnonzero(history.calls(name) & (history.outcome != FAIL))
    rows = rows[~_mark_plainly_valid(history, history.argument[rows], kind)]
    _, first = np.unique(history.argument[rows], return_index=True)
    for row in rows[np.sort(first)].tolist():
        argument = history.values.value(int(history.argument[row]))
        if problem := specification.validate_call(Call(name, argument, UNKNOWN)):
            raise history.error_at(row, problem, fix=_SCATTERED_FIX if argument is None else None)


def _mark_plainly_valid(history: History, codes: Codes, kind: ArgumentKind) -> npt.NDArray[np.bool_]:
    """Mark the arguments whose codes alone show that they are valid. This saves decoding long histories."""
    if kind is ArgumentKind.AMOUNT:
        return codes < COMPOUND  # a small integer, or NIL for an omitted amount
    is_valid = np.zeros(len(codes), np.bool_)
    if kind is ArgumentKind.OLD_AND_NEW:
        is_compound = (codes >= COMPOUND) & (codes < ATOM)
        is_pair = (np.asarray(history.values.kinds, np.uint8) == LIST) & (
            np.diff(history.values.offsets) == 2
        )
        is_valid[is_compound] = is_pair[codes[is_compound] - COMPOUND]
    return is_valid


def _check_scans(history: History) -> None:
    """Check that each scan returned a map, an empty list or nil.

    The keys of that map are keys of the store. So in a history with scans, every key must be hashable.
    """
    micro = history.micro
    assert micro is not None
    is_scan = micro.kind == SCAN
    if not is_scan.any():
        return
    for step in np.flatnonzero(is_scan & (micro.value != NIL)).tolist():
        result = history.values.value(int(micro.value[step]))
        if not isinstance(result, Mapping) and result != ():
            problem = f"scan must return a map from key to value, not {format_literal(result)}"
            raise history.error_at(_find_row(micro, step), problem)
    for step in np.flatnonzero(~is_scan & (micro.key >= COMPOUND) & (micro.key < ATOM)).tolist():
        if not is_hashable(key := history.values.value(int(micro.key[step]))):
            problem = f"the key {format_literal(key)} contains a map, so no scan could return it"
            raise history.error_at(_find_row(micro, step), problem, fix="use a number or a string")


def _find_row(micro: MicroOperations, step: int) -> int:
    return int(np.searchsorted(micro.offsets, step, "right")) - 1
