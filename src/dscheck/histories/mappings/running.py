"""Call a user's mapping on each record of a log, and collect what it returns.

{"verb": "get", "v": 1, "host": "a"}    gives    Op("get", value=1)    and leaves `host` unread
"""

import inspect
import sys
import traceback
from array import array
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import fields
from itertools import islice
from operator import attrgetter
from typing import Any, Final

from dscheck.common.annotations import read_signature
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import shorten
from dscheck.common.mappings import (
    Invoke,
    Op,
    Return,
)
from dscheck.common.user_frames import last_user_frame
from dscheck.histories.errors import HistoryError
from dscheck.histories.mappings.events import Item
from dscheck.histories.mappings.fields import UnreadFields, read_whole, track
from dscheck.histories.sources.column import MISSING, Column
from dscheck.histories.sources.records import RecordReader

_BATCH_RECORDS: Final = 1 << 13
"""The items of this many records are converted to columns at once."""
_MAX_ERROR_WIDTH: Final = 300
_ITEM_TYPES: Final = frozenset((Op, Invoke, Return))
_DEFAULTS: Final = {field.name: MISSING if field.default is ... else field.default for field in fields(Op)}
"""The cell of each role in an `Op` that omits it."""
_VALUE_ROLES: Final = ("argument", "result", "value")
_ROLES_WITH_RECORDS: Final = (*_VALUE_ROLES, "key", "micro")
"""The roles whose values may contain parts of a record. All fields of such a part count as read."""


class MappingRun:
    def __init__(self, function: Callable[..., Any], ignored: Sequence[str]) -> None:
        self._map = _bind_notes(function)
        self.items = Items()
        self.lines = array("q")
        self.first_items = array("q")
        """For each record that was not passed over, the index of its first item."""
        self.passed_over = 0
        self.unread = UnreadFields(ignored)

    def read(self, log: RecordReader, line_offset: int) -> None:
        records = log.read()
        while batch := list(islice(records, _BATCH_RECORDS)):
            items, used = self._map_batch(batch, log.name, line_offset)
            self.passed_over += len(batch) - len(used)
            self.items.add(items)
            self.unread.add(used, is_logfmt=log.format == "logfmt")

    def _map_batch(
        self, batch: Iterable[tuple[int, Any]], file: str, line_offset: int
    ) -> tuple[list[Item], list[Any]]:
        items: list[Item] = []
        used, usage, lines, apply = [], self.unread.usage, self.lines, self._map
        for line, record in batch:
            first = len(lines)
            try:
                result = apply(track(record, usage))
                if type(result) in _ITEM_TYPES:
                    items.append(result)
                    lines.append(line + line_offset)
                elif several := _list_items(result, record):
                    items += several
                    lines.extend([line + line_offset] * len(several))
                else:
                    continue
            except KeyboardInterrupt, MemoryError:
                raise
            except BaseException as error:  # SystemExit too: a mapping must not set the exit status
                raise _locate(error, record, file, line) from error
            used.append(record)
            self.first_items.append(first)
        return items, used


def _bind_notes(function: Callable[..., Any]) -> Callable[[Any], Any]:
    """Return the mapping as a function of the record alone.

    A second parameter gets one dict for all records.
    """
    parameters = read_signature(function).parameters.values()
    variadic = (inspect.Parameter.VAR_POSITIONAL, inspect.Parameter.VAR_KEYWORD)
    required = [
        parameter.name
        for parameter in parameters
        if parameter.default is parameter.empty and parameter.kind not in variadic
    ]
    # a first parameter `model` marks a mapping for `follow`
    if len(required) not in (1, 2) or required[0] == "model":
        problem = f"the mapping takes ({', '.join(required)})"
        raise DscheckError(f"{problem}; for a history it takes a record, and optionally a dict for its notes")
    notes: dict[Any, Any] = {}
    return function if len(required) == 1 else lambda record: function(record, notes)


def _list_items(result: Any, record: Any) -> list[Item]:
    if result is None:
        problem = f"the mapping does not know the record {shorten(repr(record), _MAX_ERROR_WIDTH)}"
        raise HistoryError(problem, fix="return an Op for it, or [] to pass over it")
    is_many = isinstance(result, Iterable) and not isinstance(result, str | Mapping)
    items = list(result) if is_many else [result]
    for item in items:
        if not isinstance(item, Item):
            problem = f"the mapping returned {shorten(repr(item), 80)}, which is no operation"
            raise HistoryError(problem, fix="return an Op, an Invoke, a Return, or a list of them")
    return items


def _locate(error: BaseException, record: Any, file: str, line: int) -> HistoryError:
    """Return an error of the mapping with its line in the log, and in the user's code."""
    if isinstance(error, HistoryError):
        return HistoryError(error.problem, file=file, line=line, fix=error.fix)
    frame = last_user_frame(error)
    code = f"{frame.filename}, line {frame.lineno}, in {frame.name}: " if frame else ""
    text = shorten(traceback.format_exception_only(error)[-1].strip(), _MAX_ERROR_WIDTH)
    fix = None
    missing = error.args[0] if error.args else None
    if isinstance(error, KeyError) and isinstance(record, dict) and missing not in list(record):
        fields = shorten(", ".join(map(str, record)), _MAX_ERROR_WIDTH)
        fix = f"the record has {fields}; read a field that may be empty with get()"
    return HistoryError(code + text, file=file, line=line, fix=fix)


class Items:
    """The operations and events that a mapping has returned so far.

    Operations are stored as columns by role, which takes far less memory than their objects.
    """

    def __init__(self) -> None:
        self._parts: dict[str, list[Sequence[Any]]] = {role: [] for role in _DEFAULTS}
        """The cells of the first operations, by role and batch."""
        self._objects: list[Item] = []
        """The remaining items, as objects.

        Once a batch has an event, or an operation that the mapping may still change, that batch and all later
        ones are kept here.
        """

    def add(self, batch: list[Item]) -> None:
        if self._objects or set(map(type, batch)) != {Op} or _is_any_shared(batch):
            self._objects += batch
            for role in _ROLES_WITH_RECORDS:
                read_whole([getattr(item, role, None) for item in batch])
            return
        self._store(batch)
        for role in _ROLES_WITH_RECORDS:
            cells = self._parts[role][-1]
            # `_store` makes a `Column` if all cells are scalars, which contain no part of a record.
            if isinstance(cells, list):
                read_whole(cells)

    @property
    def has_events(self) -> bool:
        return any(not isinstance(item, Op) for item in self._objects)

    def to_objects(self) -> list[Item]:
        columns = [Column.concatenate(parts) for parts in self._parts.values()]
        stored = [Op(**dict(zip(self._parts, row, strict=True))) for row in zip(*columns, strict=True)]
        return [*stored, *self._objects]

    def replace(self, operations: Sequence[Op]) -> None:
        self._parts, self._objects = {role: [] for role in _DEFAULTS}, list(operations)

    def pop_columns(self) -> dict[str, Column]:
        """Remove the items, which must be operations, and return their columns by role.

        A role is left out if every operation has its default.
        """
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
            # In these roles, `Op` has `...` for a value that is not given.
            missing = ... if role in _VALUE_ROLES else MISSING
            parts.append(
                Column.of_scalars(operations, role, missing)
                or [MISSING if cell is missing else cell for cell in map(attrgetter(role), operations)]
            )


def _is_any_shared(items: list[Item]) -> bool:
    """Return whether the mapping has kept one of the items, perhaps to complete it at a later record."""
    unshared = max(map(sys.getrefcount, [object()]))  # the count of an object that only its list holds
    return max(map(sys.getrefcount, items)) > unshared
