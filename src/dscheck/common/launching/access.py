"""What a program under test gets from the user: a few variables, and the variables and paths that are named.

>>> Access.parse(["MODE=fast"]).variables
{'MODE': 'fast'}
"""

import os
import re
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.common.options import Option
from dscheck.common.redaction import register_passed

Variables = Mapping[str, object] | Iterable[str]
"""`NAME=VALUE` sets a variable, and `NAME` passes dscheck's own. In a mapping, the value None does that."""
Paths = Iterable[str | os.PathLike[str]] | os.PathLike[str]

ENV: Final = Option(
    "Programs",
    "text",
    "Pass this environment variable to the programs under test, which inherit only a few; repeatable.",
    metavar="NAME[=VALUE]",
    is_repeatable=True,
)
WRITABLE: Final = Option(
    "Programs",
    "text",
    "Let the programs under test change this file or folder of yours; repeatable.",
    metavar="PATH",
    is_repeatable=True,
)
UNCONFINED_VARIABLE: Final = "DSCHECK_UNCONFINED"

SEARCH_PATHS: Final = ("PATH", "LD_LIBRARY_PATH", "PYTHONPATH", "NODE_PATH", "CLASSPATH", "GEM_PATH")
RUNTIME_VARIABLES: Final = (*SEARCH_PATHS, "JAVA_HOME", "GEM_HOME", "DOTNET_ROOT")
"""What a built program needs to find its code. A simulated node inherits nothing else.

The size of the environment decides the addresses on a program's stack, and its behaviour may depend on those.
With fewer variables, a run is more likely to repeat exactly from another shell.
"""
CACHE_VARIABLES: Final = ("XDG_CACHE_HOME", "GOCACHE", "CARGO_TARGET_DIR")
_TOOL_VARIABLES: Final = (
    *("USER", "LOGNAME", "LANG", "LC_ALL", "LC_CTYPE", "TZ"),
    *("XDG_CONFIG_HOME", "XDG_DATA_HOME", "XDG_STATE_HOME", "DYLD_LIBRARY_PATH"),
    *("VIRTUAL_ENV", "CONDA_PREFIX", "PYTHONHOME", "PYTHONUNBUFFERED", "PYENV_ROOT", "PYENV_VERSION"),
    *("GOROOT", "GOPATH", "GOMODCACHE", "GOFLAGS", "GOTOOLCHAIN"),
    *("CARGO_HOME", "RUSTUP_HOME", "RUSTUP_TOOLCHAIN", "ERL_LIBS", "KAFKA_HOME"),
)
"""Other programs also inherit these and the caches, so that a command such as `go run` works."""
_NOT_IN_ARGUMENTS: Final = re.compile(r"[\0\ud800-\udc7f\udd00-\udfff]")
"""NUL and lone surrogates, except for U+DC80 to U+DCFF, by which Python represents bytes that are not UTF-8.
"""


@dataclass(frozen=True, slots=True)
class Access:
    """What a test grants to its programs."""

    variables: Mapping[str, str] = field(default_factory=dict, repr=False)
    writable: tuple[str, ...] = ()
    """Absolute paths without links."""

    @classmethod
    def parse(cls, env: Variables | None = None, writable: Paths = ()) -> Access:
        """Read the options of these names. Raises DscheckError if a variable or a path does not exist."""
        variables = _parse_variables(env or ())
        check_variables(variables)
        register_passed(variables)
        return cls(variables, _parse_paths(writable))

    def __add__(self, other: Access) -> Access:
        return Access({**self.variables, **other.variables}, self.writable + other.writable)


def _parse_variables(env: Variables) -> dict[str, str]:
    if isinstance(env, Mapping):
        given = dict(env)
    else:
        entries = list(env) if isinstance(env, Iterable) and not isinstance(env, str) else [env]
        if not all(isinstance(entry, str) for entry in entries):
            raise DscheckError('env= must be a dict, or a list such as ["API_KEY", "MODE=fast"]')
        parts = (str(entry).partition("=") for entry in entries)
        given = {name: value if equals else None for name, equals, value in parts}
    for name, value in given.items():
        if value is None and not (isinstance(name, str) and name in os.environ):
            raise DscheckError(f"cannot pass the variable {name!r:.80}, which is not set: give it a value")
    return {name: os.environ[name] if value is None else str(value) for name, value in given.items()}


def _parse_paths(paths: Paths) -> tuple[str, ...]:
    listed = list(paths) if isinstance(paths, Iterable) and not isinstance(paths, str) else [paths]
    for path in listed:
        if not isinstance(path, str | os.PathLike):
            raise DscheckError(f'writable={paths!r:.80}: write a list of paths, as in ["./out"]')
        if not os.path.exists(path):
            raise DscheckError(f"cannot make {os.fspath(path)!r:.200} writable: create it first")
    return tuple(dict.fromkeys(map(os.path.realpath, listed)))


def check_words(words: Iterable[object]) -> None:
    """Raise DscheckError unless the operating system can pass these to a process."""
    for word in words:
        if not isinstance(word, str) or _NOT_IN_ARGUMENTS.search(word):
            raise DscheckError(f"{word!r:.80} cannot be passed to a program: write a string without NUL")


def check_variables(variables: Mapping[str, str]) -> None:
    check_words([*variables, *variables.values()])
    for name in variables:
        if not name or "=" in name:
            raise DscheckError(f"{name!r:.80} is not the name of an environment variable")


def inherit_variables(
    names: Iterable[str] = (*RUNTIME_VARIABLES, *CACHE_VARIABLES, *_TOOL_VARIABLES),
) -> dict[str, str]:
    """Return those of dscheck's own variables that a program gets without being named."""
    return {name: os.environ[name] for name in names if name in os.environ}


def register_copied(variables: Mapping[str, str]) -> None:
    """Mask the values that a test has taken from `os.environ` itself, like those that it names."""
    values = set(variables.values())
    register_passed({name: value for name, value in os.environ.items() if value in values})


def is_confinement_off() -> bool:
    """Return whether the user lets programs write any of their files."""
    value = os.environ.get(UNCONFINED_VARIABLE, "")
    if value not in ("", "0", "1"):
        raise DscheckError(f"{UNCONFINED_VARIABLE} is {value!r:.80}: set it to 1 or 0")
    return value == "1"


def explain_unconfined(reason: str) -> str:
    return (
        f"cannot keep the program under test from changing your files ({reason}). That needs Linux with user "
        f"namespaces or Landlock. To run it anyway, with all your rights, set {UNCONFINED_VARIABLE}=1"
    )


_current: Final = ContextVar[Access]("access")


def get_access() -> Access:
    return _current.get(None) or Access()


@contextmanager
def grant(env: Variables | None = None, writable: Paths = ()) -> Iterator[Access]:
    """Add these options to the access of the servers, hosts and sandboxes that are created in the block."""
    token = _current.set(access := get_access() + Access.parse(env, writable))
    try:
        yield access
    finally:
        _current.reset(token)


work_folders: Final[list[str]] = []
"""The folders of `create_work_folder` that exist now."""


@contextmanager
def create_work_folder(parent: Path | None = None) -> Iterator[Path]:
    """Yield a temporary folder in which the programs that start from now on may write."""
    with TemporaryDirectory(prefix="dscheck-", dir=parent) as name:
        work_folders.append(path := os.path.realpath(name))
        try:
            yield Path(name)
        finally:
            work_folders.remove(path)
