"""Import hook that forwards the former paths of public modules to their current ones.

Both paths give the same module object, and nothing is imported before it is used.
"""

from __future__ import annotations

import sys
from importlib import import_module
from importlib.machinery import ModuleSpec
from types import ModuleType
from typing import Final

MOVED: Final[dict[str, str]] = {
    "dscheck.checker.aliases": "dscheck._compat.aliases",
    "dscheck.checker.cluster": "dscheck.common.cluster",
    "dscheck.checker.consistency": "dscheck.consistency",
    "dscheck.checker.errors": "dscheck.common.errors",
    "dscheck.checker.outcome": "dscheck.common.outcome",
    "dscheck.checker.pictures": "dscheck.common.html",
    "dscheck.checker.specifications": "dscheck.specifications",
    "dscheck.checker.stored": "dscheck.common.stored",
    "dscheck.checker.verdict": "dscheck.common.verdict",
    "dscheck.common.aliases": "dscheck._compat.aliases",
    "dscheck.consistency.acknowledgements": "dscheck.consistency.interpretation.acknowledgements",
    "dscheck.consistency.datatypes": "dscheck.consistency.interpretation.datatypes",
    "dscheck.consistency.judgement": "dscheck.consistency.level_result",
    "dscheck.consistency.results": "dscheck.consistency.interpretation.acknowledgements",
    "dscheck.consistency.sessions.picture": "dscheck.consistency.reports.staleness_chart",
    "dscheck.specifications.given_out": "dscheck.specifications.unique_ids",
}
"""From former to current path.  A package's entry covers its modules, which may have moved again."""


def current_path(name: str) -> str:
    """Return the path that a module has now."""
    for former, current in MOVED.items():
        if f"{name}.".startswith(f"{former}."):
            return current_path(current + name.removeprefix(former))
    return name


class ForwardingImporter:
    """A finder for `sys.meta_path`, and the loader of what it finds."""

    def find_spec(self, fullname: str, path: object = None, target: object = None) -> ModuleSpec | None:
        if not fullname.startswith("dscheck.") or current_path(fullname) == fullname:
            return None
        return ModuleSpec(fullname, self)  # type: ignore[arg-type]  # importlib.abc is slow to import

    def create_module(self, spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        sys.modules[module.__name__] = import_module(current_path(module.__name__))


def install() -> None:
    """Put the hook first: the standard finder would load a second copy of a moved package's modules."""
    sys.meta_path.insert(0, ForwardingImporter())
