"""Read the results in a key-value store's table: existence, counts, previous values and listings.

    op   key  value  result  prev_value
    put  x    b              a
    del  x           1       b

The delete gets the result `{"count": 1, "previous": {"value": "b"}}`.
"""

from typing import Any, Final

import numpy as np

from dscheck.common.account import Guess
from dscheck.common.lexicon.words import normalise_name
from dscheck.common.option_names import format_option
from dscheck.histories.formats.columns.key_value.log import Log
from dscheck.histories.formats.columns.key_value.requests import (
    encode_stored_values,
    parse_count,
    parse_flag,
)
from dscheck.histories.formats.columns.key_value.translation import UNSET, Maps
from dscheck.histories.remedies import ColumnRemedy
from dscheck.histories.sources.column import Column, Mask
from dscheck.histories.tables.cells import parse_identifier, parse_value
from dscheck.histories.tables.fields import Field
from dscheck.histories.tables.statuses import Status
from dscheck.histories.values import ATOM, COMPOUND, NIL, Codes
from dscheck.specifications.versioned_kv.maps import CONDITIONS

HTTP_SUCCESS: Final = r"^20[0146]$"


def get_replies(log: Log) -> Codes:
    """Return the code of each operation's reply.

    A table may have one column `value` for both written and returned values. Its cell may then have been
    stored as the operation's argument. Only put and cas write a value. So for any other function without a
    result, the argument is taken as the reply.
    """
    history = log.history
    return np.where((history.result != NIL) | history.calls("put", "cas"), history.result, history.argument)


def mark_replies(log: Log, replies: tuple[Any, ...]) -> Mask:
    return np.isin(get_replies(log), list(map(log.history.values.code, replies)))


def encode_flags(log: Log, flags: Mask) -> Codes:
    return np.where(flags, log.history.values.code(True), log.history.values.code(False))


def check_read_results(log: Log) -> None:
    values, results, reads = log.table.argument_field, log.table.result_field, log.mark_ok("get")
    if values and results and not log.is_named("result") and not results.filled[log.returns[reads]].any():
        problem = f"the read fills {values.header}, but no read fills {results.header}"
        log.reject(reads & values.filled[log.returns], problem, f"write what it found in {results.header}")


def read_existence(log: Log) -> None:
    """Read the replies to HEAD and EXISTS."""
    is_missing = log.history.calls("head") & log.mark_meaning(
        Status.NOT_FOUND, Status.PERHAPS_NOT_FOUND, Status.NEGATIVE
    )
    log.treat_as_result(is_missing)
    remedy = f"if they did, use {format_option('outcomes', 'STATUS=absent')}"
    is_uncertain = is_missing & ~log.mark_meaning(Status.NOT_FOUND)
    log.note_uncertain("outcome", is_uncertain, "unsuccessful reads that may have found nothing", remedy)
    is_missing |= mark_replies(log, (False, 0))
    is_found = mark_replies(log, (True, 1)) | (log.mark_statuses(HTTP_SUCCESS) & (get_replies(log) == NIL))
    rows = log.mark_ok("head") & (log.details.results.get("exists", UNSET) == UNSET)
    problem = "the row does not say whether the key exists"
    log.reject(rows & ~is_found & ~is_missing, problem, "write true or false as its result")
    log.details.results.add("exists", rows, encode_flags(log, ~is_missing))


def read_count(log: Log, column: Field, role: str) -> None:
    counts = log.encode(log.take_cells(column, role, "delete", "delete_prefix"), parse_count)
    rows = log.mark_ok("delete", "delete_prefix") & (counts != NIL)
    if not rows.any():
        return
    log.details.results.add("count", rows, counts)
    # A column `deleted` that is always 1 may only flag the rows of deletes, and a column that is always 0 may
    # be an unset field.
    may_be_flag = (counts[rows] == 1).all() and column.header_words == {"deleted"}
    if (may_be_flag or not counts[rows].any()) and not log.is_named(role):
        remedy = ColumnRemedy(f"if it is a count, use {format_option('columns', f'count={column.header}')}")
        log.note_uncertain(
            "count", rows, f"the column {column.header}, which is the same for all deletes", remedy
        )
    log.use(column, role)


