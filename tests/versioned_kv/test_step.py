"""The general search with `step` agrees with the type's own checker, or refuses the input."""

from __future__ import annotations

import json
from collections import Counter
from pathlib import Path
from typing import Any

import pytest

from dscheck import verify
from dscheck.specifications.versioned_kv import VersionedKeyValue
from sampling import scale_count
from versioned_kv.random_histories import VARIANTS, generate


class Stepped(VersionedKeyValue):
    """A subclass is checked with `step`."""


def write_calls(folder: Path, *calls: tuple[str, Any, Any, Any], processes: int = 1) -> Path:
    """Write (function, key, argument, result) calls that run one after the other."""
    path = folder / "history.jsonl"
    lines = [
        dict(zip(("f", "key", "argument", "result"), call, strict=True))
        | {"process": row % processes, "call": 2 * row, "return": 2 * row + 1}
        for row, call in enumerate(calls)
    ]
    path.write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    return path


@pytest.mark.sampled(7)
@pytest.mark.parametrize(
    ("part", "versions"), [one for one in VARIANTS if one[0] not in ("watches", "listings")]
)
def test_step_agrees_with_the_checker(part: str, versions: str, tmp_path: Path) -> None:
    path = tmp_path / "history.jsonl"
    verdicts: Counter[str] = Counter()
    for seed in range(1000):
        example = generate(part, versions, seed, unknown_initial=False)
        if any(one["f"] == "watch" or "atomic" in one["argument"] for one in example.operations):
            continue
        path.write_text(example.text)
        expected, actual = (
            verify(
                path, model=cls(versions=example.options.versions, tolerance="inf"), allow_vacuous=True
            ).verdict
            for cls in (VersionedKeyValue, Stepped)
        )
        assert actual is expected, example.text
        verdicts[actual.value] += 1
        if min(verdicts["holds"], verdicts["violated"]) >= scale_count(10):
            return
    pytest.fail(f"one verdict is too rare: {verdicts}")
