"""The records that a mapping receives. They note which fields it reads, so that the others can be listed.

A field that the mapping never reads may matter, as a condition on a write does. So each record is passed as a
`Record`, a dict that notes every access in a `Usage`. `UnreadFields` collects the cells of all other fields:

>>> unread, original = UnreadFields(ignored=()), {"op": "put", "request": {"key": "x", "ttl": 5}}
>>> record = track(original, unread.usage)
>>> record["op"], record["request"]["key"]
('put', 'x')
>>> unread.add([original])
>>> {name: list(cells) for name, cells in unread.to_columns().items()}
{'request.ttl': [5]}

The reader of a log works in batches:

1. It wraps each record with `track`, and calls the mapping. All records share one `Usage`.
2. It calls `read_whole` on the values that the mapping passed on, since these are used as a whole.
3. It passes the batch's original records to `UnreadFields.add`, which keeps the cells that are unread so far.
4. After the last batch it calls `to_columns`, which leaves out the fields that a later batch did read.

If `fields_of` splits a text such as `get x ttl=5`, it replaces that text in the original record by a dict of
its parts. `UnreadFields.add` then finds an unread part, such as `ttl`, like any other nested field.
"""

import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import lru_cache, partial
from itertools import chain
from typing import Any, Final

from dscheck.common.account import Omission
from dscheck.common.lexicon.cells import ALL_BOOLEANS
from dscheck.histories.accounting import count_omission
from dscheck.histories.mappings.splitting import split_fields
from dscheck.histories.sources.column import MISSING, Column
from dscheck.histories.tables import cells

FieldPath = tuple[Any, ...]
"""The names that lead to a nested field."""

_CONTAINERS: Final = frozenset((dict, list))
_MAX_NESTED_FIELDS: Final = 64
"""An object with more names than this is one value, such as a table of balances."""
_TEXT: Final = "text"
"""The field that has the whole line of a log in plain text or logfmt."""
_MAX_FIELDS: Final = 500
"""The cells of at most this many unread fields are kept, to bound the memory. Any more are a doubt."""
_MAX_DEPTH: Final = 8
"""An unread object that is nested deeper than this counts as one value."""
_get_item: Final = dict.__getitem__


@dataclass(slots=True)
class Usage:
    """The names that were read in the records, or in one nested field of them. A list's items share one."""

    read: set[Any] = field(default_factory=set)
    nested: dict[Any, Usage] = field(default_factory=dict)
    """The fields that were read as an object or list, or were split. Their parts may still be unread."""

    def enter(self, name: Any) -> Usage:
        if name not in self.nested:
            self.nested[name] = Usage()
        return self.nested[name]


class Record(dict[Any, Any]):
    """A dict that notes the fields that are read by name. Reads from a copy `dict(record)` are not noted."""

    __slots__ = ("original", "usage")
    original: dict[Any, Any]
    """The plain dict that this one is a copy of. `UnreadFields` takes its cells from there."""
    usage: Usage

    def __getitem__(self, name: Any) -> Any:
        value = _get_item(self, name)
        if type(value) in _CONTAINERS:
            # The stored wrapper is not of a type in `_CONTAINERS`, so later reads return the same object.
            self[name] = value = track(value, self.usage.enter(name), _Object)
        self.usage.read.add(name)
        return value

    def get(self, name: Any, default: Any = None) -> Any:
        self.usage.read.add(name)
        value = dict.get(self, name, default)
        return self[name] if type(value) in _CONTAINERS and value is not default else value

    def __contains__(self, name: object) -> bool:
        self.usage.read.add(name)
        return dict.__contains__(self, name)

    def pop(self, name: Any, *default: Any) -> Any:
        self.get(name)
        return dict.pop(self, name, *default)

    def copy(self) -> Record:
        copied = type(self)(dict.items(self))
        copied.original, copied.usage = self.original, self.usage
        return copied


class _Object(Record):
    """An object within a record.

    Its names may be data, such as accounts. So `items`, `values` and `dict(value)` read all its fields.
    """

    __slots__ = ()

    def __iter__(self) -> Iterator[Any]:
        """Overriding this makes `dict(value)` and `**value` use `__getitem__`."""
        return dict.__iter__(self)

    def items(self) -> Any:
        return {name: self[name] for name in self}.items()

    def values(self) -> Any:
        return {name: self[name] for name in self}.values()


class _Items(list[Any]):
    __slots__ = ("original", "usage")
    original: list[Any]
    usage: Usage


_COMPOUNDS: Final = frozenset((Record, _Object, _Items, dict, list, tuple))


def track(value: Any, usage: Usage, record_type: type[Record] = Record) -> Any:
    """Return a copy of a dict or list that notes in `usage` which fields are read. Other values stay."""
    tracked: Record | _Items
    if type(value) is dict:
        tracked = record_type(value)
    elif type(value) is list:
        tracked = _Items(
            [track(item, usage, record_type) if type(item) in _CONTAINERS else item for item in value]
        )
    else:
        return value
    tracked.original, tracked.usage = value, usage
    return tracked


