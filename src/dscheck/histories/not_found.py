"""Detect reads that are recorded as failed, but whose error may mean "not found".

    put(k, 1) -> ok
    get(k)    -> fail, with the error "key not found"

A failed read is not checked, so this history would pass. But many clients report a missing key as an error,
and then this read is the only evidence of a lost write. So the history gets a doubt, and an alternative
reading in which such reads succeeded and returned nil. The doubt is cleared if that reading passes too.

The same applies to the exceptions of watched calls. The reading must be preserved when a history is written
or merged, or gains rows.
"""

import re
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Final

import numpy as np
import numpy.typing as npt

from dscheck.common.account import Omission, name_doubt
from dscheck.common.lexicon.errors import PERHAPS_MISSING, SERVER_MISSING
from dscheck.common.option_names import format_option
from dscheck.histories.accounting import count_omission
from dscheck.histories.alternatives import Mask, with_alternatives, with_doubts
from dscheck.histories.history import FAIL, NEVER, OK, Alternative, History
from dscheck.histories.remedies import StatusRemedy
from dscheck.histories.values import Codes
from dscheck.histories.watched_calls import WatchedCall, with_watched
from dscheck.specifications.meanings import may_mean, select_names

ERROR: Final = "not-found"
"""The error text that format writers use for such a read."""
RAISED: Final = "watch: "
"""The prefix of the error text of a watched call that raised an exception, as in "watch: NoSuchKey"."""
_REASON: Final = "the error may mean that nothing was found"
_REMEDY: Final = "if it does, record the read as ok with the value nil; if not, remove the error"
_FIRST_WORD: Final = re.compile(r'[\[\s]*(?:"([^"]*)|:*([^\s,\]]*))')
"""The word by which the option `outcomes` identifies an error: `gone` in `[:gone 7]`, as in the engine."""
_DECLARABLE: Final = re.compile(r"[\w./-]{1,60}")
"""A word that can be written in the option `outcomes` without quotes."""
_MAX_DECLARED: Final = 3
_RAISED_REMEDY: Final = "pass the exceptions that mean this as `not_found=` to `watch`, or `()` if none does"


@dataclass(frozen=True, slots=True)
class _FoundNothing:
    """The reading in which some unsuccessful reads returned nil."""

    mark: Callable[[History], Mask]

    def __call__(self, history: History) -> History:
        """Make the reads ok; those without a recorded return end after all other operations."""
        rows = np.flatnonzero(self.mark(history))
        outcome, returned = history.outcome.copy(), history.returned.copy()
        outcome[rows] = OK
        pending = rows[returned[rows] == NEVER]
        returned[pending] = _find_latest(history.invoked, returned) + 1 + np.arange(len(pending))
        times, watched = history.return_time, history.watched
        if times is not None and history.invoke_time is not None:
            times = times.copy()
            times[pending] = _find_latest(history.invoke_time, times)
        if watched is not None:
            watched = watched.copy()
            watched[rows] = [call and replace(call, error="") for call in watched[rows]]
        return replace(history, outcome=outcome, returned=returned, return_time=times, watched=watched)


def is_not_found_error(error: str) -> bool:
    """Return whether a lower-case error message or code may mean that there is no value.

    >>> is_not_found_error("key not found"), is_not_found_error("timeout")
    (True, False)
    """
    # In an error such as "no such host" or "leader not found", what is missing is a server and not a value.
    return bool(PERHAPS_MISSING.search(error)) and not SERVER_MISSING.search(error)


def with_not_found_reading(history: History, rows: npt.NDArray[np.int64], errors: Codes) -> History:
    """Add the alternative reading in which reads with a "not found" error returned nil.

    Args:
        rows: the operations that are not ok and have an error.
        errors: the source text of each error, as a code of `history.values`.
    """
    if not len(rows):
        return history
    reads = select_names(history.functions, lambda function: function.may_find_nothing)
    is_read = history.calls(*reads)[rows]
    texts: dict[int, str] = {}
    raised: dict[int, WatchedCall] = {}
    for code in set(errors.tolist()):
        text = str(history.values.value(code)).strip('"')
        if text.startswith(RAISED):
            raised[code] = WatchedCall(error=text.removeprefix(RAISED))
        else:
            texts[code] = text
    # These errors come from a saved history of watched calls. Only the data type shows which of those calls
    # are reads, so their exceptions are just noted here, for a later call of `with_raised_reading`.
    if raised:
        pairs = zip(rows.tolist(), errors.tolist(), strict=True)
        history = with_watched(history, {row: raised[code] for row, code in pairs if code in raised})
    words = {code: text.strip('\t ":').lower() for code, text in texts.items()}
    # A bare `nil` is taken for the absence of an error.
    missing = [code for code, word in words.items() if word != "nil" and is_not_found_error(word)]
    is_missing = is_read & np.isin(errors, missing)
    rows = rows[is_missing]
    if not len(rows):
        return history
    sources = [str(history.values.value(code)) for code in np.unique(errors[is_missing]).tolist()]
    remedy = _suggest_remedy(sources)
    omission = count_omission(
        len(rows), "failed read", _REASON, remedy=remedy, may_hide=True, name="not-found-errors"
    )
    return with_doubts(history, [omission], _FoundNothing(partial(_mark_rows, rows)))


