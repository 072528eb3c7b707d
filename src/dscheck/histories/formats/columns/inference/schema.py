"""Infer the `Schema` of a table: what its rows and columns mean.

    client  op   key  value  acked  ts    took_ms  host
    ann     put  x    1      true   1000  50       h1
    ann     get  x    1      true   1060  5        h1

The headers have given most columns a role. `infer_schema` adds what takes the cells too: that each row is a
whole operation, that `acked` is the outcome, and that `host` is unused.

Other things remain ambiguous here: the unit of `ts`, and whether it is the start or the end. All such
questions are raised together.

If a user's mapping function made the table, all roles are given, and little is inferred.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

import numpy as np

from dscheck.common.account import Guess
from dscheck.common.lexicon.cells import FLAG_CELLS
from dscheck.common.lexicon.commands import CALL_EVENTS
from dscheck.common.lexicon.words import normalise_cell
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.inference import missed_roles
from dscheck.histories.formats.columns.inference.row_kinds import (
    RowKind,
    choose_row_kind,
    has_retry_ids,
    has_row_ids,
    parse_event,
    with_call_ids,
    with_event_column,
    with_transaction_ids,
)
from dscheck.histories.formats.columns.parsing.locales import Rewriter
from dscheck.histories.formats.columns.parsing.times import Times
from dscheck.histories.formats.columns.parsing.values import ID_ROLES, VALUE_ROLES, check_mixed_types
from dscheck.histories.formats.columns.status.outcome_column import (
    mark_unstated,
    parse_statuses,
    with_outcome_column,
)
from dscheck.histories.formats.columns.table import OPERATION_ROLES, Table
from dscheck.histories.history import NEVER
from dscheck.histories.questions import Questions
from dscheck.histories.sources.column import Column, Mask
from dscheck.histories.tables.fields import Field, check_rows, combine
from dscheck.histories.tables.statuses import Status
from dscheck.histories.vocabulary import current_vocabulary

_INTERVAL_ROLES: Final = ("invoked", "returned", "duration")
_COMMON_ROLES: Final = {*OPERATION_ROLES, "outcome", "error", "ttl", "final", "echoed"}
_OWN_ROLES: Final = {
    RowKind.OPERATION: {"micro", "begin_stamp", "commit_stamp"},
    RowKind.EVENT: {"event", "time", "call"},
    RowKind.STEP: {"transaction"},
}


@dataclass(frozen=True)
class Schema:
    table: Table
    """The table with exactly the roles that are used, and with its times as plain numbers or ISO dates."""
    kind: RowKind
    unused: tuple[Field, ...]
    is_call: Mask
    """The rows that the event column marks as calls; all rows if there is no such column."""
    statuses: Column
    """The `Status` or None of each row, from its event, outcome and errors."""
    intervals: tuple[Times, Times] | None
    """When each row's call began and ended, unless the rows are events or have no times."""
    may_overlap: bool
    """Whether the calls have ids, so that those of one process may overlap."""
    guesses: tuple[Guess, ...]


def infer_schema(table: Table) -> Schema:
    """Decide what the rows and columns mean. Raises OpenQuestions with all that is ambiguous or missing."""
    questions = Questions()
    may_overlap = table.is_from_mapping or table.may_overlap or has_row_ids(table)
    table = with_transaction_ids(table) if table.is_from_mapping else _infer_roles(table, questions)
    kind = choose_row_kind(table)
    table = table.without(*table.roles.columns.keys() - _list_used_roles(table, kind))
    with questions.collect():
        # several columns for one role are a question, except for errors and times to live
        table.roles.check(sorted(table.roles.columns.keys() - {"error", "ttl"}))
    with questions.collect():
        table.roles.check_spelling()
    with questions.collect():
        missed_roles.check_needed_roles(table, kind)
    table, intervals, time_guesses = _infer_times(table, kind, questions)
    unused = tuple(table.all_fields[index] for index in table.roles.find_unused(table.roles.columns))
    is_call = np.ones(len(table.lines), np.bool_)
    if table.has("event"):
        is_call = table.fields["event"].words.map(CALL_EVENTS.__contains__, np.bool_)
        table = _fill_returns(table, is_call)
    _check_rows(table, kind, unused, is_call, questions)
    with questions.collect():
        statuses, status_guesses = parse_statuses(table)
        statuses = _with_event_statuses(table, statuses)
    # Unknown functions are normally reported later, by the checker. If there are questions anyway, the user
    # gets these too, and so can give all options in one more run.
    if questions and kind is not RowKind.STEP and not table.is_from_mapping:
        questions.add(missed_roles.iter_function_questions(table))
    questions.raise_any()
    if kind is RowKind.OPERATION:
        # Without times, `is_call` is true for every row here, so all calls count as returned.
        has_returned = is_call if intervals is None else intervals[1] != NEVER
        statuses = mark_unstated(table, statuses, has_returned)
    guesses = (*_iter_role_guesses(table), *time_guesses, *_iter_value_guesses(table), *status_guesses)
    return Schema(
        table, kind, unused, is_call, statuses, intervals, may_overlap or table.has("call"), guesses
    )


