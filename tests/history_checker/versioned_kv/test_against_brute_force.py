"""`verify` agrees with the brute-force definition, for each part and each kind of versions."""

from __future__ import annotations

from collections import Counter
from pathlib import Path

import pytest

from dscheck import verify
from history_checker.brute.versioned_kv import TooLargeError, is_linearizable
from history_checker.versioned_kv.random_histories import VARIANTS, Example, generate
from support.sampling import scale_count

MAX_STATES = 3000
PADDING = "".join(
    f'{{"process": "pad", "f": "get", "key": "pad", "call": {time}, "return": {time + 1}}}\n'
    for time in (-(10**12), 10**12)
)
"""With unknown initial values, a violation near an end of the log is undecided. These reads are the ends."""


def find_verdict(example: Example, path: Path) -> str:
    initial = "unknown" if example.options.unknown_initial else None
    path.write_text(example.text + PADDING if initial else example.text)
    return verify(path, initial=initial, allow_vacuous=True).verdict.value


@pytest.mark.sampled(108, ci=11)
@pytest.mark.parametrize("initial", ["empty", "unknown"])
@pytest.mark.parametrize(("part", "versions"), VARIANTS)
def test_verdicts_agree(part: str, versions: str, initial: str, tmp_path: Path) -> None:
    compare_verdicts(part, versions, initial, tmp_path / "history.jsonl")


@pytest.mark.sampled(108, ci=11)
@pytest.mark.parametrize("initial", ["empty", "unknown"])
@pytest.mark.parametrize(("part", "versions"), VARIANTS)
def test_verdicts_agree_if_calls_succeeded_or_were_refused(part, versions, initial, tmp_path) -> None:
    compare_verdicts(part, versions, initial, tmp_path / "history.jsonl", hides_refusals=True)


def compare_verdicts(part, versions, initial, path, *, hides_refusals=False) -> None:
    verdicts: Counter[str] = Counter()
    wanted = scale_count(40 if initial == "empty" and not hides_refusals else 12)
    for seed in range(40 + (50 if hides_refusals else 10) * wanted):
        example = generate(
            part, versions, seed, unknown_initial=initial == "unknown", hides_refusals=hides_refusals
        )
        try:
            holds = is_linearizable(example.operations, example.options, MAX_STATES)
        except TooLargeError:
            continue
        assert holds or not example.is_known_correct, f"brute force rejects a correct run:\n{example.text}"
        expected = "holds" if holds else "violated"
        try:
            assert find_verdict(example, path) == expected
        except Exception as error:
            error.add_note(f"seed {seed}, {initial} initial values, expected {expected}:\n{path.read_text()}")
            raise
        verdicts[expected] += 1
        if min(verdicts["holds"], verdicts["violated"]) >= wanted:
            return
    pytest.fail(f"one verdict is too rare: {verdicts}")
