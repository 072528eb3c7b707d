"""Read Parquet tables with pyarrow. Timestamps become nanoseconds."""

from pathlib import Path
from typing import Any

from dscheck.histories.errors import HistoryError
from dscheck.histories.normalize.report import Report
from dscheck.histories.normalize.size_limits import current_limits
from dscheck.histories.sources.column import Column
from dscheck.histories.sources.libraries import BATCH_ROWS, import_optional
from dscheck.histories.sources.rows import Rows


def load_parquet(path: Path) -> Rows:
    """Return the cells of the file. Raises HistoryError if it is invalid or pyarrow is not installed."""
    pyarrow, parquet = (import_optional(module, "Parquet", path) for module in ("pyarrow", "pyarrow.parquet"))
    try:
        with parquet.ParquetFile(path) as file:
            current_limits().check_size(path, _estimate_decoded_size(file.metadata), path.stat().st_size)
            headers = file.schema_arrow.names
            parts: list[list[Column]] = [[] for _ in headers]
            for batch in file.iter_batches(BATCH_ROWS):
                for column, cells in zip(parts, batch.columns, strict=True):
                    column.append(_encode(pyarrow, _convert_timestamps(pyarrow, cells)))
            lines = range(1, file.metadata.num_rows + 1)
    except (pyarrow.ArrowException, OSError, UnicodeDecodeError, ValueError, OverflowError) as error:
        raise HistoryError(f"pyarrow cannot read the file: {str(error)[:200]}", file=path) from None
    return Rows(headers, list(map(Column.concatenate, parts)), lines, Report(path))


def _estimate_decoded_size(metadata: Any) -> int:
    """Estimate the decompressed bytes: at least one per value, even in a run-length encoded column."""
    groups = map(metadata.row_group, range(metadata.num_row_groups))
    chunks = (group.column(index) for group in groups for index in range(group.num_columns))
    return sum(max(chunk.total_uncompressed_size, chunk.num_values) for chunk in chunks)


def _encode(pyarrow: Any, cells: Any) -> Column:
    """Convert an Arrow array. Of strings and integers, only the distinct ones become Python objects."""
    if not (pyarrow.types.is_string(cells.type) or pyarrow.types.is_integer(cells.type)):
        return Column.of(cells.to_pylist())
    encoded = cells.dictionary_encode(null_encoding="encode")
    return Column(encoded.indices.to_numpy(), encoded.dictionary.to_pylist())


def _convert_timestamps(pyarrow: Any, column: Any) -> Any:
    if pyarrow.types.is_timestamp(column.type):
        return column.cast(pyarrow.timestamp("ns", column.type.tz)).cast(pyarrow.int64())
    return column
