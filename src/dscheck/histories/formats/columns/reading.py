"""Build a history from a table: with `read_rows` for files, and with `read_mapped_table` for mappings.

    client  op   key  value  start_ms  end_ms
    ann     put  x    1      100       120
    bob     get  x    1      110       135

Here each row is an operation. A single column of values holds the result of a read, and the argument of any
other function. A row may also be something else:

* An event, as in Jepsen: a call, or its return. A process or a call id pairs the two.
* A micro-operation: one read or write of a transaction, which an id names.

Without times, only the order of each process's rows is known.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np

from dscheck.common.account import Omission
from dscheck.common.lexicon.roles import STORE_ROLES
from dscheck.histories.accounting import count_omission, with_account
from dscheck.histories.alternatives import with_alternatives
from dscheck.histories.column_roles import Roles, assign_roles, parse_mapping, strip_units
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.assembly import assemble_history
from dscheck.histories.formats.columns.inference.schema import infer_schema, rename_functions
from dscheck.histories.formats.columns.key_value.recognition import (
    needs_versioned,
    recognise,
    separate_watches,
)
from dscheck.histories.formats.columns.key_value.translation import translate
from dscheck.histories.formats.columns.readers.porcupine import drop_unset_clients
from dscheck.histories.formats.columns.status.refusals import (
    mark_conditions,
    with_conditions,
)
from dscheck.histories.formats.columns.table import Table
from dscheck.histories.formats.columns.typed_cells import parse_cells
from dscheck.histories.history import PARTIAL, UNREAD_VERSIONS, History, change_versioned
from dscheck.histories.normalize.report import list_omissions
from dscheck.histories.questions import OpenQuestions
from dscheck.histories.sources.column import Column
from dscheck.histories.sources.concatenation import concatenate
from dscheck.histories.sources.initial_fields import with_initial_fields
from dscheck.histories.sources.locations import (
    find_common_folder,
    pack_indices,
    unpack_errors,
    unpack_index_errors,
    unpack_indices,
    unpack_lines,
)
from dscheck.histories.sources.rows import Rows
from dscheck.histories.validation import validate
from dscheck.histories.vocabulary import has_own_functions
from dscheck.specifications.versioned_kv.maps import CONDITIONS


def read_table(table: Table) -> History:
    """Build the history in a table.

    The log of a key-value store may have versions, conditions or times to live, which only the data type
    `versioned-kv` checks. Such a table is read in two ways. The plain history is returned, and its
    `versioned` builds the other. If a way fails:

        plain   versioned   result
        fails   works       the versioned history
        fails   fails       the versioned way's error if the table `needs_versioned`, and else the plain one's
        works   fails       the versioned way's error if the user has named a role of a store, and else the
                            plain history

    A table `needs_versioned` if the user has named such a role, or if no other data type has its functions.

    Raises OpenQuestions if the table is ambiguous, and HistoryError, with the line, if it is invalid.
    """
    filtered, dropped = table.filter_operations()
    filtered = rename_functions(filtered)
    versioned, store_error = None, None
    if not (table.is_written_by_dscheck or has_own_functions()):
        try:
            versioned = _read_versioned(table, filtered, dropped)
        except HistoryError as error:
            store_error = error
    try:
        schema = infer_schema(filtered)
        history = assemble_history(table, dropped, schema, parse_cells(schema))
    except HistoryError:
        if versioned:
            return versioned()
        if store_error and needs_versioned(filtered):
            raise store_error from None
        raise
    # the user has named a column of a store, so the plain history is no substitute
    if store_error and any(map(table.named.get, STORE_ROLES)):
        raise store_error
    # Say why the versioned way failed, but only where the plain history may not be enough for a verdict.
    if store_error and (history.account.doubts or needs_versioned(filtered)):
        reason = f"not read as a versioned-kv: {store_error}"
        unread = Omission("versions and conditions", 1, reason, name=UNREAD_VERSIONS)
        history = with_account(history, left_out=[unread])
    return replace(history, versioned=versioned)


def _read_versioned(table: Table, filtered: Table, dropped: int) -> Callable[[], History] | None:
    """Return a function that builds the table's history as a `versioned-kv`, or None if it is no such log."""
    if (store := recognise(filtered)) is None:
        return None
    plain = with_account(
        assemble_history(table, dropped, store.schema, store.cells), left_out=store.omissions
    )
    validate(plain)
    return partial(translate, plain, store.details)


