"""Register transactions as text: one `r(key,value,session,transaction)` or `w(...)` per line.

    w(1,5,0,10)         session 0:  w(1, 5); r(2) = 0
    r(1,5,1,11)         session 1:  r(1) = 5
    r(2,0,0,10)         (a further step of the first transaction, number 10)

This is the format of Plume (Liu et al., OOPSLA 2024), PolySI and IsoVista. All numbers are integers. A
transaction belongs to one session, and its events may be interleaved with those of others.

Conventions:
* Keys are initially 0, as the checkers PolySI and AWDIT assume. But IsoVista's files have an explicit
  transaction that writes those zeros. So if a file writes every 0 that it reads, no initial value is assumed.
* Transaction -1 marks an aborted write (outcome fail). Adjacent ones in a session form one transaction.
  Reads of transaction -1 are omitted.
* Only the session order is known.

`History.line` is the line of a transaction's first event.
"""

from pathlib import Path
from typing import IO, Final

from dscheck.histories.formats.academic.reading import read_transactions_from_zero
from dscheck.histories.formats.academic.writing import group_by_session, iter_steps, unsupported_error
from dscheck.histories.history import FAIL, OK, WRITE, History

NAME: Final = "plume"
SUMMARY: Final = "text r(key,value,session,transaction), as used by Plume, PolySI, IsoVista and AWDIT"
CHECKED: Final = True


def read(path: Path) -> History:
    return read_transactions_from_zero(NAME, [path])


def write(history: History, file: IO[str]) -> None:
    all_sessions = group_by_session(history, NAME, outcomes=(OK, FAIL))
    # The format cannot state an initial value. So that value must be 0, or the file must not imply one.
    if history.hints.get("initial") != 0 and not _writes_all_zeros(history):
        raise unsupported_error(NAME, "registers whose initial value is not 0")
    for session_id, session in enumerate(all_sessions):
        for transaction in session:
            transaction_id = transaction.row if transaction.outcome == OK else -1
            for kind, key, value in iter_steps(transaction):
                file.write(f"{kind}({key},{value},{session_id},{transaction_id})\n")


def _writes_all_zeros(history: History) -> bool:
    """Return whether every 0 that is read is also written, so that `read` will assume no initial value."""
    written_keys, read_keys = set[int](), set[int]()
    for session in group_by_session(history, NAME, outcomes=(OK, FAIL)):
        for transaction in session:
            for kind, key, value in transaction.micro:
                if value == 0 and transaction.outcome == OK:
                    (written_keys if kind == WRITE else read_keys).add(key)
    return bool(written_keys) and read_keys <= written_keys
