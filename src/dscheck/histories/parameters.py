"""The roles of a Python function's parameters in a history: key, value or option."""

from __future__ import annotations

import inspect
import json
from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Any, Final, NamedTuple

from dscheck.histories.formats.encoding import from_json
from dscheck.histories.log_file import snapshot_json
from dscheck.histories.not_found import READ_SYNONYMS, READS
from dscheck.histories.watched_calls import KEY, Option, WatchedCall

_READS: Final = READS | READ_SYNONYMS
_KEYED: Final = {"get", "set", "put", "delete", "read", "write", "load", "store", "fetch", "lookup"}
"""The functions whose first parameter may be a key under another name."""
_KEY_NAMES: Final = {"name", "names", "keys", "k", "path"}
_STANDARD: Final = _READS | _KEYED | {"enqueue", "push", "insert", "append", "add", "put_nowait", "cas"}
"""The functions whose optional parameters are options, unless they are named like a value."""
_COUNTING: Final = {"add", "inc", "incr", "increment", "dec", "decr", "decrement"}
_VALUE_NAMES: Final = {
    *("value", "val", "v", "item", "element", "data", "obj", "message", "payload", "x", "index", "priority"),
    *("amount", "delta", "n", "by", "step", "count", "old", "new", "expected", "offset"),
}
_OPTION_NAMES: Final = {
    "timeout",
    "block",
    "blocking",
    "wait",
    "ttl",
    "expire",
    "retry",
    "retries",
    "deadline",
}
"""The optional parameters that are options of any function."""
_CONDITIONS: Final = {"nx", "xx", "if_absent", "if_exists", "if_not_exists", "prev_exist", "prev_value"}
"""The options with which a write may do nothing."""


class SplitCall(NamedTuple):
    """The arguments of a call, by their roles."""

    argument: Any
    """The value. Several become a list."""
    key: Any
    default: Any
    """The result of a read that finds nothing."""
    details: WatchedCall
    """The options, and the order of all arguments."""


class Parameters:
    """The parameters of a function that is recorded under `name`."""

    def __init__(self, function: Callable[..., Any], name: str, ignored: Collection[str] = ()) -> None:
        try:
            parameters = list(inspect.signature(function).parameters.values())
        except ValueError:  # written in C, and without a signature
            parameters = []
        self._name, self._ignored = name, ignored
        self._defaults = {one.name: one.default for one in parameters}
        self._positional = [one.name for one in parameters if one.kind <= one.VAR_POSITIONAL]
        self._variadic = next((one.name for one in parameters if one.kind is one.VAR_POSITIONAL), "")
        self._required = {one.name for one in parameters if one.default is one.empty}
        names = [one.name for one in parameters if one.name not in ("self", "cls")]
        operands = [one for one in names if one in self._required or one not in _OPTION_NAMES | _CONDITIONS]
        takes_value = name in _STANDARD - _READS - {"delete"}
        first = next((name for name in self._positional if name in names), "")
        may_be_key = name in _KEYED and first in _KEY_NAMES & self._required and len(operands) > takes_value
        self._key = first if may_be_key and "key" not in names else "key"
        values = [one for one in operands if one != self._key]
        if takes_value and values and self._required.isdisjoint(values) and _VALUE_NAMES.isdisjoint(values):
            self._required.add(values[0])  # a write has a value, whatever its name
        self._skipped = int(self._positional[:1] in (["self"], ["cls"]))

    def split(self, args: Sequence[Any], keywords: Mapping[str, Any]) -> SplitCall:
        """Assign the arguments of a call to their roles."""
        names = [*self._positional, *[""] * len(args)]
        named = dict(zip(self._positional, args, strict=False)) | dict(keywords)
        order = sorted(keywords, key=lambda name: names.index(name) if name in names else len(names))
        pairs = [
            *list(zip(names, args, strict=False))[self._skipped :],
            *((name, keywords[name]) for name in order),
        ]
        values, arguments = list[Any](), list[int | str | Option]()
        for name, value in pairs:
            if self._is_value(name):
                arguments.append(len(values))
                values.append(value)
            elif name != self._key:
                arguments.append(Option(name, _to_storable(value)))
            elif name != KEY:
                arguments.append(KEY)
        options = (one.name for one in arguments if isinstance(one, Option))
        ignored = tuple(name for name in options if self._is_ignored(name, named.get(name)))
        is_plain = arguments == list(range(len(values)))
        return SplitCall(
            values[0] if len(values) == 1 else values or None,
            named.get(self._key),
            named.get("default") if self._name in _READS else None,
            WatchedCall(() if is_plain else tuple(arguments), ignored, extras=self._list_extras(pairs)),
        )

    def _list_extras(self, pairs: Sequence[tuple[str, Any]]) -> tuple[str, ...]:
        """Return the parameters other than options that a built-in data type would misread in a call."""
        passed = [name for name, _ in pairs if self._is_value(name)]
        if self._name in _COUNTING and not passed:  # it would count as 1
            omitted = (name for name in self._defaults if name in _VALUE_NAMES)
            return tuple(
                name for name in omitted if type(default := self._defaults[name]) is int and default != 1
            )
        if self._name not in _STANDARD - {"cas"} or (self._variadic and self._name in _KEYED):
            return ()
        extras = passed if self._name in _READS else passed[1:]
        # The values of `*items` after the first have no name.
        names = (name or self._variadic for name in extras if name not in self._required - {self._variadic})
        return tuple(dict.fromkeys(filter(None, names)))

    def _is_ignored(self, name: str, value: Any) -> bool:
        """Whether an option has no effect: the user says so, or it has its default value."""
        default = self._defaults.get(name)
        is_default = (
            isinstance(value, int | float | str) and type(value) is type(default) and value == default
        )
        return name in self._ignored or (name != "default" and (is_default or value is default))

    def _is_value(self, name: str) -> bool:
        return name != self._key and not self._is_option(name)

    def _is_option(self, name: str) -> bool:
        if not name or name in self._required:
            return name == "default" and self._name in _READS
        is_standard_option = self._name in _STANDARD and name not in _VALUE_NAMES
        return name in _OPTION_NAMES or name in self._ignored or is_standard_option


def _to_storable(value: Any) -> Any:
    """Return a copy of an option's value, or the name of its type if a history cannot store it."""
    if value is None or type(value) in (int, bool, str):
        return value
    try:
        return from_json(json.loads(snapshot_json(value)))
    except (TypeError, ValueError, RecursionError):
        return f"<{type(value).__name__}>"
