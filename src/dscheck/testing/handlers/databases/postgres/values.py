"""Shows parameters and results as SQL literals, from the text format or the binary one."""

import struct
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from datetime import datetime, timedelta
from decimal import Decimal
from itertools import chain, repeat
from typing import Final, NamedTuple
from uuid import UUID

from dscheck.testing.handlers.databases.postgres.messages import (
    Message,
    Reader,
    Reply,
    read_column_types,
    read_error,
)

_BOOL: Final = 16
_INTEGERS: Final = (20, 21, 23, 26)
_NUMBERS: Final = (*_INTEGERS, 700, 701, 1700)
_ARRAYS: Final = (199, 1000, 1005, 1007, 1009, 1015, 1016, 1021, 1022, 1115, 1182, 1185, 1231, 2951, 3807)
_FLAT_ARRAY: Final = (1).to_bytes(4) + bytes(3)
"""The start of an array with one dimension, which may be of a user's type."""
_EPOCH: Final = datetime(2000, 1, 1)
_MAX_ROWS: Final = 10


class Columns(NamedTuple):
    """The types of a row or of parameters, as far as they are known."""

    types: Sequence[int] = ()
    formats: Sequence[int] = ()
    """0 for text and 1 for binary. A single one applies to all."""

    def show(self, values: Sequence[bytes | None]) -> list[str]:
        formats = repeat(self.formats[0]) if len(self.formats) == 1 else chain(self.formats, repeat(0))
        return list(map(_show, values, chain(self.types, repeat(0)), formats))


def quote(text: str) -> str:
    return "'" + text.replace("'", "''") + "'"


def describe_result(replies: Sequence[Message], columns: Columns) -> str:
    """Return the rows, count or error of the last statement."""
    result = ""
    rows: list[bytes] = []
    for reply in replies:
        if reply.kind == Reply.ERROR:
            return f"error: {read_error(reply)['M']}"
        if reply.kind == Reply.COLUMNS:
            columns = columns._replace(types=read_column_types(reply))
        elif reply.kind == Reply.ROW:
            rows.append(reply.body)
        elif reply.kind in (Reply.COMPLETE, Reply.SUSPENDED):
            result = _describe_rows(rows, columns) if rows else _describe_count(reply.body)
            rows = []
    return result


def count_rows(replies: Sequence[Message]) -> int:
    """Return how many rows the statements have read or written."""
    counts = (reply.body[:-1].rpartition(b" ")[2] for reply in replies if reply.kind == Reply.COMPLETE)
    return sum(int(count) for count in counts if count.isdigit())


def _describe_rows(rows: Sequence[bytes], columns: Columns) -> str:
    if list(columns.types) == [2278]:  # void
        return ""
    shown = [columns.show(Reader(row).read_values()) for row in rows[:_MAX_ROWS]]
    text = ", ".join(row[0] if len(row) == 1 else f"({', '.join(row)})" for row in shown)
    return f"{len(rows)} rows: {text}, ..." if len(rows) > _MAX_ROWS else text


def _describe_count(tag: bytes) -> str:
    count = tag[:-1].decode().rpartition(" ")[2]
    return {"0": "no rows", "1": "1 row"}.get(count, f"{count} rows") if count.isdigit() else ""


def _show(value: bytes | None, oid: int, is_binary: int) -> str:
    if value is None:
        return "NULL"
    text = _decode(value, oid) if is_binary else value.decode(errors="replace")
    if oid == _BOOL:
        return {"t": "true", "f": "false"}.get(text, text)
    return text if oid in _NUMBERS else quote(text)


def _decode(value: bytes, oid: int) -> str:
    with suppress(ValueError, ArithmeticError, struct.error):  # such as an infinite date
        if oid in _DECODERS:
            return str(_DECODERS[oid](value))
        if value.startswith(_FLAT_ARRAY):
            return _decode_array(value)
        if "".join(value.decode().split()).isprintable():
            return value.decode()
    return f"\\x{value.hex()}"


def _decode_integer(value: bytes) -> int:
    return int.from_bytes(value, signed=True)


def _decode_timestamp(value: bytes) -> datetime:
    return _EPOCH + timedelta(microseconds=_decode_integer(value))


def _decode_interval(value: bytes) -> str:
    microseconds, days, months = struct.unpack("!qii", value)
    rest = timedelta(days, microseconds=microseconds)
    return f"{months} months {rest}" if months else str(rest)


def _decode_numeric(value: bytes) -> str:
    count, weight, sign, scale = struct.unpack_from("!HhHH", value)
    if special := {0xC000: "NaN", 0xD000: "Infinity", 0xF000: "-Infinity"}.get(sign):
        return special
    digits = "".join(f"{group:04}" for group in struct.unpack_from(f"!{count}H", value, 8))
    number = Decimal(f"{'-' if sign else ''}0.{digits}e{4 * (weight + 1)}")
    return f"{number:.{scale}f}"


def _decode_array(value: bytes) -> str:
    reader = Reader(value)
    dimensions, _, oid, count, _ = (reader.read_number(4) for _ in range(5))
    if dimensions > 1 or count > len(value):
        raise ValueError("not a flat array")
    items = (reader.read_value() for _ in range(count))
    return "{" + ",".join("NULL" if item is None else _decode(item, oid) for item in items) + "}"


_DECODERS: Final[Mapping[int, Callable[[bytes], object]]] = {
    **dict.fromkeys(_INTEGERS, _decode_integer),
    **dict.fromkeys(_ARRAYS, _decode_array),
    _BOOL: lambda value: "t" if any(value) else "f",
    17: lambda value: f"\\x{value.hex()}",  # bytea
    700: lambda value: f"{struct.unpack('!f', value)[0]:.7g}",  # real
    701: lambda value: struct.unpack("!d", value)[0],  # double precision
    1082: lambda value: _EPOCH.date() + timedelta(_decode_integer(value)),
    1083: lambda value: _decode_timestamp(value).time(),
    1114: _decode_timestamp,
    1184: lambda value: f"{_decode_timestamp(value)}+00",
    1186: _decode_interval,
    1700: _decode_numeric,
    2950: lambda value: UUID(bytes=value),
    3802: lambda value: value[1:].decode(),  # jsonb
}
