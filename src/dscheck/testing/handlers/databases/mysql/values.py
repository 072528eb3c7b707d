"""Decodes parameters and rows into SQL literals, for reports."""

import struct
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from dscheck.testing.handlers.databases.mysql.packets import Reader

_INTEGER_SIZES: Final = {1: 1, 2: 2, 3: 4, 8: 8, 9: 4, 13: 2}
_FLOAT_FORMATS: Final = {4: struct.Struct("<f"), 5: struct.Struct("<d")}
_NUMBERS: Final = frozenset({0, 246, *_INTEGER_SIZES, *_FLOAT_FORMATS})
_NULL, _TIMESTAMP, _DATE, _TIME, _DATETIME = 6, 7, 10, 11, 12
_NULL_IN_TEXT: Final = 0xFB
_UNSIGNED_COLUMN: Final = 32


class Type(NamedTuple):
    code: int
    is_unsigned: bool


@dataclass
class Prepared:
    text: str
    parameter_count: int
    types: list[Type] = field(default_factory=list)
    """Of the parameters. A client may send them only with the first execution."""
    long_data: dict[int, bytes] = field(default_factory=dict)
    """The parameters that were sent ahead of the next execution."""

    def read_parameters(self, payload: bytes) -> list[str]:
        reader = Reader(payload[10:])  # after the command, the statement's id, flags and a constant
        nulls = reader.read_int((self.parameter_count + 7) // 8)
        if reader.read_int(1):
            self.types = [
                Type(reader.read_int(1), reader.read_int(1) > 0) for _ in range(self.parameter_count)
            ]
        values = []
        for index, kind in enumerate(self.types):
            if index in self.long_data:
                values.append(_format(self.long_data.pop(index), kind))
            else:
                values.append("NULL" if nulls >> index & 1 else _read_binary(reader, kind))
        return values


def read_column_type(payload: bytes) -> Type:
    code, flags = struct.unpack("<BH3x", payload[-6:])
    return Type(code, bool(flags & _UNSIGNED_COLUMN))


def read_text_row(payload: bytes, types: list[Type]) -> list[str]:
    reader, values = Reader(payload), []
    for kind in types:
        if payload[reader.tell()] == _NULL_IN_TEXT:
            reader.read(1)
            values.append("NULL")
        else:
            values.append(_format(reader.read_string(), kind))
    return values


def read_binary_row(payload: bytes, types: list[Type]) -> list[str]:
    reader = Reader(payload[1:])
    nulls = reader.read_int((len(types) + 9) // 8) >> 2  # the first two bits are unused
    return ["NULL" if nulls >> index & 1 else _read_binary(reader, kind) for index, kind in enumerate(types)]


def _read_binary(reader: Reader, kind: Type) -> str:
    if kind.code == _NULL:
        return "NULL"
    if size := _INTEGER_SIZES.get(kind.code):
        return str(reader.read_int(size, signed=not kind.is_unsigned))
    if layout := _FLOAT_FORMATS.get(kind.code):
        return str(layout.unpack(reader.read(layout.size))[0])
    data = reader.read_string()
    if kind.code in (_TIMESTAMP, _DATE, _DATETIME):
        year, month, day, *time = struct.unpack_from("<H5BI", data.ljust(11, b"\0"))
        date = f"{year:04}-{month:02}-{day:02}"
        return f"'{date}'" if kind.code == _DATE else f"'{date} {_format_time(*time)}'"
    if kind.code == _TIME:
        is_negative, days, hours, *rest = struct.unpack("<BI3BI", data.ljust(12, b"\0"))
        return f"'{'-' if is_negative else ''}{_format_time(24 * days + hours, *rest)}'"
    return _format(data, kind)


def _format_time(hours: int, minutes: int, seconds: int, microseconds: int) -> str:
    return f"{hours:02}:{minutes:02}:{seconds:02}.{microseconds:06}".removesuffix(".000000")


def _format(data: bytes, kind: Type) -> str:
    try:
        text = data.decode()
    except UnicodeDecodeError:
        return f"x'{data.hex()}'"
    return text if kind.code in _NUMBERS else "'{}'".format(text.replace("\\", "\\\\").replace("'", "''"))
