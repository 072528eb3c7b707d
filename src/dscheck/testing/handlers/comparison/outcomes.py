"""What a run gave, as values that later runs cannot change.

Objects are read through their stored attributes, since a property or an iteration may send a query.

>>> format_value(freeze({"body": b'{"paid": true}', "rows": iter([1])}))
"{'body': {'paid': True}, 'rows': <list_iterator>}"
"""

import pickletools
import re
import sys
from base64 import urlsafe_b64decode
from collections import deque
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, fields, is_dataclass
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from enum import Enum
from fractions import Fraction
from inspect import getattr_static
from ipaddress import IPv4Address, IPv4Network, IPv6Address, IPv6Network
from pathlib import PurePath
from types import FunctionType, MappingProxyType, SimpleNamespace
from typing import Any, Final
from uuid import UUID

from dscheck.common.new_builtins import DICT_TYPES
from dscheck.testing.handlers.comparison.effects import Call
from dscheck.testing.handlers.comparison.values import (
    ENTRY,
    Node,
    Symbol,
    Value,
    abridge,
    build_bag,
    build_record,
    format_tree,
)
from dscheck.testing.handlers.databases.base import Table, parse_json
from dscheck.testing.scheduling.introspection import get_attributes, is_under_test

__all__ = ["Outcome", "Value", "format_value", "freeze", "freeze_arguments", "is_users_class"]

_MAX_DEPTH: Final = 40
_TEXT_TYPES: Final = (UUID, PurePath, IPv4Address, IPv6Address, IPv4Network, IPv6Network)
_ROW_CLASSES: Final = frozenset({"sqlite3.Row", "asyncpg.Record", "sqlalchemy.RowMapping"})
_BODY_ATTRIBUTES: Final = ("data", "body", "_body", "_content", "_container", "response")
"""Where the responses of web frameworks and of HTTP clients keep their body."""
_JSON_WEB_TOKEN: Final = re.compile(r"eyJ[\w-]+\.(?P<claims>eyJ[\w-]+)\.[\w-]*")
_PICKLE_HEADERS: Final = (b"\x80\x02", b"\x80\x03", b"\x80\x04", b"\x80\x05")
_PICKLE_FRAMING: Final = frozenset({"PROTO", "FRAME", "MEMOIZE", "BINPUT", "LONG_BINPUT", "STOP"})


@dataclass
class Outcome:
    results: dict[str, Value]
    """By the label of the handler, such as "redeem 1". A handler that is absent is not compared."""
    tables: list[Table]
    initial: list[Table]
    """The data when the handlers began. Only serial runs need it."""
    start: float
    """`time.time()` when the body of the test began."""
    end: float
    """`time.time()` when the handlers had ended."""
    calls: list[Call] = field(default_factory=list)
    """The handlers' calls of mocks, and their mails."""
    serial_match: int | None = None
    """After the comparison, the number of the first serial outcome that it matches, if any."""


class _Visit:
    """The state of one call of `freeze`."""

    def __init__(self) -> None:
        self.depth = 0
        self.open_ids: set[int] = set()
        """The containers that are being read, or that lead to a cycle. Reading those again has no bound."""
        self.cycles = 0
        self.objects: list[object] = []
        """Keeps temporary containers alive, so that their ids are not reused."""


def freeze(value: object) -> Value:
    """Return an immutable copy. It sends no query, and consumes no iterator."""
    return _freeze(value, _Visit())


def freeze_arguments(args: Sequence[object], keywords: Mapping[str, object]) -> Node:
    return Node("", tuple(map(freeze, [*args, *keywords.values()])), (*("" for _ in args), *keywords))


def format_value(value: Value) -> str:
    return abridge(format_tree(value), 80)


def _freeze(value: Any, visit: _Visit) -> Value:
    cls = type(value)  # `isinstance` would evaluate a lazy proxy
    if value is None or cls is bool:
        return None if value is None else Symbol(str(value))
    if issubclass(cls, Enum):
        return Symbol(f"{cls.__name__}.{value._name_ or value._value_}")
    if issubclass(cls, float | Decimal) and "nan" in str(value).lower():
        return Symbol("nan")
    if issubclass(cls, (int, float, Decimal, Fraction, complex, date, time, timedelta, range)):
        leaf: Value = value
        return leaf
    if issubclass(cls, (str, *_TEXT_TYPES)):
        return _freeze_text(str(value), visit)
    if issubclass(cls, bytes | bytearray | memoryview):
        return _freeze_bytes(bytes(value), visit)
    return _descend(value, visit)


def _descend(value: object, visit: _Visit) -> Value:
    if id(value) in visit.open_ids:
        visit.cycles += 1
        return Symbol("...")
    if visit.depth == _MAX_DEPTH:
        return _build_opaque(type(value))
    cycles = visit.cycles
    visit.objects.append(value)
    visit.open_ids.add(id(value))
    visit.depth += 1
    frozen: Value = _build_opaque(type(value))
    with suppress(Exception):  # a subclass, or another version of a library, may be unreadable
        frozen = _freeze_container(value, visit)
    visit.depth -= 1
    if visit.cycles == cycles:
        visit.open_ids.remove(id(value))
    return frozen


def _freeze_text(text: str, visit: _Visit) -> Value:
    if text.startswith(("{", "[")):
        with suppress(ValueError, ArithmeticError, RecursionError):
            return _freeze(parse_json(text), visit)
    if token := _JSON_WEB_TOKEN.fullmatch(text):  # its claims have times, on which its signature depends
        with suppress(ValueError):
            return Node("jwt", (_freeze(urlsafe_b64decode(token["claims"] + "=="), visit),))
    return text


