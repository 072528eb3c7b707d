"""dbcop's bincode format for register transactions (Biswas and Enea, OOPSLA 2019).

The file is binary. After a header it has a list of sessions, each a list of transactions. A transaction is a
list of events (is_write, key, value, success), and a success flag of its own. Decoded:

    [(true, 1, 5, true), (false, 2, 0, true)], true       committed:  w(1, 5); r(2) = 0
    [(true, 1, 6, true)], false                           aborted:    w(1, 6)

Conventions, shared with PolySI, VeriStrong and AWDIT, which use the same format:
* Keys are initially 0 (an implicit initial transaction), unless the file has transactions that write 0.
* An unsuccessful transaction is aborted, with the outcome fail. Its writes are kept, so that a read of an
  aborted write can be distinguished from a read of a value that nothing wrote.
* An unsuccessful event in a successful transaction had no effect. A read is omitted. A write becomes a
  separate aborted transaction in the same session (as in AWDIT; PolySI and VeriStrong drop it).
* Only the session order is known. The start and end times in the header are ignored.

`History.line` is the number of the transaction in the file, from 1.
"""

import struct
from pathlib import Path
from typing import IO, Final

from dscheck.histories.formats.academic.reading import read_transactions_from_zero
from dscheck.histories.formats.academic.writing import group_by_session, iter_steps, unsupported_error
from dscheck.histories.history import FAIL, OK, History

NAME: Final = "dbcop"
SUMMARY: Final = "transactions on registers in bincode, as used by dbcop, PolySI, VeriStrong and AWDIT"
CHECKED: Final = True

BINARY: Final = True
_EVENT: Final = struct.Struct("<?QQ?")
"""(is_write, key, value, success). All integers have 8 bytes, and a length precedes each list or string."""


def read(path: Path) -> History:
    return read_transactions_from_zero(NAME, [path], binary=True)


def write(history: History, file: IO[bytes]) -> None:
    """Write transactions on non-negative integers."""
    all_sessions = group_by_session(history, NAME, outcomes=(OK, FAIL))
    # The format cannot state an initial value, and its readers assume 0.
    if history.hints.get("initial") != 0:
        raise unsupported_error(NAME, "registers whose initial value is not 0")
    steps = [step for session in all_sessions for transaction in session for step in iter_steps(transaction)]
    if any(not (0 <= number < 1 << 64) for _, *numbers in steps for number in numbers):
        raise unsupported_error(NAME, "negative numbers or numbers of more than 64 bits")
    keys = len({key for _, key, _ in steps})
    # The five integers: an id, and the numbers of sessions, keys, transactions and events.
    file.write(struct.pack("<5Q", 0, len(all_sessions), keys, len(history), len(steps)))
    for text in (b"written by dscheck", b"1970-01-01T00:00:00+00:00", b"1970-01-01T00:00:00+00:00"):
        file.write(struct.pack("<Q", len(text)) + text)
    file.write(struct.pack("<Q", len(all_sessions)))
    for session in all_sessions:
        file.write(struct.pack("<Q", len(session)))
        for transaction in session:
            events = list(iter_steps(transaction))
            file.write(struct.pack("<Q", len(events)))
            for kind, key, value in events:
                file.write(_EVENT.pack(kind == "w", key, value, True))
            file.write(struct.pack("<?", transaction.outcome == OK))
