"""JSON transactions with database timestamps, for TimeKiller (Chronos and Aion, ICDE 2025).

    [{"tid": 67, "sid": 19, "sts": {"p": 1691420095436341, "l": 61}, "cts": {"p": 1691420095659914, "l": 18},
      "ops": [{"t": "w", "k": 7, "v": 2}, {"t": "r", "k": 8, "v": 3}]}, ...]

This is one transaction of session 19: w(7, 2); r(8) = 3. `sts` and `cts` are its start and commit timestamps.

`t` is w or r for registers, and a or r for lists (a read returns the whole list). Full names work too.
Timestamps are ordered by their physical part `p`, then their logical part `l`. The optional `sno`
is the transaction's index in its session; by default the file's order is used.

Conventions:
* All transactions are committed.
* Registers are initially nil, or `initial` (an option in TimeKiller too). If the file reads 0 from a key that
  is never set to 0, and never reads nil, they are initially 0. Lists are initially empty.
* There is no real-time order: the timestamps are the database's claims, not observations.

A file may be a single line, so in place of a line number each transaction gets its position, from 1.
"""

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import IO, Any, Final, NamedTuple

from dscheck.histories.accounting import guess_initial_value, name_omission, with_account
from dscheck.histories.building import Builder, Micro
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.academic.writing import check_transactions, unsupported_error
from dscheck.histories.history import APPEND, OK, READ, WRITE, History
from dscheck.histories.sources.files import read_text

NAME: Final = "timekiller"
SUMMARY: Final = "JSON transactions with start and commit timestamps, for TimeKiller (Chronos, Aion)"

_USED_FIELDS: Final = {"tid", "sid", "sno", "sts", "cts", "ops"}
_KINDS: Final = {"w": "w", "write": "w", "r": "r", "read": "r", "a": "append", "append": "append"}
_FIX: Final = 'each transaction needs "sid", "sts" and "cts" of the form {"p": 1, "l": 0}, and "ops"'
_STAMP_BITS: Final = 62
"""An encoded timestamp has at most this many bits, so that it fits a signed 64-bit column."""
_MAX_DIGITS: Final = 4000
"""Longer integers are refused, just below Python's own limit of 4,300 digits."""


class _Transaction(NamedTuple):
    number: int
    fields: dict[str, Any]


class _Timestamp(NamedTuple):
    physical: int
    logical: int


def read(path: Path, *, initial: int | None = None) -> History:
    transactions = list(_parse_transactions(path))
    if not transactions:
        raise HistoryError("the file has no transactions", file=path, fix=_FIX)
    # The history has no real-time order, so only the order within each session matters. One sort by `sno`
    # gives that order for all sessions.
    if all("sno" in fields for _, fields in transactions):
        transactions.sort(key=lambda txn: _parse_integer_field(path, txn.number, txn.fields["sno"], "sno"))
    clocks = _encode_timestamps(path, transactions)
    is_list = any(
        _KINDS.get(str(op.get("t")).lower()) == "append" for _, fields in transactions for op in fields["ops"]
    )
    builder = Builder(path.name, NAME, ordered_in_time=False)
    builder.hints["datatype"] = "list-append" if is_list else "rw-register"
    micros: list[Micro] = []
    for number, fields in transactions:
        micro = [_parse_micro(path, number, op, is_list) for op in fields["ops"]]
        micros += micro
        handle = builder.invoke(_parse_session(path, number, fields["sid"]), "txn", line=number, micro=micro)
        builder.respond(handle, stamps=clocks[number])
    if not is_list:
        start = _infer_initial(micros) if initial is None else initial
        builder.hints.update({} if start is None else {"initial": start})
    history = builder.build()
    others = dict.fromkeys(name for _, fields in transactions for name in fields if name not in _USED_FIELDS)
    guesses = guess_initial_value(history) if initial is None else []
    return with_account(history, guesses=guesses, left_out=[name_omission("field", others)])


def _parse_transactions(path: Path) -> Iterator[_Transaction]:
    try:
        document = json.loads(read_text(path), parse_constant=_reject_constant, parse_int=_parse_int)
    except json.JSONDecodeError as error:
        raise HistoryError(f"invalid JSON: {error.msg}", file=path, line=error.lineno, fix=_FIX) from None
    except ValueError as error:
        raise HistoryError(f"invalid number: {error}", file=path, fix=_FIX) from None
    if not isinstance(document, list):
        raise HistoryError("the file is not an array of transactions", file=path, fix=_FIX)
    for number, fields in enumerate(document, 1):
        if not isinstance(fields, dict) or not {"sid", "sts", "cts", "ops"} <= fields.keys():
            raise _make_error(path, number, "a required field is missing")
        if not isinstance(fields["ops"], list) or not all(isinstance(op, dict) for op in fields["ops"]):
            raise _make_error(path, number, '"ops" is not an array of objects')
        yield _Transaction(number, fields)


def _reject_constant(name: str) -> None:
    raise ValueError(name)


