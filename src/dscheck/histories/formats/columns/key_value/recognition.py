"""Decide whether a table is the log of a key-value store with versions, conditions or expiry, and read those.

    op     key  value  etag  result
    setnx  x    a      e1    true
    get    x           e1    a

`recognise` renames the store's commands to plain functions, here `setnx` to `put`, and reads the table as any
other. It then collects the details that those operations lack: that the write had the condition "if absent"
and succeeded, and that both calls saw version `e1`.
"""

from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Final, NamedTuple

import numpy as np

from dscheck.common.account import Guess, Omission
from dscheck.common.lexicon.commands import CREATING_COMMANDS, STORE_COMMANDS, STORE_FUNCTIONS
from dscheck.common.lexicon.headers import RANGE_WORDS
from dscheck.common.lexicon.roles import STORE_ROLES
from dscheck.common.lexicon.words import normalise_name
from dscheck.histories.errors import HistoryError, advise_draft
from dscheck.histories.formats.columns.inference.row_kinds import RowKind
from dscheck.histories.formats.columns.inference.schema import Schema, infer_schema
from dscheck.histories.formats.columns.key_value import (
    refused_writes,
    replies,
    requests,
    version_conditions,
    versions,
    watches,
)
from dscheck.histories.formats.columns.key_value.log import Log
from dscheck.histories.formats.columns.key_value.names import find_candidates, with_value_columns
from dscheck.histories.formats.columns.key_value.translation import Details
from dscheck.histories.formats.columns.parsing.values import VALUE_ROLES
from dscheck.histories.formats.columns.rows.events import read_event_rows
from dscheck.histories.formats.columns.rows.operations import build_history, read_operation_rows
from dscheck.histories.formats.columns.status.evidence import gather_evidence
from dscheck.histories.formats.columns.status.refusals import with_conditions
from dscheck.histories.formats.columns.status.resolution import Evidence, OutcomeResolver, Reading
from dscheck.histories.formats.columns.table import Table
from dscheck.histories.formats.columns.typed_cells import Cells, parse_cells
from dscheck.histories.history import NEVER
from dscheck.histories.sources.column import Column, Mask
from dscheck.histories.tables.fields import Field, combine
from dscheck.histories.tables.statuses import Status
from dscheck.specifications.meanings import fit_one_type
from dscheck.specifications.versioned_kv.maps import CONDITIONS

Readers = Mapping[str, Callable[[Log, Field, str], None]]
"""The function that reads a column of each role, in the order in which they run."""

_REQUEST_READERS: Final[Readers] = {
    "if_absent": requests.read_flag,
    "if_present": requests.read_flag,
    "if_match": version_conditions.read_if_match,
    "if_none_match": version_conditions.read_if_none_match,
    "if_value": requests.read_if_value,
    "ttl": requests.read_ttl,
    "lease": requests.read_lease,
    "prefix": requests.read_prefix,
    "limit": requests.read_limit,
    "watch": requests.read_stream,
    "from_revision": requests.read_from_revision,
}
_REPLY_READERS: Final[Readers] = {
    "mod_revision": versions.read_version,
    "revision": versions.read_version,
    "version": versions.read_version,
    "create_revision": versions.read_entry_number,
    "writes": versions.read_entry_number,
    "previous": replies.read_previous,
    "count": replies.read_count,
    "keys": replies.read_keys,
    "more": replies.read_more,
    "change": watches.read_change,
}


class Recognised(NamedTuple):
    """The table as plain operations, and the details that those lack. A refused write counts as ok."""

    schema: Schema
    cells: Cells
    details: Details
    omissions: list[Omission]


def needs_versioned(table: Table) -> bool:
    return any(map(table.named.get, STORE_ROLES)) or not fit_one_type(set(table.calls.names.distinct) - {""})


def recognise(table: Table) -> Recognised | None:
    """Read the table as the log of a store. Return None if it has nothing that only a `versioned-kv` has.

    Raises HistoryError if it has such a thing, but is not understood.
    """
    commands = table.calls.names.recode(normalise_name)
    if "range" in commands.distinct and _has_only_single_keys(table, commands.map("range".__eq__, np.bool_)):
        # etcd reads a single key with `Range` too
        commands = commands.recode(lambda name: "get" if name == "range" else name)
    candidates = _find_store_columns(table, commands)
    if candidates is None:
        return None
    _check_ttl_is_duration(table, candidates)
    table = with_value_columns(table)
    has_values = any(map(table.has, VALUE_ROLES))
    schema = infer_schema(_with_plain_functions(table, commands, candidates))
    # Expiry becomes a detail, so the reader of plain operations must not handle it too.
    schema = replace(schema, table=schema.table.without("ttl"))
    if schema.kind is RowKind.STEP:
        return None
    schema, cells = separate_watches(schema, parse_cells(schema))
    log = _start_log(schema, cells, commands, candidates)
    if has_values:
        requests.read_values(log)
    _read_details(log)
    if not log.used and not needs_versioned(table):  # no candidate turned out to have its role
        return None
    replies.check_read_results(log)
    recognised = _finish(log, schema, cells)
    if not has_values and recognised.schema.unused and "value" not in table.named:
        fix = "name it with {columns=value=...}; if the log has none, use {columns=value=}"
        raise HistoryError("no column is the value", fix=fix)
    return recognised


