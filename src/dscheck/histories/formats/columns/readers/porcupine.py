"""Translate the conventions of Porcupine's `[]Operation` and `[]Event`, saved by Go's `json.Marshal`.

    {"ClientId": 0, "Input": {"Op": 1, "Value": "a"}, "Call": 10, "Output": {}, "Return": 20}

    {"ClientId": 0, "Kind": false, "Value": {"Op": 1, "Value": "a"}, "Id": 7}
    {"ClientId": 0, "Kind": true, "Value": {}, "Id": 7}

The input and the output are the user's own structs, whose fields get their roles as in any table. The rest
is Porcupine's:

* `Kind` is false for a call, whose `Value` is the input, and true for a return.
* `ClientId` is only for drawing. So the calls of a client may overlap, and if it is always 0, it was not set.
* Every operation needs a return. If there was none, users write the greatest time, or a flag `Unknown` in the
  output. The rest of that output is no result.
* All functions share one struct, and Go writes the fields that a function does not set: see `go_fields`.
* Go writes only exported fields. If every output is `{}`, the results are probably missing.
"""

from collections.abc import Mapping
from dataclasses import replace
from decimal import Decimal
from typing import Any, Final

import numpy as np

from dscheck.common.account import Guess
from dscheck.common.lexicon.go_structs import UNKNOWN_FLAGS
from dscheck.common.lexicon.words import normalise_name
from dscheck.histories.formats.columns.readers.go_fields import SharedFields
from dscheck.histories.formats.detection import PORCUPINE_EVENT, PORCUPINE_OPERATION
from dscheck.histories.history import Alternative
from dscheck.histories.sources.column import MISSING, Column, Mask
from dscheck.histories.sources.nested import flatten_columns
from dscheck.histories.sources.rows import Rows
from dscheck.histories.vocabulary import current_vocabulary

_NEVER: Final = 2**62 - 1
"""From this time on, a call never returned. Beside `math.MaxInt64`, users write a half of it, to keep sums
from overflowing. As nanoseconds since 1970, it is in the year 2116."""
_UNEXPORTED: Final = Alternative(
    "the outputs, which are all empty",
    "export their fields, since `json.Marshal` leaves out the others",
    name="empty-outputs",
)
_RESULTS_IN_INPUT: Final = Alternative(
    "the values in the inputs of reads, which may be their results",
    "if so, move them to the outputs",
    name="results-in-inputs",
)


def translate_porcupine(rows: Rows, user_roles: Mapping[str, str]) -> Rows:
    """Return the rows as an ordinary table if they are Porcupine's, and otherwise unchanged."""
    table = dict(zip(rows.headers, rows.columns, strict=True))
    is_events = table.keys() >= PORCUPINE_EVENT and table["Kind"].types == {bool}
    if not (is_events or table.keys() >= PORCUPINE_OPERATION):
        return rows
    named = _list_named(user_roles)
    if "Metadata" in table.keys() - named and table["Metadata"].mark_empty().all():
        del table["Metadata"]
    if is_events:
        _split_values(table)
    if _lacks_outputs(table["Output"]):
        rows.report.alternatives.append(_UNEXPORTED)
    flattened = dict(flatten_columns(list(table), list(table.values()), named))
    if "Output" not in named and _lacks_outputs(table["Output"]):
        flattened.pop("Output", None)  # it would conflict with the fields of the outputs in other files
    is_pending = np.zeros(len(rows.lines), np.bool_) if is_events else _mark_never(table["Return"])
    flags = [
        header for header in flattened if header not in named and _is_unknown_flag(header, flattened[header])
    ]
    for header in flags:
        is_pending |= flattened.pop(header).map(lambda cell: cell is True, np.bool_)
    if is_pending.any():
        flattened = {header: _forget_return(header, cells, is_pending) for header, cells in flattened.items()}
    fields = SharedFields(flattened, user_roles, named)
    rows.report.guesses += fields.translate(flags_timeouts=bool(flags))
    rows.report.guesses += [Guess(f"{header} true", "an unknown outcome") for header in flags]
    if table["Output"].mark_empty().all() and fields.has_values_in_reads():
        rows.report.alternatives.append(_RESULTS_IN_INPUT)
    return replace(rows, headers=list(flattened), columns=list(flattened.values()), is_from_porcupine=True)


def drop_unset_clients(rows: Rows, user_roles: Mapping[str, str]) -> Rows:
    """Remove the column `ClientId` if it is always 0. The rows must be those of all files of the history."""
    table = dict(zip(rows.headers, rows.columns, strict=True))
    if "ClientId" not in table.keys() - _list_named(user_roles) or list(table.pop("ClientId").distinct) != [
        0
    ]:
        return rows
    rows.report.guesses.append(Guess("ClientId", "not set, since it is always 0", "--columns"))
    return replace(rows, headers=list(table), columns=list(table.values()))


def _list_named(user_roles: Mapping[str, str]) -> set[str]:
    """Return the columns whose meaning the user has given. They stay as they are."""
    return {*user_roles.values(), *current_vocabulary().ignored}


def _split_values(table: dict[str, Column]) -> None:
    """Replace the columns `Kind` and `Value` of events by `Event`, `Input` and `Output`."""
    kinds, values = table.pop("Kind"), table.pop("Value")
    is_return = kinds.map(bool, np.bool_)
    table["Event"] = kinds.recode(lambda kind: "return" if kind else "call")
    table["Input"], table["Output"] = values.replace(is_return, MISSING), values.replace(~is_return, MISSING)


def _is_unknown_flag(header: str, cells: Column) -> bool:
    struct, _, name = header.partition(".")
    return struct == "Output" and normalise_name(name) in UNKNOWN_FLAGS and bool in cells.types


def _lacks_outputs(outputs: Column) -> bool:
    return dict in outputs.types and not any(outputs.distinct)


def _mark_never(times: Column) -> Mask:
    """A program such as jq may have rounded the greatest time, or have written it with an exponent."""

    def is_never(time: Any) -> bool:
        return isinstance(time, int | float | Decimal) and time >= _NEVER

    is_integer, integers = times.distinct_integers()
    return (integers >= _NEVER)[times.codes] if is_integer.all() else times.map(is_never, np.bool_)


def _forget_return(header: str, cells: Column, is_pending: Mask) -> Column:
    if header == "Event":
        return cells.replace(is_pending, "info")
    return cells.replace(is_pending, MISSING) if header.partition(".")[0] in ("Output", "Return") else cells
