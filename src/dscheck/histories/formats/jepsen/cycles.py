"""The cycles that Elle prints, as in its file `G-single.txt`, or in a bug report.

    Let:
      T1 = {:type :ok, :process 4, :f :txn, :value [[:r 1 [7 8]] [:r 2 nil]], :index 56}
      T2 = {:type :ok, :process 5, :f :txn, :value [[:append 1 8] [:append 2 3]], :index 52}

    Then:
      - T1 < T2, because ...

Only the transactions are read. They are a few completions from the middle of one run, in the order of a
cycle. So they show neither real time nor who appended 7, and can be violated, but never pass.
"""

import re
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Final, NamedTuple

import numpy as np

from dscheck.common.account import Omission
from dscheck.histories.accounting import with_account
from dscheck.histories.errors import ErrorKind, HistoryError
from dscheck.histories.formats.detection import ELLE_TRANSACTION
from dscheck.histories.formats.engine_columns import Columns, as_history_errors, create_reader
from dscheck.histories.formats.jepsen.reading import build_jepsen_history
from dscheck.histories.history import EXCERPT, PARTIAL, History
from dscheck.histories.sources.files import read_all

NAME: Final = "jepsen-cycles"
SUMMARY: Final = "the cycles that Elle prints: `T1 = {:type :ok, ...}`"

_STRING: Final = rb'"(?:[^"\\]++|\\.)*+"'
_BRACE: Final = re.compile(_STRING + rb"|[{}]")
_ELLIPSIS: Final = re.compile(rb"\.\.\.|\xe2\x80\xa6")
_INDEX: Final = re.compile(rb":index\s++(\d{1,18})\b")
_FIX: Final = "give the transactions as Elle printed them"
_REST_OF_RUN: Final = Omission(
    "the rest of the run",
    1,
    "a cycle may rest on real time, or on an order of writes that only other transactions show",
    "check the whole history",
    may_hide_violation=True,
    name="rest-of-run",
)


class _Transaction(NamedTuple):
    position: int | None
    """Its `:index`."""
    line: int
    text: bytes
    """Its map, on one line."""


def read(path: Path) -> History:
    # Several cycles may share a transaction.
    distinct: dict[bytes, _Transaction] = {}
    for transaction in _iter_transactions(read_all(path)):
        distinct.setdefault(transaction.text, transaction)
    if not distinct:
        raise HistoryError("there is no line such as `T1 = {...}`", fix=_FIX)
    transactions = sorted(distinct.values(), key=lambda transaction: transaction.position or 0)
    columns = _parse(path, transactions)
    history = build_jepsen_history(columns, path, NAME)
    if history.micro is None or history.ordered_in_time or len(history) != len(transactions):
        raise _refuse_other_calls()
    if any(transaction.position is None for transaction in transactions):
        # The order within a process is unknown, so each transaction gets a process of its own.
        history = replace(history, process=np.arange(len(history), dtype=np.int64))
    history = replace(history, hints={**history.hints, PARTIAL: True, EXCERPT: True})
    return with_account(history, left_out=[_REST_OF_RUN])


def _refuse_other_calls() -> HistoryError:
    return HistoryError(
        "the cycle has calls other than completed transactions", fix="check the whole history"
    )


def _iter_transactions(text: bytes) -> Iterator[_Transaction]:
    line, counted = 1, 0
    for found in ELLE_TRANSACTION.finditer(text):
        start = found.end() - 1
        if start < counted:  # it is inside the previous map
            continue
        line += text.count(b"\n", counted, start)
        counted = _find_end(text, start, line)
        source = text[start:counted]
        fields = re.sub(_STRING, b'""', source)
        if _ELLIPSIS.search(fields):
            raise HistoryError("a part of the transaction is left out", line=line, fix=_FIX)
        index = _INDEX.search(fields)
        one_line = b" ".join(filter(None, map(bytes.strip, source.split(b"\n"))))
        yield _Transaction(int(index[1]) if index else None, line, one_line)
        line += source.count(b"\n")


def _find_end(text: bytes, start: int, line: int) -> int:
    """Return the offset after the map that begins at `start`."""
    depth = 0
    for token in _BRACE.finditer(text, start):
        depth += {b"{": 1, b"}": -1}.get(token[0], 0)
        if not depth:
            return token.end()
    raise HistoryError("the transaction has no closing brace", line=line, fix=_FIX)


def _parse(path: Path, transactions: list[_Transaction]) -> Columns:
    """Have the engine parse them in this order, and restore the lines that they have in the file."""
    lines = np.array([0, *(transaction.line for transaction in transactions)], np.int64)
    reader = create_reader("edn", jepsen=True, also_ignored=("time",))
    try:
        with as_history_errors(path):
            reader.feed(b"".join(transaction.text + b"\n" for transaction in transactions))
            columns = reader.finish()
    except HistoryError as error:
        if error.kind is ErrorKind.NO_INVOCATION:
            raise _refuse_other_calls() from None
        error.line = error.line and int(lines[min(error.line, len(transactions))])
        raise
    return {**columns, "line": lines[np.frombuffer(columns["line"], np.int64)].data}