def _find_store_columns(table: Table, commands: Column) -> dict[str, list[Field]] | None:
    """Return the candidates for each role, or None if the table is not the log of a store.

    Raises HistoryError if it evidently is such a log, but lacks a column or has an unknown command.
    """
    user_named_role = any(map(table.named.get, STORE_ROLES))
    if not table.has("function", "key") or table.has("micro"):
        if user_named_role:
            raise HistoryError(
                "each row needs a function and a key", fix="use {columns=function=...,key=...}"
            )
        return None
    unknown = sorted(set(commands.distinct) - STORE_FUNCTIONS.keys() - {""})
    if not unknown:
        candidates = find_candidates(table)
        return candidates if _suggest_store(candidates) or needs_versioned(table) else None
    has_put = "put" in map(STORE_FUNCTIONS.get, commands.distinct)
    if user_named_role or (has_put and needs_versioned(table) and _suggest_store(find_candidates(table))):
        fix = f"{advise_draft()}, or use {{functions=OLD=NEW}} if it is one of {', '.join(STORE_COMMANDS)}"
        raise HistoryError(f"{unknown[0][:40]!r} is no command of a key-value table", fix=fix)
    return None


def _suggest_store(candidates: Mapping[str, list[Field]]) -> bool:
    """Return whether some candidate is typical of a store.

    One for `change`, the kind of a watch event, is not: any log may have a column `type`.
    """
    return bool(candidates.keys() - {"change"})


def _check_ttl_is_duration(table: Table, candidates: Mapping[str, list[Field]]) -> None:
    """Raise HistoryError for a column such as `expires_at`, which may be a time and no duration.

    The reader of plain tables gives such a column the role `ttl`, but it is no candidate for that here.
    """
    ttl = table.fields.get("ttl")
    if ttl is not None and ttl.filled.any() and ttl not in candidates.get("ttl", ()):
        fix = f"if it is a duration, give the unit, as in {{columns=ttl={ttl.header}:s}}"
        raise HistoryError(f"{ttl.header} may be the time of expiry", fix=fix)


def _with_plain_functions(table: Table, commands: Column, candidates: Mapping[str, list[Field]]) -> Table:
    # If the expected value or version has its own column, a cas is a put with a condition.
    renamed = {"cas": "put"} if candidates.keys() & {"if_value", "if_match"} else {}
    if not any(map(table.has, VALUE_ROLES)):
        # Without values, a read only shows whether the key exists, as `head` does. Writes need an argument,
        # so an empty column is added for it.
        renamed["get"] = "head"
        roles = replace(
            table.roles,
            headers=[*table.roles.headers, "(none)"],
            explicit={**table.roles.explicit, "value": "(none)"},
        )
        table = replace(table, roles=roles, columns=[*table.columns, Column.repeat(None, len(table.lines))])
        table = table.with_role("value", len(table.columns) - 1)
    functions = commands.recode(STORE_FUNCTIONS.get).recode(lambda name: renamed.get(name, name))
    if "prefix" in candidates:
        # A delete with a prefix and no key removes all keys with that prefix.
        is_range = candidates["prefix"][0].filled & table.fields["key"].cells.mark_empty()
        functions = combine(
            lambda name, is_range: "delete_prefix" if is_range and name == "delete" else name,
            functions,
            is_range,
        )
    table = table.with_cells({"function": functions})
    # false under `succeeded` is a result, so that column must not be taken for the outcome
    flags = [column.header for column in candidates.get("succeeded", ())]
    blank = Column.repeat(None, len(table.lines))
    columns = [blank if column.header in flags else column.cells for column in table.all_fields]
    return replace(table, columns=columns).without(*STORE_ROLES)


def _has_only_single_keys(table: Table, rows: Mask) -> bool:
    """Return whether these rows read single keys.

    Each must have a key, and none may fill a column such as a prefix, limit or end. The table must also have
    a column for the value.
    """
    columns = [column for column in table.all_fields if column.filled[rows].any()]
    has_bounds = any(column.header_words & RANGE_WORDS for column in columns)
    has_values = any(map(table.has, ("result", "value")))
    return has_values and table.has("key") and bool(table.fields["key"].filled[rows].all()) and not has_bounds


