"""Read what the store replied: refusals, counts, previous values, listings and watch events."""

from __future__ import annotations

from typing import Any, Final

import numpy as np

from dscheck.common.account import Guess
from dscheck.common.lexicon.commands import WATCH_EVENTS, ZERO_IF_REFUSED_COMMANDS
from dscheck.common.lexicon.errors import LIKELY_REFUSAL, REFUSAL
from dscheck.common.lexicon.outcomes import APPLIED_REPLIES, REFUSED_REPLIES
from dscheck.common.lexicon.words import normalise_cell, normalise_name
from dscheck.common.option_names import format_option
from dscheck.histories.accounting import count_omission
from dscheck.histories.formats.columns.cells import parse_identifier, parse_value
from dscheck.histories.formats.columns.fields import Field
from dscheck.histories.formats.columns.key_value.log import Log
from dscheck.histories.formats.columns.key_value.requests import (
    LEASE_FUNCTIONS,
    encode_stored_values,
    parse_count,
    parse_flag,
)
from dscheck.histories.formats.columns.key_value.translation import UNSET, Maps
from dscheck.histories.formats.columns.status.meanings import Status
from dscheck.histories.history import FAIL, NEVER, OK
from dscheck.histories.sources.column import Column, Mask
from dscheck.histories.values import ATOM, COMPOUND, NIL, Codes
from dscheck.specifications.versioned_kv.maps import CONDITIONS

_NEEDING_A_TARGET: Final = ("expire", "renew", "revoke")
_HTTP_SUCCESS: Final = r"^20[0146]$"
_CONDITION_ROLES: Final = ("if_absent", "if_present", "if_value", "if_match", "if_none_match")


def _get_replies(log: Log) -> Codes:
    """Return the results. A shared value column has that of each function that writes no value."""
    history = log.history
    return np.where((history.result != NIL) | history.calls("put", "cas"), history.result, history.argument)


def _mark_replies(log: Log, replies: tuple[Any, ...]) -> Mask:
    return np.isin(_get_replies(log), list(map(log.history.values.code, replies)))


def _encode_flags(log: Log, flags: Mask) -> Codes:
    return np.where(flags, log.history.values.code(True), log.history.values.code(False))


def read_refusals(log: Log) -> None:
    """Decide whether each call that the store may refuse has succeeded."""
    is_conditional = log.mark_arguments(*CONDITIONS)
    may_be_refused = is_conditional | log.history.calls(*_NEEDING_A_TARGET)
    by_status = _read_refusing_statuses(log)
    rows = log.mark_ok("put", "cas", "expire", *LEASE_FUNCTIONS) | (log.mark_ok("delete") & is_conditional)
    rows &= ~by_status
    yes, no = _read_acknowledgements(log, rows)
    problem = "the call was refused, but has no condition"
    log.require(no & ~may_be_refused, problem, "name its column, as in {columns=if_absent=...}")
    succeeded = _encode_flags(log, ~(by_status | no))
    log.details.results.add("succeeded", by_status | (rows & may_be_refused), succeeded)

    # PERSIST also returns 0 for a key without a time to live, so that is no refusal
    no_ops = np.flatnonzero(no & log.mark_commands("persist")).tolist()
    log.details.dropped += no_ops
    log.omissions.append(count_omission(len(no_ops), "row", "PERSIST without an effect"))

    is_silent = (
        rows & may_be_refused & ~(yes | no | log.mark_statuses(_HTTP_SUCCESS) | log.history.calls("cas"))
    )
    if (is_conditional & by_status).any() or log.is_named(*_CONDITION_ROLES):
        is_silent &= ~is_conditional
    if (by_status & ~is_conditional).any():
        is_silent &= is_conditional
    cause = "calls that may have been refused, since the log shows no refusal"
    log.mark_uncertain("succeeded", is_silent, cause, "record true or false as the result of each")


