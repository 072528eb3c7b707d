"""The general search with `step` agrees with the type's own checker, or refuses the input."""

from __future__ import annotations

import json
from collections import Counter
from pathlib import Path
from typing import Any

import pytest

from dscheck import verify
from dscheck.common.errors import DscheckError
from dscheck.specifications.versioned_kv import VersionedKeyValue
from history_checker.versioned_kv.random_histories import VARIANTS, generate
from support.sampling import scale_count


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


@pytest.mark.sampled(23, ci=15)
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


@pytest.mark.sampled(4)
@pytest.mark.parametrize("tag", [7, "123456789", 'W/"v3"', "version-12", "9e107d9d372b", "abcdefgh"])
def test_both_guess_the_same_kind_of_versions(tag: Any, tmp_path: Path) -> None:
    reuse = ("put", "a", 1, {"version": tag}), ("delete", "a", None, 1), ("put", "a", 2, {"version": tag})
    path = write_calls(tmp_path, *reuse)
    guessed = verify(path, model="versioned-kv", allow_vacuous=True)
    assert verify(path, model=Stepped()).verdict is guessed.verdict


def check_sequential(path: Path, level: str = "sequentially-consistent") -> str:
    return verify(path, model="versioned-kv", consistency=[level]).verdict.value


def test_a_stale_listing_is_sequentially_consistent_only_for_another_process(tmp_path: Path) -> None:
    calls = ("put", "a", 1, {"revision": 10**9}), ("range", None, {"prefix": "a"}, [])
    assert check_sequential(write_calls(tmp_path, *calls, processes=2)) == "holds"
    assert check_sequential(write_calls(tmp_path, *calls)) == "violated"


def test_a_ttl_is_refused_only_if_the_history_must_be_searched(tmp_path: Path) -> None:
    put = ("put", "a", {"value": 1, "ttl": 60}, None)
    assert check_sequential(write_calls(tmp_path, put, ("get", "a", None, 1))) == "holds"
    with pytest.raises(DscheckError, match=r"line 1.*has no clock"):
        check_sequential(write_calls(tmp_path, put, ("get", "a", None, None)))


def test_coherence_is_refused(tmp_path: Path) -> None:
    with pytest.raises(DscheckError, match="not independent"):
        check_sequential(write_calls(tmp_path, ("put", "a", 1, None), ("get", "a", None, 1)), "coherent")
