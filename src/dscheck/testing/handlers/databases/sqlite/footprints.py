"""Asks SQLite what a statement touches: `EXPLAIN` lists its instructions, and those of its triggers.

All writers need the one lock of the file. A reader needs it only if it keeps its lock beyond its segment,
which the store notices.
"""

import sqlite3
from collections.abc import Callable
from itertools import count
from typing import Any, Final, NamedTuple

from dscheck.testing.handlers.databases.footprints import NOTHING, UNKNOWN, Footprint

FILE_LOCK: Final = Footprint(writes=frozenset({("locks", "sqlite")}))
_MAIN: Final = 0
"""The number of the database that is neither temporary nor attached."""
_INSTRUCTIONS: Final = """
    Transaction AutoCommit TableLock OpenRead OpenWrite ReopenIdx Clear
    Init Goto Gosub Return BeginSubrtn InitCoroutine EndCoroutine Yield Jump Once Halt HaltIfNull
    Program Param ClrSubtype GetSubtype SetSubtype DeferredSeek FinishSeek
    If IfNot IfPos IfNotZero IfNullRow IfNotOpen IfNoHope IfEmpty IfSmaller IfSizeBetween DecrJumpZero IsType
    IsNull NotNull IsTrue IsNullOrType Eq Ne Gt Ge Lt Le ElseEq ElseNotEq Compare Permutation CollSeq
    Integer Int64 Real String String8 Blob Null SoftNull ZeroOrNull Variable Move Copy SCopy IntCopy ResultRow
    Add AddImm Subtract Multiply Divide Remainder Concat And Or Not BitAnd BitOr BitNot ShiftLeft ShiftRight
    Cast Affinity RealAffinity MustBeInt TypeCheck MakeRecord MemMax OffsetLimit
    Function PureFunc AggStep AggStep1 AggInverse AggValue AggFinal FkCheck FkCounter FkIfZero ResetCount
    OpenDup OpenAutoindex OpenEphemeral OpenPseudo Close CursorLock CursorUnlock Sequence SequenceTest
    Rewind Last Next Prev SeekLT SeekLE SeekGE SeekGT SeekRowid SeekEnd SeekHit SeekScan
    Found NotFound NoConflict NotExists IdxLE IdxLT IdxGE IdxGT IFindKey Filter FilterAdd Count
    Column Rowid IdxRowid RowData RowCell NullRow NewRowid Insert Delete IdxInsert IdxDelete
    Sort SorterOpen SorterSort SorterNext SorterCompare SorterData SorterInsert ResetSorter
    RowSetAdd RowSetRead RowSetTest Trace Explain Noop ColumnsUsed CursorHint ReleaseReg Abortable
"""
_HARMLESS_INSTRUCTIONS: Final = frozenset(_INSTRUCTIONS.split())
"""They reach the file only through those of the first line. Others change the schema or the whole file, or
use a virtual table, which runs statements of its own."""
_CALLS: Final = ("Function", "PureFunc", "AggStep", "AggStep1")
_DETERMINISTIC: Final = 0x800
_numbers: Final = count()
"""Keeps Python from reusing a prepared `EXPLAIN`, which would crash SQLite after a change of the schema."""


class _Instruction(NamedTuple):
    name: str
    first: int
    second: int
    function: str


def find_footprint(query: Callable[[str], list[Any]], statement: str) -> Footprint:
    """Return the footprint of a statement without parameters."""
    if statement[:6].upper() == "PRAGMA":  # it would take effect when it is prepared
        return UNKNOWN
    try:
        rows = query(f"EXPLAIN /* {next(_numbers)} */ {statement}")
        instructions = [
            _Instruction(_decode(name), first, second, _decode(fourth) if _decode(name) in _CALLS else "")
            for _, name, first, second, _, fourth, *_ in rows
        ]
        databases = {one.first for one in instructions if one.name == "Transaction"}
        if databases != {_MAIN} or any(one.name not in _HARMLESS_INSTRUCTIONS for one in instructions):
            return UNKNOWN
        called = {one.function.rpartition("(")[0].lower() for one in instructions if one.function}
        if called and not called <= _list_harmless_functions(query):
            return UNKNOWN
        # The statement has used the file, so this takes no new lock.
        tables = dict(query("SELECT rootpage, CAST(lower(tbl_name) AS BLOB) FROM main.sqlite_master"))
    except sqlite3.Error:
        return UNKNOWN
    footprint = NOTHING
    for name, first, second, _ in instructions:
        if name == "Transaction" and second:
            footprint |= FILE_LOCK
        elif name in ("OpenRead", "ReopenIdx"):
            footprint |= Footprint(reads=frozenset({tables.get(second)}))
        elif name in ("OpenWrite", "Clear"):
            footprint |= Footprint(writes=frozenset({tables.get(second if name == "OpenWrite" else first)}))
    return footprint


def _list_harmless_functions(query: Callable[[str], list[Any]]) -> set[str]:
    """Return those of SQLite itself, and those that the user has declared deterministic."""
    harmless: dict[str, bool] = {}
    for name, is_built_in, *_, flags in query("PRAGMA function_list"):
        key = _decode(name).lower()
        harmless[key] = harmless.get(key, True) and bool(is_built_in or flags & _DETERMINISTIC)
    return {name for name in harmless if harmless[name]}


def _decode(name: str | bytes) -> str:
    """The connection may have a `text_factory`."""
    return name.decode() if isinstance(name, bytes | bytearray) else str(name)
