"""A model's values in the Informal Trace Format (ITF), the JSON format of Apalache's and Quint's traces.

    >>> encode_value((1, ["a"], {True}))
    {'#tup': [{'#bigint': '1'}, ['a'], {'#set': [True]}]}

A node or a member of an enum becomes its name. A message or another record becomes a *variant*, such as
`{"tag": "Vote", "value": {...}}`, with the name of its class and its fields. What the format cannot express
becomes `#unserializable`:

    >>> encode_value(0.5)
    {'#unserializable': '0.5'}
"""

from collections import deque
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, fields, is_dataclass
from enum import Enum, Flag
from functools import lru_cache
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from dscheck.checker.notation.codec import unpack
from dscheck.checker.notation.items import Items
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.processes.registry import exclude_processes
from dscheck.checker.notation.values import MAX_DEPTH, format_value, in_order
from dscheck.common.annotations import read_signature
from dscheck.common.new_builtins import DICT_TYPES

if TYPE_CHECKING:
    from dscheck.checker.notation.run import Collection, Place

_MAX_BITS: Final = 14_000
"""Python refuses to write a longer integer in decimal."""
_FAULT_PARAMETERS: Final = {"crash": "node", "restart": "node", "lose": "message", "duplicate": "message"}


class Entry(NamedTuple):
    """A variable, or one entry of a table. Key and value are in ITF."""

    node: str | None
    """None for a variable of the model itself."""
    name: str
    key: Any
    """None unless it is an entry of a table."""
    value: Any


@dataclass(frozen=True, slots=True)
class EncodedValues:
    """The values of a step or an initial state in ITF. dscheck's own `Trace` has the same ones as text."""

    variables: Mapping[str, Entry] = field(default_factory=dict)
    """By their names in the trace."""
    messages: Mapping[str, Any] = field(default_factory=dict)
    """By their text in the trace."""
    arguments: Mapping[str, Any] = field(default_factory=dict)
    """By the name of the parameter."""
    chosen: Sequence[Any] = ()
    """The result of each `choose` call."""


def encode_variables(variables: Iterable[tuple[Place | Collection, Any]]) -> dict[str, Entry]:
    return {str(cell): make_entry(cell, encode_value(value)) for cell, value in exclude_processes(variables)}


def make_entry(cell: Place | Collection, encoded: Any) -> Entry:
    node = cell.owner.name if isinstance(cell.owner, Node) else None
    return Entry(node, cell.name, None if cell.key is None else encode_value(cell.key), encoded)


def encode_value(value: Any) -> Any:
    try:
        return _encode(value, 0)
    except RecursionError:  # unlike a variable, an option of `choose` may have any depth, or contain itself
        return {"#unserializable": format_value(value)}


def _encode(value: Any, depth: int) -> Any:
    value = unpack(value)
    if (name := get_name(value)) is not None:
        return name
    if isinstance(value, bool | str):
        return value
    if isinstance(value, int) and value.bit_length() <= _MAX_BITS:
        return {"#bigint": str(int(value))}
    if value is None:
        # A Python program that reads ITF may make a class for each tag, and no class can be named None.
        return {"tag": "Null", "value": {}}
    if depth > MAX_DEPTH:
        raise RecursionError  # before `json.dumps` does
    if (parts := list_fields(value)) is not None:
        record = {name: _encode(part, depth + 1) for name, part in parts.items()}
        return {"tag": type(value).__name__, "value": record}
    if isinstance(value, DICT_TYPES):
        return {"#map": [[_encode(part, depth + 1) for part in pair] for pair in value.items()]}
    if isinstance(value, Items | list | deque):
        return [_encode(item, depth + 1) for item in value]
    if isinstance(value, tuple | frozenset | set):
        items = [_encode(item, depth + 1) for item in in_order(value)]
        return {"#tup" if isinstance(value, tuple) else "#set": items}
    return {"#unserializable": format_value(value)}


def encode_fields(values: Mapping[str, Any]) -> dict[str, Any]:
    return {name: encode_value(value) for name, value in values.items()}


def get_name(value: Any) -> str | None:
    is_named = isinstance(value, Node | Enum) and not isinstance(value, Flag)
    return str(value.name) if is_named else None


def list_fields(value: Any) -> dict[str, Any] | None:
    if isinstance(value, tuple) and hasattr(value, "_fields"):
        return dict(zip(value._fields, value, strict=True))
    if is_dataclass(value) and not isinstance(value, type | Items):
        return {member.name: getattr(value, member.name) for member in fields(value)}
    return None


def name_arguments(kind: str, name: str, method: Callable[..., Any], args: Sequence[Any]) -> dict[str, Any]:
    """A batch handler has more parameters than `args`, since its messages are among the step's choices."""
    names = [_FAULT_PARAMETERS.get(name, "")] if kind == "fault" else _list_parameters(method)
    return dict(zip(names, args, strict=False))


@lru_cache(maxsize=256)
def _list_parameters(method: Callable[..., Any]) -> Sequence[str]:
    return list(read_signature(method).parameters)[1:]
