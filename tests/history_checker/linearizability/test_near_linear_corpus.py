"""The near-linear checks on the labelled histories of LiMo, Violin and PolyLin."""

from __future__ import annotations

import pytest

from dscheck.common.limits import Limits
from dscheck.common.verdict import Verdict
from dscheck.consistency.interpretation.datatypes import build_specification
from dscheck.consistency.linearizability.near_linear.dispatch import check_keys, list_supported
from dscheck.consistency.linearizability.search import HistorySearch
from dscheck.consistency.linearizability.transition_table import TransitionTable
from dscheck.histories.reading import read
from support.corpus import CORPUS, entries, needs_corpus

pytestmark = pytest.mark.slow

LABELS = {"linearizable": Verdict.HOLDS, "not linearizable": Verdict.VIOLATED}


def list_entries(folder: str) -> list[dict[str, str]]:
    return [entry for entry in entries() if entry["file"].startswith(f"{folder}/")]


@needs_corpus
@pytest.mark.parametrize("folder", ["limo", "violin", "polylin"])
def test_labels_and_the_general_search_agree(folder: str) -> None:
    checked = 0
    for entry in list_entries(folder):
        history = read(CORPUS / entry["file"])
        specification = build_specification(history)
        if specification.name not in list_supported():
            continue
        results = check_keys(history, specification.name)
        if any(result.verdict is None for result in results):
            continue
        is_violated = any(result.verdict is Verdict.VIOLATED for result in results)
        verdict = Verdict.VIOLATED if is_violated else Verdict.HOLDS
        assert verdict is LABELS.get(entry["expected_verdict"], verdict), entry["file"]
        if len(history) < 200:
            searched = HistorySearch.prepare(history, TransitionTable(specification)).linearize(
                Limits(seconds=5)
            )
            assert searched.undecided or bool(searched.violated) is is_violated, entry["file"]
        checked += 1
    assert checked >= len(list_entries(folder)) * 0.8 - 1
