"""Starts one of dscheck's modules in a bare interpreter, which is much faster than importing dscheck."""

import os
import sys
from typing import Final

_PACKAGE: Final = os.path.dirname(os.path.dirname(os.path.dirname(__file__)))
_RUN_MAIN: Final = (
    "import sys; package = sys.modules['dscheck'] = type(sys)('dscheck'); "
    "package.__path__ = [sys.argv.pop(1)]; __import__(sys.argv.pop(1), fromlist=['main']).main()"
)
"""An empty module stands in for the package, so that its `__init__.py` does not run."""


def build_script_command(module: str, *arguments: str) -> list[str]:
    """Return the command that calls a module's `main`. It finds only the standard library and dscheck."""
    return [sys.executable, "-I", "-S", "-c", _RUN_MAIN, _PACKAGE, module, *arguments]