def _read_refusing_statuses(log: Log) -> Mask:
    """Return a mask of the calls whose status or error is a refusal, and make them ok."""
    is_conditional = log.mark_arguments(*CONDITIONS)
    is_certain = is_conditional & log.mark_statuses(REFUSAL)
    log.answer(is_certain, "the condition was false")
    needs_target = log.history.calls(*_NEEDING_A_TARGET) | log.mark_arguments("if_present", "if_version")
    is_declared = log.mark_meaning(Status.REFUSED)
    problem = "the call was refused, but has no condition"
    log.require(
        is_declared & ~is_conditional & ~needs_target,
        problem,
        "name its column, as in {columns=if_match=...}",
    )
    is_missing = is_declared | (needs_target & log.mark_meaning(Status.NOT_FOUND))
    log.answer(is_missing)
    is_likely = log.mark_statuses(LIKELY_REFUSAL) | log.mark_meaning(Status.NEGATIVE)
    is_likely &= is_conditional & (log.history.outcome == FAIL) & ~log.mark_statuses(r"\b409\b")
    log.answer(is_likely, "the condition was probably false")
    remedy = (
        f"if not, use {format_option('outcomes', 'STATUS=refused')}; if so, write fail in place of refused"
    )
    log.mark_uncertain(
        "outcome", is_likely, "writes that may have failed although their condition was true", remedy
    )
    return is_certain | is_missing | is_likely | _read_nil_statuses(log)


def _mark_set_replies(log: Log, reply: str) -> Mask:
    """Return a mask of the calls of SET with this text in a column `reply` that serves as the outcome."""
    column = log.table.fields.get("outcome")
    if column is None or normalise_name(column.header) != "reply" or log.table.error_fields:
        return np.zeros(len(log.history), np.bool_)
    rows: Mask = column.cells.take(log.returns).map(lambda cell: cell == reply, np.bool_)
    return rows & log.mark_commands("set")


def _read_nil_statuses(log: Log) -> Mask:
    """Return a mask of the calls of SET NX or XX whose status is nil, and make them ok."""
    rows = _mark_set_replies(log, "nil") & log.mark_meaning(Status.UNSTATED)
    may_be_refused = log.mark_arguments("if_absent", "if_present") & (log.history.returned != NEVER)
    rows &= may_be_refused[rows].all()  # otherwise nil also stands for no reply
    log.answer(rows)
    if rows.any():
        log.guesses.append(Guess("nil from a conditional write", "the condition was false"))
    return rows


def _read_acknowledgements(log: Log, rows: Mask) -> tuple[Mask, Mask]:
    """Return masks of those `rows` whose reply says that they succeeded, and that they did not."""
    replies, code = _get_replies(log), log.history.values.code
    if log.is_result_shared("version", "mod_revision", "revision", "previous"):
        rows = np.zeros_like(rows)
    yes, no, is_nil = (
        rows & _mark_replies(log, words) for words in (APPLIED_REPLIES, REFUSED_REPLIES, (None,))
    )
    fix = "write true or false; if it is a version or the previous value, name the column with {columns=}"
    log.require(rows & ~(yes | no | is_nil), "the result is not understood", fix)
    if not (rows & (replies == 1)).any():
        is_redis = log.mark_commands(*ZERO_IF_REFUSED_COMMANDS)
        log.require(rows & (replies == 0) & ~is_redis, "the result 0 may mean success or refusal", fix)
    puts, has_flag = log.history.calls("put"), log.mark_arguments("if_absent", "if_present")
    if (puts & yes).any() and (puts & is_nil).any() and has_flag[puts & is_nil].all():
        log.guesses.append(Guess("nil from a conditional write", "the condition was false"))
        no |= puts & is_nil
    for column in log.candidates.get("succeeded", ()):
        flags = log.encode(log.align(column, "succeeded", *log.history.functions), parse_flag)
        is_false = (flags == code(False)) & (log.history.outcome == OK)
        yes, no = yes | (flags == code(True)), no | is_false
        log.use(column, "succeeded")
        if not (log.table.headers("outcome", "error") or log.is_named("succeeded")):
            remedy = f"if it is a refusal, use {format_option('columns', f'succeeded={column.header}')}"
            log.mark_uncertain(
                "outcome", is_false, f"false in {column.header}, which may be a timeout", remedy
            )
    return yes | _mark_set_replies(log, "OK"), no


def check_read_results(log: Log) -> None:
    """Raise HistoryError if the reads fill the column of written values, and never that of results."""
    values, results, reads = log.table.argument_field, log.table.result_field, log.mark_ok("get")
    if values and results and not log.is_named("result") and not results.filled[log.returns[reads]].any():
        problem = f"the read fills {values.header}, but no read fills {results.header}"
        log.require(reads & values.filled[log.returns], problem, f"write what it found in {results.header}")


