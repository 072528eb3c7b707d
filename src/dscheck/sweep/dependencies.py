"""The files and variables that a search read, so that `sweep` reuses a result only if they are the same.

A model may import a helper, or read a table from `quorums.json`. If either changes, so may the verdict. The
process of the search therefore runs within `record_inputs`, which hashes each file that it opens, by an audit
hook (PEP 578). A file that the model looked for in vain counts too, since it may appear later.

The standard library and dscheck's own code do not count; the catalogue and other installed packages do.

No hook sees what native code, a child process or a server reads. If the model uses one, the result is
*opaque*, and is never reused.
"""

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

from dscheck.common.user_frames import MODEL_FOLDERS

SHAPE: Final = {"files": {"*": str}, "environment": dict, "variables?": {"*": (str, None)}}
"""The types in the field `inputs` of a stored result; "*" is any key. Paths and variables have hashes."""

_PACKAGE: Final = Path(__file__).parents[1]
_IGNORED: Final = (_PACKAGE, Path(sysconfig.get_path("stdlib")), Path("/proc"), Path("/sys"), Path("/dev"))
_INSTALLED: Final = tuple(map(Path, {*site.getsitepackages(), site.getusersitepackages()}))
_PATH_ARGUMENT: Final = {"open": 0, "import": 1, "sqlite3.connect": 0, "os.listdir": 0, "os.scandir": 0}
"""The position of the path among the arguments of each audit event."""
_OPAQUE_EVENTS: Final = frozenset(
    {
        "ctypes.dlopen",
        "ctypes.dlsym",
        "os.fork",
        "os.forkpty",
        "os.posix_spawn",
        "os.spawn",
        "os.system",
        "socket.connect",
        "socket.getaddrinfo",
        "socket.sendto",
        "sqlite3.load_extension",
        "subprocess.Popen",
        "_posixsubprocess.fork_exec",
    }
)


class _Recorder:
    """An audit hook that hashes each file before it is first read."""

    def __init__(self) -> None:
        self.files: dict[str, str] = {}
        self.variables: dict[str, str | None] = {}
        self.is_opaque = False
        self.uses_working_directory = False
        """Whether a file was named by a relative path."""
        self._thread = local()
        """Its `is_hashing` keeps the hook from recording its own reads."""

    def __call__(self, event: str, arguments: tuple[Any, ...]) -> None:
        if event in _OPAQUE_EVENTS:
            self.is_opaque |= _is_called_by_model()
        if event not in _PATH_ARGUMENT or getattr(self._thread, "is_hashing", False):
            return
        name = arguments[_PATH_ARGUMENT[event]]
        if event == "open":
            flags = arguments[2]
            # A file that is only written, is emptied or must be new has no old content that could be read.
            is_input = not flags & (os.O_WRONLY | os.O_TRUNC | os.O_EXCL)
        elif event.startswith("os."):
            # The import system lists every folder of sys.path. If that counted, any new file in one of them
            # would invalidate the result.
            is_input = "importlib" not in sys._getframe(1).f_code.co_filename
            name = name or "."
        else:
            is_input = True
            if event == "import" and name and _is_tracked(Path(name)):  # only an extension module has a path
                self.is_opaque |= _is_called_by_model()
        if is_input and isinstance(name, str | bytes | os.PathLike):
            self._thread.is_hashing = True
            try:
                self._add(os.fsdecode(name))
            finally:
                self._thread.is_hashing = False

    def find_spec(self, name: str, path: Sequence[str] | None, _target: object = None) -> None:
        """Record where a failed import looked for its module, as a file `name.py` or a folder `name`.

        This object is the last finder of `sys.meta_path`, so it is called only if all the others have failed.
        """
        if not _is_called_by_model():
            return
        folders = sys.path if path is None else path
        for folder in folders:
            for suffix in (".py", ""):
                self("open", (os.path.join(folder, name.rpartition(".")[2] + suffix), "r", os.O_RDONLY))

    def wrap_stat(self, stat: Callable[..., os.stat_result]) -> Callable[..., os.stat_result]:
        """Wrap `os.stat`, which raises no audit event but underlies `exists` and similar functions."""

        def recording_stat(path: Any, **options: Any) -> os.stat_result:
            if _is_called_by_model() and not isinstance(path, int) and not os.path.isdir(path):
                self("open", (path, "r", os.O_RDONLY))
            return stat(path, **options)

        return recording_stat

    def watch_variables(self) -> None:
        """Wrap the two methods of `os.environ` that all its other reads call."""
        environ = type(os.environ)
        get_item, iterate = environ.__getitem__, environ.__iter__
        inherited = dict(os.environ)  # what the model assigns itself is no input

        def recording_get_item(mapping: Any, key: Any) -> Any:
            if isinstance(key, str | bytes) and _is_called_by_model():
                name = os.fsdecode(key)
                self.variables[name] = _hash_variable(name, inherited)
            return get_item(mapping, key)

        def recording_iterate(mapping: Any) -> Any:
            self.is_opaque |= _is_called_by_model()
            return iterate(mapping)

        environ.__getitem__ = recording_get_item  # type: ignore[method-assign]
        environ.__iter__ = recording_iterate  # type: ignore[method-assign]

    def _add(self, name: str) -> None:
        if name.startswith("file:"):  # an SQLite URI
            name = name.removeprefix("file:").partition("?")[0]
        # An import may open only the cached bytecode, but it is the source file that counts.
        with suppress(ValueError):  # not a bytecode cache file
            name = source_from_cache(name) if name.endswith(".pyc") else name
        path = Path(os.path.abspath(name))
        if str(path) not in self.files and _is_tracked(path):
            self.files[str(path)] = _hash_path(path)
            self.uses_working_directory |= not os.path.isabs(name)