def read_whole(values: Iterable[Any]) -> None:
    """Note all fields of the records in these values as read, since they have become values of a history."""
    values = list(values)
    if not _COMPOUNDS.isdisjoint(map(type, values)):
        compounds = [value for value in values if type(value) in _COMPOUNDS]
        parts = (
            map(compound.__getitem__, compound) if isinstance(compound, dict) else compound
            for compound in compounds
        )
        read_whole(chain.from_iterable(parts))


class UnreadFields:
    """The cells of the fields that a mapping has not read so far, with one cell for each record."""

    def __init__(self, ignored: Collection[str]) -> None:
        self.usage = Usage()
        self._ignored = ignored
        """The top-level fields that are declared irrelevant. They are listed, but without their cells."""
        self._count = 0
        self._parts: dict[FieldPath, dict[int, Column]] = {}
        """For each field, a column of cells for each batch, by the index of the batch's first record."""
        self._dropped: set[FieldPath] = set()
        self._is_logfmt = False

    def add(self, records: Sequence[Any], *, is_logfmt: bool = False) -> None:
        """Add the next records, after the mapping has been applied to them.

        A logfmt record has its pairs twice. The line `done op=get` gives the field `op`, and also the field
        `text` with the whole line. If the mapping has read nothing but `text`, the other fields are dropped.
        Otherwise the pairs are dropped from `text`, which keeps only the word `done`.
        """
        self._is_logfmt |= is_logfmt
        if is_logfmt and self.usage.read <= {_TEXT}:
            records = [{_TEXT: record[_TEXT]} for record in records]
        elif is_logfmt:
            records = list(map(_drop_pairs_from_text, records))
        for path, list_cells in _iter_unread(records, self.usage, ()):
            if path not in self._parts and len(self._parts) >= _MAX_FIELDS:
                self._dropped.add(path)
            elif path[0] in self._ignored:
                self._parts[path] = {}
            else:
                batch_cells = list_cells()
                self._parts.setdefault(path, {})[self._count] = Column.of_scalars(batch_cells) or Column.of(
                    batch_cells
                )
        self._count += len(records)

    def to_columns(self) -> dict[str, Column]:
        """Return the fields that were read in no record, by names such as `request.size`."""
        return {
            ".".join(map(str, path)): _mark_presence(self._concatenate(parts))
            for path, parts in self._parts.items()
            if not self._was_read(path)
        }

    @property
    def omission(self) -> Omission:
        count = sum(not self._was_read(path) for path in self._dropped)
        remedy = "remove the fields that do not matter from the log"
        return count_omission(
            count, "more field", "too many to examine", remedy=remedy, may_hide=True, name="too-many-fields"
        )

    def _concatenate(self, parts: Mapping[int, Column]) -> Column:
        """Join the batches of a field's cells, with MISSING for the batches that lack the field."""
        columns, end = [], 0
        for start, part in parts.items():
            columns += [Column.repeat(MISSING, start - end), part]
            end = start + len(part)
        return Column.concatenate([*columns, Column.repeat(MISSING, self._count - end)])

    def _was_read(self, path: FieldPath) -> bool:
        """Return whether a field was read or split. Its unread parts, if any, have paths of their own."""
        usage = self.usage
        # A logfmt pair may also have been read from the split `text`.
        if self._is_logfmt and path[0] in usage.nested.get(_TEXT, Usage()).read:
            return True
        for name in path[:-1]:
            usage = usage.nested.get(name) or Usage()
        return path[-1] in usage.read or path[-1] in usage.nested


def _mark_presence(column: Column) -> Column:
    """Give a text to a field that says something only by being there, such as `?stale` in a URL."""
    is_flag = len(column.distinct) == 2 and all(cell is MISSING or cell == "" for cell in column.distinct)
    return column.recode(lambda cell: cell if cell is MISSING else "given") if is_flag else column


def _iter_unread(
    records: Sequence[Any], usage: Usage, path: FieldPath
) -> Iterator[tuple[FieldPath, Callable[[], list[Any]]]]:
    """Yield the path of each field that was not read, and a function that returns its cells.

    A field that was read as a plain value is skipped. In a field whose parts are tracked, the unread parts
    are yielded. An unread object is yielded field by field, unless it is too deep or has too many names.
    """
    objects = [record if type(record) is dict else _merge_objects(record) for record in records]
    for name in _list_names(objects):
        if name in usage.read and name not in usage.nested:
            continue
        list_cells = partial(_list_cells, objects, name)
        if name in usage.nested:
            yield from _iter_unread(list_cells(), usage.nested[name], (*path, name))
        elif len(path) < _MAX_DEPTH and _is_group_of_fields(objects, name):
            yield from _iter_unread(list_cells(), Usage(), (*path, name))
        else:
            yield (*path, name), list_cells