def read_existence(log: Log) -> None:
    """Read the replies to HEAD and EXISTS."""
    is_missing = log.history.calls("head") & log.mark_meaning(
        Status.NOT_FOUND, Status.PERHAPS_NOT_FOUND, Status.NEGATIVE
    )
    log.answer(is_missing)
    remedy = f"if they did, use {format_option('outcomes', 'STATUS=absent')}"
    is_uncertain = is_missing & ~log.mark_meaning(Status.NOT_FOUND)
    log.mark_uncertain("outcome", is_uncertain, "unsuccessful reads that may have found nothing", remedy)
    is_missing |= _mark_replies(log, (False, 0))
    is_found = _mark_replies(log, (True, 1)) | (log.mark_statuses(_HTTP_SUCCESS) & (_get_replies(log) == NIL))
    rows = log.mark_ok("head") & (log.details.results.get("exists", UNSET) == UNSET)
    problem = "the row does not say whether the key exists"
    log.require(rows & ~is_found & ~is_missing, problem, "write true or false as its result")
    log.details.results.add("exists", rows, _encode_flags(log, ~is_missing))


def read_count(log: Log, column: Field, role: str) -> None:
    counts = log.encode(log.align(column, role, "delete", "delete_prefix"), parse_count)
    rows = log.mark_ok("delete", "delete_prefix") & (counts != NIL)
    if not rows.any():
        return
    log.details.results.add("count", rows, counts)
    may_be_flag = (counts[rows] == 1).all() and column.names == {"deleted"}
    if (may_be_flag or not counts[rows].any()) and not log.is_named(role):
        remedy = f"if it is a count, use {format_option('columns', f'count={column.header}')}"
        log.mark_uncertain(
            "count", rows, f"the column {column.header}, which is the same for all deletes", remedy
        )
    log.use(column, role)


def read_delete_results(log: Log) -> None:
    """Read the results of unconditional deletes as counts, unless a column has those."""
    replies, code = _get_replies(log), log.history.values.code
    rows = log.mark_ok("delete", "delete_prefix") & ~log.mark_arguments(*CONDITIONS)
    rows &= ~_mark_replies(log, (None, "OK", "ok"))
    if "count" in log.details.results or log.is_result_shared("previous", "revision") or not rows.any():
        return
    is_single = log.history.calls("delete")
    counts = np.select([is_single & (replies == code(True)), replies == code(False)], [1, 0], replies)
    most = np.where(is_single, 1, COMPOUND - 1)
    log.require(rows & ((counts < 0) | (counts > most)), "the result of delete is not a count")
    log.details.results.add("count", rows, counts)
    rows &= ~log.mark_meaning(Status.NOT_FOUND)
    if rows.any():
        log.guesses.append(Guess("results of delete", "the number of deleted keys"))
    remedy = "record the counts in a column deleted_count"
    if len(np.unique(counts[rows])) == 1:
        log.mark_uncertain(
            "count", rows, "the results of delete, which may only acknowledge the call", remedy
        )
    elif _may_echo_values(log, rows & (counts != 0)):
        log.mark_uncertain("count", rows, "the results of delete, which may be the removed values", remedy)


def _may_echo_values(log: Log, rows: Mask) -> bool:
    """Return whether the replies of at least half of these operations are values that their keys have had."""
    history = log.history
    values = np.where(history.calls("get"), history.result, log.details.arguments.get("value", UNSET))
    entries = set(zip(history.key.tolist(), values.tolist(), strict=True))
    replies = zip(history.key[rows].tolist(), _get_replies(log)[rows].tolist(), strict=True)
    return 2 * sum(reply in entries for reply in replies) >= int(rows.sum())


def read_previous(log: Log, column: Field, role: str) -> None:
    """Read the values that writes replaced. A refused write may have the one that it expected instead."""
    history, functions = log.history, ("put", "cas", "delete", "watch")
    codes = encode_stored_values(log, log.align(column, role, *functions), role)
    rows = log.mark_ok(*functions) & np.isin(history.function, history.function[codes != NIL])
    if not log.is_named(role):
        rows &= log.details.results.get("succeeded", UNSET) != history.values.code(False)
        remedy = (
            f"if the store returned each cell, use {format_option('columns', f'previous={column.header}')}"
        )
        log.mark_uncertain(role, rows & (codes == NIL), f"the empty cells of column {column.header}", remedy)
        if "old" in column.names:
            log.mark_uncertain(
                role, rows, f"the column {column.header}, which may be from an earlier read", remedy
            )
        elif normalise_name(column.header) in ("prev", "previous"):
            log.mark_uncertain(
                role, rows, f"the column {column.header}, which may refer to another row", remedy
            )
        rows &= (codes != NIL) | ~history.calls("watch")
    log.details.results.add(role, rows, Maps(value=codes).encode(rows, history.values))
    log.use(column, role)


def read_keys(log: Log, column: Field, role: str) -> None:
    _add_entries(log, log.align(column, role, "list"))
    if "list" in log.history.functions:
        log.use(column, role)


