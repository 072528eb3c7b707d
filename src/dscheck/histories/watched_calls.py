"""Store and restore what `Recorder.watch` knows about a call beyond its key, argument and result.

For a method `put(name, value, ttl)`, the call `put("cart", 7, ttl=5)` is recorded with the key "cart" and the
argument 7, as the built-in data types expect. The rest is a `WatchedCall`, which the file has in the field
`x-watch`. Here it says that the method got the key, then value 0 of the operation's argument, and then the
option `ttl`. From it, the whole call can be restored for a user's own specification:

>>> call = WatchedCall.from_json({"arguments": ["key", 0, {"ttl": 5}]})
>>> call.restore_argument(key="cart", argument=7)
('cart', 7, 5)
"""

import json
from array import array
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Any, Final, NamedTuple

import numpy as np
import numpy.typing as npt

from dscheck.histories.encoding import from_json, to_json
from dscheck.histories.errors import HistoryError
from dscheck.histories.history import OK, History
from dscheck.histories.values import NIL

FIELD: Final = "x-watch"
"""The name of the field in an operation. It is read only if the header has it too."""
KEY: Final = "key"
"""Stands for the operation's key in `WatchedCall.arguments`.

It is used only if the method's parameter has another name, such as `name`. A parameter that is called `key`
is not listed there, because it remains the operation's key for a user's specification too.
"""
MEMBERSHIP: Final = "__contains__"
"""The function that is recorded for the operator `in`."""
INITIAL_ENTRY: Final = "(initial entry)"
"""The method of the `put` that is recorded for an entry which a mapping had before it was watched."""
_MARKER: Final = f'"{FIELD}"'.encode()


class Option(NamedTuple):
    name: str
    value: Any


@dataclass(frozen=True, slots=True, eq=False)
class WatchedCall:
    """The details of a call. Calls that differ only in their key and argument share an instance."""

    arguments: tuple[int | str | Option, ...] = ()
    """The arguments in the order of the parameters. Empty if they are just the operation's argument.

    Each is an `Option`, or KEY, or a number: an index into the operation's argument if that has several
    values, and otherwise 0.
    """
    ignored: tuple[str, ...] = ()
    """The options that have no effect: they have their default value, or the user said so."""
    method: str = ""
    """The method's name, if the operation has another one."""
    result: tuple[Any, ...] = ()
    """What the caller got, as a tuple of one item, if the operation's result may differ from it."""
    extras: tuple[str, ...] = ()
    """The parameters, other than options, that a built-in data type would misread: the index in `pop(0)`."""
    error: str = ""
    """The type of the exception that the call raised, if that may mean "not found".

    A file has it in the operation's field `error`, and not in `x-watch`.
    """

    @property
    def options(self) -> list[Option]:
        return [entry for entry in self.arguments if isinstance(entry, Option)]

    def restore_argument(self, key: Any, argument: Any) -> Any:
        """Return all arguments as one value: several become a tuple."""
        count = sum(isinstance(entry, int) for entry in self.arguments)
        values = argument if count > 1 else (argument,)
        # Without `arguments`, there is nothing to restore. If the argument has too few values, it is a
        # placeholder that was recorded for values which a history cannot store.
        if not self.arguments or not isinstance(values, tuple) or len(values) < count:
            return argument
        restored = []
        for entry in self.arguments:
            if isinstance(entry, Option):
                restored.append(entry.value)
            else:
                restored.append(values[entry] if isinstance(entry, int) else key)
        return restored[0] if len(restored) == 1 else tuple(restored)

    def to_json(self) -> dict[str, Any]:
        """Return the content of the field; empty if none is needed."""
        arguments = [
            {entry.name: to_json(entry.value)} if isinstance(entry, Option) else entry
            for entry in self.arguments
        ]
        data = {"arguments": arguments, "ignored": list(self.ignored), "method": self.method}
        data["extras"] = list(self.extras)
        result = {"result": to_json(self.result[0])} if self.result else {}
        return {name: part for name, part in data.items() if part} | result

    @classmethod
    def from_json(cls, data: Any) -> WatchedCall:
        """Invert `to_json`. Raises ValueError for other data."""
        if not isinstance(data, dict):
            raise ValueError(data)
        match {"arguments": [], "ignored": [], "method": "", **data}:
            case {"arguments": list(arguments), "ignored": list(ignored), "method": str(method), **rest}:
                indices = sorted(entry for entry in arguments if type(entry) is int)
                extras: Any = rest.pop("extras", [])
                has_names = isinstance(extras, list) and all(isinstance(name, str) for name in extras)
                # No unknown field may remain, and the indices must be 0, 1, ..., each once.
                if rest.keys() <= {"result"} and indices == list(range(len(indices))) and has_names:
                    result = tuple(map(from_json, rest.values()))
                    return cls(
                        tuple(map(_parse_argument, arguments)), tuple(ignored), method, result, tuple(extras)
                    )
        raise ValueError(data)


