"""Cobra's binary logs of register transactions (Tan et al., OSDI 2020): a folder with one T*.log per session.

The layout is described in the engine's cobra.rs. Cobra's clients give each write an id, which is used as its
value. VeriStrong's logs have the same id for all writes, so the value's hash is used instead, and writes
need not be unique.

Conventions:
* Reads from the initial transaction (0xbebeebee) and of an absent key (0xdeadbeef) both return nil, the
  initial value of every key. PolySI, VeriStrong and AWDIT do the same.
* Reads of the keys that only Cobra's garbage collection writes are omitted.
* A transaction with an abort record (A) has the outcome fail. One without an end record has info.
* Only the session order is known.

If files are missing, some reads have no writer. Then `hints["partial"]` is True, and `hints["notes"]` counts
those reads. In a partial history whose values are hashes, a read may have observed either a recorded write
or a missing write with the same hash. Unless it reads its own transaction's write, it therefore gets a value
that no write has (such as the string `hash 55`), and `hints["notes"]` counts these reads too.

`History.line` is the byte offset at which a transaction begins.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Final

import numpy as np
import numpy.typing as npt

from dscheck.histories.accounting import count_omission, with_account
from dscheck.histories.formats.academic.reading import read_transactions
from dscheck.histories.history import READ, WRITE, History, MicroOperations
from dscheck.histories.sources.files import read_all
from dscheck.histories.values import NIL

NAME: Final = "cobra"
SUMMARY: Final = "Cobra's binary logs, one file per session; a folder is one history"
CHECKED: Final = True
"""The engine's reader validates the history."""

_WORDS_PER_RECORD: Final = {ord("S"): 1, ord("C"): 1, ord("A"): 1, ord("W"): 3, ord("R"): 4}
_RECORDS_TO_DETECT: Final = 20
_HASHED_WRITE_PREFIX: Final = b"W" + (0xABDDEFEE).to_bytes(8, "big")
"""The first bytes of a write that has no id of its own. An accidental match only weakens the check."""


def recognises(head: bytes, path: Path) -> int:
    """Score the file by its first records, which must begin with the start of a transaction."""
    if head[:1] != b"S" or not any(byte < 9 for byte in head[1:9]):
        return 0
    offset, records = 0, 0
    while records < _RECORDS_TO_DETECT and offset < len(head) and head[offset] in _WORDS_PER_RECORD:
        offset += 1 + 8 * _WORDS_PER_RECORD[head[offset]]
        records += 1
    if records == _RECORDS_TO_DETECT or offset >= len(head):
        return 95
    return 70 if records > 1 else 0


def read(path: Path) -> History:
    """Read one session. Raises HistoryError, with the byte offset, if the file is malformed."""
    return read_many([path])


def read_many(paths: Sequence[Path]) -> History:
    """Read several sessions. The number in a file's name is its session number."""
    title = paths[0].name if len(paths) == 1 else paths[0].parent.name
    history = read_transactions(NAME, paths, binary=True, hints={"initial": None}, title=title)
    if history.hints.get("notes", {}).get("reads of other files"):
        history.hints["partial"] = True
        if any(_HASHED_WRITE_PREFIX in read_all(path) for path in paths):
            history = _detach_hash_reads(history)
    return replace(history, process=np.array(_parse_session_numbers(paths), np.int64)[history.process])


def _detach_hash_reads(history: History) -> History:
    """Give external reads of hashes a value that no write has: their writers may be in a missing file."""
    micro = history.micro
    assert micro is not None
    value = micro.value.copy()
    reads = np.flatnonzero((micro.kind == READ) & (value != NIL) & ~_follows_own_write(micro))
    hashes, hash_index = np.unique(value[reads], return_inverse=True)
    values = history.values
    texts = [values.code(f"hash {values.value(int(code))}") for code in hashes]
    value[reads] = np.array(texts, np.int64)[hash_index]
    history.hints["notes"]["reads of hashes"] = len(reads)
    hashes_read = count_omission(len(reads), "read", "of a hash whose writer may be in a missing file")
    return with_account(
        replace(history, micro=replace(micro, value=value)), left_out=[hashes_read], warn=False
    )


def _follows_own_write(micro: MicroOperations) -> npt.NDArray[np.bool_]:
    """Return a mask of the steps that follow a write to the same key in the same transaction."""
    index = np.arange(len(micro.key))
    owner = micro.owners()
    order = np.lexsort((index, micro.key, owner))
    same = (owner[order][1:] == owner[order][:-1]) & (micro.key[order][1:] == micro.key[order][:-1])
    begins = np.concatenate([[0], np.flatnonzero(~same) + 1])
    group = np.concatenate([[0], np.cumsum(~same)])
    writes = np.concatenate([[0], np.cumsum(micro.kind[order] == WRITE)])
    mask = np.empty(len(index), bool)
    mask[order] = writes[:-1] > writes[begins][group]
    return mask


def _parse_session_numbers(paths: Sequence[Path]) -> list[int]:
    matches = [re.search(r"(\d{1,9})\D*$", path.stem) for path in paths]
    numbers = [int(match[1]) for match in matches if match]
    return numbers if len(set(numbers)) == len(paths) else list(range(len(paths)))
