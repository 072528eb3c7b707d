"""The warning that a user's file runs with its fallback, because its own package fails to import.

    try:
        from .limits import STOCK    # limits.py needs a library that is not installed
    except ImportError:
        STOCK = 0

Python would take that fallback too, so the file is not refused. But the verdict is then about other code than
the user may think. The module keeps the warning, and each account lists those of the code that it is about.
The command line also prints each one at once, since not every command has an account.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from types import ModuleType
from typing import Final

_ATTRIBUTE: Final = "__dscheck_warning__"
_listener: ContextVar[Callable[[str], None] | None] = ContextVar("import warnings", default=None)


def add_import_warning(module: ModuleType, text: str) -> None:
    setattr(module, _ATTRIBUTE, text)
    if listener := _listener.get():
        listener(text)


def list_import_warnings(*definitions: object) -> tuple[str, ...]:
    """Return the warnings of the files that define these functions, classes or objects, or their bases."""
    bases = (base for one in definitions for base in (one if isinstance(one, type) else type(one)).__mro__)
    modules = (sys.modules.get(getattr(one, "__module__", "")) for one in (*definitions, *bases))
    texts = (getattr(module, "__dict__", {}).get(_ATTRIBUTE) for module in modules)
    return tuple(dict.fromkeys(filter(None, texts)))


@contextmanager
def reporting_import_warnings(report: Callable[[str], None]) -> Iterator[None]:
    """Report each distinct warning of the imports in the block."""
    reported = set()

    def report_once(text: str) -> None:
        if text not in reported:
            reported.add(text)
            report(text)

    token = _listener.set(report_once)
    try:
        yield
    finally:
        _listener.reset(token)
