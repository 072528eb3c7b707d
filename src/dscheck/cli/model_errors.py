"""Adds the source location to exceptions that user code raises outside a search.

Instead of a traceback through dscheck, the user sees one line:

    mine.py, line 12, in setup: ZeroDivisionError: division by zero
"""

import traceback
from collections.abc import Iterator
from contextlib import contextmanager
from inspect import getsourcefile
from pathlib import Path
from typing import TYPE_CHECKING

from dscheck.common.errors import DscheckError, ModelError
from dscheck.common.user_frames import frames_of, is_dscheck, is_generated, is_service_file, is_user_code

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model


@contextmanager
def located_errors(model: type[Model] | None = None) -> Iterator[None]:
    """Convert an exception from user code into a DscheckError with its file and line.

    This covers a model's `setup` and `@refines`, a user's sequential specification, and a `ModelError` from
    anywhere. Any other exception in an action or a property never gets here: the search reports it, with the
    steps that lead to it.

    The file that defines `model` counts as user code wherever it is, even in dscheck's own catalogue.
    """
    try:
        yield
    except KeyboardInterrupt:
        raise
    except BaseException as error:  # includes SystemExit, which a user's `__repr__` may raise
        location = _locate(error, model, skip_dscheck_frames=isinstance(error, ModelError))
        if location is None:
            raise
        from dscheck.checker.notation.marks import mark_of
        from dscheck.checker.notation.service_errors import add_service_advice

        add_service_advice(error, mark_of)
        has_message = isinstance(error, DscheckError)
        text = str(error) if has_message else "".join(traceback.format_exception_only(error)).strip()
        raise DscheckError(f"{location}: {text}") from error


def _locate(error: BaseException, model: type[Model] | None, skip_dscheck_frames: bool) -> str | None:
    """Return the innermost location in user code in the error's traceback, or None.

    The frames are examined from the innermost outwards, and those of other libraries are skipped. If a frame
    of dscheck comes before any of the user's, the error is not attributed to the user, and the result is
    None. With `skip_dscheck_frames`, those frames are skipped too. That is for a `ModelError`, which dscheck
    raises on purpose when a model misuses it.
    """
    model_file = Path((model and getsourcefile(model)) or "").resolve()
    frames = sorted(frames_of(error), key=is_generated)
    if skip_dscheck_frames:  # the line that misuses a service says more than the one that notices it
        frames.sort(key=lambda frame: is_service_file(frame.filename))
    for frame in frames:
        if is_user_code(frame.filename) or Path(frame.filename).resolve() == model_file:
            return f"{frame.filename}, line {frame.lineno}, in {frame.name}"
        if is_dscheck(frame.filename) and not skip_dscheck_frames:
            return None
    return None
