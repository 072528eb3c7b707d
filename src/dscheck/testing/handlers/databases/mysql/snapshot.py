"""Saves, reads and restores the schema and the data.

Only those objects are looked at again that a write has named, or can reach through a trigger, a view, a
routine or a foreign key. Saved rows are in temporary tables.

A deleted row stays in InnoDB's indexes until a background thread purges it, and until then it changes which
statements block. So tables are emptied by TRUNCATE, and an open read view delays purging during a schedule.
"""

import re
from collections import defaultdict
from dataclasses import dataclass, field
from decimal import Decimal
from itertools import cycle
from typing import Final, NamedTuple

from dscheck.common.errors import DscheckError
from dscheck.testing.handlers.databases.base import Table
from dscheck.testing.handlers.databases.mysql.footprints import Schema, SchemaObject, quote
from dscheck.testing.handlers.databases.mysql.server import Server
from dscheck.testing.handlers.databases.mysql.statements import Statement, split_words

_LIST_OBJECTS: Final = (
    "SELECT REPLACE(table_type, 'BASE ', ''), table_name, '' FROM information_schema.tables "
    "WHERE table_schema = DATABASE() AND table_type <> 'TEMPORARY' ORDER BY 1, 2",
    "SELECT routine_type, routine_name, '' FROM information_schema.routines "
    "WHERE routine_schema = DATABASE()",
    "SELECT 'TRIGGER', trigger_name, event_object_table FROM information_schema.triggers "
    "WHERE trigger_schema = DATABASE() ORDER BY action_order",
    "SELECT 'EVENT', event_name, '' FROM information_schema.events WHERE event_schema = DATABASE()",
)
_KINDS: Final = ("SEQUENCE", "TABLE", "FUNCTION", "PROCEDURE", "VIEW", "TRIGGER")
"""In the order of their creation."""
_SQL_MODE: Final = "NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES"
_NEXT_ID: Final = re.compile(r"(\n\) ENGINE=\w+) AUTO_INCREMENT=(\d+)")
_ID_COLUMN: Final = re.compile(r"(?m)^  (`[^`]+`) (?!tinyint).* AUTO_INCREMENT")
_GAPS: Final = cycle(range(211, 20_000, 37))
"""The numbers of ids to skip. They fit a SMALLINT."""
_SCHEMA_WORDS: Final = frozenset({"create", "alter", "drop", "rename", "execute"})


@dataclass
class _Definition:
    text: str
    sql_mode: str = _SQL_MODE
    next_id: int = field(default=1, compare=False)


class _Column(NamedTuple):
    name: str
    is_float: bool
    is_computed: bool


class _Copy(NamedTuple):
    name: str
    columns: str
    table: Table


