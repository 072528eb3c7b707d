"""Tables in Parquet; pyarrow reads them.

Columns play their roles as those of CSV do; times may be timestamps of Parquet.
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.libraries import AT_ONCE, library
from dscheck.histories.formats.columns.mapping import parse
from dscheck.histories.formats.columns.table import Table
from dscheck.histories.formats.columns.tables import history_of
from dscheck.histories.history import History
from dscheck.histories.size_limits import current_limits

NAME: Final = "parquet"
SUMMARY: Final = "tables in Parquet, as with csv; needs pyarrow"

_MAGIC: Final = b"PAR1"


def recognises(head: bytes, path: Path) -> int:
    """By the magic number."""
    return 95 if head.startswith(_MAGIC) else 0


def read(path: Path, *, columns: str | Mapping[str, str] | None = None) -> History:
    """The history in a table.  `columns`: role=column, separated by commas.  Raises HistoryError, also where
    pyarrow is not installed; `line` counts the rows from 1."""
    wanted = parse(columns)
    pyarrow, parquet = (library(module, "Parquet", path) for module in ("pyarrow", "pyarrow.parquet"))
    try:
        with parquet.ParquetFile(path) as found:
            current_limits().check_size(path, _decoded_size(found.metadata), path.stat().st_size)
            headers = found.schema_arrow.names
            cells: list[list[Any]] = [[] for _ in headers]
            for batch in found.iter_batches(AT_ONCE):
                for column, more in zip(cells, batch.columns, strict=True):
                    column += _plain(pyarrow, more).to_pylist()
            lines = range(1, found.metadata.num_rows + 1)
    except (pyarrow.ArrowException, OSError, UnicodeDecodeError, ValueError, OverflowError) as error:
        raise HistoryError(f"no table that pyarrow can read: {str(error)[:200]}", file=path) from None
    return history_of(Table.of(path, NAME, headers, cells, lines, wanted))


def _decoded_size(metadata: Any) -> int:
    """Bytes after decompression; at least one for each value, since runs of equal values take none."""
    groups = map(metadata.row_group, range(metadata.num_row_groups))
    chunks = (group.column(at) for group in groups for at in range(group.num_columns))
    return sum(max(chunk.total_uncompressed_size, chunk.num_values) for chunk in chunks)


def _plain(pyarrow: Any, column: Any) -> Any:
    """Timestamps as nanoseconds, all else as it is."""
    if pyarrow.types.is_timestamp(column.type):
        return column.cast(pyarrow.timestamp("ns", column.type.tz)).cast(pyarrow.int64())
    return column