def _list_names(objects: Sequence[dict[Any, Any]]) -> Iterable[Any]:
    # Counting the names is fast, and lets the loop stop as soon as it has seen them all.
    count = len(set().union(*objects))
    names: dict[Any, Any] = {}
    for fields in objects:
        if len(names) == count:
            break
        names |= fields
    return names


def _drop_pairs_from_text(record: dict[Any, Any]) -> dict[Any, Any]:
    # The text is already a dict of parts if the mapping has split it with `fields_of`.
    words = record[_TEXT]
    if isinstance(words, str):
        # A line of n pairs has n - 1 spaces. More spaces mean other words, or values that contain spaces.
        has_words = words.count(" ") >= words.count("=")
        words = split_fields(words) if has_words else {}
    return {**record, _TEXT: {name: word for name, word in words.items() if name not in record}}


def _list_cells(objects: Sequence[dict[Any, Any]], name: Any) -> list[Any]:
    return [fields.get(name, MISSING) for fields in objects]


def _merge_objects(value: Any) -> dict[Any, Any]:
    """Merge the objects in a list: `[{"a": 1}, {"a": 2, "b": 3}]` gives `{"a": [1, 2], "b": 3}`."""
    if type(value) is not list:
        return {}
    merged: dict[Any, list[Any]] = {}
    for item in value:
        if type(item) is not dict:
            continue
        for name, cell in item.items():
            merged.setdefault(name, []).append(cell)
    return {name: values[0] if len(values) == 1 else values for name, values in merged.items()}


def _is_group_of_fields(objects: Sequence[dict[Any, Any]], name: Any) -> bool:
    # For speed, the first cell alone rules out most fields.
    if type(next(fields[name] for fields in objects if name in fields)) not in (dict, type(None)):
        return False
    column = _list_cells(objects, name)
    types = set(map(type, column)) - {type(None), type(MISSING)}
    if types != {dict}:
        return False
    return len(set(chain.from_iterable(filter(None, column)))) <= _MAX_NESTED_FIELDS


def fields_of(record: Any, name: Any, pattern: str | re.Pattern[str] | None = None) -> dict[Any, Any]:
    """Split one field of a record into fields of its own. Those that the mapping never reads are listed.

    Args:
        record: a record, or an object or list in it.
        name: the field, or the index in a list. If the record lacks it, the result is empty.
        pattern: a regular expression to search the text for. The fields are its named groups that matched.
            Any text before or after the match is listed like a field.

    Returns:
        Without a pattern: the fields of a JSON object, also in a string; the pairs of a list such as
        `[{"key": "op", "value": "get"}]`; the segments of a URL's path by index, with the parameters of its
        query; or else the words of a text by index, with its `name=value` pairs. Quotes and square brackets
        enclose one word.
    """
    if isinstance(record, Record):  # without noting the whole field as read
        value = dict.get(record, name)
    else:
        value = record.get(name) if isinstance(record, dict) else record[name]
    match = None
    if pattern is not None:
        match = re.search(pattern, "" if value is None else str(value))
        groups = match.groupdict() if match else {}
        parts = {group: text for group, text in groups.items() if text is not None}
    elif isinstance(value, dict):
        return record[name]  # type: ignore[no-any-return]
    else:
        parts = split_fields(value)
    if not isinstance(record, Record | _Items):
        return parts
    # Replace the field by its parts in the original record, so that the unread parts are listed.
    if match:
        record.original[name] = _with_unmatched_text(parts, match, record.original[name])
    elif parts:
        record.original[name] = parts
    usage = record.usage.enter(name) if isinstance(record, Record) else record.usage
    tracked: Record = track(parts, usage)
    return tracked


def _with_unmatched_text(groups: dict[Any, Any], match: re.Match[str], earlier: Any) -> dict[Any, Any]:
    """Return the fields of a text after one more match: all groups, and what lies around all matches.

    A mapping may search one text with several patterns. `earlier` is the text itself at the first match, and
    afterwards this function's previous result. On each side the shorter remainder is kept, since another
    match covers a part of the longer one. For the text `a=1 b=2 stale`:

        match    before the match    after the match
        a=1      nothing             b=2 stale
        b=2      still nothing       stale

    A remainder without letters or digits is dropped.
    """
    around = {"before": match.string[: match.start()], "after": match.string[match.end() :]}
    fields = {**earlier, **groups} if isinstance(earlier, dict) else dict(groups)
    for side, text in around.items():
        name, text = f"({side} the match)", text.strip()
        if isinstance(earlier, dict):
            text = min(text, fields.pop(name, ""), key=len)
        if any(map(str.isalnum, text)):
            fields[name] = text
    return fields


def parse_value(text: Any) -> Any:
    """Parse a text as a cell of a table: a number, a Boolean, JSON, None for "" or null, or else the text.

    Anything but a string is returned as it is.
    """
    return _parse_text(text) if isinstance(text, str) else text


_parse_text: Final = lru_cache(maxsize=1 << 12)(partial(cells.parse_value, words=ALL_BOOLEANS))
