"""Asks SQLite what a statement touches: `EXPLAIN` lists its instructions, and those of its triggers.

All writers need the one lock of the file. A reader needs it only if it keeps its lock beyond its segment,
which the store notices.
"""

from __future__ import annotations

import sqlite3
from collections.abc import Callable
from itertools import count
from typing import Any, Final, NamedTuple

from dscheck.testing.handlers.databases.footprints import NOTHING, UNKNOWN, Footprint

FILE_LOCK: Final = Footprint(writes=frozenset({("locks", "sqlite")}))
_MAIN: Final = 0
"""The number of the database that is neither temporary nor attached."""
_OPAQUE_INSTRUCTIONS: Final = frozenset(
    {"SetCookie", "ParseSchema", "Destroy", "Vacuum", "IncrVacuum", "Checkpoint", "JournalMode", "Expire"}
    | {"VOpen", "VUpdate", "SqlExec", "IntegrityCk", "Pagecount"}
)
"""They change the schema or the whole file, or use a virtual table, which runs statements of its own."""
_numbers: Final = count()
"""Keeps Python from reusing a prepared `EXPLAIN`, which would crash SQLite after a change of the schema."""


class _Instruction(NamedTuple):
    name: str
    first: int
    second: int


def find_footprint(query: Callable[[str], list[Any]], statement: str) -> Footprint:
    """Return the footprint of a statement without parameters."""
    if statement[:6].upper() == "PRAGMA":  # it would take effect when it is prepared
        return UNKNOWN
    try:
        rows = query(f"EXPLAIN /* {next(_numbers)} */ {statement}")
        instructions = [_Instruction(_decode(name), first, second) for _, name, first, second, *_ in rows]
        databases = {one.first for one in instructions if one.name == "Transaction"}
        if databases != {_MAIN} or any(one.name in _OPAQUE_INSTRUCTIONS for one in instructions):
            return UNKNOWN
        # The statement has used the file, so this takes no new lock.
        tables = dict(query("SELECT rootpage, CAST(lower(tbl_name) AS BLOB) FROM main.sqlite_master"))
    except sqlite3.Error:
        return UNKNOWN
    footprint = NOTHING
    for name, first, second in instructions:
        if name == "Transaction" and second:
            footprint |= FILE_LOCK
        elif name in ("OpenRead", "ReopenIdx"):
            footprint |= Footprint(reads=frozenset({tables.get(second)}))
        elif name in ("OpenWrite", "Clear"):
            footprint |= Footprint(writes=frozenset({tables.get(second if name == "OpenWrite" else first)}))
    return footprint


def _decode(name: str | bytes) -> str:
    """The connection may have a `text_factory`."""
    return name.decode() if isinstance(name, bytes | bytearray) else str(name)
