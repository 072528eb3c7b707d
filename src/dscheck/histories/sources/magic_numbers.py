"""The first bytes of the binary files that hold tables."""

from typing import Final

PARQUET_MAGIC: Final = b"PAR1"


def is_sqlite(head: bytes) -> bool:
    return head.startswith(b"SQLite format 3\0")


def is_duckdb(head: bytes) -> bool:
    """A DuckDB file begins with a checksum, and then the magic number."""
    return head[8:12] == b"DUCK"
