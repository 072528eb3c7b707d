"""Classify one cell: a status word, an error message, or a code of HTTP, gRPC, errno or SQL.

>>> lookup_status("404").name, lookup_status("503").name
('NOT_FOUND', 'UNKNOWN')
>>> classify_error("write conflict").name, classify_error("connection refused").name
('REJECTED', 'UNSENT')
>>> classify_code({"grpc", "code"}, "5").name
'NOT_FOUND'

The cells must be normalised: in lower case, and without surrounding spaces.
"""

import re
from collections.abc import Iterable, Sequence, Set
from enum import Enum
from itertools import compress
from typing import Any, Final

from dscheck.common.lexicon.cells import FALSE_CELLS
from dscheck.common.lexicon.errors import ERROR_TEXT, REFUSED_CONNECTION, REJECTION_TEXT, TIMEOUT_TEXT
from dscheck.common.lexicon.outcomes import (
    ACCEPTED_STATUSES,
    CODE_WORDS,
    FAILED_STATUSES,
    NO_ERROR_CELLS,
    NOT_FOUND_STATUSES,
    OK_STATUSES,
    REJECTED_STATUSES,
    UNKNOWN_STATUSES,
    ZERO_CODES,
)
from dscheck.common.lexicon.words import normalise_cell
from dscheck.histories.not_found import is_not_found_error
from dscheck.histories.vocabulary import current_vocabulary


class Status(Enum):
    """The meaning of an outcome or error cell. The values are shown in the report.

    The first five have one meaning each. The others are ambiguous: the operation counts as indeterminate, and
    the history is checked again with the likely meaning, which the value gives in parentheses.
    """

    OK = "ok"
    FAILED = "failed"
    """The call certainly had no effect."""
    UNKNOWN = "unknown"
    """The call may or may not have taken effect, as after a timeout."""
    REFUSED = "the condition was false"
    """A conditional write, such as a compare-and-set, ran and found its condition false."""
    NOT_FOUND = "nothing found"
    PERHAPS_NOT_FOUND = "unknown (perhaps nothing found)"
    REJECTED = "unknown (perhaps failed)"
    """The server replied with an error, such as 409. That usually, but not always, means no effect."""
    UNSENT = "unknown (perhaps never sent)"
    """The connection was refused."""
    ACCEPTED = "unknown (perhaps ok)"
    """The server accepted the request, but may not have carried it out."""
    UNSTATED = "unknown (other rows say ok)"
    """The cell is empty, although other calls of the function have the status ok."""
    NEGATIVE = "unknown (perhaps failed or nothing found)"
    """The cell says only that there was no success, as "false" or a nonzero code of unknown kind does."""


_WORDS: Final = {
    Status.OK: OK_STATUSES,
    Status.FAILED: FAILED_STATUSES,
    Status.UNKNOWN: UNKNOWN_STATUSES,
    Status.NOT_FOUND: NOT_FOUND_STATUSES,
    Status.REJECTED: REJECTED_STATUSES,
    Status.ACCEPTED: ACCEPTED_STATUSES,
    Status.NEGATIVE: FALSE_CELLS,
}
_MEANINGS: Final = {word: status for status, words in _WORDS.items() for word in words}
_HTTP: Final = re.compile("[2-5][0-9]{2}")
_HTTP_CLASSES: Final = {"2": Status.OK, "3": Status.REJECTED, "4": Status.REJECTED, "5": Status.UNKNOWN}

_CODE: Final = re.compile(r"-?[0-9]+|(?=.*[0-9])[0-9a-z]{5}")
"""An integer, or five letters and digits like an SQLSTATE."""
_GRPC: Final = {
    "5": Status.NOT_FOUND,
    # INVALID_ARGUMENT, ALREADY_EXISTS, PERMISSION_DENIED, FAILED_PRECONDITION, ABORTED, OUT_OF_RANGE,
    # UNIMPLEMENTED, UNAUTHENTICATED
    **dict.fromkeys(("3", "6", "7", "9", "10", "11", "12", "16"), Status.REJECTED),
}
_ERRNO: Final = {
    **dict.fromkeys(("2", "61"), Status.PERHAPS_NOT_FOUND),  # ENOENT, ENODATA
    # EINTR, EIO, EPIPE, ECONNRESET, ETIMEDOUT
    **dict.fromkeys(("4", "5", "32", "104", "110"), Status.UNKNOWN),
    **dict.fromkeys(("2006", "2013"), Status.UNKNOWN),  # MySQL's client has lost its connection
}
_SQLSTATE: Final = {
    "01": Status.OK,  # a warning
    "02": Status.PERHAPS_NOT_FOUND,
    # errors of the connection, the operator, the system and the driver; "statement completion unknown"
    **dict.fromkeys(("08", "57", "58", "xx", "hy", "40003"), Status.UNKNOWN),
}
"""Keyed by SQLSTATE class, or by full code."""
_DECLARED: Final = {
    "ok": Status.OK,
    "fail": Status.FAILED,
    "unknown": Status.UNKNOWN,
    "absent": Status.NOT_FOUND,
    "refused": Status.REFUSED,
}


