"""Group transactions by session, for the writers of formats that record only the order within a session.

The formats of dbcop, Plume and AWDIT have only reads and writes of integers. So `group_by_session` also
decodes the keys and values, and refuses a history with anything else.
"""

from collections.abc import Iterator
from typing import NamedTuple

import numpy as np
import numpy.typing as npt

from dscheck.histories.errors import HistoryError
from dscheck.histories.history import MICRO_KINDS, OK, OUTCOMES, READ, WRITE, History, MicroOperations
from dscheck.histories.values import COMPOUND, NIL


class RegisterTransaction(NamedTuple):
    row: int
    outcome: int
    micro: list[tuple[int, int, int]]
    """(kind, key, value), where the kind is READ or WRITE. The value is NIL for a read without a result."""


def group_by_session(
    history: History, format: str, *, outcomes: tuple[int, ...]
) -> list[list[RegisterTransaction]]:
    """Return the transactions of each session in order. Sessions are ordered by their first transaction.

    Raises HistoryError unless the history has only read/write transactions on integers, with these outcomes.
    """
    micro = check_transactions(history, format, (READ, WRITE))
    if (invalid := np.flatnonzero(~np.isin(history.outcome, outcomes))).size:
        word = OUTCOMES[history.outcome[invalid[0]]]
        raise unsupported_error(
            format, f"a transaction whose outcome is {word}", int(history.line[invalid[0]])
        )
    by_process: dict[int, list[RegisterTransaction]] = {}
    columns = (
        micro.kind.tolist(),
        _decode_integers(history, micro, format, "key"),
        _decode_integers(history, micro, format, "value"),
    )
    for row in np.argsort(history.invoked, kind="stable").tolist():
        span = slice(micro.offsets[row], micro.offsets[row + 1])
        steps = list(zip(*(column[span] for column in columns), strict=True))
        transaction = RegisterTransaction(row, int(history.outcome[row]), steps)
        by_process.setdefault(int(history.process[row]), []).append(transaction)
    return list(by_process.values())


def check_transactions(history: History, format: str, kinds: tuple[int, ...]) -> MicroOperations:
    """Return the micro-operations. Raises HistoryError for other operations, or other `kinds`."""
    micro = history.micro
    if micro is None or any(name != "txn" for name in history.functions):
        raise unsupported_error(format, "anything but transactions")
    if (invalid := np.flatnonzero(~np.isin(micro.kind, kinds))).size:
        raise unsupported_error(format, f"the micro-operation {MICRO_KINDS[micro.kind[invalid[0]]]!r}")
    return micro


def _decode_integers(history: History, micro: MicroOperations, format: str, part: str) -> list[int]:
    """Decode the keys or values, which must be integers. The result of a read is NIL if it is unknown."""
    column = micro.key if part == "key" else micro.value
    numbers: list[int] = column.tolist()
    encoded = np.flatnonzero((column >= COMPOUND) | (column == NIL))
    if part == "value":
        # A transaction that did not commit may have no results for its reads. There, nil is not a value that
        # was read, so it is no reason to refuse the history.
        encoded = encoded[~_is_unknown_read(history, micro, encoded)]
    for step in encoded:
        value = history.values.value(numbers[step])
        if type(value) is not int:
            raise unsupported_error(format, f"the {part} {str(value)[:40]!r}, which is not an integer")
        numbers[step] = value
    return numbers


def _is_unknown_read(
    history: History, micro: MicroOperations, steps: npt.NDArray[np.int64]
) -> npt.NDArray[np.bool_]:
    """Mark the reads without a result, in transactions that are not known to have committed."""
    rows = np.searchsorted(micro.offsets, steps, side="right") - 1
    unknown: npt.NDArray[np.bool_] = (
        (micro.kind[steps] == READ) & (micro.value[steps] == NIL) & (history.outcome[rows] != OK)
    )
    return unknown


def iter_steps(transaction: RegisterTransaction) -> Iterator[tuple[str, int, int]]:
    """Yield "r" or "w", the key and the value of each micro-operation, except reads without a result."""
    for kind, key, value in transaction.micro:
        if value != NIL:
            yield "w" if kind == WRITE else "r", key, value


def unsupported_error(format: str, feature: str, line: int | None = None) -> HistoryError:
    return HistoryError(f"{format} cannot represent {feature}", line=line, fix="choose another format")
