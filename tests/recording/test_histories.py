"""Histories of real databases, which are judged today as they were when they were recorded."""

from __future__ import annotations

import json
from typing import Any

import pytest

from dscheck import read, verify
from recording.histories.make import HERE, INDEX, outcome

ENTRIES: list[dict[str, Any]] = json.loads(INDEX.read_text("utf-8"))


@pytest.mark.sampled(7)
@pytest.mark.parametrize("entry", [pytest.param(one, id=one["file"]) for one in ENTRIES])
def test_the_verdict_is_the_same(entry: dict[str, Any]) -> None:
    found = outcome(verify(read(HERE / entry["file"])))
    assert found == {name: entry[name] for name in found}


def test_they_are_small_and_all_in_the_index() -> None:
    sizes = {path.name: path.stat().st_size for path in HERE.glob("*.gz")}
    assert sizes.keys() == {entry["file"] for entry in ENTRIES}
    assert max(sizes.values()) < 50_000
    assert sum(sizes.values()) < 1_000_000
