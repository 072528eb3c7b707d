"""Turns tables into bags of rows, without what the user ignores. A row that stays the same is read once."""

from __future__ import annotations

from collections.abc import Hashable, Mapping, Sequence
from fnmatch import fnmatchcase
from typing import NamedTuple

from dscheck.testing.handlers.comparison.outcomes import freeze
from dscheck.testing.handlers.comparison.values import ENTRY, Bag, Node, Value, build_bag, build_record
from dscheck.testing.handlers.databases.base import Table


class _Reading(NamedTuple):
    rows: list[Mapping[str, object]]
    values: dict[Hashable, Value]
    bag: Bag


def name_tables(tables: Sequence[Table]) -> dict[str, Table]:
    """Give each table its own name, although two databases may use the same."""
    named: dict[str, Table] = {}
    for table in tables:
        name = table.name
        while name in named:
            name += "'"
        named[name] = table
    return named


class TableReader:
    def __init__(self, ignore: Sequence[str]) -> None:
        self.ignore = ignore
        self.used: set[str] = set()
        """The entries of `ignore` that have matched."""
        self._latest: dict[str, _Reading] = {}

    def read(self, tables: Sequence[Table]) -> dict[str, Bag]:
        named = name_tables(tables).items()
        return {name: self._read_table(name, table) for name, table in named if not self._ignores(table.name)}

    def _read_table(self, name: str, table: Table) -> Bag:
        rows, latest = list(table.rows), self._latest.get(name)
        if latest and latest.rows == rows:
            return latest.bag
        known = latest.values if latest else {}
        values, members = {}, []
        for row in rows:
            key: Hashable = (*row, *row.values())
            try:
                value = known.get(key)
            except (TypeError, ValueError):  # a cell is not hashable
                key = repr(row)
                value = known.get(key)
            if value := value or self._read_row(table, row):
                values[key] = value
                members.append(value)
        self._latest[name] = _Reading(rows, values, build_bag(members))
        return self._latest[name].bag

    def _read_row(self, table: Table, row: Mapping[str, object]) -> Node | None:
        """Return a record, an entry if the row has a name, or None if it is ignored."""
        cells = {
            column: freeze(cell)
            for column, cell in row.items()
            if column != table.name_column and not self._ignores_column(table, column)
        }
        if not table.name_column:
            return build_record("", cells)
        key = freeze(row[table.name_column])
        if self._ignores(key.decode(errors="replace") if isinstance(key, bytes) else str(key)):
            return None
        # The field of a key's value is the key itself.
        cells = {"" if column == "value" else column: cell for column, cell in cells.items()}
        return Node(ENTRY, (key, build_record("", cells)))

    def _ignores_column(self, table: Table, column: str) -> bool:
        # Without the dot, "*e" for some keys would match "redis.value", and so hide the values of all keys.
        return self._ignores(f"{table.name}.{column}", required=".")

    def _ignores(self, name: str, required: str = "") -> bool:
        matches = [entry for entry in self.ignore if required in entry and fnmatchcase(name, entry)]
        self.used.update(matches)
        return bool(matches)
