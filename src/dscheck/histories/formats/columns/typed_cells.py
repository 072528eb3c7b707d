"""Parse the cells of a table into one array for each role, once its schema is known.

    op   key  value
    put  x    1
    get  x    1

Here the column `value` is shared by arguments and results. So `Cells.argument` is [1, NIL], and the result of
the `get` is in `Cells.value`.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from functools import lru_cache, partial
from typing import Any

import numpy as np
import numpy.typing as npt

from dscheck.common.lexicon.cells import FLAG_CELLS
from dscheck.histories.building import Micro
from dscheck.histories.column_roles import assign_roles
from dscheck.histories.formats.columns.functions import Functions, parse_micro_kind
from dscheck.histories.formats.columns.inference.row_kinds import RowKind
from dscheck.histories.formats.columns.inference.schema import Schema
from dscheck.histories.formats.columns.parsing.times import Times, parse_stamps
from dscheck.histories.formats.columns.status.evidence import gather_evidence
from dscheck.histories.formats.columns.table import Table
from dscheck.histories.history import MICRO_KINDS
from dscheck.histories.sources.column import Column, Mask
from dscheck.histories.tables.cells import parse_value
from dscheck.histories.tables.statuses import Status
from dscheck.histories.values import NIL, Codes, Values

Step = tuple[int, int, int]
"""A micro-operation: its kind, and the codes of its key and value."""


@dataclass(frozen=True)
class Cells:
    """The parsed cells, with one entry for each row of the table."""

    lines: npt.NDArray[np.int64]
    values: Values
    functions: Functions
    process: Codes | None
    """The process, or else the id of the call or transaction. None if there is neither."""
    key: Codes
    argument: Codes
    result: Codes
    """From the column of results, if the table has one."""
    value: Codes
    """The cell of the column of results if the row has one, or else that of the shared column.

    Later stages take it as the result of functions such as `get`, for which the shared column holds the
    result. For functions such as `put`, they take `result`.
    """
    has_result: Mask
    """Whether `result` was given. An explicit null counts, and an omitted field does not."""
    has_value: Mask
    """Likewise for `value`."""
    evidence: Column
    """The `Evidence` of each row."""
    steps: npt.NDArray[np.object_] | None
    """The list of each row's micro-operations."""
    stamps: Mapping[str, Times]
    """The database's own timestamps of transactions, by role."""
    final: Mask | None
    echoed: Mask | None
    """The rows whose result only repeated the argument, as in `write(5) -> 5`, and so was cleared.

    Only a table that dscheck wrote has this column.
    """


def parse_cells(schema: Schema) -> Cells:
    table, values = schema.table, Values()
    argument, result, shared = (table.codes(role, values) for role in ("argument", "result", "value"))
    has_argument, has_result = _mark_own(table, "argument"), _mark_own(table, "result")
    found_nothing = schema.statuses.map(lambda status: status is Status.NOT_FOUND, np.bool_)
    # `is_argument` marks the rows whose shared cell is the argument. These are the calls of functions such as
    # `put`, and all micro-operations, which have a single value even if they are reads. But the shared cell
    # of a delete that found nothing is an error message.
    is_message = found_nothing & table.calls.mark(lambda function: function.deletes_key)
    is_argument = (table.calls.mark_value_arguments() | (schema.kind is RowKind.STEP)) & ~is_message
    owner = next(filter(table.has, ("process", "call", "transaction")), None)
    steps = table.fields.get("micro")
    return Cells(
        lines=np.asarray(table.lines, np.int64),
        values=values,
        functions=table.calls,
        process=table.codes(owner, values) if owner else None,
        key=table.codes("key", values),
        argument=np.where(has_argument, argument, np.where(is_argument, shared, NIL)),
        result=result,
        value=np.where(has_result, result, shared),
        has_result=has_result & table.mark_results(),
        has_value=table.mark_results(),
        evidence=gather_evidence(table, schema.statuses, schema.unused),
        steps=steps.parse(partial(_parse_steps, values, table.is_from_mapping)) if steps else None,
        stamps=parse_stamps(table.fields),
        final=_parse_marks(table, "final"),
        echoed=_parse_marks(table, "echoed"),
    )


def _parse_marks(table: Table, role: str) -> Mask | None:
    field = table.fields.get(role)
    return field.with_cells(field.words).parse(_parse_boolean, np.bool_) if field else None


def _mark_own(table: Table, role: str) -> Mask:
    """Return a mask of the rows whose argument, or result, is in its own column and not the shared one.

    A mapping decides that row by row. In any other table, a column of that role applies to all rows.
    """
    if table.is_from_mapping and table.has(role):
        return ~table.fields[role].cells.mark_missing()
    return np.full(len(table.lines), table.has(role))


def _parse_boolean(word: str) -> bool:
    if word and word not in FLAG_CELLS:
        raise ValueError(f"{word[:40]!r} is neither true nor false")
    return FLAG_CELLS.get(word, False)


def _parse_steps(values: Values, is_from_mapping: bool, cell: Any) -> list[Step]:
    steps = list_steps((cell or None) if is_from_mapping else parse_value(cell))
    return [(MICRO_KINDS.index(kind), values.code(key), values.code(item)) for kind, key, item in steps]


def list_steps(listed: Any) -> list[Micro]:
    """Parse micro-operations, given as [kind, key, value] lists or as maps with such fields."""
    if listed is None:
        return []
    if isinstance(listed, tuple | list):
        parts = [_unpack_map(part) if isinstance(part, Mapping) else part for part in listed]
        if all(isinstance(part, tuple | list) and len(part) == 3 for part in parts):
            return [(MICRO_KINDS[parse_micro_kind(name)], key, item) for name, key, item in parts]
    raise ValueError(f"expected a list of [kind, key, value]: {str(listed)[:60]}")


def _unpack_map(step: Mapping[str, Any]) -> tuple[Any, ...]:
    """Return (kind, key, value) of a map such as `{"op": "r", "key": "x", "value": 1}`, or else ()."""
    # The names of the fields are recognised like the headers of a table.
    roles, items = _assign_roles(tuple(map(str, step))), list(step.values())
    value_index = next((roles[role] for role in ("value", "result", "argument") if role in roles), None)
    if not {"function", "key"} <= roles.keys():
        return ()
    return items[roles["function"]], items[roles["key"]], None if value_index is None else items[value_index]


@lru_cache(maxsize=64)
def _assign_roles(names: tuple[str, ...]) -> Mapping[str, int]:
    return assign_roles(names, {}).columns
