"""The error for code of a system or a workload that would bypass the simulation.

>>> Refusals("redis").note("stops a server itself")
DscheckError('cannot simulate redis: it stops a server itself')
"""

import os
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any, NoReturn

from dscheck.common.errors import DscheckError


class Refusals:
    """Keeps the first such error of a run, because the user's code may catch it."""

    def __init__(self, system_name: str) -> None:
        self._name = system_name
        self._error: DscheckError | None = None
        self.has_bypass = False
        """Whether the code has used a real socket, a thread or a process, as the client program could."""

    def note(self, reason: str) -> DscheckError:
        """Note a reason, which continues "it", and return the first error."""
        self._error = self._error or DscheckError(f"cannot simulate {self._name}: it {reason}")
        return self._error

    def refuse(self, reason: str, *, is_bypass: bool = False) -> NoReturn:
        self.has_bypass |= is_bypass
        raise self.note(reason)

    def explain(self, remedy: str) -> DscheckError:
        """Return the first error, with a remedy."""
        return DscheckError(f"{self._error}; {remedy}")

    def raise_first(self) -> None:
        if self._error:
            raise self._error


def watch_deletions(check: Callable[[Path], None]) -> None:
    """From now on, call `check` with each path that Python is about to delete."""

    def audit(event: str, arguments: tuple[Any, ...]) -> None:
        if event in ("shutil.rmtree", "os.remove", "os.rmdir"):
            check(Path(os.fsdecode(arguments[0])))

    sys.addaudithook(audit)