def _parse_int(digits: str) -> int:
    if len(digits) > _MAX_DIGITS:
        raise ValueError(f"an integer of {len(digits):,} digits")
    return int(digits)


def _make_error(path: Path, number: int, problem: str) -> HistoryError:
    return HistoryError(f"transaction {number:,}: {problem}", file=path, fix=_FIX)


def _parse_integer_field(path: Path, transaction: int, value: Any, name: str) -> int:
    if isinstance(value, str) and re.fullmatch(r"-?\d{1,30}", value):
        return int(value)
    if type(value) is not int:
        raise _make_error(path, transaction, f"{name} is not an integer: {str(value)[:40]}")
    return value


def _parse_session(path: Path, transaction: int, value: Any) -> int | str:
    if type(value) not in (int, str):
        raise _make_error(path, transaction, f"sid is neither a number nor a string: {str(value)[:40]}")
    session: int | str = value
    return session


def _encode_timestamps(path: Path, transactions: list[_Transaction]) -> dict[int, tuple[int, int]]:
    """Encode each transaction's start and commit timestamps as integers, preserving their order.

    The physical and logical parts are packed together if they fit into 62 bits. Otherwise ranks are used.
    """
    intervals = {}
    for number, fields in transactions:
        start, commit = (_parse_timestamp(path, number, fields[name], name) for name in ("sts", "cts"))
        if start > commit:
            raise _make_error(path, number, "it commits before it starts")
        intervals[number] = start, commit
    stamps = {stamp for interval in intervals.values() for stamp in interval}
    logical_bits = max(stamp.logical for stamp in stamps).bit_length()
    physical_bits = max(-min(stamps).physical, max(stamps).physical + 1).bit_length()
    if all(stamp.logical >= 0 for stamp in stamps) and physical_bits + logical_bits <= _STAMP_BITS:
        code = {stamp: (stamp.physical << logical_bits) + stamp.logical for stamp in stamps}
    else:
        code = {stamp: rank for rank, stamp in enumerate(sorted(stamps))}
    return {number: (code[start], code[commit]) for number, (start, commit) in intervals.items()}


def _parse_timestamp(path: Path, transaction: int, clock: Any, name: str) -> _Timestamp:
    if not isinstance(clock, dict) or "p" not in clock:
        raise _make_error(path, transaction, f"{name} has no physical part")
    return _Timestamp(
        physical=_parse_integer_field(path, transaction, clock["p"], f"{name}.p"),
        logical=_parse_integer_field(path, transaction, clock.get("l", 0), f"{name}.l"),
    )


def _parse_micro(path: Path, transaction: int, op: dict[str, Any], is_list: bool) -> Micro:
    kind = _KINDS.get(str(op.get("t")).lower())
    if kind is None or (is_list and kind == "w"):
        raise _make_error(path, transaction, f"unknown operation type: {str(op.get('t'))[:40]}")
    key, value = op.get("k"), op.get("v")
    if type(key) not in (int, str):
        raise _make_error(path, transaction, f"a key is neither a number nor a string: {str(key)[:40]}")
    if kind == "r" and is_list:
        value = () if value is None else value
        fits = isinstance(value, list | tuple) and all(type(item) in (int, str) for item in value)
    else:
        fits = type(value) in (int, str) or (kind == "r" and value is None)
    if not fits:
        raise _make_error(path, transaction, f"invalid value for {kind!r}: {str(value)[:40]}")
    return kind, key, value


def _infer_initial(micros: list[Micro]) -> int | None:
    if any(kind == "r" and value is None for kind, _, value in micros):
        return None
    written = {key for kind, key, value in micros if kind == "w" and value == 0}
    reads_unwritten_zero = any(
        kind == "r" and value == 0 and key not in written for kind, key, value in micros
    )
    return 0 if reads_unwritten_zero else None


def write(history: History, file: IO[str]) -> None:
    """Write committed transactions that have timestamps."""
    check_transactions(history, NAME, (READ, WRITE, APPEND))
    if history.begin_stamp is None or history.commit_stamp is None:
        raise unsupported_error(NAME, "transactions without the database's timestamps")
    if (history.outcome != OK).any():
        raise unsupported_error(NAME, "transactions that are not known to be committed")
    if history.hints.get("initial") not in (None, 0):
        raise unsupported_error(NAME, "registers whose initial value is neither nil nor 0")
    rows = []
    for row in range(len(history)):
        operation = history.operation(row)
        ops = [
            {"t": "a" if kind == "append" else kind, "k": key, "v": value}
            for kind, key, value in operation.micro
        ]
        stamps = (int(history.begin_stamp[row]), int(history.commit_stamp[row]))
        sts, cts = ({"p": stamp, "l": 0} for stamp in stamps)
        rows.append(
            json.dumps(
                {"tid": row, "sid": operation.process, "sts": sts, "cts": cts, "ops": ops},
                default=_reject_value,
            )
        )
    file.write("[\n" + ",\n".join(rows) + "\n]\n")


def _reject_value(value: Any) -> None:
    raise unsupported_error(NAME, f"the value {str(value)[:40]}")
