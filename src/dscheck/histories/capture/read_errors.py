"""Classify the exception of a watched read: may it mean "not found", or was the reply lost?

>>> class StoreError(Exception): ...
>>> may_mean_not_found(StoreError("code 7"), key="a"), may_mean_not_found(StoreError("timed out"), key="a")
(True, False)

A read that found nothing may be the only evidence of a lost write. So an unknown exception counts as a
possible "not found". The history is then checked both ways: with a read that found nothing, and with one
whose result is unknown.
"""

import errno
import re
import sys
from asyncio import QueueEmpty
from queue import Empty
from typing import Any, Final

from dscheck.histories.not_found import is_not_found_error
from dscheck.specifications.meanings import may_mean

ErrorTypes = tuple[type[BaseException], ...]

_NOT_FOUND: Final = (KeyError, Empty, QueueEmpty)
_NETWORK_ERRORS: Final = (
    errno.EHOSTUNREACH,
    errno.EHOSTDOWN,
    errno.ENETUNREACH,
    errno.ENETDOWN,
    errno.ENOTCONN,
)
_TRANSIENT: Final = re.compile(
    r"time.?d?.?out|deadline|connect|unavailable|unreachable|network|socket|gaierror|transport|broken.?pipe"
    r"|cancel|leader|quorum|partitioned|busy|overload|throttl|try.?again|temporar|transient|retry|incompleteread"
    r"|inject|flak|chaos|simulat|locked|internal.?server"
)
"""Words in the name or message of an exception that show a failure of the system."""
_MAX_CAUSES: Final = 5


def list_not_found_types(function: str, declared: ErrorTypes | None) -> ErrorTypes:
    """Return the exceptions with which a read of this name certainly reports that it found nothing.

    `declared` are those that the user has listed. A function such as `pop` raises IndexError if its sequence
    is empty. A lookup by key, such as `get`, has no such reason, so its IndexError is not included.
    """
    is_lookup = may_mean(function, lambda meaning: meaning.is_lookup)
    built_in = _NOT_FOUND if is_lookup else (*_NOT_FOUND, IndexError)
    return (*built_in, *(declared or ()))


def may_mean_not_found(error: BaseException, key: Any) -> bool:
    """Whether a read that raised this may have found nothing. Any error may, unless it shows another cause.

    Args:
        key: the key of the call, which the message may quote.
    """
    # The evidence is tried from the most reliable to the least: the type, its name, and then the message.
    if not isinstance(error, Exception) or _is_network_error(error):
        return False
    if isinstance(error, LookupError) or is_not_found_error(type(error).__name__.lower()):
        return True
    if _has_transient_name(error):
        return False
    message = _get_message(error)
    if isinstance(key, str) and _TRANSIENT.search(key.lower()):  # a key such as "leader" shows no failure
        message = message.replace(key.lower(), "")
    if is_not_found_error(message):
        return True
    is_fault = _is_standard_fault(error) or _TRANSIENT.search(message) or _has_transient_cause(error)
    return not is_fault


def _is_standard_fault(error: Exception) -> bool:
    package = type(error).__module__.partition(".")[0]
    is_system_error = isinstance(error, OSError | RuntimeError) or package == "sqlite3"
    return is_system_error and package in sys.stdlib_module_names


def _get_message(error: Exception) -> str:
    try:
        return str(error)[:1000].lower()
    except Exception:  # the caller must get the original error
        return ""


def _is_network_error(error: BaseException) -> bool:
    is_unreachable = isinstance(error, OSError) and error.errno in _NETWORK_ERRORS
    return is_unreachable or isinstance(error, TimeoutError | ConnectionError)


def _has_transient_name(error: BaseException) -> bool:
    return any(_TRANSIENT.search(base.__name__.lower()) for base in type(error).__mro__)


def _has_transient_cause(error: BaseException) -> bool:
    for _ in range(_MAX_CAUSES):
        if error.__cause__ is None:
            break
        error = error.__cause__
        if _is_network_error(error) or _has_transient_name(error):
            return True
    return False
