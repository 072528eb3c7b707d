"""Convert Python objects (dicts, tuples, dataclasses) or file names into a history, for `verify`.

>>> history = to_history([("ann", "write", 5), {"process": "bob", "f": "read", "result": 5}])
>>> read = history.operation(1)
>>> read.process, read.function, read.result
('bob', 'read', 5)

The operations are written to a temporary file in the native format and read back, so that they follow exactly
the rules of that format.
"""

import os
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from copy import deepcopy
from dataclasses import fields, is_dataclass, replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Any, Final

from dscheck.common.lazy import LazyModule
from dscheck.histories.encoding import format_json
from dscheck.histories.errors import HistoryError
from dscheck.histories.history import History
from dscheck.histories.reading import Source, finish_reading, read
from dscheck.histories.vocabulary import current_vocabulary, use_vocabulary

if TYPE_CHECKING:
    from dscheck.common.mappings import MappingSource
    from dscheck.histories.formats import native
    from dscheck.histories.mappings import reading as mapped_reading
    from dscheck.histories.sources import records as log_records
else:
    log_records = LazyModule("dscheck.histories.sources.records")
    native = LazyModule("dscheck.histories.formats.native")
    mapped_reading = LazyModule("dscheck.histories.mappings.reading")

_NAME: Final = "the history"
_FIELDS: Final = ("process", "f", "argument", "result", "call", "return")
"""The order of the fields in a plain tuple. Trailing fields may be omitted."""
_TIMING_FIELDS: Final = {"type", "time", "call", "return"}
_FIELD_ALIASES: Final = {"return_": "return", "called": "call", "returned": "return"}
"""Alternative field names, since `return` is a Python keyword."""


def to_history(source: History | Source | Iterable[Any], **options: Any) -> History:
    """Convert a `History`, one or more paths, or a sequence of operations into a `History`.

    An operation is a dict, dataclass or named tuple with the fields of docs/reference/history-format.md, or a
    tuple `(process, f, argument, result, call, return)` whose trailing fields may be omitted. If no operation
    has timing fields, the operations are sequential.

    For files, `options` are those of `read`. Other sources accept `functions`, which renames functions. A
    sequence also accepts `ignore`, and `mapping`, the user's function that turns a log's records into
    operations. The items are then such records, and the option `outcomes` applies too.

    Raises:
        HistoryError: the history is invalid. The error's line is the operation's number.
        TypeError: the source or an operation has an unsupported type.
    """
    if isinstance(source, History):
        return _with_options(lambda: source, options)
    if isinstance(source, str | os.PathLike):
        return read(source, **options)
    if isinstance(source, Iterable) and not isinstance(source, Mapping | bytes):
        items = list(source)
        if items and all(isinstance(item, str | os.PathLike) for item in items):
            return read(items, **options)
        if (mapping := options.pop("mapping", None)) is not None:
            return _read_records(items, mapping, options)
        return _with_options(lambda: _build_from_operations(items), options, ("functions", "ignore"))
    raise TypeError(
        f"{source!r:.80} is not a history; pass a file, a list of operations, or the result of read()"
    )


def _read_records(records: list[Any], mapping: MappingSource, options: Mapping[str, Any]) -> History:
    sources = {Path(_NAME): deepcopy(records)}  # a mapping may change them, as with `fields_of`
    return _with_options(
        lambda: mapped_reading.read_mapped(mapping, sources, log_records.ReadOptions()),
        options,
        ("functions", "outcomes", "ignore"),
    )


def _with_options(
    build: Callable[[], History], options: Mapping[str, Any], allowed: Collection[str] = ("functions",)
) -> History:
    """Call `build` with the options in effect. Raises TypeError for one that is not `allowed`."""
    if others := sorted(options.keys() - allowed):
        raise TypeError(f"unexpected keyword argument {others[0]!r} for a history that is not a file")
    with use_vocabulary(**options) as vocabulary:
        return finish_reading(build(), vocabulary)


def _build_from_operations(operations: list[Any]) -> History:
    if not operations:
        raise HistoryError("there are no operations", file=_NAME)
    records = [dict(_iter_fields(record, number)) for number, record in enumerate(operations, 1)]
    for record in records:  # the value of an ignored field need not be one that JSON can hold
        record.update(dict.fromkeys(record.keys() & current_vocabulary().ignored))
    if not any(operation.keys() & _TIMING_FIELDS for operation in records):
        records = [
            {**record, "call": 2 * number, "return": 2 * number + 1} for number, record in enumerate(records)
        ]
    lines = [_format_operation(record, number) for number, record in enumerate(records, 1)]
    with TemporaryDirectory() as folder:
        path = Path(folder) / "operations"
        path.write_text("\n".join(lines) + "\n", "utf-8")
        try:
            return replace(native.read(path), name=_NAME, format="Python")
        except HistoryError as error:
            error.file = _NAME
            raise


def _iter_fields(operation: Any, number: int) -> Iterator[tuple[str, Any]]:
    if isinstance(operation, Mapping):
        items = operation.items()
    elif is_dataclass(operation) and not isinstance(operation, type):
        items = {field.name: getattr(operation, field.name) for field in fields(operation)}.items()
    elif isinstance(operation, tuple | list) and len(operation) <= len(names := _get_field_names(operation)):
        items = dict(zip(names, operation, strict=False)).items()
    else:
        raise TypeError(
            f"operation {number} is {operation!r:.80}: write a dict, a dataclass, or ({', '.join(_FIELDS)})"
        )
    return ((_FIELD_ALIASES.get(name, str(name)), value) for name, value in items if value is not None)


def _format_operation(operation: dict[str, Any], number: int) -> str:
    try:
        return format_json(operation)
    except TypeError as error:
        raise TypeError(
            f"operation {number} has an unsupported value: {error}; use numbers, strings, "
            "lists, sets, dicts, bytes, True, False or None"
        ) from error


def _get_field_names(operation: tuple[Any, ...] | list[Any]) -> tuple[str, ...]:
    names: tuple[str, ...] = getattr(operation, "_fields", _FIELDS)
    return names
