"""Explanations point out a string and a number that print alike."""

from __future__ import annotations

from typing import Any

import pytest

from dscheck import Verdict, verify


@pytest.mark.sampled(9)
@pytest.mark.parametrize(
    ("written", "read", "advice"),
    [
        ("1", 1, 'the string "1" was written (line 1), not the number 1: record both with the same type'),
        (1, "1", 'the number 1 was written (line 1), not the string "1"'),
        ("1.50", 1.5, 'the string "1.50" was written (line 1), not the number 1.5'),
        ("true", True, 'the string "true" was written (line 1), not the boolean True'),
        (2, 1, None),
        (1, "snan", None),
    ],
)
@pytest.mark.parametrize("functions", ["write read", "enqueue dequeue", "put get"])
def test_names_the_written_look_alike(written: Any, read: Any, advice: str | None, functions: str) -> None:
    put, take = functions.split()
    key = {"key": "k"} if put == "put" else {}
    result = verify(
        [
            {"process": 1, "f": put, "argument": written, **key},
            {"process": 2, "f": take, "result": read, **key},
        ]
    )
    assert result.verdict is Verdict.VIOLATED
    assert advice in str(result) if advice else "was written (" not in str(result)


def test_names_look_alikes_in_transactions() -> None:
    result = verify([{"process": 1, "txn": [["w", "x", "1"]]}, {"process": 2, "txn": [["r", "x", 1]]}])
    assert 'no transaction wrote: the string "1" was written, not the number 1' in str(result)
