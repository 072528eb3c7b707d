"""The tables and initial rows that a run has created, and what it means if one is missing.

`SELECT value FROM registers WHERE id = 7` may find no row for three reasons, each with its own error:

    LostDataError  the database has lost it, which is a violation
    NoEffect       the row is new, and this node may not have received it yet
    DscheckError   a user's workload has deleted it, or never created it

To distinguish them, the sessions pass their statements to an `Inventory`. A row's key is its first column,
and a workload inserts the initial rows with the keys 0, 1, 2, and so on:

>>> inventory = Inventory(grace_seconds=0)
>>> inventory.note_committed("CREATE TABLE registers (id INTEGER, value INTEGER)")
>>> inventory.note_committed("INSERT INTO registers VALUES (0, NULL), (1, NULL)")
>>> inventory.expects("registers", 1), inventory.expects("registers", 7)
(True, False)
"""

import re
from ctypes import Structure, c_bool, c_double, c_int64, sizeof
from functools import lru_cache
from mmap import mmap
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.recording.runtime import monotonic
from dscheck.recording.systems.findings import LostDataError
from dscheck.recording.systems.system import NoEffect

_CREATE: Final = re.compile(r"CREATE TABLE (?:\w+\.)?(\w+)\s*\(", re.IGNORECASE)
_INSERT: Final = re.compile(r"INSERT INTO (?:\w+\.)?(\w+) VALUES ", re.IGNORECASE)
_NO_TABLE: Final = re.compile(
    r"""(?:^relation|table|table with name) ["']?(?:\w+\.)?(\w+)["']? does(?: not|n't) exist"""
    r"|no such table: (?:\w+\.)?(\w+)",
    re.IGNORECASE,
)
"""The error for a missing table in PostgreSQL, MariaDB, MySQL, DuckDB and SQLite."""


class _Table(Structure):
    """What is known about one table. It is a ctypes structure, so that forked clients can share it."""

    _fields_ = (
        ("key_limit", c_int64),
        ("ready_time", c_double),
        ("may_lack_rows", c_bool),
        ("may_be_dropped", c_bool),
    )
    key_limit: int
    """Every key from 0 up to but excluding this one has got a row."""
    ready_time: float
    """When it was created, or last got initial rows. The grace period counts from this time."""
    may_lack_rows: bool
    """Whether a statement may have removed some of its rows."""
    may_be_dropped: bool


class Inventory:
    """Learns from the statements of a run. New tables and rows may be invisible for `grace_seconds`."""

    def __init__(self, grace_seconds: float) -> None:
        self._grace_seconds = grace_seconds
        self._tables: dict[str, _Table] = {}

    def note_sent(self, statement: str) -> None:
        """Note a statement that is about to run, in case it removes rows or tables.

        It is not parsed: if it has a word such as DELETE, every table that it mentions may be affected.
        """
        words = _list_words_of_removal(statement)
        for name in words & self._tables.keys():
            self._tables[name].may_lack_rows = True
            if words & {"drop", "rename"}:
                self._tables[name].may_be_dropped = True

    def note_committed(self, statement: str) -> None:
        """Note a successful CREATE TABLE, or an INSERT of literal rows.

        Only keys that continue the sequence 0, 1, 2, ... are noted, since a table stores just its end.
        """
        if match := _CREATE.match(statement):
            table = _Table.from_buffer(mmap(-1, sizeof(_Table)))  # anonymous shared memory
            self._tables.setdefault(match[1].lower(), table)
            self.mark_ready(match[1])
        elif (match := _INSERT.match(statement)) and (known := self._find(match[1])):
            self.mark_ready(match[1])
            for key in re.findall(r"\((\d+), ", statement):
                if int(key) == known.key_limit:
                    known.key_limit += 1

    def mark_ready(self, name: str) -> None:
        """Restart a table's grace period, because it has just been created or got rows.

        A transaction that begins before the end of that period may miss the table or its rows.
        """
        if table := self._find(name):
            table.ready_time = monotonic()

    def has_created(self, name: str, key: int) -> bool:
        table = self._find(name)
        return table is not None and isinstance(key, int) and 0 <= key < table.key_limit

    def expects(self, name: str, key: int) -> bool:
        """Return whether the run has inserted the row, and cannot have removed it."""
        table = self._find(name)
        return table is not None and not table.may_lack_rows and self.has_created(name, key)

    def explain_missing_row(self, name: str, key: int, start_time: float) -> Exception:
        """Return the error for a row that a transaction did not find. It began at `start_time`."""
        row = f"the row {key} of the table {name}"
        if (table := self._find(name)) and self.expects(name, key):
            return self._explain(row, table, start_time)
        return DscheckError(
            f"{row} does not exist: use only keys from `self.key`, in the table that `key_table` names, "
            "and do not delete their rows"
        )

    def explain_missing_table(self, message: str, start_time: float) -> Exception | None:
        """Return the error for a database's message, if that says that a table of the run is missing."""
        if match := _NO_TABLE.search(message):
            name = match[1] or match[2]
            if (table := self._find(name)) and not table.may_be_dropped:
                return self._explain(f"the table {name}", table, start_time)
        return None

    def _explain(self, subject: str, table: _Table, start_time: float) -> Exception:
        if start_time < table.ready_time + self._grace_seconds:
            return NoEffect(f"{subject} is not visible yet")
        return LostDataError(f"{subject} is gone, although the database had acknowledged its creation")

    def _find(self, name: str) -> _Table | None:
        return self._tables.get(name.rpartition(".")[2].lower())


@lru_cache(maxsize=256)
def _list_words_of_removal(statement: str) -> frozenset[str]:
    """Return the words of a statement if it may remove rows or tables, and otherwise none."""
    words = frozenset(re.findall(r"[a-z_]\w*", statement.lower()))
    return words if words & {"delete", "truncate", "drop", "rename"} else frozenset()
