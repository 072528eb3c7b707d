"""AWDIT's test format (Møldrup and Pavlogiannis, PLDI 2025): one `r key value` or `w key value` per line.

    w 1 5           session 0, first transaction:   w(1, 5); w(2, 6)
    w 2 6
    -----
    r 1 5           session 0, second transaction:  r(1) = 5
    =====
    r 2 6           session 1, first transaction:   r(2) = 6

A line of `-` ends a transaction, and a line of `=` ends a session. Only the order within each session is
known, and all transactions are committed. There is no implicit initial transaction: a history that starts at
0 contains a transaction that writes 0, and a read of an unwritten value is a thin-air read.

`History.line` is the line of a transaction's first event.
"""

from pathlib import Path
from typing import IO, Final

from dscheck.histories.formats.academic.reading import read_academic
from dscheck.histories.formats.academic.writing import group_by_session, iter_steps, unsupported_error
from dscheck.histories.history import OK, History

NAME: Final = "awdit"
SUMMARY: Final = "AWDIT's test text: `r key value`, with ----- and ===== between transactions and sessions"
CHECKED: Final = True


def read(path: Path) -> History:
    return read_academic(NAME, [path])


def write(history: History, file: IO[str]) -> None:
    """Write committed transactions on non-negative integers."""
    if history.hints.get("initial") is not None:
        raise unsupported_error(NAME, "an initial value")
    all_sessions = group_by_session(history, NAME, outcomes=(OK,))
    texts = []
    for session in all_sessions:
        session_steps = [list(iter_steps(transaction)) for transaction in session]
        if any(min(key, value) < 0 for steps in session_steps for _, key, value in steps):
            raise unsupported_error(NAME, "negative numbers")
        lines = ("".join(f"{kind} {key} {value}\n" for kind, key, value in steps) for steps in session_steps)
        texts.append("-----\n".join(lines))
    file.write("=====\n".join(texts))
