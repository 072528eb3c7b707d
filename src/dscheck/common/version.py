"""The version of the package."""

from typing import Final

_VERSION: Final = "0.10.0.dev0"
"""As in pyproject.toml. Reading it with `importlib.metadata` would take a tenth of a small check's time."""


def version() -> str:
    return _VERSION