class Snapshot:
    def __init__(self, server: Server) -> None:
        self._admin, self._run = server.admin, server.owner.run
        self._definitions: dict[SchemaObject, _Definition] = {}
        self._copies: dict[SchemaObject, _Copy] = {}
        self._gaps: dict[SchemaObject, int] = defaultdict(lambda: next(_GAPS))
        self._saved_schema = Schema({})
        self._read_words: set[str] = set()
        self._written_words: set[str] = set()
        self._deleted_words: set[str] = set()
        self._run(
            "SET foreign_key_checks = 0, sql_safe_updates = 0, lock_wait_timeout = 5, time_zone = '+00:00', "
            f"innodb_lock_wait_timeout = 5, sql_mode = '{_SQL_MODE}'"
        )
        self._run("SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED")
        self._admin.run("SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ")

    def note(self, statement: Statement) -> None:
        """Call this before a client's statement runs."""
        words = split_words(statement.text)
        if statement.is_read:
            self._read_words |= words
            return
        if not self._written_words:
            self._admin.run("START TRANSACTION WITH CONSISTENT SNAPSHOT")
        self._written_words |= words
        if statement.verb in ("DELETE", "UPDATE", "REPLACE"):
            self._deleted_words |= words

    def save(self) -> None:
        while self._copies:
            self._run(f"DROP TEMPORARY TABLE {self._copies.popitem()[1].name}")
        self._definitions = {item: self._read_definition(item) for item in self._list_objects()}
        self._saved_schema = Schema({item: definition.text for item, definition in self._definitions.items()})
        for item in self._definitions:
            if item.kind in ("TABLE", "SEQUENCE"):
                self._copies[item] = self._copy(item)
        # The first schedule must start like the others: without deleted rows, or cached values of sequences.
        self._written_words = self._deleted_words
        self.restore()

    def restore(self) -> None:
        self._admin.run("COMMIT")
        affected, may_differ = self._find_affected()
        missing = self._drop_changed(affected) if may_differ else set()
        stale = [item for item in self._copies if item in affected | missing or item.kind == "SEQUENCE"]
        tables = {item.name for item in stale}
        triggers = {item for item in self._definitions if item.table in tables}
        for trigger in triggers:  # they would fire for the restored rows
            self._run(f"DROP TRIGGER IF EXISTS {quote(trigger.name)}")
        self._create(missing - triggers)
        for item in stale:
            self._reload(item)
        self._create(triggers)
        self._read_words, self._written_words, self._deleted_words = set(), set(), set()

    def read(self) -> list[Table]:
        affected, may_differ = self._find_affected()
        return [
            self._copies[item].table
            if item in self._copies and item not in affected
            else self._read_table(item)
            for item in (self._list_objects() if may_differ else self._definitions)
            if item.kind == "TABLE"
        ]

    def read_schema(self) -> Schema:
        _, may_differ = self._find_affected()
        if not may_differ:
            return self._saved_schema
        return Schema({item: self._read_definition(item).text for item in self._list_objects()})

    def skip_ids(self, *, has_transactions: bool) -> None:
        used_words = self._read_words | self._written_words if has_transactions else set()
        for item in self._list_objects():
            name, definition = quote(item.name), self._read_definition(item)
            if item.kind == "SEQUENCE":
                self._run("DO " + ", ".join([f"NEXTVAL({name})"] * self._gaps[item]))
            elif item.kind == "TABLE" and (column := _ID_COLUMN.search(definition.text)):
                self.note(Statement(str(item)))
                next_id = definition.next_id + self._gaps[item]
                if split_words(name) <= used_words and "ENGINE=InnoDB" in definition.text:
                    self._use_up_id(name, column[1], next_id - 1)
                else:
                    self._run(f"ALTER {item} AUTO_INCREMENT = {next_id}")

    def _use_up_id(self, table: str, column: str, value: int) -> None:
        """Unlike ALTER TABLE, this does not wait for the transactions that have read the table."""
        self._run("BEGIN")
        try:
            self._run(f"INSERT IGNORE INTO {table} ({column}) VALUES ({value})")
        finally:
            self._run("ROLLBACK")

    def _find_affected(self) -> tuple[set[SchemaObject], bool]:
        """Return the saved objects that may have been written, and whether the schema may have changed."""
        words, affected = set(self._written_words), set[SchemaObject]()
        while found := [
            item for item in self._definitions if item not in affected and self._is_reached(item, words)
        ]:
            affected.update(found)
            for item in found:
                body = self._definitions[item].text.removeprefix("CREATE")
                words |= split_words(item.name if item in self._copies else body)
        return affected, not words.isdisjoint(_SCHEMA_WORDS)

    def _is_reached(self, item: SchemaObject, words: set[str]) -> bool:
        name = split_words(item.name)
        if name <= words or "execute" in words:  # the text of a dynamic statement is unknown
            return True
        if item.kind == "TRIGGER":
            return split_words(item.table) <= words
        if item.kind != "TABLE":
            return name <= self._read_words
        may_be_renamed = not words.isdisjoint(("rename", "alter"))
        return any(
            split_words(parent) <= words and (may_be_renamed or (action and self._copies[item].table.rows))
            for parent, action in re.findall(
                r"REFERENCES (`.+?`) \((.*(?:CASCADE|SET NULL))?", self._definitions[item].text
            )
        )

    def _list_objects(self) -> list[SchemaObject]:
        items = [SchemaObject(*row) for query in _LIST_OBJECTS for row in self._run(query)]
        if unknown := [item for item in items if item.kind not in _KINDS]:
            raise DscheckError(f"dscheck cannot restore {unknown[0]}: leave it out of the test's schema")
        return sorted(items, key=lambda item: _KINDS.index(item.kind))

    def _read_definition(self, item: SchemaObject) -> _Definition:
        [(_name, *fields)] = self._run(f"SHOW CREATE {item}")
        if item.kind in ("FUNCTION", "PROCEDURE", "TRIGGER"):
            sql_mode, text, *_ = fields
            return _Definition(text, sql_mode)
        option = _NEXT_ID.search(fields[0])
        return _Definition(_NEXT_ID.sub(r"\1", fields[0]), next_id=int(option[2]) if option else 1)

    def _drop_changed(self, affected: set[SchemaObject]) -> set[SchemaObject]:
        """Drop the new and the altered objects, and return the saved ones that are now missing."""
        missing = set(self._definitions)
        for item in reversed(self._list_objects()):
            saved = self._definitions.get(item)
            if not saved or (item in affected and self._read_definition(item) != saved):
                self._run(f"DROP {item}")
            else:
                missing.remove(item)
        return missing

    def _create(self, items: set[SchemaObject]) -> None:
        """Create these objects, and remove them from the set."""
        for item in self._definitions:
            if item in items:
                self._create_with_views(item, items)

    def _create_with_views(self, item: SchemaObject, missing: set[SchemaObject]) -> None:
        missing.remove(item)
        definition = self._definitions[item]
        for other in self._definitions:
            if (
                item.kind == other.kind == "VIEW"
                and other in missing
                and quote(other.name) in definition.text
            ):
                self._create_with_views(other, missing)
        self._run("SET sql_mode = %s", definition.sql_mode)
        self._run(definition.text)
        self._run("SET sql_mode = %s", _SQL_MODE)

    def _list_columns(self, item: SchemaObject) -> list[_Column]:
        """Invisible columns are included."""
        rows = self._run(f"SHOW COLUMNS FROM {quote(item.name)}")
        return [
            _Column(name, kind.startswith("float"), " GENERATED" in extra) for name, kind, *_, extra in rows
        ]

    def _copy(self, item: SchemaObject) -> _Copy:
        name = f"dscheck_saved_{len(self._copies)}"
        stored = [column.name for column in self._list_columns(item) if not column.is_computed]
        columns = ", ".join(map(quote, stored))
        self._run(f"CREATE TEMPORARY TABLE {name} AS SELECT {columns} FROM {quote(item.name)}")
        return _Copy(name, columns, self._read_table(item))

    def _reload(self, item: SchemaObject) -> None:
        copy, next_id = self._copies[item], self._definitions[item].next_id
        if item.kind == "TABLE":
            self._run(f"TRUNCATE {item}")
        if copy.table.rows:
            self._run(
                f"INSERT INTO {quote(item.name)} ({copy.columns}) SELECT {copy.columns} FROM {copy.name}"
            )
        if next_id > 1 and self._read_definition(item).next_id != next_id:
            self._run(f"ALTER {item} AUTO_INCREMENT = {next_id}")

    def _read_table(self, item: SchemaObject) -> Table:
        columns = self._list_columns(item)
        names = [column.name for column in columns]
        rows = self._run(f"SELECT {', '.join(map(_select_exactly, columns))} FROM {quote(item.name)}")
        return Table(item.name, [dict(zip(names, map(_simplify, row), strict=True)) for row in rows])


def _select_exactly(column: _Column) -> str:
    """The server rounds a FLOAT to six digits, but not a DOUBLE."""
    return f"{quote(column.name)} + 0e0" if column.is_float else quote(column.name)


def _simplify(value: object) -> object:
    return value if value is None or isinstance(value, (int, str, bytes, float, Decimal)) else str(value)
