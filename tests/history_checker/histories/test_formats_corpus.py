"""Read the corpus files in other checkers' formats, and compare counts with independent parsers."""

from __future__ import annotations

import re
import struct
from collections.abc import Callable
from pathlib import Path

import pytest

from dscheck.histories.history import FAIL, History
from dscheck.histories.reading import read
from support.corpus import CORPUS, entries, needs_corpus

FORMATS = {
    "dbcop bincode": "dbcop",
    "dbcop bincode (BE19 history)": "dbcop",
    "cobra log": "cobra",
    "cobra log dir (one .log per session)": "cobra",
    "plume text r(k,v,sess,txn)": "plume",
    "awdit test text": "awdit",
    "# @object / [tid] call/return log": "limo",
    '#type + "method value start end" rows': "polylin",
    "TimeKiller JSON (sid,sno,sts,cts,ops)": "timekiller",
}
FOREIGN_ENTRIES = [row for row in entries() if row["format"] in FORMATS]

Counts = tuple[int, int, int]
"""The numbers of non-failed operations, of successful ones, and of micro-operations."""


def dbcop(file: bytes) -> Counts:
    offset, committed, steps = 40, 0, 0

    def read_u64() -> int:
        nonlocal offset
        offset += 8
        return int(struct.unpack_from("<Q", file, offset - 8)[0])

    for _ in range(3):
        length = read_u64()
        offset += length
    for _ in range(read_u64()):
        for _ in range(read_u64()):
            events = read_u64()
            succeeded = [file[offset + 18 * event + 17] for event in range(events)]
            failed_writes = [file[offset + 18 * event] and not succeeded[event] for event in range(events)]
            offset += 18 * events + 1
            if file[offset - 1] and (any(succeeded) or not any(failed_writes)):
                committed += 1
                steps += sum(succeeded)
    assert offset == len(file)
    return committed, committed, steps


def cobra(file: bytes) -> Counts:
    sizes = {ord("S"): 9, ord("C"): 9, ord("W"): 25, ord("R"): 33}
    offset, seen = 0, dict.fromkeys(sizes, 0)
    while offset < len(file):
        seen[file[offset]] += 1
        offset += sizes[file[offset]]
    return seen[ord("S")], seen[ord("C")], seen[ord("R")] + seen[ord("W")]


def plume(file: bytes) -> Counts:
    events = re.findall(rb"^[rw]\((\d+),(\d+),(\d+),(\d+)\)", file, re.MULTILINE)
    transactions = len({event[3] for event in events})
    return transactions, transactions, len(events)


def awdit(file: bytes) -> Counts:
    transactions = [part for part in re.split(rb"[-=]+", file) if part.strip()]
    return len(transactions), len(transactions), len(re.findall(rb"^[rw] ", file, re.MULTILINE))


def limo(file: bytes) -> Counts:
    return len(re.findall(rb"\] call", file)), len(re.findall(rb"\] return", file)), 0


def polylin(file: bytes) -> Counts:
    rows = [line for line in file.splitlines() if line.strip() and not line.startswith(b"#")]
    return len(rows), len(rows), 0


def timekiller(file: bytes) -> Counts:
    transactions = len(re.findall(rb'"sts"', file))
    return transactions, transactions, len(re.findall(rb'"t":', file))


REFERENCE_PARSERS: dict[str, Callable[[bytes], Counts]] = {
    parser.__name__: parser for parser in (dbcop, cobra, plume, awdit, limo, polylin, timekiller)
}


def count_operations(history: History) -> Counts:
    is_not_failed = history.outcome != FAIL
    steps = (
        0
        if history.micro is None
        else int((history.micro.offsets[1:] - history.micro.offsets[:-1])[is_not_failed].sum())
    )
    return int(is_not_failed.sum()), int((history.outcome == 0).sum()), steps


@needs_corpus
def test_the_corpus_has_all_these_formats() -> None:
    assert {row["format"] for row in FOREIGN_ENTRIES} == FORMATS.keys()
    assert len(FOREIGN_ENTRIES) > 370


@pytest.mark.slow
@pytest.mark.sampled(ci=6)
@needs_corpus
@pytest.mark.parametrize("name", sorted(REFERENCE_PARSERS))
def test_format_is_detected_and_counts_match(name: str) -> None:
    """The index labels whole folders, so a .txt file in a bincode folder is in Plume's format."""
    for row in FOREIGN_ENTRIES:
        path = CORPUS / row["file"]
        expected = (
            "plume" if path.suffix == ".txt" and FORMATS[row["format"]] == "dbcop" else FORMATS[row["format"]]
        )
        if expected == name:
            history = read(path)
            assert history.format == name, path
            assert count_operations(history) == REFERENCE_PARSERS[name](path.read_bytes()), path


@pytest.mark.slow
@needs_corpus
def test_a_folder_of_cobra_logs_is_one_history() -> None:
    folder = CORPUS / "polysi/artifact/PolySIHistories/fig8_9_10/tpcc-10000/hist-00000"
    files = sorted(folder.glob("*.log"))
    history = read(folder)
    assert len(history) == sum(len(read(file)) for file in files)
    assert set(history.process.tolist()) == {int(file.stem[1:]) for file in files}
    assert history.hints["partial"], "the corpus lacks some of the files"
    per_file_total = sum(read(file).hints["notes"]["reads of other files"] for file in files)
    assert 0 < history.hints["notes"]["reads of other files"] < per_file_total


@pytest.mark.slow
@needs_corpus
@pytest.mark.parametrize("pattern", ["**/*.bincode", "**/yugabyte.txt", "**/sample_history.txt"])
def test_corpus_registers_start_at_zero(pattern: str) -> None:
    """Every value that is read but never written is 0, as the checkers of these projects require."""
    files: list[Path] = list(CORPUS.glob(pattern))[:60]
    assert files
    for file in files:
        history = read(file)
        assert history.hints["initial"] == 0
        micro = history.micro
        assert micro is not None
        written = set(
            zip(micro.key[micro.kind == 1].tolist(), micro.value[micro.kind == 1].tolist(), strict=True)
        )
        reads = zip(micro.key[micro.kind == 0].tolist(), micro.value[micro.kind == 0].tolist(), strict=True)
        assert {value for key, value in reads if (key, value) not in written} <= {0}, file


@needs_corpus
def test_recorded_initial_transactions_are_not_added_again() -> None:
    for name in ("isovista/history/bugs/pg_ser_bug.txt", "awdit/histories/tests/causal/lost-update.txt"):
        assert "initial" not in read(CORPUS / name).hints