def _add_entries(log: Log, column: Field) -> None:
    rows = log.mark_ok("list")
    entries = log.encode(column, _parse_keys)
    fix = "write [] if it found none; if another column has them, use {columns=keys=...}"
    log.require(rows & (entries == NIL), "the listing has no keys", fix)
    log.details.results.add("entries", rows, entries)


def _parse_keys(cell: Any) -> list[Any]:
    keys = parse_value(cell)
    if not isinstance(keys, tuple | list) or not all(type(key) in (str, int) for key in keys):
        raise ValueError(f"{str(cell)[:40]!r} is not a JSON list of keys")
    return list(map(parse_identifier, keys))


def read_more(log: Log, column: Field, role: str) -> None:
    flags = log.encode(log.align(column, role, "list"), parse_flag)
    if (flags != NIL).any():
        log.details.results.add(role, flags != NIL, flags)
        log.use(column, role)


def read_listings(log: Log) -> None:
    history, arguments, results = log.history, log.details.arguments, log.details.results
    rows, values = history.calls("list"), history.values
    arguments.add("prefix", rows & ~log.mark_arguments("prefix"), values.code(""))
    if "prefix" in arguments:
        log.require((history.key != NIL) & (history.key < ATOM), "the key is a number, so it has no prefix")
    if not rows.any():
        return
    if "entries" not in results:
        replies = Column.of(np.where(log.mark_ok("list"), _get_replies(log), NIL).tolist())
        _add_entries(log, Field("the result", replies.recode(values.value), history.line.tolist()))
    is_snapshot = results.get("revision", UNSET) != UNSET
    arguments.add("atomic", rows & np.logical_not(is_snapshot), values.code(False))
    if "atomic" in arguments:
        log.guesses.append(Guess("listings", "not atomic"))


def read_change(log: Log, column: Field, role: str) -> None:
    column = log.align(column, role, "watch")
    rows, words = log.mark_ok("watch"), column.cells.recode(normalise_cell)
    log.require(
        rows & ~words.map(WATCH_EVENTS.__contains__, np.bool_), f"{column.header} is neither put nor delete"
    )
    if rows.any():
        log.details.results.add("exists", rows, _encode_flags(log, words.map(WATCH_EVENTS.get, np.bool_)))
        log.use(column, role)


def read_events(log: Log) -> None:
    """Make a response of the successive events of a watch that have the same revision."""
    history, arguments, results = log.history, log.details.arguments, log.details.results
    rows, values, replies = history.calls("watch"), history.values, _get_replies(log)
    if not rows.any():
        return
    log.require(rows & (history.outcome != OK), "the row of a watch is not an event")
    lacks_revision = (results.get("version", UNSET) == UNSET) | ("versions" not in log.details.options)
    log.require(rows & lacks_revision, "the event has no revision", "use {columns=mod_revision=...}")
    log.require(
        rows & (not log.table.has("process")), "the event has no process", "use {columns=process=...}"
    )
    is_untyped = rows & (results.get("exists", UNSET) == UNSET)
    if (replies[rows] == NIL).all():
        log.require(is_untyped, "the event may be a put or a delete", "use {columns=change=...}")
    fields = Maps({**results, "key": history.key})
    is_put = results.get("exists", UNSET) == values.code(True)
    fields.add("value", is_untyped | (is_put & (replies != NIL)), replies)
    events, revisions = fields.encode(rows, values), results["version"]

    has_prefix = log.mark_arguments("prefix")
    owner = "watch id" if "stream" in arguments else "process"
    log.guesses.append(
        Guess("watches", f"one for each {owner} and {'prefix' if has_prefix[rows].all() else 'key'}")
    )
    arguments.add("stream", rows & ~log.mark_arguments("stream"), 0)
    selections, keys = arguments.encode(rows, values), np.where(has_prefix, NIL, history.key)
    responses: dict[int, list[Any]] = {}  # by the row of the last event
    last_rows: dict[tuple[int, int, int], int] = {}
    for row in np.flatnonzero(rows).tolist():
        watch = (history.process[row], selections[row], keys[row])
        last, last_rows[watch] = last_rows.get(watch), row
        responses[row] = []
        if last is not None and revisions[last] == revisions[row]:
            responses[row] = responses.pop(last)
            log.details.dropped.append(last)
        responses[row].append(values.value(int(events[row])))
    events[list(responses)] = list(map(values.code, responses.values()))
    for name in results:
        results.add(name, rows, UNSET)
    results.add("events", rows, events)
