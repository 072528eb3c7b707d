"""The refusal of what cannot work on Windows.

Every module must import there, for `--help`, `from dscheck import *`, and checks of runs that were recorded
elsewhere. So modules that only POSIX has are imported under `suppress(ImportError)`, and each entry point
that needs them calls `require_posix` before it has any effect.
"""

import sys

from dscheck.common.errors import DscheckError


def require_posix(activity: str) -> None:
    """Raise DscheckError on Windows, which lacks process groups, their signals, and `fork`."""
    if sys.platform == "win32":
        raise DscheckError(f"{activity} does not work on Windows: use WSL, Linux or macOS")
