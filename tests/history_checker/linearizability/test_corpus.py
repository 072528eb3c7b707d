"""Labelled histories of other projects get the verdict of their label, unless that is known to be wrong."""

from __future__ import annotations

import pytest

from dscheck.common.verdict import Verdict
from dscheck.consistency.interpretation.datatypes import build_specification
from dscheck.consistency.level_result import LevelResult
from dscheck.consistency.linearizability.check import check
from dscheck.histories.reading import read
from dscheck.specifications.catalogue import by_name
from support.corpus import CORPUS, entries, needs_corpus

LABELS = {"linearizable": Verdict.HOLDS, "not linearizable": Verdict.VIOLATED}


def check_file(file: str, model: str | None = None) -> LevelResult:
    history = read(CORPUS / file)
    specification = build_specification(history) if model is None else by_name(model)
    [result] = check(history, specification)
    return result


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@needs_corpus
@pytest.mark.parametrize("folder", ["porcupine/test_data/jepsen", "porcupine/test_data/kv", "knossos/data"])
def test_registers_stores_and_locks_match_their_labels(folder: str) -> None:
    rows = [row for row in entries() if row["file"].startswith(folder) and row["expected_verdict"] in LABELS]
    assert rows
    for row in rows:
        # Knossos's only multi-register starts with zeros, which its file does not declare.
        model = "multi-register:initial=0" if "multi-register" in row["file"] else None
        result = check_file(row["file"], model)
        assert result.verdict is LABELS[row["expected_verdict"]], row["file"]
        assert all(anomaly.witness.operations for anomaly in result.anomalies)


@pytest.mark.slow
@needs_corpus
def test_elle_cli_registers_match_their_labels() -> None:
    rows = [row for row in entries() if row["file"].startswith("elle-cli/histories/knossos")]
    assert rows
    for row in rows:
        expected = Verdict.HOLDS if row["expected_verdict"].startswith("valid") else Verdict.VIOLATED
        assert check_file(row["file"]).verdict is expected, row["file"]


@pytest.mark.sampled(6)
@needs_corpus
@pytest.mark.parametrize(
    ("name", "verdict"),
    [("counter.json", "holds"), ("set.edn", "holds"), ("set_full.edn", "violated"), ("bank.edn", "holds")],
)
def test_elle_cli_data_types_get_the_expected_verdicts(name: str, verdict: str) -> None:
    assert str(check_file(f"elle-cli/histories/jepsen/{name}").verdict) == verdict


@needs_corpus
def test_finds_the_violation_in_a_mislabelled_history() -> None:
    """elle-cli labels it valid, but its second transaction read a value that was never written."""
    result = check_file("elle-cli/histories/elle/rw-register.json")
    assert result.verdict is Verdict.VIOLATED
    assert result.anomalies[0].witness.operations == (1,)
