"""Decide which calls in a key-value store's table were refused.

    op     key  value  result
    setnx  x    a      1
    setnx  x    b      0

These writes get the results `{"succeeded": True}` and `{"succeeded": False}`. Unlike a failure, a refusal
says something about the state, and so can be checked. It may show in the reply, or in a column of outcomes or
errors. In the second case, `treat_as_result` makes the operation ok.
"""

from typing import Final

import numpy as np

from dscheck.common.account import Guess
from dscheck.common.lexicon.commands import ZERO_IF_REFUSED_COMMANDS
from dscheck.common.lexicon.errors import LIKELY_REFUSAL, REFUSAL
from dscheck.common.lexicon.outcomes import APPLIED_REPLIES, REFUSED_REPLIES
from dscheck.common.lexicon.words import normalise_name
from dscheck.common.option_names import format_option
from dscheck.histories.accounting import count_omission
from dscheck.histories.formats.columns.key_value.log import Log
from dscheck.histories.formats.columns.key_value.replies import (
    HTTP_SUCCESS,
    encode_flags,
    get_replies,
    mark_replies,
)
from dscheck.histories.formats.columns.key_value.requests import (
    LEASE_FUNCTIONS,
    parse_flag,
)
from dscheck.histories.history import FAIL, NEVER, OK
from dscheck.histories.remedies import ColumnRemedy
from dscheck.histories.sources.column import Mask
from dscheck.histories.tables.statuses import Status
from dscheck.specifications.versioned_kv.maps import CONDITIONS

_NEEDING_A_TARGET: Final = ("expire", "renew", "revoke")
"""The functions that are refused if their key or lease does not exist."""
_CONDITION_ROLES: Final = ("if_absent", "if_present", "if_value", "if_match", "if_none_match")


def read_refusals(log: Log) -> None:
    """Decide whether each call that the store may refuse has succeeded, and set its field `succeeded`.

    The store may refuse a call that has a condition, or that needs its key or lease to exist. For such a
    call:

        status         reply         succeeded
        412            anything      false
        ok             false or 0    false
        ok             true or 1     true
        200            none          true
        ok             none          true, but perhaps uncertain: the call is *silent*

    The reply of a delete without a condition is a count, which `read_delete_results` reads instead.
    """
    is_conditional = log.mark_arguments(*CONDITIONS)
    may_be_refused = is_conditional | log.history.calls(*_NEEDING_A_TARGET)
    refused_by_status = _read_refusing_statuses(log)
    rows = log.mark_ok("put", "cas", "expire", *LEASE_FUNCTIONS) | (log.mark_ok("delete") & is_conditional)
    rows &= ~refused_by_status
    accepted, refused_by_reply = _read_acknowledgements(log, rows)
    problem = "the call was refused, but has no condition"
    log.reject(refused_by_reply & ~may_be_refused, problem, "name its column, as in {columns=if_absent=...}")
    succeeded = encode_flags(log, ~(refused_by_status | refused_by_reply))
    log.details.results.add("succeeded", refused_by_status | (rows & may_be_refused), succeeded)

    # Redis's PERSIST removes a key's time to live. It returns 0 if the key is missing, but also if the key
    # has no time to live. So a 0 does not show a refusal. The call changed nothing, and is dropped.
    no_ops = np.flatnonzero(refused_by_reply & log.mark_commands("persist")).tolist()
    log.details.dropped += no_ops
    log.omissions.append(
        count_omission(len(no_ops), "row", "PERSIST without an effect", name="idle-persists")
    )

    is_explicit = accepted | refused_by_reply | log.mark_statuses(HTTP_SUCCESS) | log.history.calls("cas")
    _doubt_silent_calls(log, rows & may_be_refused & ~is_explicit, refused_by_status)


def _doubt_silent_calls(log: Log, is_silent: Mask, refused_by_status: Mask) -> None:
    """Note the success of silent calls as uncertain, since "ok" may only mean that some reply arrived.

    It does mean success if the log has another status for refusals of the same kind of call: with a
    condition, or without one. For the first kind, it is also enough that the user has named the condition.
    """
    is_conditional = log.mark_arguments(*CONDITIONS)
    if (is_conditional & refused_by_status).any() or log.is_named(*_CONDITION_ROLES):
        is_silent = is_silent & ~is_conditional
    if (refused_by_status & ~is_conditional).any():
        is_silent = is_silent & is_conditional
    cause = "calls that may have been refused, since the log shows no refusal"
    log.note_uncertain("succeeded", is_silent, cause, "record true or false as the result of each")


