"""Collect what a mapping returns. Operations are stored by role, in far less memory than their objects."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from dataclasses import fields
from operator import attrgetter
from typing import Any, Final

from dscheck.common.mappings import Op
from dscheck.histories.mappings.events import Item
from dscheck.histories.mappings.fields import read_whole
from dscheck.histories.sources.column import MISSING, Column

_DEFAULTS: Final = {field.name: MISSING if field.default is ... else field.default for field in fields(Op)}
_VALUE_ROLES: Final = ("argument", "result", "value")
_ROLES_WITH_RECORDS: Final = (*_VALUE_ROLES, "key", "micro")


class Items:
    """A sequence of items that grows in batches."""

    def __init__(self) -> None:
        self._parts: dict[str, list[Sequence[Any]]] = {role: [] for role in _DEFAULTS}
        """The cells of the first operations, by role and batch."""
        self._objects: list[Item] = []
        """The items from the first batch on that has an event, or an operation that may still change."""

    def add(self, batch: list[Item]) -> None:
        """Add the next items, and note the records in their values as read."""
        if self._objects or set(map(type, batch)) != {Op} or _is_any_shared(batch):
            self._objects += batch
            for role in _ROLES_WITH_RECORDS:
                read_whole([getattr(item, role, None) for item in batch])
            return
        self._store(batch)
        for role in _ROLES_WITH_RECORDS:
            cells = self._parts[role][-1]
            if isinstance(cells, list):
                read_whole(cells)

    @property
    def has_events(self) -> bool:
        """Whether there is an `Invoke` or a `Return`."""
        return any(not isinstance(item, Op) for item in self._objects)

    def to_objects(self) -> list[Item]:
        """Return all items."""
        columns = [Column.concatenate(parts) for parts in self._parts.values()]
        stored = [Op(**dict(zip(self._parts, row, strict=True))) for row in zip(*columns, strict=True)]
        return [*stored, *self._objects]

    def replace(self, operations: Sequence[Op]) -> None:
        """Replace all items."""
        self._parts, self._objects = {role: [] for role in _DEFAULTS}, list(operations)

    def pop_columns(self) -> dict[str, Column]:
        """Remove the items, which must be operations, and return the column of each role that one has."""
        if self._objects:
            self._store(self._objects)
            self._objects = []
        columns = {}
        for role, parts in self._parts.items():
            column = Column.concatenate(parts)
            parts.clear()
            if len(column.distinct) > 1 or column.distinct[0] is not _DEFAULTS[role]:
                columns[role] = column
        if columns.keys().isdisjoint(("result", "value")):  # without a column, each result would be nil
            columns["result"] = Column.repeat(MISSING, len(columns["function"]))
        return columns

    def _store(self, operations: list[Item]) -> None:
        for role, parts in self._parts.items():
            missing = ... if role in _VALUE_ROLES else MISSING
            parts.append(
                Column.of_scalars(operations, role, missing)
                or [MISSING if cell is missing else cell for cell in map(attrgetter(role), operations)]
            )


def _is_any_shared(items: list[Item]) -> bool:
    """Return whether the mapping has kept one of the items, perhaps to complete it at a later record."""
    return max(map(sys.getrefcount, items)) > max(map(sys.getrefcount, [object()]))
