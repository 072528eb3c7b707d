"""Classification of code as dscheck's, a library's or the user's, to report errors at the user's line.

A traceback may run from dscheck through the user's `setup` into `json.loads`. The line to report is then the
one in `setup`: the innermost frame that belongs neither to dscheck nor to a library.
"""

import traceback
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from types import CodeType
from typing import Final

from dscheck.common.errors import DscheckError

PACKAGE: Final = Path(__file__).resolve().parents[1]
MODEL_FOLDERS: Final = ("models", "services")
"""The subpackages that are written in the notation of models."""
SERVICES: Final = "dscheck.services."
"""The prefix of the modules of the services, whose details reports leave out."""


def is_model_module(module: str) -> bool:
    package, _, rest = module.partition(".")
    return package == "dscheck" and rest.partition(".")[0] in MODEL_FOLDERS


@cache
def library_folders() -> tuple[str, ...]:
    from sysconfig import get_path  # slow to import

    return tuple({get_path(name) for name in ("stdlib", "platstdlib", "purelib", "platlib")})


@cache
def is_dscheck(file: str) -> bool:
    """Whether a file is part of dscheck.

    The catalogue's models and the services count as user code, so that an error in one is reported at its
    line as for any other model.
    """
    parents = Path(file).resolve().parents
    return PACKAGE in parents and not any(PACKAGE / folder in parents for folder in MODEL_FOLDERS)


def is_service_class(cls: type) -> bool:
    return any(base.__module__.startswith(SERVICES) for base in cls.__mro__)


@cache
def is_service_file(file: str) -> bool:
    return Path(file).resolve().parent == PACKAGE / "services"


@cache
def is_user_code(file: str) -> bool:
    parents = Path(file).resolve().parents
    if PACKAGE in parents:
        return not is_dscheck(file)
    if file.startswith("<frozen"):  # a standard module that is built into Python
        return False
    return all(Path(folder).resolve() not in parents for folder in library_folders())


def frames_of(error: BaseException) -> list[traceback.FrameSummary]:
    """Return the frames of an error's traceback, innermost first."""
    return traceback.extract_tb(error.__traceback__)[::-1]


def is_generated(frame: traceback.FrameSummary) -> bool:
    """Whether a frame has no line that the user could look at, as in `exec` or a method of a `dataclass`."""
    return frame.filename.startswith("<") and not frame.line


def last_user_frame(error: BaseException) -> traceback.FrameSummary | None:
    """Return the innermost frame in the user's code.

    Without one, the user's code may be an installed package: return the innermost frame outside dscheck.
    """
    outside = [frame for frame in frames_of(error) if not is_dscheck(frame.filename)]
    outside.sort(key=is_generated)
    return next((frame for frame in outside if is_user_code(frame.filename)), outside[0] if outside else None)


def last_frame_in(error: BaseException, file: Path) -> traceback.FrameSummary | None:
    return next((frame for frame in frames_of(error) if frame.filename == str(file.resolve())), None)


def nested_codes(code: CodeType) -> Iterator[CodeType]:
    """Yield a code object, and those of the functions and comprehensions in it."""
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from nested_codes(constant)


def format_error(error: BaseException) -> str:
    """Format an error with its last line of user code, because a traceback cannot be sent to the parent."""
    if isinstance(error, DscheckError):
        return str(error)
    frame = last_user_frame(error) or frames_of(error)[0]
    return f"{frame.filename}, line {frame.lineno}: {type(error).__name__}: {error}"
