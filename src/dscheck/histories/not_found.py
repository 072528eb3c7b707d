"""Detect reads that are recorded as failed with a "not found" error.

Many clients report a missing key as an error. Such a read may be the only evidence of a lost write, so the
history must also pass when it counts as a successful read of nil. See `History.other_readings`.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Final

import numpy as np
import numpy.typing as npt

from dscheck.common.account import Account, Omission
from dscheck.common.formatting import plural
from dscheck.common.option_names import format_option
from dscheck.histories.accounting import count_omission, with_account
from dscheck.histories.capture.watched_calls import WatchedCall, with_watched
from dscheck.histories.history import FAIL, NEVER, OK, History, OtherReadings
from dscheck.histories.values import Codes
from dscheck.specifications.meanings import may_mean, select_names

ERROR: Final = "not-found"
"""The error text that format writers use for such a read."""
RAISED: Final = "watch: "
"""The start of the error text of a watched call that may have found nothing. The exception's type follows."""
_MISSING: Final = re.compile(
    r"not.?found|no.?such|not.?exist|n't.exist|no.?(rows|key|node|data|value|entry)|key.?error|enoent"
    r"|miss(?!ion)|absent|empty|unknown.key|(?<!\w )\bnil\b(?! pointer)|^(404|410|5|02000)$"
    r"|(status|code|http)\W{1,3}404\b"
)
_SERVER_MISSING: Final = re.compile(
    r"no.?such.?host|no.?nodes?.?(was.|were.)?available|empty.(reply|response)"
    r"|(host|leader|replica|route|session|shard|region|server|peer).?(was.|is.)?not.?found"
)
_REASON: Final = "the error may mean that nothing was found"
_REMEDY: Final = "if it does, record the read as ok with the value nil; if not, remove the error"
_FIRST_WORD: Final = re.compile(r'[\[\s]*(?:"([^"]*)|:*([^\s,\]]*))')
"""The word of an error that the option `outcomes` matches, as in the engine."""
_DECLARABLE: Final = re.compile(r"[\w./-]{1,60}")
_MAX_DECLARED: Final = 3
_RAISED_REMEDY: Final = "pass the exceptions that mean this as `not_found=` to `watch`, or `()` if none does"


def is_not_found_error(error: str) -> bool:
    """Return whether a lower-case error message or code may mean that there is no value."""
    return bool(_MISSING.search(error)) and not _SERVER_MISSING.search(error)


def with_not_found_reading(history: History, rows: npt.NDArray[np.int64], errors: Codes) -> History:
    """Add the alternative reading in which reads with a "not found" error returned nil.

    Args:
        rows: the operations that are not ok and have an error.
        errors: the source text of each error, as a code of `history.values`.
    """
    if not len(rows):
        return history
    is_read = history.calls(*select_names(history.functions, lambda one: one.may_find_nothing))[rows]
    texts = {code: str(history.values.value(code)).strip('"') for code in set(errors.tolist())}
    raised = {
        code: WatchedCall(error=texts.pop(code).removeprefix(RAISED))
        for code in list(texts)
        if texts[code].startswith(RAISED)
    }
    if raised:  # only the data type shows which of these calls are reads: see `with_raised_reading`
        pairs = zip(rows.tolist(), errors.tolist(), strict=True)
        history = with_watched(history, {row: raised[code] for row, code in pairs if code in raised})
    words = {code: text.strip('\t ":').lower() for code, text in texts.items()}
    missing = [code for code, word in words.items() if word != "nil" and is_not_found_error(word)]
    is_missing = is_read & np.isin(errors, missing)
    rows = rows[is_missing]
    if not len(rows):
        return history
    sources = [str(history.values.value(code)) for code in np.unique(errors[is_missing]).tolist()]
    remedy = _suggest_remedy(sources)
    omission = count_omission(len(rows), "failed read", _REASON, remedy=remedy, may_hide=True)
    readings = OtherReadings((omission,), (_with_successful(history, rows),))
    return with_account(replace(history, other_readings=readings), left_out=[omission], warn=False)


def _suggest_remedy(errors: Sequence[str]) -> str:
    """Suggest the option `outcomes` for these errors, if the first word of each means "not found"."""
    matches = filter(None, map(_FIRST_WORD.match, errors))
    words = sorted({(match[1] or match[2] or "").strip().lower() for match in matches})
    are_specific = all(_DECLARABLE.fullmatch(word) and is_not_found_error(word) for word in words)
    if not are_specific or len(words) > _MAX_DECLARED:
        return _REMEDY
    absent = format_option("outcomes", ",".join(f"{word}=absent" for word in words))
    return f"if it does, use {absent}; if not, write fail in place of absent"


