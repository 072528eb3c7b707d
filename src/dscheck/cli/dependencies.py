"""The files that a search read, so that `sweep` reuses its result only while they are unchanged.

The process of the search records them with an audit hook (PEP 578).  The standard library and dscheck's own
code do not count; the catalogue and other installed packages do.
"""

from __future__ import annotations

import json
import os
import site
import sys
import sysconfig
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from hashlib import file_digest, sha256
from importlib.util import source_from_cache
from pathlib import Path
from threading import local
from types import FrameType
from typing import Any, Final

SHAPE: Final = {"files": {"*": str}, "environment": dict}
"""Of the field `inputs` in a stored result."""

_PACKAGE: Final = Path(__file__).parents[1]
_IGNORED: Final = (_PACKAGE, Path(sysconfig.get_path("stdlib")), Path("/proc"), Path("/sys"), Path("/dev"))
_INSTALLED: Final = tuple(map(Path, {*site.getsitepackages(), site.getusersitepackages()}))
_PATH_ARGUMENT: Final = {"open": 0, "import": 1, "sqlite3.connect": 0, "os.listdir": 0, "os.scandir": 0}
"""By audit event."""


class _Recorder:
    """An audit hook that hashes each file before it is first read."""

    def __init__(self) -> None:
        self.files: dict[str, str] = {}
        self.uses_working_directory = False
        self._thread = local()

    def __call__(self, event: str, arguments: tuple[Any, ...]) -> None:
        if event not in _PATH_ARGUMENT or getattr(self._thread, "is_hashing", False):
            return
        name = arguments[_PATH_ARGUMENT[event]]
        if event == "open":
            is_input = not arguments[2] & (os.O_WRONLY | os.O_TRUNC | os.O_EXCL)
        elif event.startswith("os."):  # the import system lists every folder of sys.path
            is_input, name = "importlib" not in sys._getframe(1).f_code.co_filename, name or "."
        else:
            is_input = True
        if is_input and isinstance(name, str | bytes | os.PathLike):
            self._thread.is_hashing = True
            try:
                self._add(os.fsdecode(name))
            finally:
                self._thread.is_hashing = False

    def find_spec(self, name: str, path: Sequence[str] | None, _target: object = None) -> None:
        """As the last finder of `sys.meta_path`: record where a module was looked for in vain."""
        for folder in (sys.path if path is None else path) if _is_called_by_model() else ():
            for suffix in (".py", ""):
                self("open", (os.path.join(folder, name.rpartition(".")[2] + suffix), "r", os.O_RDONLY))

    def watching(self, stat: Callable[..., os.stat_result]) -> Callable[..., os.stat_result]:
        """Wrap `os.stat`, which raises no audit event, and on which `exists` and its relatives are built."""

        def watched(path: Any, **options: Any) -> os.stat_result:
            if _is_called_by_model() and not isinstance(path, int) and not os.path.isdir(path):
                self("open", (path, "r", os.O_RDONLY))
            return stat(path, **options)

        return watched

    def _add(self, name: str) -> None:
        if name.startswith("file:"):  # as SQLite takes it
            name = name.removeprefix("file:").partition("?")[0]
        with suppress(ValueError):  # it is no cached bytecode
            name = source_from_cache(name) if name.endswith(".pyc") else name
        path = Path(os.path.abspath(name))
        if str(path) not in self.files and _counts(path):
            self.files[str(path)] = _digest(path)
            self.uses_working_directory |= not os.path.isabs(name)


def _is_called_by_model() -> bool:
    """Whether the nearest caller outside the standard library is not dscheck."""
    frame: FrameType | None = sys._getframe(2)
    while (
        frame
        and (package := str(frame.f_globals.get("__name__")).partition(".")[0]) in sys.stdlib_module_names
    ):
        frame = frame.f_back
    return frame is not None and package not in ("dscheck", "click", "rich", "__main__")


def _counts(path: Path) -> bool:
    if path.is_relative_to(_PACKAGE):
        return path.is_relative_to(_PACKAGE / "models") and path.suffix == ".py" and path.stem != "__init__"
    is_for_imports = path.parent.suffix in (".dist-info", ".egg-info") or "__pycache__" in path.parts
    is_for_imports |= path.suffix == ".zip" and str(path) in sys.path and not path.exists()
    return not is_for_imports and (_is_installed(path) or not any(map(path.is_relative_to, _IGNORED)))


def _is_installed(path: Path) -> bool:
    return any(map(path.is_relative_to, _INSTALLED))


def _digest(path: Path) -> str:
    """The hash of a file's content or of a folder's names.  A pipe never has the same one twice."""
    try:
        if path.is_dir():
            return sha256(repr(sorted({*os.listdir(path)} - {"__pycache__"})).encode()).hexdigest()
        if path.exists() and not path.is_file():
            return os.urandom(8).hex()
        with path.open("rb") as file:
            return file_digest(file, "sha256").hexdigest()
    except (OSError, ValueError):
        return "unreadable"


@contextmanager
def recorded(into: str) -> Iterator[None]:
    """Record what this process reads, and save it for `describe`.  The hook stays until the process ends."""
    recorder = _Recorder()
    sys.addaudithook(recorder)
    sys.meta_path.append(recorder)
    os.stat = recorder.watching(os.stat)
    try:
        yield
    finally:
        Path(into).write_text(json.dumps([recorder.files, recorder.uses_working_directory]), "utf-8")


def describe(record: Path, home: Path) -> dict[str, Any]:
    """Return the `inputs` of a result.  Paths are relative to `home`, so that a project can be moved."""
    files, uses_working_directory = json.loads(record.read_bytes())
    environment = _environment(home)
    if not uses_working_directory:
        del environment["working_directory"]
    if not any(_is_installed(Path(name)) for name in files):
        del environment["prefix"]
    return {
        "files": {_portable(name, home): found for name, found in files.items()},
        "environment": environment,
    }


def are_unchanged(inputs: Mapping[str, Any], home: Path) -> bool:
    """Whether a search would read the same files now, and they have the same content."""
    now = _environment(home)
    return all(now.get(name) == value for name, value in inputs["environment"].items()) and all(
        _digest(Path(os.path.normpath(home / name))) == found for name, found in inputs["files"].items()
    )


def _environment(home: Path) -> dict[str, Any]:
    """The settings that decide which file a name refers to."""
    folders = filter(None, os.environ.get("PYTHONPATH", "").split(os.pathsep))
    return {
        "python_path": [_portable(folder, home) for folder in folders],
        "prefix": sys.prefix,
        "working_directory": _portable(".", home),
    }


def _portable(name: str, home: Path) -> str:
    path = Path(os.path.abspath(name))
    is_fixed = path.anchor != home.anchor or (_is_installed(path) and not _is_installed(home))
    return (path if is_fixed else Path(os.path.relpath(path, home))).as_posix()