def _is_called_by_model() -> bool:
    """Return whether the nearest caller outside the standard library is user code."""
    frame: FrameType | None = sys._getframe(2)  # skips this function, and the hook that calls it
    while frame is not None:
        package = str(frame.f_globals.get("__name__")).partition(".")[0]
        if package not in sys.stdlib_module_names:
            return package not in ("dscheck", "click", "__main__")
        frame = frame.f_back
    return False


def _is_tracked(path: Path) -> bool:
    """Return whether a file counts as an input: not if it belongs to Python, dscheck or the import system.

    The exceptions in dscheck are the catalogue and the services. Installed packages count even if they lie
    inside the folder of the standard library.
    """
    if path.is_relative_to(_PACKAGE):
        is_model = any(path.is_relative_to(_PACKAGE / folder) for folder in MODEL_FOLDERS)
        return is_model and path.suffix == ".py" and path.stem != "__init__"
    is_for_imports = path.parent.suffix in (".dist-info", ".egg-info") or "__pycache__" in path.parts
    # `sys.path` normally names a zip file of the standard library, which does not exist.
    is_for_imports |= path.suffix == ".zip" and str(path) in sys.path and not path.exists()
    return not is_for_imports and (_is_installed(path) or not any(map(path.is_relative_to, _IGNORED)))


def _is_installed(path: Path) -> bool:
    return any(map(path.is_relative_to, _INSTALLED))


def _hash_path(path: Path) -> str:
    """Hash a file's content or a folder's listing. A pipe gets a random hash, so it never matches.

    A missing file gives "unreadable", which matches until the file appears.
    """
    try:
        if path.is_dir():
            return sha256(repr(sorted({*os.listdir(path)} - {"__pycache__"})).encode()).hexdigest()
        if path.exists() and not path.is_file():
            return os.urandom(8).hex()
        with path.open("rb") as file:
            return file_digest(file, "sha256").hexdigest()
    except OSError, ValueError:
        return "unreadable"


def _hash_variable(name: str, environ: Mapping[str, str]) -> str | None:
    """A value may be a secret, so only its hash is stored."""
    return sha256(os.fsencode(f"{name}={environ[name]}")).hexdigest() if name in environ else None


@contextmanager
def record_inputs(output_path: str) -> Iterator[None]:
    """Record the files and variables that this process reads, and save them for `describe_inputs`.

    The audit hook stays installed until the process ends.
    """
    recorder = _Recorder()
    sys.addaudithook(recorder)
    sys.meta_path.append(recorder)
    os.stat = recorder.wrap_stat(os.stat)
    recorder.watch_variables()
    try:
        yield
    finally:
        record = [recorder.files, recorder.uses_working_directory, recorder.variables, recorder.is_opaque]
        Path(output_path).write_text(json.dumps(record), "utf-8")


def describe_inputs(record: Path, home: Path) -> dict[str, Any]:
    """Return the `inputs` of a result, from the file `record` that `record_inputs` wrote.

    Paths are relative to `home`, the model's folder, so that a project can be moved. A setting is kept only
    if it can have affected the search: the working directory if a file was named by a relative path, and
    `prefix`, the Python installation, if an installed package was read.
    """
    files, uses_working_directory, variables, is_opaque = json.loads(record.read_bytes())
    environment = _describe_environment(home)
    if not uses_working_directory:
        del environment["working_directory"]
    if not any(_is_installed(Path(name)) for name in files):
        del environment["prefix"]
    return {
        "files": {_make_portable(name, home): digest for name, digest in files.items()},
        "environment": environment,
        "variables": variables,
        "is_opaque": is_opaque,
    }


def are_unchanged(inputs: Mapping[str, Any], home: Path) -> bool:
    if inputs.get("is_opaque", True):
        return False
    if any(
        _hash_variable(name, os.environ) != digest for name, digest in inputs.get("variables", {}).items()
    ):
        return False
    now = _describe_environment(home)
    return all(now.get(name) == value for name, value in inputs["environment"].items()) and all(
        _hash_path(Path(os.path.normpath(home / name))) == digest for name, digest in inputs["files"].items()
    )


def _describe_environment(home: Path) -> dict[str, Any]:
    """Return the settings that determine which file a name refers to."""
    folders = filter(None, os.environ.get("PYTHONPATH", "").split(os.pathsep))
    return {
        "python_path": [_make_portable(folder, home) for folder in folders],
        "prefix": sys.prefix,
        "working_directory": _make_portable(".", home),
    }


def _make_portable(name: str, home: Path) -> str:
    """Return a path relative to `home`, the model's folder, unless it would not move with that folder."""
    path = Path(os.path.abspath(name))
    is_fixed = path.anchor != home.anchor or (_is_installed(path) and not _is_installed(home))
    return (path if is_fixed else Path(os.path.relpath(path, home))).as_posix()
