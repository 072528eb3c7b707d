"""The time, random names, ports and processes that systems and workloads use.

They are real, except under `record --simulate`, which installs a subclass of `Runtime` with `use_runtime`. So
code that must work in both cases calls this module's `sleep`, and not `time.sleep`.
"""

import secrets
import socket
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from pathlib import Path
from typing import Final

from dscheck.common.launching.access import create_work_folder


class Runtime:
    is_simulated = False

    def monotonic_ns(self) -> int:
        return time.monotonic_ns()

    def sleep(self, seconds: float) -> None:
        time.sleep(seconds)

    def token_hex(self, size: int) -> str:
        return secrets.token_hex(size)

    def find_free_port(self) -> int:
        with socket.socket() as listener:
            listener.bind(("127.0.0.1", 0))
            port: int = listener.getsockname()[1]
            return port

    @contextmanager
    def create_folder(self) -> Iterator[Path]:
        with create_work_folder() as folder:
            yield folder

    def read_version(self, program: Path, read: Callable[[Path], str]) -> str:
        """Return `read(program)`. That starts the program, so a simulation does it once for all its runs."""
        return read(program)

    def report_direct_access(self, access: str) -> None:
        """Note that an operation has used a node's files. A real run learns that from the system instead."""

    def choose_server_class(self, requested: type) -> type:
        """Return the class that `processes.Server` instantiates for `requested`, so that a simulation can
        substitute its own."""
        return requested


REAL: Final = Runtime()
_current: Final = ContextVar[Runtime]("runtime")
_default = REAL


def get_runtime() -> Runtime:
    return _current.get(_default)


def set_default_runtime(runtime: Runtime) -> None:
    """Let all threads of this process use another runtime."""
    global _default
    _default = runtime


@contextmanager
def use_runtime(runtime: Runtime) -> Iterator[None]:
    """Let the calling thread use another runtime during the block."""
    token = _current.set(runtime)
    try:
        yield
    finally:
        _current.reset(token)


def monotonic_ns() -> int:
    return get_runtime().monotonic_ns()


def monotonic() -> float:
    """Return the seconds of a clock that never goes back, like `time.monotonic`.

    Use it in systems and workloads: under `record --simulate`, it returns simulated time.
    """
    return monotonic_ns() / 1e9


def sleep(seconds: float) -> None:
    """Pause the calling client, like `time.sleep`.

    Use it in systems and workloads: under `record --simulate`, simulated time passes instead of real time.
    """
    get_runtime().sleep(seconds)


def token_hex(size: int) -> str:
    return get_runtime().token_hex(size)
