"""Histories from other projects with known verdicts."""

from __future__ import annotations

import pytest

from dscheck.common.verdict import Verdict
from dscheck.consistency.isolation.check import check
from dscheck.consistency.level_result import LevelResult
from dscheck.histories.reading import read
from support.corpus import CORPUS, needs_corpus

pytestmark = needs_corpus


def check_file(file: str) -> dict[str, LevelResult]:
    return {result.level: result for result in check(read(CORPUS / file))}


@pytest.mark.slow
def test_classifies_a_huge_strongly_connected_component() -> None:
    """It has 3,036 transactions, and Elle's searches time out on it."""
    history = read(CORPUS / "elle/histories/huge-scc.edn")
    results = {result.level: result for result in check(history)}
    assert results["strict-serializable"].verdict is Verdict.VIOLATED
    names = {anomaly.name for anomaly in results["strict-serializable"].anomalies}
    assert names == {"G-single-realtime", "G-nonadjacent-realtime", "G2-item-realtime"}
    assert all(anomaly.witness.minimal for anomaly in results["strict-serializable"].anomalies)
    assert results["strong-session-serializable"].verdict is Verdict.HOLDS


def test_snapshot_isolation_without_read_skew() -> None:
    """Elle's example of a cycle that snapshot isolation allows."""
    results = check_file("elle/histories/si-without-g-single.edn")
    assert results["snapshot-isolation"].verdict is Verdict.HOLDS
    assert results["serializable"].verdict is Verdict.VIOLATED
    assert {anomaly.name for anomaly in results["serializable"].anomalies} == {"G2-item"}


@pytest.mark.slow
@pytest.mark.parametrize("file", ["list-append-gh-30.edn", "paper-example.edn"])
def test_known_list_histories_are_not_serializable(file: str) -> None:
    assert check_file(f"elle-cli/histories/elle/{file}")["serializable"].verdict is Verdict.VIOLATED


def test_finds_a_garbage_read_in_a_history_labelled_valid() -> None:
    """elle-cli accepts it because the write of 3 may lie outside the history. On its own, it is invalid."""
    results = check_file("elle-cli/histories/elle/rw-register.json")
    assert results["serializable"].anomalies[0].name == "garbage read"


@pytest.mark.slow
@pytest.mark.parametrize(("file", "verdict"), [("bank", Verdict.HOLDS), ("bank-tidb", Verdict.VIOLATED)])
def test_bank_verdicts_match_the_labels(file: str, verdict: Verdict) -> None:
    results = check_file(f"elle-cli/histories/jepsen/{file}.edn")
    assert results["constant-total"].verdict is verdict
    assert results["snapshot-isolation"].verdict is verdict