def _freeze_bytes(data: bytes, visit: _Visit) -> Value:
    with suppress(ValueError):
        if data.startswith(_PICKLE_HEADERS) and data.endswith(b"."):
            return _freeze_pickle(data, visit)
        return _freeze_text(data.decode(), visit)
    return data


def _freeze_pickle(data: bytes, visit: _Visit) -> Value:
    """Return the instructions of a pickle. Loading it would run code."""
    items: list[Value] = []
    for opcode, argument, _ in pickletools.genops(data):
        if opcode.name in _PICKLE_FRAMING:
            continue
        item = Symbol(opcode.name) if argument is None else _freeze(argument, visit)
        if isinstance(argument, bytes) and "datetime" in items:
            with suppress(TypeError, ValueError):
                item = datetime(argument).isoformat()  # type: ignore[arg-type, call-arg]  # its pickled state
        items.append(item)
    return Node("pickle", tuple(items))


def _freeze_container(value: Any, visit: _Visit) -> Value:
    cls = type(value)
    if issubclass(cls, (*DICT_TYPES, MappingProxyType)):
        entries = value.items()
        return build_bag(Node(ENTRY, (_freeze(key, visit), _freeze(item, visit))) for key, item in entries)
    if issubclass(cls, set | frozenset):
        return build_bag(_freeze(member, visit) for member in value)
    if issubclass(cls, tuple):
        return Node("", tuple(_freeze(item, visit) for item in value), getattr(cls, "_fields", ()))
    if issubclass(cls, list | deque):
        return Node("list", tuple(_freeze(item, visit) for item in value))
    if issubclass(cls, type | FunctionType):
        return Symbol(value.__qualname__)
    if cls.__module__ == "numpy":
        return _freeze(value.tolist(), visit)
    return _freeze_object(value, visit)


def _freeze_object(value: Any, visit: _Visit) -> Value:
    cls = type(value)
    bases = {f"{str(base.__module__).partition('.')[0]}.{base.__name__}" for base in cls.__mro__}
    attributes = get_attributes(value)
    data = _select_public(cls, attributes)
    is_model = "django.Model" in bases or "_sa_instance_state" in attributes
    if issubclass(cls, BaseException):
        data = {name: item for name, item in data.items() if name in ("status_code", "detail")}
        if not data and value.args and type(value.args[0]) is str:
            data["message"] = value.args[0]
    elif bases & _ROW_CLASSES:
        data = dict(value)
    elif "sqlalchemy.Row" in bases:
        return Node("Row", tuple(_freeze(item, visit) for item in value), value._fields)
    elif "django.QuerySet" in bases and attributes["_result_cache"] is not None:
        return _freeze(attributes["_result_cache"], visit)
    elif "_sa_instance_state" in attributes:
        data = _read_mapped_columns(attributes)
    elif "peewee.Model" in bases:
        data, is_model = attributes["__data__"], True
    elif is_dataclass(cls):
        data = {one.name: attributes.get(one.name) for one in fields(cls) if one.compare}
    elif response := _read_response(cls, bases, attributes):
        data = response
    elif not (data and (is_model or "pydantic.BaseModel" in bases or _holds_data(cls))):
        return _build_opaque(cls)
    items = {name: _freeze(item, visit) for name, item in data.items()}
    return build_record(cls.__name__, items, is_partial=is_model)


def _select_public(cls: type, attributes: Mapping[str, object]) -> dict[str, object]:
    """Return the public attributes. `_size` is one if the class has a property `size`."""
    return {
        name.removeprefix("_"): attributes[name]
        for name in sorted(attributes, key=lambda name: name.removeprefix("_"))
        if not name.startswith("_") or isinstance(getattr_static(cls, name[1:], None), property)
    }


def _read_mapped_columns(attributes: Mapping[str, Any]) -> dict[str, object]:
    """Return the loaded columns of an instance of SQLAlchemy. After a commit, only its key is known."""
    state = attributes["_sa_instance_state"]
    mapper = state.mapper
    key_names = [mapper.get_property_by_column(column).key for column in mapper.primary_key]
    known = {**dict(zip(key_names, state.identity or (), strict=False)), **attributes}
    return {column.key: known[column.key] for column in mapper.column_attrs if column.key in known}


def _read_response(cls: type, bases: set[str], attributes: Mapping[str, Any]) -> dict[str, object]:
    """Return the status and the body of an HTTP response, or nothing for any other object."""
    packages = {base.partition(".")[0] for base in bases if "Response" in base}
    if packages.isdisjoint({"django", "werkzeug", "starlette", "aiohttp", "httpx", "requests"}):
        return {}
    statuses = [attributes.get(name) for name in ("status_code", "_status_code", "status", "_status")]
    statuses.append(getattr(cls, "status_code", None))
    status = next((int(status) for status in statuses if isinstance(status, int)), None)
    body = next((attributes[name] for name in _BODY_ATTRIBUTES if name in attributes), iter(()))
    if type(body) is list and body and all(type(chunk) is bytes for chunk in body):
        body = b"".join(body)
    response = {"status": status, "body": body}
    if location := attributes.get("headers", attributes.get("_headers", {})).get("location"):
        response["location"] = location
    return response


def _holds_data(cls: type) -> bool:
    """Return whether public attributes are data. In a library's objects they are often connections."""
    return cls is SimpleNamespace or hasattr(cls, "__attrs_attrs__") or is_users_class(cls)


def is_users_class(cls: type) -> bool:
    """Return whether a class is neither Python's, nor a test tool's, nor that of an installed package."""
    file = getattr(sys.modules.get(cls.__module__), "__file__", None) or ""
    return is_under_test(cls) and "site-packages" not in file and "dist-packages" not in file


def _build_opaque(cls: type) -> Symbol:
    return Symbol(f"<{cls.__name__}>", is_opaque=True)