def _mark_rows(rows: npt.NDArray[np.int64], history: History) -> Mask:
    return np.isin(np.arange(len(history)), rows)


def _suggest_remedy(errors: Sequence[str]) -> str:
    """Suggest the option `outcomes` for these errors, if the first word of each means "not found".

    That option declares what an error means: `enoent=absent` says that such a read found nothing.
    """
    matches = filter(None, map(_FIRST_WORD.match, errors))
    words = sorted({(match[1] or match[2] or "").strip().lower() for match in matches})
    are_specific = all(_DECLARABLE.fullmatch(word) and is_not_found_error(word) for word in words)
    if not are_specific or len(words) > _MAX_DECLARED:
        return _REMEDY
    absent = format_option("outcomes", ",".join(f"{word}=absent" for word in words))
    return StatusRemedy(f"if it does, use {absent}; if not, write fail in place of absent")


def is_plain_read(function: str) -> bool:
    """Whether a function of this name may take no argument, and return nil if it finds nothing."""
    return may_mean(function, lambda meaning: meaning.may_find_nothing and meaning.value_is_result)


def is_named_like_a_read(function: str) -> bool:
    """Whether the name is that of a read, or starts with one as `get_item` and `readFile` do."""
    name = function.lstrip("_")
    first, *others = re.split(r"[_-]|(?=[A-Z])", name[:1].lower() + name[1:])
    is_update = not {"and", "or"}.isdisjoint(map(str.lower, others))  # as in `get_and_set`
    starts_like_a_read = is_plain_read(first) or first in ("retrieve", "download")
    return is_plain_read(function) or (starts_like_a_read and not is_update)


def with_raised_reading(history: History, rows: Sequence[int]) -> History:
    """Add the alternative reading in which these watched reads, which raised an exception, returned nil.

    If a write that definitely failed raised the same exception, such as `Overloaded`, then the exception is
    taken for a rejection of the request, and the reads that raised it are left as they are. An exception
    whose name says "not found" is never taken for a rejection.
    """
    if history.watched is None:
        return history
    writes = history.calls(*select_names(history.functions, lambda function: function.overwrites))
    rejections = {call.error for call in history.watched[writes & (history.outcome == FAIL)] if call}
    rejections = {name for name in rejections if not is_not_found_error(name.lower())}
    rows = [row for row in rows if history.watched[row].error not in rejections]
    if not rows:
        return history
    counts = Counter(history.watched[row].error for row in rows)
    omissions = tuple(
        count_omission(
            count,
            "read",
            _REASON,
            qualifier=f" that raised {name}",
            remedy=_RAISED_REMEDY,
            may_hide=True,
            name=name_doubt("not-found-errors", name),
        )
        for name, count in counts.items()
    )
    # identify the reads by file and line, because rows may be removed before the reading is applied
    locations = frozenset(map(history.locate, rows))
    return with_doubts(history, omissions, _FoundNothing(partial(_mark_locations, locations)))


def _mark_locations(locations: frozenset[tuple[str, int]], history: History) -> Mask:
    marked = np.zeros(len(history), np.bool_)
    for row in np.flatnonzero(history.outcome != OK).tolist():
        marked[row] = history.locate(row) in locations
    return marked


def mark_not_found(history: History) -> Mask:
    """Return a mask of the unsuccessful reads that may have found nothing."""
    marked = np.zeros(len(history), np.bool_)
    for alternative in history.alternatives:
        if isinstance(alternative.change, _FoundNothing):
            marked |= alternative.change.mark(history)
    return marked


def without_not_found(history: History) -> History:
    doubts = _list_doubts(history)
    left_out = tuple(omission for omission in history.account.left_out if omission not in doubts)
    others = tuple(
        alternative
        for alternative in history.alternatives
        if not isinstance(alternative.change, _FoundNothing)
    )
    return replace(history, account=replace(history.account, left_out=left_out), alternatives=others)


def move_not_found(sources: Sequence[History], history: History, rows: Mask) -> History:
    """Give a history that was derived from `sources` their "not found" reading.

    Merging or adding operations renumbers the rows, so the old reading would mark the wrong ones. `rows` is
    the mask of those reads in the new history.
    """
    doubts = tuple(doubt for source in sources for doubt in _list_doubts(source))
    if not doubts:
        return history
    change = _FoundNothing(partial(_mark_rows, np.flatnonzero(rows)))
    others = tuple(
        alternative
        for alternative in history.alternatives
        if not isinstance(alternative.change, _FoundNothing)
    )
    moved = Alternative(_REASON, change=change, doubts=doubts)
    return with_alternatives(replace(history, alternatives=others), moved)


def _list_doubts(history: History) -> list[Omission]:
    alternatives = (
        alternative for alternative in history.alternatives if isinstance(alternative.change, _FoundNothing)
    )
    return [doubt for alternative in alternatives for doubt in alternative.doubts]


def _find_latest(invoked: npt.NDArray[np.int64], returned: npt.NDArray[np.int64]) -> int:
    return int(returned[returned != NEVER].max(initial=invoked.max()))
