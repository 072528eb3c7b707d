"""Turn the results of a log's sends into offsets, or into a doubt.

send("a") -> 7                                 the offset 7
send("a") -> "7", {"offset": 7} or [7, "a"]    the same, as a guess that the report states
send("a") -> "OK"                              an acknowledgement, without an offset
send("a") -> "1526919030474-55"                a doubt, since it may contradict the polls
"""

import re
from collections import defaultdict
from dataclasses import replace
from typing import Any, Final

import numpy as np

from dscheck.common.account import Guess, Omission, name_doubt
from dscheck.common.lexicon.outcomes import is_acknowledgement
from dscheck.consistency.log_records import mark_step_lists
from dscheck.consistency.operation_formatting import format_value
from dscheck.histories.accounting import with_account
from dscheck.histories.errors import shorten_input
from dscheck.histories.history import OK, History
from dscheck.histories.values import COMPOUND, NIL, Codes
from dscheck.specifications.equality import same

_DIGITS: Final = re.compile(r"-1|0|[1-9][0-9]{0,17}")
_EMPTY: Final[tuple[object, ...]] = ((), {}, "")
_PLACE_FIELDS: Final = ("topic", "partition")
"""Offsets are comparable only if these fields are equal."""
_REMEDY: Final = "record the offset as an integer, with the partition as the key, or null if there is none"


def interpret_send_results(history: History) -> tuple[History, Codes]:
    """Make each send's result an offset, a list of steps or nil. Also return the rows that have changed."""
    has_result = history.calls("send", "txn") & (history.outcome == OK) & (history.result != NIL)
    has_steps = mark_step_lists(history, history.argument, has_result)
    is_offset = history.calls("send") & ~has_steps & (history.result < COMPOUND)
    rows = np.flatnonzero(has_result & ~is_offset & ~mark_step_lists(history, history.result, has_result))
    if not len(rows):
        return history, rows
    decode, result = history.values.value, history.result.copy()
    replies = {row: decode(int(result[row])) for row in rows.tolist()}
    mixed_keys = _find_mixed_keys(history, replies)
    unread, guesses = defaultdict[str, list[Any]](list), list[Guess]()
    for row, reply in replies.items():
        function, sent = history.functions[history.function[row]], decode(int(history.argument[row]))
        is_single = function == "send" and not has_steps[row] and history.key[row] not in mixed_keys
        offset = _find_offset(reply, sent) if is_single and not same(reply, sent) else None
        result[row] = NIL if offset is None else history.values.code(offset)
        if offset is not None:
            guesses = guesses or [Guess(f"result {_format(reply)} of send", f"the offset {offset}")]
        elif reply is False or not (is_acknowledgement(reply) or reply in _EMPTY or same(reply, sent)):
            unread[function].append(reply)
    doubts = (
        Omission(
            f"results of {function}",
            len(found),
            f"{_format(found[0])} is no offset in the call's partition",
            _REMEDY,
            may_hide_violation=True,
            name=name_doubt("unchecked-results", function),
        )
        for function, found in unread.items()
    )
    return with_account(replace(history, result=result), guesses=guesses, left_out=doubts), rows


def _find_offset(reply: Any, sent: Any) -> int | None:
    if isinstance(reply, dict):
        reply = _by_lower_case(reply).get("offset")
    elif isinstance(reply, tuple) and len(reply) == 2 and same(reply[1], sent):
        reply = reply[0]
    if isinstance(reply, str):
        return int(reply) if _DIGITS.fullmatch(reply) else None
    if isinstance(reply, float):
        return int(reply) if reply.is_integer() else None
    return reply if type(reply) is int else None


def _find_mixed_keys(history: History, replies: dict[int, Any]) -> set[int]:
    """Return the keys whose replies name several partitions. Such a key is that of the record, if any."""
    places = defaultdict[int, set[str]](set)
    for row, reply in replies.items():
        if isinstance(reply, dict):
            places[int(history.key[row])].add(repr([*map(_by_lower_case(reply).get, _PLACE_FIELDS)]))
    return {key for key, named in places.items() if len(named) > 1}


def _by_lower_case(reply: dict[Any, Any]) -> dict[str, Any]:
    return {str(name).lower(): value for name, value in reply.items()}


def _format(reply: Any) -> str:
    return shorten_input(f'"{reply}"' if isinstance(reply, str) else format_value(reply))
