"""The import hook that adds the former names to the modules of the catalogue."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from types import ModuleType


class PackageFinder:
    """A finder for `sys.meta_path` that gives a `FormerNamesLoader` to the modules that need one.

    It finds dscheck's other modules too, so that pytest's finder does not. Since dscheck has a pytest plugin,
    pytest would ignore the cached bytecode of these modules, and compile them again to rewrite assertions.
    """

    def find_spec(
        self, fullname: str, path: Sequence[str] | None = None, target: object = None
    ) -> ModuleSpec | None:
        if not fullname.startswith("dscheck."):
            return None
        spec = PathFinder.find_spec(fullname, path)
        has_former_names = _is_in_catalogue(fullname)
        if has_former_names and spec and isinstance(spec.loader, SourceFileLoader):
            spec.loader = FormerNamesLoader(fullname, spec.loader.path)
        return spec


class FormerNamesLoader(SourceFileLoader):
    def exec_module(self, module: ModuleType) -> None:
        super().exec_module(module)
        if _is_in_catalogue(module.__name__):
            from dscheck._compat.catalogue import add_aliases

            add_aliases(module)


def _is_in_catalogue(module: str) -> bool:
    return module.startswith("dscheck.models.") and "._" not in module


def install() -> None:
    sys.meta_path.insert(0, PackageFinder())
