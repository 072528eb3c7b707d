"""The version of the installed package."""

from __future__ import annotations

from functools import cache


@cache  # each lookup scans the folders of sys.path
def version() -> str:
    """Return the installed version, or `unknown` in a checkout that is not installed."""
    from importlib import metadata  # slow to import, and seldom needed

    try:
        return metadata.version("dscheck")
    except metadata.PackageNotFoundError:
        return "unknown"
