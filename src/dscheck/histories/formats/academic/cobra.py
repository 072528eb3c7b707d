"""Cobra's binary logs of register transactions (Tan et al., OSDI 2020): a folder with one T*.log per session.

A record is a letter and some 64-bit numbers:

    S 1    W 70 5 999      C 1        transaction 1 makes write 70, to key 5:    w(5, 70)
    S 2    R 1 70 5 999    C 2        transaction 2 reads that write:            r(5) = 70

S starts a transaction, and C commits it. 999 is a hash of the value. Cobra's clients give each write a unique
id, here 70, which is used as the value instead. The logs of VeriStrong, another checker, have the same id for
all writes, so there the hash is used, and writes need not be unique.

Conventions:
* Reads from the initial transaction (0xbebeebee) and of an absent key (0xdeadbeef) both return nil, the
  initial value of every key. PolySI, VeriStrong and AWDIT do the same.
* Reads of the keys that only Cobra's garbage collection writes are omitted.
* A transaction with an abort record (A) has the outcome fail. One without an end record is indeterminate.
* Only the order within each session is known.

If files are missing, some reads have no writer. The history is then marked as partial, so that such a read is
no violation. If its values are hashes, even a read with a matching write is in doubt. Suppose that T1.log
writes the hash 55, and T2.log reads it. The real writer may be in the missing T3.log, and a dependency on
T1.log could then close a false cycle. So every read of another transaction's write gets a value that no write
has, here the string `hash 55`. `hints["notes"]` counts the reads without a writer, and these changed reads.

`History.line` is the byte offset at which a transaction begins.
"""

import re
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Final

import numpy as np
import numpy.typing as npt

from dscheck.histories.accounting import count_omission, with_account
from dscheck.histories.formats.academic.reading import read_academic
from dscheck.histories.history import PARTIAL, READ, WRITE, History, MicroOperations
from dscheck.histories.sources.files import read_all
from dscheck.histories.values import NIL

NAME: Final = "cobra"
SUMMARY: Final = "Cobra's binary logs, one file per session; a folder is one history"
CHECKED: Final = True

_HASHED_WRITE_PREFIX: Final = b"W" + (0xABDDEFEE).to_bytes(8, "big")
"""The first bytes of a write that has no id of its own. An accidental match only weakens the check."""


def read(path: Path) -> History:
    return read_many([path])


def read_many(paths: Sequence[Path]) -> History:
    """Read several sessions. The number in a file's name is its session number."""
    title = paths[0].name if len(paths) == 1 else paths[0].parent.name
    history = replace(read_academic(NAME, paths, binary=True), name=title).with_initial(None)
    if history.hints.get("notes", {}).get("reads of other files"):
        history.hints[PARTIAL] = True
        if any(_HASHED_WRITE_PREFIX in read_all(path) for path in paths):
            history = _detach_hash_reads(history)
    # The engine has numbered the sessions by their positions in `paths`.
    return replace(history, process=np.array(_parse_session_numbers(paths), np.int64)[history.process])


def _detach_hash_reads(history: History) -> History:
    """Give reads of hashes a value that no write has, since their writers may be in a missing file.

    A read of nil is kept, and so is a read of a key that its own transaction has written before.
    """
    micro = history.micro
    assert micro is not None
    value = micro.value.copy()
    reads = np.flatnonzero((micro.kind == READ) & (value != NIL) & ~_follows_own_write(micro))
    hashes, hash_index = np.unique(value[reads], return_inverse=True)
    values = history.values
    texts = [values.code(f"hash {values.value(int(code))}") for code in hashes]
    value[reads] = np.array(texts, np.int64)[hash_index]
    history.hints["notes"]["reads of hashes"] = len(reads)
    hashes_read = count_omission(
        len(reads), "read", "of a hash whose writer may be in a missing file", name="unknown-writers"
    )
    return with_account(replace(history, micro=replace(micro, value=value)), left_out=[hashes_read])


def _follows_own_write(micro: MicroOperations) -> npt.NDArray[np.bool_]:
    """Return a mask of the micro-operations (steps) that follow a write of their transaction to their key.

    The steps are sorted into a group for each transaction and key. A step follows a write of its group if
    more writes precede the step than precede the group:

        sorted steps of a transaction    r(x) w(x) r(x)    r(y)
        writes before the step           0    0    1       1
        writes before its group          0    0    0       1
        mask                             no   no   yes     no
    """
    steps, transactions = np.arange(len(micro.key)), micro.owners()
    order = np.lexsort((steps, micro.key, transactions))
    transactions, keys = transactions[order], micro.key[order]
    is_new_group = (transactions[1:] != transactions[:-1]) | (keys[1:] != keys[:-1])
    group_starts = np.concatenate([[0], np.flatnonzero(is_new_group) + 1])
    groups = np.concatenate([[0], np.cumsum(is_new_group)])
    writes_before = np.concatenate([[0], np.cumsum(micro.kind[order] == WRITE)])
    mask = np.empty(len(steps), bool)
    mask[order] = writes_before[:-1] > writes_before[group_starts][groups]
    return mask


def _parse_session_numbers(paths: Sequence[Path]) -> list[int]:
    """Return 3 for T3.log; or the files' indices, unless each name has a number of its own."""
    matches = [re.search(r"(\d{1,9})\D*$", path.stem) for path in paths]
    numbers = [int(match[1]) for match in matches if match]
    return numbers if len(set(numbers)) == len(paths) else list(range(len(paths)))