def lookup_declared(cell: Any) -> Status | None:
    vocabulary = current_vocabulary()
    return _DECLARED.get(vocabulary.lookup_outcome(normalise_cell(cell))) if vocabulary.outcomes else None


def lookup_status(word: str) -> Status | None:
    status = _MEANINGS.get(word.replace(" ", "_"))
    return status or (_HTTP_CLASSES[word[0]] if _HTTP.fullmatch(word) else None)


def find_error_texts(words: Sequence[str]) -> list[str]:
    # For speed, the messages are first filtered by their text without digits, which many share. Joining them
    # with NULs lets one call remove all digits. If a message contains a NUL itself, the counts differ, and
    # this filter is skipped.
    shapes = "\0".join(words).translate(dict.fromkeys(b"0123456789")).split("\0")
    if len(shapes) == len(words):
        failures = set(filter(ERROR_TEXT.search, set(shapes)))
        words = list(compress(words, map(failures.__contains__, shapes)))
    return list(filter(ERROR_TEXT.search, words))


def find_errors_among_results(results: Sequence[str], written: Iterable[Any]) -> list[str]:
    """Return the normalised results that look like errors, and that are no value of a write.

    Each is ambiguous: the call failed, or it returned a value that was never written.
    """
    errors = find_error_texts(results)
    values = set(map(normalise_cell, written)) if errors else set()
    return [error for error in errors if error not in values]


def is_timeout_error(word: str) -> bool:
    """Return whether a normalised error message or code means that the client got no definite reply."""
    return bool(TIMEOUT_TEXT.search(word)) and not REJECTION_TEXT.search(word)


def classify_error(word: str) -> Status | None:
    if word in NO_ERROR_CELLS:
        return None
    if is_not_found_error(word):
        return Status.PERHAPS_NOT_FOUND
    if REFUSED_CONNECTION.search(word) and not TIMEOUT_TEXT.search(word):
        return Status.UNSENT
    return Status.REJECTED if REJECTION_TEXT.search(word) else Status.UNKNOWN


def is_unknown_error(word: str) -> bool:
    """Return whether a normalised error is in the system's own words, such as `badversion`.

    Such an error is no known status, timeout, rejection or refused connection. It may resemble "not found".
    """
    is_known = lookup_status(word) or TIMEOUT_TEXT.search(word) or word == "nil"
    return not is_known and classify_error(word) in (Status.UNKNOWN, Status.PERHAPS_NOT_FOUND)


def is_code_header(header_words: Set[str]) -> bool:
    return (
        bool(header_words & CODE_WORDS)
        or header_words >= {"return", "code"}
        or header_words >= {"sql", "state"}
    )


def are_codes(words: Set[str]) -> bool:
    return all(map(_CODE.fullmatch, words))


def classify_code(header_words: Set[str], word: str) -> Status:
    """Return the meaning of a code in a column whose header has these words.

    The header selects the table. Those of errno and SQLSTATE list the exceptions, and any other code is a
    rejection. That of gRPC lists the rejections, and any other code, such as DEADLINE_EXCEEDED, is UNKNOWN.
    """
    if word in ZERO_CODES:
        return Status.OK
    if "grpc" in header_words:
        return _GRPC.get(word, Status.UNKNOWN)
    if "errno" in header_words:
        return _ERRNO.get(word.removeprefix("-"), Status.REJECTED)
    if header_words & {"sqlstate", "state"} and len(word) == 5:
        return _SQLSTATE.get(word) or _SQLSTATE.get(word[:2], Status.REJECTED)
    return Status.NEGATIVE