def rename_functions(table: Table) -> Table:
    """Rename the functions as the option `functions` says.

    This must come first, since a function's name decides whether its `value` is an argument or a result.
    """
    vocabulary = current_vocabulary()
    vocabulary.applied |= {"functions", "outcomes", "decimal", "ignore"}
    if not vocabulary.functions or not table.has("function"):
        return table
    cells = table.fields["function"].cells
    renamed = cells.recode(lambda cell: vocabulary.functions.get(normalise_cell(cell), cell))
    return table.with_cells({"function": renamed})


def _infer_roles(table: Table, questions: Questions) -> Table:
    for role in filter(table.has, (*ID_ROLES, "key", *VALUE_ROLES)):
        with questions.collect():
            check_mixed_types(table.fields[role], role)
    for infer in (with_event_column, with_outcome_column, with_call_ids, with_transaction_ids):
        with questions.collect():
            table = infer(table)
    if table.is_written_by_dscheck and "echoed" in table.roles.headers and not table.has("echoed"):
        table = table.with_role("echoed", list(table.roles.headers).index("echoed"))
    if "final" in table.named:
        return table
    for index in table.roles.find_unused(table.roles.columns):
        column = table.all_fields[index]
        if column.header in ("final", "final_read") and column.vocabulary <= FLAG_CELLS.keys():
            return table.with_role("final", index)
    return table


def _fill_returns(table: Table, is_call: Mask) -> Table:
    """Fill the empty process cells of returns, if ids pair them with their calls.

    Each row needs some process to be parsed, but only that of the call is used.
    """
    if not table.has("call", "process") or not is_call.any():
        return table
    cells = table.fields["process"].cells
    is_anonymous = cells.mark_empty() & ~is_call
    if not is_anonymous.any():
        return table
    return table.with_cells({"process": cells.replace(is_anonymous, cells[int(np.argmax(is_call))])})


def _list_used_roles(table: Table, kind: RowKind) -> set[str]:
    """Return the roles that this kind of rows uses. The columns of other roles count as unused.

    Unless the rows are events, the roles for times are chosen like this:

        the table has                         used
        two or three of `_INTERVAL_ROLES`     the first two, which determine the third
        duration and time                     both; `time` must later become the start or the end
        duration alone                        none, since it does not place the call in time
        invoked or returned alone             that one, which leads to a question; none for steps

    The second line does not apply if the user has declared that no column is the start, or none the end.
    """
    used = _COMMON_ROLES | _OWN_ROLES[kind] | ({"call"} if has_retry_ids(table) else set())
    if table.has("argument", "result") and not table.is_from_mapping:
        used -= {"value"}
    times = [role for role in _INTERVAL_ROLES if table.has(role)]
    if kind is RowKind.EVENT:
        return used
    if times == ["duration"]:
        has_time = table.has("time") and not table.named.keys() & {"invoked", "returned"}
        return used | {"time", "duration"} if has_time else used
    if kind is RowKind.STEP and len(times) < 2:
        return used
    # a mapping keeps all three, because each of its rows may fill a different two
    return used | set(times if table.is_from_mapping else times[:2])


def _infer_times(
    table: Table, kind: RowKind, questions: Questions
) -> tuple[Table, tuple[Times, Times] | None, list[Guess]]:
    """Return the table with times in a plain form, the interval of each row, and the guesses that this took.

    If a question arises, it is added to `questions`, and there are no intervals.
    """
    rewriter = Rewriter(dict(table.fields))
    with questions.collect():
        # A decimal comma in the times also makes the value `1,5` the number 1.5, unless the values are Python
        # objects from a mapping, or the log has appends, whose reads return lists.
        may_rewrite_values = not table.is_from_mapping and not table.calls.has("append")
        rewriter.rewrite_times(current_vocabulary().decimal, may_rewrite_values=may_rewrite_values)
        unit = rewriter.rewrite_durations()
        table = table.with_cells({role: column.cells for role, column in rewriter.fields.items()})
        if unit:
            table = table.with_role("duration", table.roles.columns["duration"], unit)
        table.check_times()
        if table.has("time", "duration"):
            table = _with_start_or_end(table, kind)
        if open_questions := list(_iter_time_questions(table)):
            questions.add(open_questions)
        else:
            guesses = [*table.units.iter_guesses(table.headers(*table.roles.columns)), *rewriter.guesses]
            return table, table.clock.read_intervals(), guesses
    return table, None, []


