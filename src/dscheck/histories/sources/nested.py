"""Flatten nested columns: the cells that are maps in JSON, Parquet and DuckDB.

>>> cells = [[{"op": "put", "key": "x"}], [{"colour": "red"}]]
>>> [header for header, _ in flatten_columns(["request", "value"], cells)]
['request.op', 'request.key', 'value']

A map is expanded into columns if some of its fields have a role in the table, as `op` and `key` do, or if it
contains further maps. Otherwise it is one value, and so is any map under a header such as `value` or `key`.
"""

from collections.abc import Collection, Iterator, Sequence
from functools import cached_property
from typing import Any, Final

from dscheck.histories.column_roles import ROLES, assign_roles
from dscheck.histories.sources.column import MISSING, Column, EncodedCells

_VALUE_HEADERS: Final = {*ROLES["key"], *ROLES["value"]}


def flatten_columns(
    headers: Sequence[str], columns: Sequence[Sequence[Any]], mapped_headers: Collection[str] = ()
) -> Iterator[tuple[str, Column]]:
    """Yield (header, cells), expanding nested columns.

    `mapped_headers` are the headers to which the user has given a role. If `value.id` is among them, then
    `value` is expanded, although it would otherwise be one value.
    """
    for header, column in zip(headers, map(Column.of, columns), strict=True):
        maps = _Maps(column)
        if dict not in column.types or not _is_nested(header, maps, mapped_headers):
            yield header, column
            continue
        # the cells that are not maps stay in a column with the original header
        if column.types - {dict, type(MISSING), type(None)}:
            yield header, column.replace(column.mark_type(dict), MISSING)
        subheaders = [f"{header}.{name}" for name in maps.names]
        yield from flatten_columns(subheaders, list(map(maps.extract, maps.names)), mapped_headers)


class _Maps:
    def __init__(self, column: Column) -> None:
        self._column = column

    @cached_property
    def names(self) -> list[str]:
        if self._fields is not None:
            return list(self._fields)
        return list(dict.fromkeys(name for cell in self._iter_maps() for name in cell))

    def contain_maps(self) -> bool:
        if self._fields is not None:
            return any(dict in field.types for field in self._fields.values())
        return any(type(item) is dict for cell in self._iter_maps() for item in cell.values())

    def extract(self, name: str) -> Column:
        if self._fields is not None:
            # The field has one row for each distinct map, so indexing by `codes` gives one for each row of
            # the table.
            return Column(self._fields[name].codes[self._column.codes], self._fields[name].distinct)
        return self._column.recode(lambda cell: cell.get(name, MISSING) if type(cell) is dict else MISSING)

    def _iter_maps(self) -> Iterator[dict[str, Any]]:
        return (cell for cell in self._column.distinct if type(cell) is dict)

    @cached_property
    def _fields(self) -> dict[str, Column] | None:
        """A column for each field, with one row for each distinct cell; None if Python must split the maps.

        This is a fast path. It applies if the engine still holds the cells as text (`EncodedCells`), and the
        maps do not have very many different field names.
        """
        distinct = self._column.distinct
        table = distinct.cells.split_fields() if isinstance(distinct, EncodedCells) else None
        if table is None:
            return None
        names, columns, _, _ = table
        return {name: Column.from_engine(*column) for name, column in zip(names, columns, strict=True)}


def _is_nested(header: str, maps: _Maps, mapped_headers: Collection[str]) -> bool:
    if any(name.startswith(f"{header}.") for name in mapped_headers):
        return bool(maps.names)
    if header.rpartition(".")[2].lower() in _VALUE_HEADERS:
        return False
    return maps.contain_maps() or bool(assign_roles([f"{header}.{name}" for name in maps.names], {}).columns)
