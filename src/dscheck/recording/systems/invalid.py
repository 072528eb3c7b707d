"""Errors that no retry can fix: bad syntax, unknown tables or commands, wrong arguments.

A client records most errors and goes on, so a misspelled command would just fail for the whole run. A session
therefore marks such an error. Its type does not change, so a workload can still catch it. If the workload
does not, `raise_if_invalid` ends the run:

>>> raise_if_invalid(mark_invalid(OSError("unknown command"), "GTE", 7))
Traceback (most recent call last):
dscheck.common.errors.DscheckError: the system rejects `GTE 7`: unknown command
"""

from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.common.user_frames import frames_of, is_user_code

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


def raise_if_asserted(error: BaseException) -> None:
    """Raise DscheckError for a failed `assert` of the user's, which `errors` must not hide.

    It is no finding, because `assert reply.ok` may fail after any fault.
    """
    if (
        isinstance(error, AssertionError)
        and (frames := frames_of(error))
        and is_user_code(frames[0].filename)
    ):
        message = str(error).strip().partition("\n")[0]
        raise DscheckError(
            f"{frames[0].filename}, line {frames[0].lineno}: an assertion of the system failed"
            f"{f': {message}' if message else ''}. If that shows a violation, move it to the workload. "
            "If it shows a failed request, raise another exception, and list that in `errors`."
        ) from error


def raise_if_invalid(error: BaseException) -> None:
    """Raise DscheckError if `error` or its cause is marked, or if it is a failed `assert` of the user's."""
    raise_if_asserted(error)
    cause: BaseException | None = error
    while cause is not None:
        if (request := getattr(cause, _MARK, None)) is not None:
            shown = request if len(request) <= _MAX_REQUEST_CHARS else f"{request[:_MAX_REQUEST_CHARS]} ..."
            message = str(cause).strip().partition("\n")[0]
            raise DscheckError(f"the system rejects `{shown}`: {message}") from None
        cause = cause.__cause__
