"""Notices an operation that uses a node's files itself, or starts a tool on them.

Operations run on the clients' host, which no fault reaches. In a simulation, that host even has its own copy
of each node's folder. So such an operation survives every fault, whatever its bugs.
"""

import os
import re
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager
from contextvars import ContextVar
from functools import cache
from typing import Any, Final

from dscheck.common.account import Doubt
from dscheck.recording.runtime import get_runtime
from dscheck.recording.systems.node import Node

_TOOL_EVENTS: Final = frozenset({"subprocess.Popen", "os.system", "os.posix_spawn"})
_WRITE_EVENTS: Final = frozenset(
    {"sqlite3.connect", "os.rename", "os.remove", "os.mkdir", "os.rmdir", "os.truncate", "shutil.rmtree"}
)
_READ_EVENTS: Final = frozenset({"os.listdir", "os.scandir"})
_EVENTS: Final = _TOOL_EVENTS | _WRITE_EVENTS | _READ_EVENTS | {"open"}
"""These are audit events of Python."""
_REMEDY: Final = "run a command on the node instead, with `self.run_command(node, [...])`"

_check: Final = ContextVar[Callable[[str, tuple[Any, ...]], None] | None]("check_access", default=None)


class DirectAccesses:
    """Watches the operations of one system."""

    def __init__(self, nodes: Sequence[Node]) -> None:
        _install_hook()
        self._folders = {node.name: re.compile(re.escape(str(node.folder)) + r"(?![\w.-])") for node in nodes}
        self.first = ""
        """Describes the first access; empty if there was none."""

    @contextmanager
    def watch(self, method: str, call: AbstractContextManager[None]) -> Iterator[None]:
        """Watch the calling thread and its tasks during a call of the user's `method`, in its context."""
        token = _check.set(lambda event, arguments: self._check_event(method, event, arguments))
        try:
            with call:
                yield
        finally:
            _check.reset(token)

    def _check_event(self, method: str, event: str, arguments: tuple[Any, ...]) -> None:
        runtime = get_runtime()
        is_read = event in _READ_EVENTS or (event == "open" and not arguments[2] & (os.O_WRONLY | os.O_RDWR))
        if self.first or (is_read and not runtime.is_simulated):  # a real read sees the node's files
            return
        texts = "\0".join(_list_texts(arguments))
        if node := next((name for name, folder in self._folders.items() if folder.search(texts)), None):
            action = "starts a tool on" if event in _TOOL_EVENTS else "uses"
            self.first = f"`{method}` {action} the files of {node}"
            runtime.report_direct_access(self.first)


def doubt_access(access: str, *, is_simulated: bool) -> Doubt:
    problem = "which has only a copy of them, and no faults" if is_simulated else "which no fault stops"
    return Doubt(f"{access} from the clients' host, {problem}", _REMEDY, name="direct-access")


def _list_texts(value: object) -> Iterator[str]:
    if isinstance(value, str | bytes | os.PathLike):
        yield os.fsdecode(value)
    elif isinstance(value, tuple | list | Mapping):
        for item in value.values() if isinstance(value, Mapping) else value:
            yield from _list_texts(item)


@cache
def _install_hook() -> None:
    """Python cannot remove an audit hook, so one is installed for all runs."""

    def audit(event: str, arguments: tuple[Any, ...]) -> None:
        if event in _EVENTS and (check := _check.get()):
            check(event, arguments)

    sys.addaudithook(audit)
