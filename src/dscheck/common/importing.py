"""Import of a user's Python file: a model, a specification or a system.

Whatever goes wrong becomes a DscheckError that names the user's line:

    mine.py, line 3: cannot be imported: NameError: name 'Nod' is not defined

The file's folder stays on `sys.path`, so that the file can import its neighbours.
"""

from __future__ import annotations

import io
import os
import sys
import traceback
from contextlib import contextmanager, suppress
from importlib import import_module
from importlib.util import module_from_spec, spec_from_file_location
from pathlib import Path
from typing import TYPE_CHECKING, Final, TypeVar

from dscheck.common.errors import DscheckError
from dscheck.common.user_frames import last_frame_in

if TYPE_CHECKING:
    from collections.abc import Iterator
    from types import ModuleType

T = TypeVar("T")

_ON_DEMAND: Final = (
    "array bz2 concurrent decimal difflib fractions graphlib heapq html logging lzma mmap multiprocessing "
    "numbers pickle queue select selectors shutil socket string struct subprocess tempfile zlib"
)
"""Standard modules that dscheck may first import after a user's file, to keep start-up fast."""


def import_shadowed_modules(folder: Path) -> None:
    """Import each standard module that a file in the folder, such as `queue.py`, would hide.

    Once the folder is on `sys.path`, a first `import queue` in dscheck would get the user's file. If the
    standard module is imported before, later imports find it in `sys.modules`.
    """
    for name in _ON_DEMAND.split():
        if os.path.exists(folder / f"{name}.py") or os.path.exists(folder / name):
            with suppress(ImportError):  # Python can be built without the compression libraries
                import_module(name)


def import_file(path: Path, name: str) -> ModuleType:
    """Import a file as the module `name`. Raises DscheckError if it is missing or fails to import."""
    if not path.is_file():
        raise DscheckError(f"there is no file {path}")
    import_shadowed_modules(path.resolve().parent)
    spec = spec_from_file_location(name, path.resolve())
    assert spec is not None
    assert spec.loader is not None
    module = module_from_spec(spec)
    sys.modules[name] = module  # annotations and dataclasses are looked up there
    sys.path.insert(0, str(path.resolve().parent))
    try:
        with _without_stdin():
            spec.loader.exec_module(module)
    except KeyboardInterrupt:
        raise
    except BaseException as error:  # SystemExit too: the file must not set dscheck's exit status
        raise DscheckError(f"{_locate(error, path)}: {_describe(error)}") from error
    return module


def load_subclass(path: Path, name: str, base: type[T]) -> type[T]:
    """Import a file and return its subclass of `base` called `name`, or its only one if `name` is empty.

    Raises:
        DscheckError: the import fails, or there is no such class, or several.
    """
    noun = base.__name__.lower()
    module = import_file(path, f"dscheck_{noun}_{path.stem}")
    classes = {
        value.__name__: value
        for value in vars(module).values()
        if isinstance(value, type) and issubclass(value, base) and value.__module__ == module.__name__
    }
    if name and name in classes:
        return classes[name]
    available = ", ".join(classes) or "none"
    if name:
        raise DscheckError(f"{path} has no {noun} {name} (it defines: {available})")
    if not classes:
        raise DscheckError(f"{path} defines no {noun}: add a subclass of {base.__name__}")
    if len(classes) > 1:
        raise DscheckError(f"{path} defines several {noun}s ({available}): choose one with {path}:Name")
    return next(iter(classes.values()))


@contextmanager
def errors_located_in(path: Path) -> Iterator[None]:
    """Turn an exception that passed through the user's file into a DscheckError with its line."""
    try:
        yield
    except Exception as error:
        if isinstance(error, DscheckError):
            raise
        location = _locate(error, path)
        if location == str(path):  # no line of the file is in the traceback
            raise
        raise DscheckError(f"{location}: {type(error).__name__}: {error}") from error


def sibling_modules(cls: type) -> dict[ModuleType, Path]:
    """Return the module of a class and the modules imported from the same folder, each with its file."""
    files = {
        name: getattr(module, "__dict__", {}).get("__file__") for name, module in list(sys.modules.items())
    }
    if not (class_file := files.get(cls.__module__)):  # defined at a prompt
        return {}
    home = Path(class_file).parent
    near = {name: Path(file) for name, file in files.items() if file and file.startswith(str(home))}
    return {
        sys.modules[name]: file
        for name, file in near.items()
        if file.parent == home
        # a package in that folder, but not a virtual environment
        or home / name.partition(".")[0] in file.parents
    }


def _describe(error: BaseException) -> str:
    match error:
        case DscheckError():
            return str(error)
        case SyntaxError():
            return f"{error.msg}: {(error.text or '').strip()}"
        case SystemExit():
            return _needs_main_guard("it exits")
        case _:
            return f"cannot be imported: {''.join(traceback.format_exception_only(error)).strip()}"


def _needs_main_guard(action: str) -> str:
    return f"{action} while it is imported; put that below `if __name__ == '__main__':`"


def _locate(error: BaseException, path: Path) -> str:
    """Return the last line of the file in the traceback, as `mine.py, line 7`."""
    if isinstance(error, SyntaxError):  # also in a file that this one imports
        is_here = error.filename in (None, str(path.resolve()))
        return f"{path if is_here else error.filename}, line {error.lineno}"
    frame = last_frame_in(error, path)
    return f"{path}, line {frame.lineno}" if frame else str(path)


class _RefusingInput(io.TextIOBase):
    def read(self, size: int | None = -1, /) -> str:
        raise DscheckError(_needs_main_guard("it reads standard input"))

    def readline(self, size: int = -1, /) -> str:  # type: ignore[override]
        return self.read(size)


@contextmanager
def _without_stdin() -> Iterator[None]:
    """Keep an imported script from reading standard input, which would block or consume a piped history."""
    before, sys.stdin = sys.stdin, _RefusingInput()
    try:
        yield
    finally:
        sys.stdin = before
