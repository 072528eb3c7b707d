"""Import the optional libraries that read Parquet and DuckDB files."""

from importlib import import_module
from pathlib import Path
from typing import Any, Final

from dscheck.histories.errors import HistoryError

BATCH_ROWS: Final = 1 << 16
"""The number of rows per library call. Limits cannot interrupt a call."""


def import_optional(module: str, format: str, path: Path) -> Any:
    try:
        return import_module(module)
    except ImportError:
        name = module.partition(".")[0]
        raise HistoryError(f"reading {format} needs {name}", file=path, fix=f"pip install {name}") from None
