"""Keeps pytest from rewriting dscheck's own modules.

Since dscheck has a pytest plugin, pytest would ignore the cached bytecode of its modules, and compile them
again to rewrite their assertions. A finder that precedes pytest's prevents that.
"""

import sys
from collections.abc import Sequence
from importlib.machinery import ModuleSpec, PathFinder


class PackageFinder:
    def find_spec(
        self, fullname: str, path: Sequence[str] | None = None, target: object = None
    ) -> ModuleSpec | None:
        return PathFinder.find_spec(fullname, path) if fullname.startswith("dscheck.") else None


def install() -> None:
    sys.meta_path.insert(0, PackageFinder())
