"""Access to a corpus of labelled histories from other projects, which is kept outside the repository."""

from __future__ import annotations

import csv
import os
from pathlib import Path

import pytest

CORPUS = Path(os.environ.get("DSCHECK_CORPUS") or Path(__file__).resolve().parents[3] / "shared" / "corpus")
"""The corpus folder, which may be missing."""

needs_corpus = pytest.mark.skipif(
    not (CORPUS / "INDEX.csv").is_file(),
    reason="the corpus of labelled histories is not beside the repository (../shared/corpus, DSCHECK_CORPUS)",
)
"""Skips a test if the corpus is missing."""


def entries() -> list[dict[str, str]]:
    """Return the index rows (file, format, model, expected_verdict, ...), or none without a corpus."""
    index = CORPUS / "INDEX.csv"
    if not index.is_file():
        return []
    with index.open(encoding="utf-8") as rows:
        return list(csv.DictReader(rows))
