"""The meaning of one cell: a status word, an error message, or a code of HTTP, gRPC, errno or SQL."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence, Set
from enum import Enum
from itertools import compress
from typing import Any, Final

from dscheck.histories.not_found import is_not_found_error
from dscheck.histories.vocabulary import current_vocabulary


class Status(Enum):
    """The meaning of an outcome or error cell. The values are shown in the account."""

    OK = "ok"
    FAILED = "failed"
    UNKNOWN = "unknown"
    REFUSED = "the condition was false"
    NOT_FOUND = "nothing found"
    PERHAPS_NOT_FOUND = "unknown (perhaps nothing found)"
    REJECTED = "unknown (perhaps failed)"
    UNSENT = "unknown (perhaps never sent)"
    ACCEPTED = "unknown (perhaps ok)"
    UNSTATED = "unknown (other rows say ok)"
    NEGATIVE = "unknown (perhaps failed or nothing found)"


BINARY: Final = dict.fromkeys(("0", "false", "f", "no"), False) | dict.fromkeys(
    ("1", "true", "t", "yes"), True
)
_WORDS: Final = {
    Status.OK: "ok true t yes 1 success succeeded committed commit done unset stored",
    Status.FAILED: "fail failed aborted abort rejected",
    Status.UNKNOWN: "info unknown timeout timed_out pending crashed error exception indeterminate cancelled "
    "canceled unavailable deadline_exceeded internal 408 499",
    Status.NOT_FOUND: "404 410 not_found notfound absent",
    Status.REJECTED: "conflict already_exists failed_precondition precondition_failed failure not_stored",
    Status.ACCEPTED: "202 303",
    Status.NEGATIVE: "false f no 0",
}
_MEANINGS: Final = {word: status for status, words in _WORDS.items() for word in words.split()}
_HTTP: Final = re.compile("[2-5][0-9]{2}")
_HTTP_CLASSES: Final = {"2": Status.OK, "3": Status.REJECTED, "4": Status.REJECTED, "5": Status.UNKNOWN}
_TIMEOUT: Final = re.compile(
    r"time.?out|timed.?out|deadline|reset by|broken pipe|\beof\b"
    r"|connection.(reset|lost|closed)|lost.connection"
    r"|no.(reply|response)|indeterminate|ambiguous|unavailable|(^|(status|code|http)\W{1,3})(408|499|5[0-9]{2})\b"
)
_REJECTION: Final = re.compile(
    r"conflict|precondition|condition.{0,3}check|reject|abort|roll.{0,3}back|serializ|deadlock|duplicate"
    r"|denied|forbidden|mismatch|already|\b4(?!08|99)[0-9]{2}\b|\b(40(001|p01)|23505)\b|^(6|9|10)$"
    r"|\b(lock|lock.wait|statement).time.?out"
)
"""Includes the codes of HTTP, gRPC and SQLSTATE."""
REFUSAL: Final = r"^412\b|precondition.?failed|conditional.?check.?failed|condition.?not.?met|^not.stored$"
"""On a conditional write, it says that the condition was false."""
LIKELY_REFUSAL: Final = r"conflict|already.?exists|mismatch|failed.precondition"
REFUSED_CONNECTION: Final = re.compile(r"conn(ection)?.?refused|connectexception")
"""The request did not reach the system, unless the client had tried before."""
ERROR_TEXT: Final = re.compile(
    r"time.?out|timed.?out|deadline|refused|unavailable|exception|error|(?<![a-z])fail(ed|ure)?\b|\bfatal\b"
    r"|abort|reject|conflict|roll.{0,3}back|reset by|connection.?reset|broken pipe|could ?n.t|cannot"
    r"|unable to|unreachable"
)
"""A normalised text that matches this may report an error, whatever its column."""
PLAINLY_MISSING: Final = re.compile(r"not.?found|no.?such|not.?exist")
"""Matches in any column. Vaguer words, such as a cache's `MISS`, count only in outcomes and messages."""
_NO_ERROR: Final = {"ok", "no", "f", "success", "00000", "-", "n/a"}

