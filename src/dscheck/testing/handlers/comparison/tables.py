"""Turns tables into bags of rows, without what the user ignores. A row that stays the same is read once."""

from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Mapping, Sequence
from contextlib import suppress
from fnmatch import fnmatchcase
from functools import partial

from dscheck.testing.handlers.comparison.outcomes import freeze
from dscheck.testing.handlers.comparison.values import EMPTY, ENTRY, Bag, Node, Value, build_record
from dscheck.testing.handlers.databases.base import Table

type _Row = Mapping[str, object]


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
        self._caches: dict[tuple[str, tuple[str, ...]], _RowCache] = defaultdict(_RowCache)

    def read(self, tables: Sequence[Table]) -> dict[str, Bag]:
        named = name_tables(tables).items()
        return {name: self._read_table(name, table) for name, table in named if not self.ignores(table.name)}

    def _read_table(self, name: str, table: Table) -> Bag:
        columns = tuple(table.rows[0]) if table.rows else ()
        return self._caches[name, columns].read(list(table.rows), partial(self._read_row, table))

    def _read_row(self, table: Table, row: _Row) -> Node | None:
        """Return a record, an entry if the row has a name, or None if it is ignored."""
        cells = {
            column: freeze(cell)
            for column, cell in row.items()
            if column not in (table.name_column, table.owner_column)
            and not self._ignores_column(table, column)
        }
        if not table.name_column:
            return build_record("", cells)
        key = freeze(row[table.name_column])
        names = key, row.get(table.owner_column, key)
        if any(
            self.ignores(one.decode(errors="replace") if isinstance(one, bytes) else str(one))
            for one in names
        ):
            return None
        # The field of a key's value is the key itself.
        cells = {"" if column == "value" else column: cell for column, cell in cells.items()}
        return Node(ENTRY, (key, build_record("", cells)))

    def _ignores_column(self, table: Table, column: str) -> bool:
        # Without the dot, "*e" for some keys would match "redis.value", and so hide the values of all keys.
        return self.ignores(f"{table.name}.{column}", required=".")

    def ignores(self, name: str, required: str = "") -> bool:
        matches = [entry for entry in self.ignore if required in entry and fnmatchcase(name, entry)]
        self.used.update(matches)
        return bool(matches)


class _RowCache:
    """The latest bag of one table. Runs differ in few rows, so only those are replaced."""

    def __init__(self) -> None:
        self._rows: list[_Row] = []
        self._values: dict[Hashable, Node | None] = {}
        self._counts: Counter[Value] = Counter()
        self._bag = EMPTY

    def read(self, rows: list[_Row], read_row: Callable[[_Row], Node | None]) -> Bag:
        if rows == self._rows:
            return self._bag
        keyed = _index_rows(rows)
        old, new = set(self._values), set(keyed)
        added = {key: read_row(keyed[key]) for key in new - old}
        changes = Counter(added.values())
        changes.subtract(self._values.pop(key) for key in old - new)
        self._values |= added
        toggled: set[tuple[Value, int]] = set()
        for value, change in changes.items():
            if value is not None and change:
                before = self._counts.pop(value, 0)
                toggled |= {(value, count) for count in (before, before + change) if count}
                if before + change:
                    self._counts[value] = before + change
        self._rows, self._bag = rows, Bag(self._bag.counts ^ toggled)
        return self._bag


def _index_rows(rows: list[_Row]) -> dict[Hashable, _Row]:
    """Give each row its own key, which only a row with equal cells can have in another run."""
    with suppress(TypeError):  # a cell is not hashable
        keyed: dict[Hashable, _Row] = {tuple(row.values()): row for row in rows}
        if len(keyed) == len(rows):
            return keyed
    keyed = {}
    repetitions: Counter[str] = Counter()
    for row in rows:
        text = repr(row)
        repetitions[text] += 1
        keyed[f"{repetitions[text]} {text}"] = row
    return keyed
