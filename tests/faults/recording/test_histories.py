"""Stored histories of real databases still get the verdicts that they got when they were recorded."""

from __future__ import annotations

import json
from typing import Any

import pytest

from dscheck import read, verify
from faults.recording.histories.make import HERE, INDEX, summarize

ENTRIES: list[dict[str, Any]] = json.loads(INDEX.read_text("utf-8"))


@pytest.mark.sampled(115, ci=35)
@pytest.mark.parametrize("entry", [pytest.param(entry, id=entry["file"]) for entry in ENTRIES])
def test_verdict_is_unchanged(entry: dict[str, Any]) -> None:
    summary = summarize(verify(read(HERE / entry["file"])))
    assert summary == {name: entry[name] for name in summary}


def test_histories_are_small_and_indexed() -> None:
    sizes = {path.name: path.stat().st_size for path in HERE.glob("*.gz")}
    assert sizes.keys() == {entry["file"] for entry in ENTRIES}
    assert max(sizes.values()) < 50_000
    assert sum(sizes.values()) < 1_000_000
