"""The sample from which a mapping is drafted: a log's first records, split into fields.

Objects, URLs and texts are split further, so that each part can get a role of its own:

>>> records = [{"op": "PUT", "url": "/kv/x"}, {"op": "GET", "url": "/kv/y?stale=1"}]
>>> {field.name: field.texts for field in _iter_fields(records, ())}
{'op': ['PUT', 'GET'], 'url': ['/kv/x', '/kv/y?stale=1'], 'url.0': ['kv', 'kv'], 'url.1': ['x', 'y'],
 'url.stale': ['', '1']}

`url` is a group, since its parts are fields too.
"""

import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import closing
from dataclasses import dataclass
from functools import cached_property, partial
from itertools import chain, islice
from pathlib import Path
from typing import Any, Final, NamedTuple

from dscheck.common.lexicon.commands import RESULT_MARKS
from dscheck.common.lexicon.roles import ROLE_HEADERS
from dscheck.common.lexicon.words import split_name
from dscheck.histories.column_roles import assign_roles
from dscheck.histories.errors import HistoryError
from dscheck.histories.mappings.fields import FieldPath, parse_value
from dscheck.histories.mappings.splitting import split_fields
from dscheck.histories.sources.json_paths import find_items, list_record_paths
from dscheck.histories.sources.records import ReadOptions, RecordReader
from dscheck.histories.tables.cells import is_empty

MAX_WORDS: Final = 40
"""A field with more distinct texts holds no functions, events or outcomes."""
MAX_NAME_CHARS: Final = 80
"""Only the end of a longer text is searched for a function, as in `com.example.Store.get`."""
URL: Final = re.compile(r"/|\b\w++://")
"""The start of a URL or a path."""
_NUMBER_WITH_COMMA: Final = re.compile(r"[0-9]++(?:,([0-9]++))?+")
_VALUE_NAMES: Final = [{name} for name in ROLE_HEADERS["value"]]
_MAX_RECORDS: Final = 2_000
"""The size of the sample, over all files. Some guesses take quadratic time."""
_MAX_NAMES: Final = 80
"""The most fields that are taken from one object or text."""
_MAX_DEPTH: Final = 6
"""Fields that are nested deeper are not split."""
_MAX_TEXT_CHARS: Final = 1 << 14
"""Nor are longer texts."""


@dataclass(eq=False)
class Field:
    """One field, with a cell for each record of the sample: None where the record lacks it."""

    path: FieldPath
    """The names or positions that lead to it, such as ("url", 1)."""
    cells: list[Any]
    is_group: bool = False
    """Whether its parts are fields too."""
    is_split: bool = False
    """Whether `split_list` has made fields of the items of its lists. It then gets no role itself."""
    instant: tuple[str, str] | None = None
    """The names of its parts, if they are seconds and nanoseconds. Its cells are then nanoseconds."""
    is_of_returns: bool = False
    """Whether it has only the cells of the lines that log returns.

    The second word of `> get k` is a function, but that of `< ok 5` is a status. So such a position becomes
    two fields with the same path: one for the calls, and this one for the returns.
    """

    @cached_property
    def name(self) -> str:
        return ".".join(map(str, self.path))

    @cached_property
    def name_words(self) -> set[str]:
        """The words of the last part of its name, in lower case. A field that is only a position has none."""
        return set(split_name(self.path[-1].rpartition(".")[2])) if isinstance(self.path[-1], str) else set()

    @property
    def is_reply(self) -> bool:
        """Whether it is named `reply`, or is the word after an arrow or after `returned`."""
        return self.path[-1] in RESULT_MARKS or self.name_words == {"reply"}

    @cached_property
    def role(self) -> str | None:
        """The role that its name would give it in a table, such as "key"; or None."""
        roles = assign_roles([self.name], {}).columns if self.name_words else {}
        # A table with no other column takes `type` as its function. Here such a name always means the event,
        # which says whether a record is a call or a return.
        return "event" if self.name_words <= set(ROLE_HEADERS["event"]) and roles else next(iter(roles), None)

    @cached_property
    def texts(self) -> list[str]:
        """The cells as text; "" for one that is absent, empty, null or a dash."""
        return ["" if is_empty(cell) or cell == "-" else str(cell) for cell in self.cells]

    @property
    def blanks(self) -> list[str | None]:
        """The distinct cells that count as empty, such as "-". None is always among them."""
        cells = {cell for cell, text in zip(self.cells, self.texts, strict=True) if not text}
        return [None, *sorted(cells - {None})]

    @cached_property
    def is_text(self) -> bool:
        return all(isinstance(cell, str | None) for cell in self.cells)

    @cached_property
    def has_decimal_commas(self) -> bool:
        """Whether all cells are numbers, and some comma in them cannot be a thousands separator."""
        numbers = [_NUMBER_WITH_COMMA.fullmatch(text) for text in self.texts if text]
        return all(numbers) and any(number and number[1] and len(number[1]) != 3 for number in numbers)

    def replace_cells(self, cells: list[Any]) -> None:
        self.cells = cells
        for name in ("texts", "is_text", "has_decimal_commas"):
            vars(self).pop(name, None)

    def texts_at(self, rows: Iterable[int]) -> list[str]:
        return [self.texts[row] for row in rows]

    def share_filled(self, rows: Sequence[int]) -> float:
        """Return the share of these records in which it is not empty; 0 if there are none."""
        return sum(map(bool, self.texts_at(rows))) / max(len(rows), 1)

    def is_part_of(self, other: Field) -> bool:
        # The field of the calls and that of the returns have the same path, but neither contains the other.
        is_same_side = self.is_of_returns == other.is_of_returns or self.path[:-1] != other.path[:-1]
        return self is not other and self.path[: len(other.path)] == other.path and is_same_side

    def overlaps(self, other: Field) -> bool:
        return self is other or self.is_part_of(other) or other.is_part_of(self)