def _read_refusing_statuses(log: Log) -> Mask:
    """Return a mask of the calls whose status or error is a refusal, and make them ok.

    is_certain   a conditional call with a status such as 412 or "precondition failed"
    is_missing   a status that is declared a refusal, or "not found" for a call that needs its target
    is_likely    a conditional call that failed with a status such as "conflict"; its outcome is uncertain
    """
    is_conditional = log.mark_arguments(*CONDITIONS)
    is_certain = is_conditional & log.mark_statuses(REFUSAL)
    log.treat_as_result(is_certain, "the condition was false")
    needs_target = log.history.calls(*_NEEDING_A_TARGET) | log.mark_arguments("if_present", "if_version")
    is_declared = log.mark_meaning(Status.REFUSED)
    problem = "the call was refused, but has no condition"
    log.reject(
        is_declared & ~is_conditional & ~needs_target,
        problem,
        "name its column, as in {columns=if_match=...}",
    )
    is_missing = is_declared | (needs_target & log.mark_meaning(Status.NOT_FOUND))
    log.treat_as_result(is_missing)
    # words such as "conflict" probably report a refusal, but a 409 may only report concurrent writes
    is_likely = log.mark_statuses(LIKELY_REFUSAL) | log.mark_meaning(Status.NEGATIVE)
    is_likely &= is_conditional & (log.history.outcome == FAIL) & ~log.mark_statuses(r"\b409\b")
    log.treat_as_result(is_likely, "the condition was probably false")
    remedy = (
        f"if not, use {format_option('outcomes', 'STATUS=refused')}; if so, write fail in place of refused"
    )
    log.note_uncertain(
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
    # Nil means a refusal only if every such call has NX or XX, and has returned. Otherwise this log also
    # writes nil where no reply arrived, so none of the calls is taken as refused.
    rows &= may_be_refused[rows].all()
    log.treat_as_result(rows)
    if rows.any():
        log.guesses.append(Guess("nil from a conditional write", "the condition was false"))
    return rows


def _read_acknowledgements(log: Log, rows: Mask) -> tuple[Mask, Mask]:
    """Return masks of those `rows` whose reply says that they succeeded, and that they did not."""
    replies, code = get_replies(log), log.history.values.code
    # If the replies are versions or previous values, a 0 or 1 among them says nothing about success.
    if log.is_result_shared("version", "mod_revision", "revision", "previous"):
        rows = np.zeros_like(rows)
    accepted, refused, is_nil = (
        rows & mark_replies(log, words) for words in (APPLIED_REPLIES, REFUSED_REPLIES, (None,))
    )
    fix = "write true or false; if it is a version or the previous value, name the column with {columns=}"
    log.reject(rows & ~(accepted | refused | is_nil), "the result is not understood", fix)
    # beside a 1, a 0 is a refusal; alone, it may be a return code for success
    if not (rows & (replies == 1)).any():
        is_redis = log.mark_commands(*ZERO_IF_REFUSED_COMMANDS)
        log.reject(rows & (replies == 0) & ~is_redis, "the result 0 may mean success or refusal", fix)
    puts, has_flag = log.history.calls("put"), log.mark_arguments("if_absent", "if_present")
    # Redis replies OK to a SET that wrote, and nil to one whose NX or XX was not met
    if (puts & accepted).any() and (puts & is_nil).any() and has_flag[puts & is_nil].all():
        log.guesses.append(Guess("nil from a conditional write", "the condition was false"))
        refused |= puts & is_nil
    # A separate column of flags may also report success. If the table has no column for outcomes or errors,
    # false in it may also stand for a timeout, unless the user has named the column.
    for column in log.candidates.get("succeeded", ()):
        flags = log.encode(log.take_cells(column, "succeeded", *log.history.functions), parse_flag)
        is_false = (flags == code(False)) & (log.history.outcome == OK)
        accepted, refused = accepted | (flags == code(True)), refused | is_false
        log.use(column, "succeeded")
        if not (log.table.headers("outcome", "error") or log.is_named("succeeded")):
            remedy = ColumnRemedy(
                f"if it is a refusal, use {format_option('columns', f'succeeded={column.header}')}"
            )
            log.note_uncertain(
                "outcome", is_false, f"false in {column.header}, which may be a timeout", remedy
            )
    return accepted | _mark_set_replies(log, "OK"), refused