def _with_start_or_end(table: Table, kind: RowKind) -> Table:
    """Give the column `time` the role invoked or returned, if the durations show which it is.

    They show it if only one of the two roles keeps the calls of each process from overlapping. Otherwise rows
    of steps do without times, and other rows keep `time`, for which `_iter_time_questions` has a question.
    """
    has_units = not any(table.clock.iter_unit_questions())
    if has_units and (side := table.clock.infer_side()):
        return table.with_role(side, table.roles.columns["time"], table.roles.units.get("time"))
    return table.without("time", "duration") if kind is RowKind.STEP else table


def _iter_time_questions(table: Table) -> Iterator[HistoryError]:
    times = table.headers(*_INTERVAL_ROLES)
    if table.has("time", "duration"):
        header = table.roles.header("time")
        fix = f"use {{columns=invoked={header}}} or {{columns=returned={header}}}"
        yield HistoryError(f"{header} may be either the start or the end of an operation", fix=fix)
    elif len(times) == 1:
        [(present, header)] = times.items()
        absent = "returned" if present == "invoked" else "invoked"
        problem = f"the column {header!r} has the role {present}, but no column has the role {absent}"
        fix = f"the columns are {table.roles.list_headers()}; use {{columns={absent}=...}}"
        fix += " or {columns=duration=...}; if each call took effect at that one time, use "
        fix += f"{{columns=invoked={header},returned={header}}}"
        if table.is_from_mapping:
            fix = (
                "give two of invoked, returned and duration; if each call took effect at that one time, give "
                "it as both invoked and returned"
            )
        yield HistoryError(problem, fix=fix)
    yield from table.clock.iter_unit_questions()


def _check_rows(
    table: Table, kind: RowKind, unused: tuple[Field, ...], is_call: Mask, questions: Questions
) -> None:
    if kind is RowKind.STEP:
        with questions.collect():
            missed_roles.check_thread_id(table)
    questions.add(missed_roles.iter_column_questions(table, unused))
    with questions.collect():
        table.syntax.make_parser("value")  # raises if the spelling of values is ambiguous
        if not table.is_from_mapping:
            missed_roles.check_value_and_result(table)
    if not table.has("function"):
        return
    calls = is_call & table.calls.mark_named()
    if kind is RowKind.OPERATION:
        with questions.collect():
            fix = "add it or, if the row is no operation, skip it with {ignore_lines=REGEX}"
            check_rows(~calls, table.lines, "the row has no function", fix)
    if kind is not RowKind.STEP:
        with questions.collect():  # a transaction's values are in its micro-operations
            has_steps = ~table.fields["micro"].cells.mark_empty() if table.has("micro") else np.False_
            missed_roles.check_arguments(table, calls & ~has_steps, unused)
    with questions.collect():
        missed_roles.check_missing_keys(table, kind, calls)


def _with_event_statuses(table: Table, statuses: Column) -> Column:
    if not (events := table.fields.get("event")):
        return statuses
    words = events.with_cells(events.words)
    parsed = Column.of(words.parse_distinct(parse_event)).take(words.cells.codes)
    return combine(_merge_event, statuses, parsed)


def _merge_event(own: Status | None, event: Status | None) -> Status | None:
    """Merge a row's `own` status, from its outcome and errors, with that of its event; None for a call.

    The event decides, with two exceptions. An OK event may only mean "returned", so any own status replaces
    it. An own status of UNKNOWN stays, because the call may then have taken effect whatever the event says.
    """
    if event is None or own is Status.UNKNOWN:
        return own
    return own if own and event is Status.OK else event


def _iter_role_guesses(table: Table) -> Iterator[Guess]:
    if table.is_from_mapping:
        return
    for role in sorted(table.roles.columns, key=lambda role: table.roles.columns[role]):
        yield Guess(role, table.roles.header(role), "--columns")


def _iter_value_guesses(table: Table) -> Iterator[Guess]:
    """Yield one example, if cells such as 1.0 are read as integers."""
    if floats := table.syntax.whole_floats:
        yield Guess(min(floats), str(floats[min(floats)]))
