"""The exceptions that dscheck raises on purpose, and the handling of those that user code raises.

The notation raises exceptions inside a model's methods: `require(False)` ends the method, and a misuse raises
`ModelError`. A method could catch them by accident:

    try:
        require(self.is_open)
    except:                      # the step would go on although its guard is false
        pass

So each such exception records itself when it is created, and `call_model_method` raises it again afterwards.
"""

import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar


class DscheckError(Exception):
    """Base class of the errors that dscheck raises on purpose: the input is invalid, not the checker."""

    def format_lines(self) -> list[str]:
        """Return the lines of the message.

        A line break inside one of these strings comes from the user's input, so the code that prints them
        escapes it.
        """
        return [str(self)]


_raised: ContextVar[list[BaseException] | None] = ContextVar("raised by dscheck", default=None)
"""The exceptions that the notation has raised in the model method that is running."""


def _record(error: BaseException, *_: object) -> None:
    if (recorded := _raised.get()) is not None:
        recorded.append(error)


class ModelError(DscheckError):
    """The model is invalid: it breaks a rule of the notation."""

    def __init__(self, *args: object) -> None:
        super().__init__(*args)
        _record(self)


class HiddenState(ModelError):  # noqa: N818 - it names a finding
    """The model depends on something that is not a tracked variable: a global, the clock, randomness."""


class UnpairedOperation(DscheckError):  # noqa: N818 - it names a finding
    """A client of the model responds without an invocation, has two calls pending, or never finishes."""


class ControlFlow(BaseException):
    """Ends a model's method early without an error, as a failed `require` does.

    It is not an `Exception`, so that a model's `except Exception` does not swallow it.
    """

    # `BaseException.__new__` stores the arguments, so the constructor only has to record the exception.
    __init__ = _record


@contextmanager
def recording_raised(recorded: list[BaseException]) -> Iterator[None]:
    """Append every `ModelError` and `ControlFlow` of the block to `recorded`, also those that it catches."""
    token = _raised.set(recorded)
    try:
        yield
    finally:
        _raised.reset(token)


def call_model_method(method: Callable[..., object], *args: object) -> object:
    """Call a model method, and re-raise what the notation raised in it even if the method caught that.

    If there are several exceptions, the first `ModelError` is raised, so that a failed guard cannot hide an
    invalid model. Otherwise it is the earliest one: after a failed guard, the rest of the method should not
    have run, so a later exception does not count.
    """
    recorded: list[BaseException] = []
    token = _raised.set(recorded)
    try:
        result = method(*args)
    except ModelError, KeyboardInterrupt:
        raise
    except BaseException as raised:
        recorded.append(raised)
    finally:
        _raised.reset(token)
    if recorded:
        raise next((error for error in recorded if isinstance(error, ModelError)), recorded[0])
    return result


@contextmanager
def user_code(name: object) -> Iterator[None]:
    """Run user code, such as `setup` or a specification, so that it cannot end dscheck or one of its loops.

    `SystemExit` would exit with status 0, which means "holds", and `StopIteration` would end an enclosing
    loop. Both become a `ModelError` that mentions `name`; ordinary exceptions pass through.
    """
    try:
        yield
    except KeyboardInterrupt, ControlFlow:
        raise
    except BaseException as raised:
        if isinstance(raised, Exception) and not isinstance(raised, StopIteration):
            raise
        message = "".join(traceback.format_exception_only(raised)).strip()
        raise ModelError(f"{name} raised {message}").with_traceback(raised.__traceback__) from raised