def is_plain_read(function: str) -> bool:
    """Whether a function of this name may take no argument, and return nil if it finds nothing."""
    return may_mean(function, lambda one: one.may_find_nothing and one.value_is_result)


def is_named_like_a_read(function: str) -> bool:
    """Whether the name is that of a read, or starts with one as `get_item` and `readFile` do."""
    name = function.lstrip("_")
    first, *others = re.split(r"[_-]|(?=[A-Z])", name[:1].lower() + name[1:])
    is_update = not {"and", "or"}.isdisjoint(map(str.lower, others))  # as in `get_and_set`
    starts_like_a_read = is_plain_read(first) or first in ("retrieve", "download")
    return is_plain_read(function) or (starts_like_a_read and not is_update)


def with_raised_reading(history: History, rows: Sequence[int]) -> History:
    """Add the alternative reading in which these watched reads, which raised an exception, returned nil.

    If a write that definitely failed raised the same exception, that exception is taken as a rejection rather
    than "not found", unless its name says "not found".
    """
    if history.watched is None:
        return history
    writes = history.calls(*select_names(history.functions, lambda one: one.overwrites))
    rejections = {call.error for call in history.watched[writes & (history.outcome == FAIL)] if call}
    rejections = {name for name in rejections if not is_not_found_error(name.lower())}
    rows = [row for row in rows if history.watched[row].error not in rejections]
    if not rows:
        return history
    counts = Counter(history.watched[row].error for row in rows)
    omissions = tuple(
        Omission(
            f"{plural(count, 'read')} that raised {name}",
            count,
            _REASON,
            _RAISED_REMEDY,
            may_hide_violation=True,
        )
        for name, count in counts.items()
    )
    watched = history.watched.copy()
    watched[rows] = [replace(call, error="") for call in watched[rows]]
    readings = history.other_readings or OtherReadings((), (history,))
    others = tuple(
        replace(_with_successful(other, np.array(rows)), watched=watched) for other in readings.histories
    )
    readings = OtherReadings((*readings.omissions, *omissions), others)
    return with_account(replace(history, other_readings=readings), left_out=omissions, warn=False)


def find_not_found_rows(history: History) -> set[int]:
    """Return the rows that `with_not_found_reading` has marked."""
    readings = history.other_readings
    if (
        readings is None
        or readings.omissions[0].reason != _REASON
        or len(readings.histories[0]) != len(history)
    ):
        return set()
    return set(np.flatnonzero(readings.histories[0].outcome != history.outcome).tolist())


def without_not_found(account: Account) -> Account:
    """Return the account without the omission of the reads whose error may mean "not found"."""
    return replace(
        account, left_out=tuple(omission for omission in account.left_out if omission.reason != _REASON)
    )


def combine_with_readings(
    combine: Callable[[Sequence[History]], History], parts: Sequence[History]
) -> History:
    """Apply `combine` to the parts, and also to their alternative readings if they have any."""
    combined = combine(parts)
    omissions = tuple(
        omission for part in parts if part.other_readings for omission in part.other_readings.omissions
    )
    if not omissions:
        return combined
    # a part with fewer readings than the others repeats its last one
    readings = [part.other_readings.histories if part.other_readings else (part,) for part in parts]
    others = tuple(
        combine([histories[min(index, len(histories) - 1)] for histories in readings])
        for index in range(max(map(len, readings)))
    )
    return replace(combined, other_readings=OtherReadings(omissions, others))


def _with_successful(history: History, rows: npt.NDArray[np.int64]) -> History:
    """Make the rows ok; those without a recorded return end after all other operations."""
    outcome, returned = history.outcome.copy(), history.returned.copy()
    outcome[rows] = OK
    pending = rows[returned[rows] == NEVER]
    returned[pending] = _find_latest(history.invoked, returned) + 1 + np.arange(len(pending))
    times = history.return_time
    if times is not None and history.invoke_time is not None:
        times = times.copy()
        times[pending] = _find_latest(history.invoke_time, times)
    return replace(history, outcome=outcome, returned=returned, return_time=times, account=Account())


def _find_latest(invoked: npt.NDArray[np.int64], returned: npt.NDArray[np.int64]) -> int:
    return int(returned[returned != NEVER].max(initial=invoked.max()))