def separate_watches(schema: Schema, cells: Cells) -> tuple[Schema, Cells]:
    """Make each watch event an instant in a process of its own, since it may arrive during a call.

    A process has only one call at a time. So if ann has both calls and events, the events go to `ann#watch`.
    An event happens at its end time, or at its start if it has no end (NEVER).
    """
    is_event = cells.functions.names.map("watch".__eq__, np.bool_)
    if not is_event.any() or schema.intervals is None or cells.process is None:
        return schema, cells
    starts, ends = schema.intervals
    ends = np.where(is_event & (ends == NEVER), starts, ends)
    process = cells.process.copy()
    for code in np.intersect1d(process[is_event], process[~is_event]).tolist():
        process[is_event & (process == code)] = cells.values.code(f"{cells.values.value(code)}#watch")
    intervals = np.where(is_event, ends, starts), ends
    return replace(schema, intervals=intervals), replace(cells, process=process)


def _start_log(schema: Schema, cells: Cells, commands: Column, candidates: dict[str, list[Field]]) -> Log:
    # A status may be ambiguous, and an operation needs its details if it is ok under any interpretation. So
    # the evidence that only may mean a failure is removed here. `_finish` gathers it again.
    cells = replace(
        cells, evidence=cells.evidence.recode(lambda row: row._replace(possible_status=None, error=""))
    )
    read_rows = read_event_rows if schema.kind is RowKind.EVENT else read_operation_rows
    operations = read_rows(schema, cells, OutcomeResolver(Reading.LITERAL))
    history, calls = build_history(schema, cells, operations)
    if not history.ordered_in_time:
        fix = "name their columns: {columns=invoked=...,returned=...}"
        raise HistoryError("versions, conditions and expiry are checked only with times", fix=fix)
    # `partners` maps a call's row to that of its return, or to itself if there is no other.
    partners = np.arange(len(cells.lines))
    is_return = operations.owners != partners
    partners[operations.owners[is_return]] = np.flatnonzero(is_return)
    returns = partners[calls]
    # etcd has these three numbers, and its `version` counts the writes to the key
    is_etcd = {"mod_revision", "create_revision", "version"} <= candidates.keys()
    if is_etcd and not schema.table.named.keys() & {"version", "writes"}:
        candidates["writes"] = candidates.pop("version")
    return Log(
        schema.table, history, commands.take(calls), schema.statuses.take(returns), calls, returns, candidates
    )


def _read_details(log: Log) -> None:
    """Requests come first, since the meaning of a reply depends on the call's condition."""
    creates = log.mark_commands(*CREATING_COMMANDS)
    log.details.arguments.add("if_absent", creates, log.history.values.code(True))
    _read_columns(log, _REQUEST_READERS)
    requests.check_requests(log)
    requests.choose_tolerance(log)
    refused_writes.read_refusals(log)
    replies.read_existence(log)
    _read_columns(log, _REPLY_READERS)
    version_conditions.resolve_version_zero(log)
    replies.read_delete_results(log)
    replies.read_listings(log)
    watches.read_events(log)


def _read_columns(log: Log, readers: Readers) -> None:
    """Read the candidates for some roles.

    A column of the reply that is not understood stays unused, and the other columns can still be checked. But
    the error is raised if the user named the column, if it belongs to the request and so changes what the
    calls do, or if it has the `keys` that are the result of a listing.
    """
    for role, read in readers.items():
        columns = log.candidates.get(role, [])
        # Times to live may be in several columns, one for each unit. The readers of `ttl` and `version`
        # reject conflicting columns themselves.
        if len(columns) > 1 and role not in ("ttl", "version"):
            problem = f"{columns[0].header!r} and {columns[1].header!r} may both have the role {role}"
            raise HistoryError(problem, fix=f"choose one: {{columns={role}={columns[0].header}}}")
        for column in columns:
            try:
                read(log, column, role)
            except HistoryError:
                if log.is_named(role) or role in _REQUEST_READERS or role == "keys":
                    raise


def _finish(log: Log, schema: Schema, cells: Cells) -> Recognised:
    unused = tuple(column for column in schema.unused if column.header not in log.used)
    # The rows whose status looks like a failure but is a result, such as HTTP 412 for a refused write.
    is_result = np.zeros(len(cells.lines), np.bool_)
    is_result[log.returns[log.with_status_as_result]] = True
    is_conditional = np.zeros(len(cells.lines), np.bool_)
    is_conditional[log.returns] = log.mark_arguments(*CONDITIONS)
    evidence = combine(
        lambda original, is_ok: Evidence(Status.OK) if is_ok else original,
        with_conditions(schema.table, gather_evidence(schema.table, schema.statuses, unused), is_conditional),
        is_result,
    )
    # The readers' guesses about a role replace those of the schema.
    renamed = [
        Guess.of_renaming(command, STORE_FUNCTIONS[command])
        for command in log.commands.distinct
        if command != STORE_FUNCTIONS[command]
    ]
    replaced = {guess.name for guess in log.guesses}
    guesses = (*(guess for guess in schema.guesses if guess.name not in replaced), *renamed, *log.guesses)
    cells = replace(
        cells,
        evidence=evidence,
        has_value=cells.has_value | is_result,
        has_result=cells.has_result | is_result,
    )
    return Recognised(replace(schema, unused=unused, guesses=guesses), cells, log.details, log.omissions)