def _parse_argument(data: Any) -> int | str | Option:
    if type(data) is int:
        return data
    if data == KEY:
        return KEY
    [(name, value)] = dict(data).items()
    return Option(str(name), from_json(value))


class CallScanner:
    """Collects the field from the chunks of a file, by the line of each invocation. The engine skips it.

    An operation is either one line, which has the field `call`, or a line of the type "invoke" and a later
    line for its completion. The field of a completion is merged into that of the invocation by the same
    process.
    """

    def __init__(self) -> None:
        self.calls: list[WatchedCall] = []
        self._numbers: dict[str, int] = {}
        """The index in `calls` of each distinct field, by its repr."""
        self._lines, self._indices = array("q"), array("i")
        """For each invocation with the field, its line and its index in `calls`."""
        self._pending: dict[str, tuple[int, dict[str, Any]]] = {}
        """For each process, the index in `_lines` and the field of its latest invocation that had one."""
        self._line = 0
        self._rest = bytearray()

    def scan(self, chunks: Iterable[bytes]) -> Iterator[bytes]:
        """Yield the chunks unchanged, and scan them. Raises HistoryError if a field is malformed."""
        for chunk in chunks:
            yield chunk
            self._feed(chunk)
        self._feed(b"\n")

    def _feed(self, chunk: bytes) -> None:
        self._rest += chunk
        if b"\n" not in chunk:
            return
        block, _, self._rest = self._rest.rpartition(b"\n")
        for number, line in enumerate(block.split(b"\n") if _MARKER in block else (), self._line + 1):
            if _MARKER in line:
                self._scan_line(line, number)
        self._line += block.count(b"\n") + 1

    def _scan_line(self, line: bytearray, number: int) -> None:
        try:
            record = json.loads(line)
        except ValueError, RecursionError:
            return  # the engine reports it, unless it is an incomplete last line
        # The line with the field `dscheck` is the file's header.
        if not isinstance(record, dict) or FIELD not in record or "dscheck" in record:
            return
        process, data = repr(record.get("process")), record[FIELD]
        try:
            if "call" in record or record.get("type") == "invoke":
                self._pending[process] = len(self._lines), data
                self._indices.append(self._intern(data))
                self._lines.append(number)
            else:  # a completion, which adds the result
                position, invocation = self._pending.pop(process)
                self._indices[position] = self._intern(invocation | data)
        except ValueError, TypeError, KeyError, ArithmeticError, RecursionError:
            problem = f"the field {FIELD} is malformed: {json.dumps(data)}"
            raise HistoryError(problem, line=number, fix="record the history again") from None

    def _intern(self, data: Any) -> int:
        if (text := repr(data)) not in self._numbers:
            self.calls.append(WatchedCall.from_json(data))
            self._numbers[text] = len(self.calls) - 1
        return self._numbers[text]

    def select(self, lines: npt.NDArray[np.int64]) -> dict[int, WatchedCall]:
        """Return the calls that were invoked in these lines, by the position of the line in `lines`."""
        if not self._lines:
            return {}
        known = np.frombuffer(self._lines, np.int64)
        positions = np.searchsorted(known, lines).clip(max=len(known) - 1)
        rows = np.flatnonzero(known[positions] == lines).tolist()
        return {row: self.calls[self._indices[positions[row]]] for row in rows}


def iter_watched(history: History) -> Iterator[tuple[int, WatchedCall]]:
    if history.watched is not None:
        yield from ((row, call) for row, call in enumerate(history.watched.tolist()) if call)


def with_watched(history: History, calls: Mapping[int, WatchedCall]) -> History:
    """Add the details of these rows. An error that a row has already is kept."""
    if not calls:
        return history
    column = np.full(len(history), None, object) if history.watched is None else history.watched.copy()
    for row, call in calls.items():
        column[row] = replace(call, error=column[row].error) if column[row] else call
    return replace(history, watched=column)


def with_all_arguments(history: History) -> History:
    """Return the history as a user's specification takes it: with the options among the arguments.

    A key that came from a parameter called `key` remains the operation's key. Any other key moves back among
    the arguments, and the operation then has none (NIL).
    """
    keys, arguments, results = history.key.copy(), history.argument.copy(), history.result.copy()
    code, value = history.values.code, history.values.value
    for row, call in iter_watched(history):
        arguments[row] = code(call.restore_argument(value(int(keys[row])), value(int(arguments[row]))))
        if KEY in call.arguments:
            keys[row] = NIL
        if call.result and history.outcome[row] == OK:
            results[row] = code(call.result[0])
    return replace(history, key=keys, argument=arguments, result=results)
