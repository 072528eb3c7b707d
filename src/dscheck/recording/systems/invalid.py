"""Errors that no retry can fix: bad syntax, unknown tables or commands, wrong arguments.

A client records most errors and goes on, so a misspelled command would just fail for the whole run. A session
therefore marks such an error. Its type does not change, so a workload can still catch it. If the workload
does not, `raise_if_invalid` ends the run:

>>> raise_if_invalid(mark_invalid(OSError("unknown command"), "GTE", 7))
Traceback (most recent call last):
dscheck.common.errors.DscheckError: the system rejects `GTE 7`: unknown command
"""

from __future__ import annotations

from typing import Final

from dscheck.common.errors import DscheckError

_MARK: Final = "dscheck_invalid_request"
"""The attribute of a marked error, which holds the text of the request."""
_MAX_REQUEST_CHARS: Final = 500


def mark_invalid(error: Exception, *request: object) -> Exception:
    """Mark an error as the rejection of a request that can never work, such as an unknown command.

    Write `raise mark_invalid(error, request)` in a session. Unless the workload catches the error, the run
    then ends with a message that shows the request, instead of recording one failure after another.

    Args:
        error: The exception to mark.
        *request: The parts of the request, for the message.

    Returns:
        The same exception.
    """
    text = " ".join(map(str, request))
    setattr(error, _MARK, " ".join(text.split()))
    return error


def raise_if_invalid(error: BaseException) -> None:
    """Raise DscheckError with the request and the system's message if `error` or its cause is marked."""
    cause: BaseException | None = error
    while cause is not None:
        if (request := getattr(cause, _MARK, None)) is not None:
            shown = request if len(request) <= _MAX_REQUEST_CHARS else f"{request[:_MAX_REQUEST_CHARS]} ..."
            message = str(cause).strip().partition("\n")[0]
            raise DscheckError(f"the system rejects `{shown}`: {message}") from None
        cause = cause.__cause__