ZEROS: Final = {"0", "00000"}
_CODE_HEADERS: Final = {"grpc", "errno", "sqlstate", "rc", "retcode", "returncode", "exit", "exitcode"}
_CODE: Final = re.compile(r"-?[0-9]+|(?=.*[0-9])[0-9a-z]{5}")
_GRPC: Final = {
    "5": Status.NOT_FOUND,
    **dict.fromkeys(("3", "6", "7", "9", "10", "11", "12", "16"), Status.REJECTED),
}
_ERRNO: Final = {
    **dict.fromkeys(("2", "61"), Status.PERHAPS_NOT_FOUND),  # ENOENT, ENODATA
    **dict.fromkeys(
        ("4", "5", "32", "104", "110"), Status.UNKNOWN
    ),  # EINTR, EIO, EPIPE, ECONNRESET, ETIMEDOUT
    **dict.fromkeys(("2006", "2013"), Status.UNKNOWN),  # MySQL's client has lost its connection
}
_SQLSTATE: Final = {
    "01": Status.OK,  # a warning
    "02": Status.PERHAPS_NOT_FOUND,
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


def split_words(text: str) -> set[str]:
    return set(text.split())


def lookup_declared(cell: Any) -> Status | None:
    """Return the meaning that the option `outcomes` gives to a cell, if any."""
    vocabulary = current_vocabulary()
    return _DECLARED.get(vocabulary.lookup_outcome(normalise_word(cell))) if vocabulary.outcomes else None


def normalise_word(cell: Any) -> str:
    """Normalise a cell for comparison with known words; pandas writes the code 200 as 200.0."""
    return str(cell).strip().removeprefix(":").removesuffix(".0").lower()


def lookup_status(word: str) -> Status | None:
    """Return the meaning of a normalised word, or None for an unknown word."""
    status = _MEANINGS.get(word.replace(" ", "_"))
    return status or (_HTTP_CLASSES[word[0]] if _HTTP.fullmatch(word) else None)


def find_error_texts(words: Sequence[str]) -> list[str]:
    """Return the messages that report an error. Those that differ only in digits are searched once."""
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
    values = set(map(normalise_word, written)) if errors else set()
    return [error for error in errors if error not in values]


def is_timeout_error(word: str) -> bool:
    """Return whether a normalised error message or code means that the client got no definite reply."""
    return bool(_TIMEOUT.search(word)) and not _REJECTION.search(word)


def classify_error(word: str) -> Status | None:
    """Return the meaning of a normalised error message or code, or None if it means "no error"."""
    if word in _NO_ERROR:
        return None
    if is_not_found_error(word):
        return Status.PERHAPS_NOT_FOUND
    if REFUSED_CONNECTION.search(word) and not _TIMEOUT.search(word):
        return Status.UNSENT
    return Status.REJECTED if _REJECTION.search(word) else Status.UNKNOWN


def is_unknown_error(word: str) -> bool:
    """Return whether a normalised error is in the system's own words, which say nothing that is known."""
    is_known = lookup_status(word) or _TIMEOUT.search(word) or word == "nil"
    return not is_known and classify_error(word) in (Status.UNKNOWN, Status.PERHAPS_NOT_FOUND)


def is_code_header(names: Set[str]) -> bool:
    """Return whether the words of a header suggest codes in which zero is success."""
    return bool(names & _CODE_HEADERS) or names >= {"return", "code"} or names >= {"sql", "state"}


def are_codes(words: Set[str]) -> bool:
    """Return whether all words are integers or have the form of an SQLSTATE."""
    return all(map(_CODE.fullmatch, words))


def classify_code(names: Set[str], word: str) -> Status:
    """Return the meaning of a code in a column whose header has these words."""
    if word in ZEROS:
        return Status.OK
    if "grpc" in names:
        return _GRPC.get(word, Status.UNKNOWN)
    if "errno" in names:
        return _ERRNO.get(word.removeprefix("-"), Status.REJECTED)
    if names & {"sqlstate", "state"} and len(word) == 5:
        return _SQLSTATE.get(word) or _SQLSTATE.get(word[:2], Status.REJECTED)
    return Status.NEGATIVE
