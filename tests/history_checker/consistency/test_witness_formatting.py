"""Abridged operations keep the parts that the explanation mentions."""

from __future__ import annotations

from typing import Any

import pytest

from dscheck import verify
from dscheck.histories.building import Builder
from dscheck.histories.history import History

OTHERS = [("w", f"other{index}", index) for index in range(38)]


def build_concurrent(*transactions: list[tuple[str, Any, Any]]) -> History:
    builder = Builder()
    for row in [builder.invoke(process, "txn", micro=micro) for process, micro in enumerate(transactions)]:
        builder.respond(row)
    return builder.build()


def build_sequential(*steps: tuple[str, Any, Any]) -> History:
    """Build a history of (function, argument, result) operations on one key."""
    builder = Builder()
    for function, argument, result in steps:
        builder.respond(builder.invoke("ann", function, argument, key="k"), result)
    return builder.build()


def list_witness_lines(history: History) -> list[str]:
    return [line for line in str(verify(history)).split("\n") if line.startswith("  line ")]


def test_shows_only_the_relevant_micro_operations() -> None:
    skewed = build_concurrent(
        [*OTHERS[:20], ("r", "x", None), *OTHERS[20:], ("w", "y", 1)],
        [("r", "y", None), ("w", "x", 2)],
    )
    assert list_witness_lines(skewed) == [
        "  line 1       process 0    r(x) = nil; w(y, 1); and 38 others",
        "  line 2       process 1    r(y) = nil; w(x, 2)",
    ]
    page = verify(skewed).to_html()
    assert page.count("and 38 others") >= 3, "in the cycle, on the bar, and in the list"


def test_selects_micro_operations_by_key_if_there_are_no_edges() -> None:
    lost = build_concurrent(
        *([("r", "x", None), *OTHERS[process * 19 :][:19], ("w", "x", process)] for process in (0, 1))
    )
    assert [line.split("   ")[-1].strip() for line in list_witness_lines(lost)] == [
        "r(x) = nil; w(x, 0); and 19 others",
        "r(x) = nil; w(x, 1); and 19 others",
    ]


@pytest.mark.slow
def test_keeps_the_relevant_element_of_a_long_list() -> None:
    long = tuple(range(1000, 1500))
    history = build_concurrent(
        [("append", "x", element) for element in long if element != 1250],
        [("append", "x", 1250), ("append", "y", 1)],
        [("r", "x", long), ("r", "y", ())],
    )
    writer, _, reader = list_witness_lines(history)
    assert "append(x, 1249); append(x, 1251)" in writer
    assert "1249 1250 1251" in reader
    assert max(map(len, (writer, reader))) < 400


@pytest.mark.sampled(3)
@pytest.mark.parametrize("missing", [3, 250, 499])
def test_shows_where_a_long_string_differs(missing: int) -> None:
    words = [f"<{index}>" for index in range(500)]
    history = build_sequential(
        ("put", "".join(words), None),
        ("append", "!", None),
        ("get", None, "".join(word for word in words if word != f"<{missing}>") + "!"),
    )
    sentence = str(verify(history)).split("\n")[2]
    assert f"<{missing}>" in sentence
    assert f"<{missing - 1}>" in sentence
    assert len(sentence) < 600


@pytest.mark.slow
def test_names_the_unexpected_element_of_a_large_set() -> None:
    history = build_sequential(
        *(("add", element, None) for element in range(300)), ("read", None, frozenset({*range(300), 777}))
    )
    sentence = str(verify(history)).split("\n")[2]
    assert sentence.endswith("observed 777, which was never added.")
    assert len(sentence) < 250