def read_delete_results(log: Log) -> None:
    """Read the results of unconditional deletes as counts, unless a column has those."""
    replies, code = get_replies(log), log.history.values.code
    rows = log.mark_ok("delete", "delete_prefix") & ~log.mark_arguments(*CONDITIONS)
    rows &= ~mark_replies(log, (None, "OK", "ok"))
    if "count" in log.details.results or log.is_result_shared("previous", "revision") or not rows.any():
        return
    is_single = log.history.calls("delete")
    # False counts as 0, and true as 1 for a delete of one key. The range test on the codes also rejects
    # replies that are no integers.
    counts = np.select([is_single & (replies == code(True)), replies == code(False)], [1, 0], replies)
    most = np.where(is_single, 1, COMPOUND - 1)
    log.reject(rows & ((counts < 0) | (counts > most)), "the result of delete is not a count")
    log.details.results.add("count", rows, counts)
    # The status "not found" confirms the count, so only the other rows rest on a guess. That guess is
    # uncertain if all of them have the same reply, or if the replies look like the keys' values.
    rows &= ~log.mark_meaning(Status.NOT_FOUND)
    if rows.any():
        log.guesses.append(Guess("results of delete", "the number of deleted keys"))
    remedy = "record the counts in a column deleted_count"
    if len(np.unique(counts[rows])) == 1:
        log.note_uncertain(
            "count", rows, "the results of delete, which may only acknowledge the call", remedy
        )
    elif _may_echo_values(log, rows & (counts != 0)):
        log.note_uncertain("count", rows, "the results of delete, which may be the removed values", remedy)


def _may_echo_values(log: Log, rows: Mask) -> bool:
    history = log.history
    values = np.where(history.calls("get"), history.result, log.details.arguments.get("value", UNSET))
    entries = set(zip(history.key.tolist(), values.tolist(), strict=True))
    replies = zip(history.key[rows].tolist(), get_replies(log)[rows].tolist(), strict=True)
    return 2 * sum(reply in entries for reply in replies) >= int(rows.sum())


def read_previous(log: Log, column: Field, role: str) -> None:
    """Read the values that writes replaced. An empty cell means that the key was absent.

    That is trusted only if the user has named the column. With a guessed column, refused writes are left out,
    because their cell may be the value that they expected. So are watch events with an empty cell. The other
    empty cells are uncertain, since the store may not have returned the value.
    """
    history, functions = log.history, ("put", "cas", "delete", "watch")
    codes = encode_stored_values(log, log.take_cells(column, role, *functions), role)
    # A function that never fills the column does not report previous values, so its rows are left out.
    rows = log.mark_ok(*functions) & np.isin(history.function, history.function[codes != NIL])
    if not log.is_named(role):
        rows &= log.details.results.get("succeeded", UNSET) != history.values.code(False)
        remedy = ColumnRemedy(
            f"if the store returned each cell, use {format_option('columns', f'previous={column.header}')}"
        )
        log.note_uncertain(role, rows & (codes == NIL), f"the empty cells of column {column.header}", remedy)
        if "old" in column.header_words:
            log.note_uncertain(
                role, rows, f"the column {column.header}, which may be from an earlier read", remedy
            )
        elif normalise_name(column.header) in ("prev", "previous"):
            log.note_uncertain(
                role, rows, f"the column {column.header}, which may refer to another row", remedy
            )
        rows &= (codes != NIL) | ~history.calls("watch")
    log.details.results.add(role, rows, Maps(value=codes).encode(rows, history.values))
    log.use(column, role)


def read_keys(log: Log, column: Field, role: str) -> None:
    _add_entries(log, log.take_cells(column, role, "list"))
    if "list" in log.history.functions:
        log.use(column, role)


def _add_entries(log: Log, column: Field) -> None:
    rows = log.mark_ok("list")
    entries = log.encode(column, _parse_keys)
    fix = "write [] if it found none; if another column has them, use {columns=keys=...}"
    log.reject(rows & (entries == NIL), "the listing has no keys", fix)
    log.details.results.add("entries", rows, entries)


def _parse_keys(cell: Any) -> list[Any]:
    keys = parse_value(cell)
    if not isinstance(keys, tuple | list) or not all(type(key) in (str, int) for key in keys):
        raise ValueError(f"{str(cell)[:40]!r} is not a JSON list of keys")
    return list(map(parse_identifier, keys))


def read_more(log: Log, column: Field, role: str) -> None:
    flags = log.encode(log.take_cells(column, role, "list"), parse_flag)
    if (flags != NIL).any():
        log.details.results.add(role, flags != NIL, flags)
        log.use(column, role)


def read_listings(log: Log) -> None:
    """Complete the listings: give each a prefix, and take its keys from the result if no column has them.

    A listing counts as one atomic snapshot only if it has a revision.
    """
    history, arguments, results = log.history, log.details.arguments, log.details.results
    rows, values = history.calls("list"), history.values
    arguments.add("prefix", rows & ~log.mark_arguments("prefix"), values.code(""))
    # The code of a text is at least ATOM, and that of an integer is less.
    if "prefix" in arguments:
        log.reject((history.key != NIL) & (history.key < ATOM), "the key is a number, so it has no prefix")
    if not rows.any():
        return
    if "entries" not in results:
        replies = Column.of(np.where(log.mark_ok("list"), get_replies(log), NIL).tolist())
        _add_entries(log, Field("the result", replies.recode(values.value), history.line.tolist()))
    is_snapshot = results.get("revision", UNSET) != UNSET
    arguments.add("atomic", rows & np.logical_not(is_snapshot), values.code(False))
    if "atomic" in arguments:
        log.guesses.append(Guess("listings", "not atomic"))