def read_mapped_table(
    name: str,
    format: str,
    columns: Mapping[str, Sequence[Any]],
    lines: Sequence[int],
    units: Mapping[str, str],
    datatype: str | None = None,
) -> History:
    """Build a history from the output of a mapping function: a column for each role.

    Values, keys and processes are Python values. Times, outcomes, errors and functions are parsed as in any
    table. An argument or a result that was not given is the sentinel MISSING, and the cell of the column
    "value" is then used, if there is one.

    `lines` has each row's line in the log, and `units` the unit of each role of times. `datatype` is the data
    type that the mapping declares, if any. Raises HistoryError if the rows are invalid.
    """
    named = {role: role for role in columns}
    roles = Roles(list(columns), {role: at for at, role in enumerate(columns)}, dict(units), {}, named)
    cells = list(map(Column.of, columns.values()))
    table = rename_functions(Table(name, format, cells, lines, roles, named, is_from_mapping=True))
    schema = infer_schema(table)
    parsed = parse_cells(schema)
    # Expiry compares times with the ttl, so a default unit is not enough.
    if datatype == "versioned-kv" and schema.table.units.defaulted and _has_argument_field(table, "ttl"):
        raise HistoryError("a ttl needs times with a unit", fix='give it, as in @mapping(time_unit="ms")')
    # An event of a watch may arrive during another call of its client, so it gets a process of its own.
    if "watch" in table.calls.names and _has_argument_field(table, "stream"):
        schema, parsed = separate_watches(schema, parsed)
    is_store = datatype == "versioned-kv" or (datatype is None and _has_argument_field(table, *CONDITIONS))
    if is_store and not has_own_functions():
        # Mark the conditional writes, for which a status such as 412 means that the condition was false.
        evidence = with_conditions(schema.table, parsed.evidence, mark_conditions(schema.table))
        parsed = replace(parsed, evidence=evidence)
    return assemble_history(table, 0, schema, parsed)


def _has_argument_field(table: Table, *names: str) -> bool:
    arguments = table.argument_field.cells.distinct if table.argument_field else ()
    return any(
        argument.get(name) is not None
        for argument in arguments
        if isinstance(argument, dict)
        for name in names
    )


def read_rows(parts: Sequence[Rows], format: str, columns: str | Mapping[str, str] | None) -> History:
    mapping = parse_mapping(columns)
    if len(parts) == 1:
        return _read_merged_rows(parts[0], parts[0].report.path, format, mapping)
    paths = [part.report.path for part in parts]
    names = strip_units(mapping, [header for part in parts for header in part.headers])
    # In the merged table, a line number also encodes its file.
    with unpack_errors(paths), _locate_questions(paths):
        rows, merged = concatenate(parts, names)
        # the merged columns keep the units that the user gave, as in `invoked=start:ms`
        mapping = merged | {
            role: merged[role] + mapping[role].removeprefix(name)
            for role, name in names.items()
            if role in merged
        }
        history = _read_merged_rows(rows, find_common_folder(paths), format, mapping)
        validate(history)
        roles = assign_roles(rows.headers, mapping).columns
        # Without times, the order of the rows says nothing about rows of different files.
        if history.ordered_in_time and not roles.keys() & {"time", "invoked", "returned"}:
            problem = "the files have no times, so the order of their events is unknown"
            raise HistoryError(problem, fix="record a time in each row")
    return unpack_lines(history, paths)


@contextmanager
def _locate_questions(paths: Sequence[Path]) -> Iterator[None]:
    """Give each open question about a row the name of its file, and its line there.

    `unpack_errors` changes in place an error that passes through it, so each is raised and caught again.
    """
    try:
        yield
    except OpenQuestions as error:
        for question in error.questions:
            with suppress(HistoryError), unpack_errors(paths):
                raise question  # noqa: B904 - it is only passed through `unpack_errors`
            question.file = None if question.line is None else Path(str(question.file)).name
        raise


def _read_merged_rows(rows: Rows, path: Path, format: str, mapping: Mapping[str, str]) -> History:
    lines = np.asarray(rows.lines, np.int64)
    if np.diff(lines).all():
        history = _read_columns(rows, path, format, mapping)
    else:
        with unpack_index_errors(lines):
            history = _read_columns(replace(rows, lines=pack_indices(lines).tolist()), path, format, mapping)
            validate(history)
        history = unpack_indices(history, lines)
    history = with_initial_fields(history, rows.report.documents)
    history = with_alternatives(history, *rows.report.alternatives)
    if rows.truncated_rows:
        history = _mark_partial(history)
    truncated = count_omission(
        rows.truncated_rows, "row", "the last one is incomplete", name="incomplete-line"
    )
    left_out = [truncated, *list_omissions(rows.report)]
    return with_account(history, guesses=rows.report.guesses, left_out=left_out)


def _read_columns(rows: Rows, path: Path, format: str, mapping: Mapping[str, str]) -> History:
    if rows.is_from_porcupine:
        rows = drop_unset_clients(rows, mapping)
    table = Table.from_columns(path, format, rows.headers, rows.columns, rows.lines, mapping)
    return read_table(replace(table, may_overlap=rows.is_from_porcupine))


def _mark_partial(history: History) -> History:
    """Mark the history and its versioned form as lacking some writes.

    A read of a value that no operation wrote is then no violation.
    """
    return replace(change_versioned(history, _mark_partial), hints={**history.hints, PARTIAL: True})
