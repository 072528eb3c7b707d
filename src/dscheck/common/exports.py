"""Public names that are imported on first use, so that importing their package stays fast."""

import sys
from collections.abc import Callable, Mapping, Sequence
from importlib import import_module
from typing import Any


def export_lazily(
    package: str, names_by_module: Mapping[str, Sequence[str]]
) -> tuple[Callable[[str], Any], Callable[[], list[str]]]:
    """Return the `__getattr__` and `__dir__` of a package.

    The modules' paths are relative to the package. If a name is listed twice, the later entry counts.

    >>> get_name, _ = export_lazily("dscheck", {"common.verdict": ["Verdict"]})
    >>> get_name("Verdict").__module__
    'dscheck.common.verdict'

    A package lists its exports again in `__all__` and in imports under TYPE_CHECKING, since type checkers and
    the documentation site read only those. No submodule may have the name of an export: it would hide it.
    """
    module_of = {name: module for module, names in names_by_module.items() for name in names}

    def get_name(name: str) -> Any:
        if name not in module_of:
            raise AttributeError(f"module {package!r} has no attribute {name!r}")
        return getattr(import_module(f"{package}.{module_of[name]}"), name)

    def list_names() -> list[str]:
        return sorted({*vars(sys.modules[package]), *module_of})

    return get_name, list_names
