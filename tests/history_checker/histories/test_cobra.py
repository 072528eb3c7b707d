"""Cobra logs in which the writers of some values are in missing files."""

from __future__ import annotations

from pathlib import Path

import pytest

from dscheck import Verdict, verify
from dscheck.histories.reading import read
from history_checker.histories.encoding import INITIAL, UNNUMBERED, record
from support.corpus import CORPUS, needs_corpus

GUARANTEES = ["read-your-writes", "writes-follow-reads", "causal-memory"]


def encode_hash_log(transaction: int, *reads: int) -> bytes:
    """Encode a transaction that reads these hashes and an unwritten one from key 7, then writes 55 to it."""
    records = [record("R", UNNUMBERED, UNNUMBERED, 7, value) for value in (*reads, 99)]
    write = record("W", UNNUMBERED, 7, 55)
    return record("S", transaction) + b"".join(records) + write + record("C", transaction)


@pytest.mark.sampled(2)
@pytest.mark.parametrize("count", [1, 2])
def test_hash_with_a_possibly_missing_writer_is_undecided(count: int, tmp_path: Path) -> None:
    """This holds even if only one recorded transaction wrote it, since a missing file may have another."""
    for number in range(count):
        (tmp_path / f"T{number}.log").write_bytes(encode_hash_log(10 + number, 55))
    result = verify(read(tmp_path))
    assert {level_result.verdict for level_result in result.level_results} == {Verdict.UNDECIDED}
    for level_result in verify(read(tmp_path), consistency=GUARANTEES).level_results:
        assert level_result.verdict is Verdict.UNDECIDED, level_result.level


def test_transaction_sees_its_own_writes_in_a_partial_log(tmp_path: Path) -> None:
    own = record("S", 1) + record("W", UNNUMBERED, 7, 55) + record("R", UNNUMBERED, UNNUMBERED, 7, 55)
    own += record("R", UNNUMBERED, UNNUMBERED, 8, 55) + record("R", INITIAL, INITIAL, 9, 0) + record("C", 1)
    (tmp_path / "T1.log").write_bytes(own)
    history = read(tmp_path / "T1.log")
    seen = (("w", 7, 55), ("r", 7, 55), ("r", 8, "hash 55"), ("r", 9, None))
    assert history.operation(0).micro == seen
    assert history.hints["notes"] == {"reads of other files": 1, "reads of hashes": 1}


def test_hashes_identify_their_writers_in_a_complete_folder(tmp_path: Path) -> None:
    log = record("S", 1) + record("R", UNNUMBERED, UNNUMBERED, 7, 55) + record("W", UNNUMBERED, 7, 55)
    (tmp_path / "T1.log").write_bytes(log + record("C", 1))
    assert verify(read(tmp_path)).verdict is Verdict.VIOLATED


@pytest.mark.slow
@needs_corpus
@pytest.mark.parametrize("name", ["T28", "T29", "T34"])
def test_corpus_log_with_missing_writers_is_undecided(name: str) -> None:
    file = CORPUS / f"veristrong/history/fig5/twitter-1k/{name}.log"
    assert verify(read(file)).verdict is Verdict.UNDECIDED
    for level_result in verify(read(file), consistency=GUARANTEES).level_results:
        assert level_result.verdict is Verdict.UNDECIDED, level_result.level


def test_unwritten_value_is_not_taken_for_the_initial_one(tmp_path: Path) -> None:
    """Cobra's keys are initially nil, so the value was written in a missing file, at an unknown time."""
    log = record("S", 1) + record("W", 100, 7, 55) + record("C", 1)
    log += record("S", 2) + record("R", 77, 500, 7, 1) + record("C", 2)
    (tmp_path / "T1.log").write_bytes(log)
    for level_result in verify(read(tmp_path / "T1.log"), consistency=GUARANTEES).level_results:
        assert level_result.verdict is not Verdict.VIOLATED, level_result.level