class Sample(NamedTuple):
    fields: list[Field]
    size: int
    records: str | None
    """The path of the list of records, such as "data.ops", if the file's JSON values only wrap them."""
    has_list_records: bool
    """Whether each record is a list, whose fields are its positions."""
    has_levels: bool
    is_from_logger: bool
    """Whether the file seems to come from a logger, because it has lines of text or lines with levels.

    A logger stamps a line when it writes it, so the time of an operation is then probably that of its end.
    """
    later: Callable[[], Iterator[Any]]
    """Reads the records that are not in the sample."""


def determines(texts: Sequence[str], others: Sequence[str]) -> bool:
    """Return whether the records that agree in `texts` also agree in `others`.

    >>> determines(["a", "b", "a"], ["1", "1", "1"]), determines(["1", "1", "1"], ["a", "b", "a"])
    (True, False)
    """
    return len(set(zip(texts, others, strict=True))) == len(set(texts))


def take_sample(paths: Sequence[Path], options: ReadOptions) -> Sample:
    """Read the first records of the files. Raises HistoryError if there are none, or they are damaged."""
    count = max(_MAX_RECORDS // len(paths), 1)
    records = [record for path in paths for record in _iter_records(path, options, 0, count)]
    if nested_path := _find_nested_records(records):
        options = options._replace(records=nested_path)
        records = [record for path in paths for record in _iter_records(path, options, 0, count)]
    later = partial(_iter_later, paths, options, count)
    has_lists = all(type(record) is list for record in records)
    objects = [dict(enumerate(record)) if has_lists else record for record in records]
    objects = [item if type(item) is dict else {} for item in objects]
    if not any(objects):
        raise HistoryError("the file has no records with fields", file=paths[0])
    fields = list(_iter_fields(objects, ()))
    has_levels = any(map(_is_level, fields))
    # a reader knows the format of its file only once it has read a record
    log = RecordReader(str(paths[0]), paths[0], options)
    with closing(log.read()) as stream:
        next(stream, None)
    is_from_logger = log.format in ("text", "w3c") or (
        has_levels and log.format != "table" and not nested_path
    )
    return Sample(fields, len(objects), nested_path, has_lists, has_levels, is_from_logger, later)


def _is_level(field: Field) -> bool:
    return "level" in field.name_words or not {"info", "debug"}.isdisjoint(map(str.lower, field.texts))


def _iter_records(path: Path, options: ReadOptions, start: int, stop: int | None) -> Iterator[Any]:
    with closing(RecordReader(str(path), path, options).read()) as stream:
        yield from (record for _, record in islice(stream, start, stop))


def _iter_later(paths: Sequence[Path], options: ReadOptions, start: int) -> Iterator[Any]:
    for path in paths:
        yield from _iter_records(path, options, start, None)


def find_cell(record: Any, path: FieldPath) -> Any:
    for name in path:
        record = (record if type(record) is dict else split_fields(record)).get(name)
    return record


def _find_nested_records(values: Sequence[Any]) -> str | None:
    """Return the path of the list that holds the records; None if the file's JSON values are the records.

    For `{"run": 1, "ops": [{"op": "get"}, ...]}`, it is "ops". The outermost list whose items have a function
    is preferred. Failing that, it is the list with the most items, provided that the file has only one value,
    or fewer values than such items.
    """
    if len(values) > 1 and _have_functions(values):
        return None
    paths = dict.fromkeys(path for value in values[:10] for path in _list_paths(value))
    lists = {path: [item for value in values for item in find_items(value, path)[0]] for path in paths}
    lists = {
        path: items for path, items in lists.items() if len(items) >= len(values) and not _are_pairs(items)
    }
    longer = [path for path in reversed(lists) if len(values) == 1 or len(lists[path]) > len(values)]
    longest = max(longer, key=lambda path: len(lists[path]), default=None)
    return next((path for path, items in lists.items() if _have_functions(items)), longest)


def _have_functions(items: Sequence[Any]) -> bool:
    """Return whether the items look like operations, by the names of their fields.

    They need a function, or else the steps of a transaction (the role "micro") and a process. A field named
    `type` does not count as a function here.
    """
    names = dict.fromkeys(name for item in items[:100] if isinstance(item, dict) for name in item)
    roles = assign_roles([name for name in names if name != "type"], {}).columns
    return "function" in roles or {"micro", "process"} <= roles.keys()


def _list_paths(value: Any) -> list[str]:
    """Return the paths at which a value may have records: its lists of objects, and its lists of lists.

    A list of lists, as in `{"rows": [[...]]}`, is looked for only in the value itself, and in the objects of
    its lists of objects.
    """
    paths = list_record_paths(value)
    for path in ["", *paths]:
        owners, _ = find_items(value, path)
        if owners and isinstance(owners[0], dict):
            for name, field in owners[0].items():
                if isinstance(field, list) and field and isinstance(field[0], list):
                    paths.append(f"{path}.{name}".removeprefix("."))
    return paths


def _are_pairs(items: list[Any]) -> bool:
    """Return whether the items are tags or headers, such as `{"key": "op", "value": "get"}`.

    Those are a part of a record. `split_fields` returns them by name, and any other items by position. A tag
    may have a third field, such as its type.
    """
    return all(isinstance(name, str) for name in split_fields(items[:100])) and len(items[0]) <= 3


def _iter_fields(objects: Sequence[dict[Any, Any]], path: FieldPath) -> Iterator[Field]:
    """Yield the fields of these objects, which are at `path` in the records. A group precedes its parts."""
    names = list(islice(dict.fromkeys(chain.from_iterable(objects)), _MAX_NAMES))
    for name in names:
        field = Field((*path, name), [record.get(name) for record in objects])
        parts = list(map(_split, field.cells)) if len(path) < _MAX_DEPTH else []
        if parts and all(cell is None or _is_one_object(cell) for cell in field.cells):
            parts = list(map(split_fields, field.cells))  # `[{...}]` is no list of values: split it too
        elif field.name_words in _VALUE_NAMES and field.is_text and all(map(_are_words, parts)):
            parts = []  # a field with a name such as `value` stays whole, even if its texts have spaces
        elif any(0 in part for part in parts):
            # Some cells are split by position, as `get x` is. Then a single word such as `ping` must be part
            # 0 too, because the drafted code splits all cells of a field alike.
            cells = zip(parts, field.cells, strict=True)
            parts = [part or (split_fields(cell) if isinstance(cell, str) else {}) for part, cell in cells]
        if field.path == ("text",) and len(names) > 1:
            # A line of `name=value` pairs (logfmt) has its pairs as fields already, beside the whole `text`.
            parts = [{at: word for at, word in part.items() if at not in names} for part in parts]
        field = _join_instant(field, parts) or field
        field.is_group = any(parts) and not field.instant and not _is_wrapped_value(field, parts)
        yield field
        if field.is_group:
            yield from _iter_fields(parts, field.path)


def _are_words(parts: dict[Any, Any]) -> bool:
    return all(isinstance(name, int) for name in parts)


def _is_wrapped_value(field: Field, parts: Sequence[dict[Any, Any]]) -> bool:
    """Return whether cells such as `Some(5)` are values, rather than calls such as `get(a)`.

    Both split into the name before the parenthesis, at 0, and "arg0". They count as values if that name is
    always the same, or if the field is named like a value or a result.
    """
    if not all(part.keys() <= {0, "arg0"} for part in parts):
        return False
    callees = {part.get(0) for part in parts if "arg0" in part}
    return len(callees) == 1 or (bool(callees) and field.role in ("value", "result"))


def split_list(field: Field) -> list[Field]:
    """Return the fields of the items of a field's lists, which then stand in its place."""
    field.is_group = field.is_split = True
    return list(_iter_fields(list(map(split_fields, field.cells)), field.path))


def _is_one_object(cell: Any) -> bool:
    return type(cell) is list and len(cell) == 1 and type(cell[0]) is dict


def _join_instant(field: Field, parts: Sequence[dict[Any, Any]]) -> Field | None:
    """Return a time in two parts, as protobuf and Java write it, as one field."""
    names = tuple(parts[0]) if parts else ()
    if len(names) != 2 or "second" not in str(names[0]).lower() or "nano" not in str(names[1]).lower():
        return None
    if any(tuple(part) != names or {*map(type, part.values())} != {int} for part in parts):
        return None
    seconds, nanoseconds = names
    return Field(field.path, [part[seconds] * 10**9 + part[nanoseconds] for part in parts], instant=names)


def _split(cell: Any) -> dict[Any, Any]:
    """Return the fields in a cell, or none if it is a single word or a list of values.

    `["put", {...}]` is split although it is a list, and `/x` although it has only one part.
    """
    if type(cell) is dict:
        return cell
    if isinstance(cell, str) and len(cell) > _MAX_TEXT_CHARS:
        return {}
    parts = split_fields(cell)
    text = str(cell)
    is_list = isinstance(cell, list) or (
        text.startswith("[") and text.endswith("]") and parse_value(cell) != cell
    )
    is_pair_with_object = len(parts) == 2 and type(parts.get(1)) is dict and type(parts.get(0)) is not dict
    is_values = is_list and 0 in parts and not is_pair_with_object
    is_one_word = list(parts) == [0] and not text.startswith("/")
    return {} if is_values or is_one_word else parts
