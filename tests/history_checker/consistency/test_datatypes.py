"""Detection of a history's data type."""

from __future__ import annotations

from dataclasses import replace
from decimal import Decimal
from typing import Any

import pytest

from dscheck.common.errors import DscheckError
from dscheck.consistency.interpretation.datatypes import detect
from history_checker.linearizability.builders import build_sequential


def test_detects_the_data_type_by_result_types() -> None:
    assert detect(build_sequential(("add", 2**70, None), ("read", None, 2**70))) == "counter"
    assert (
        detect(build_sequential(("add", Decimal("0.1"), None), ("read", None, Decimal("0.1")))) == "counter"
    )
    assert detect(build_sequential(("read", None, {"a": 1}))) == "bank"
    assert detect(build_sequential(("read", None, frozenset({1})))) == "set"
    assert detect(build_sequential(("read", None, (1,)))) == "append-list"
    assert detect(build_sequential(("acquire", None, True))) == "mutex"


@pytest.mark.parametrize(
    ("function", "start", "name"),
    [("add", 0, "counter"), ("add", (0,), "set"), ("append", "a", "kv"), ("append", ("a",), "append-list")],
)
def test_detects_the_data_type_by_the_initial_value(function: str, start: Any, name: str) -> None:
    history = build_sequential((function, 1, None))
    assert detect(replace(history, hints={"initial": start})) == name


def test_peeks_alone_are_ambiguous() -> None:
    history = replace(build_sequential(("peek", None, 8)), hints={"initial": (1, 8)})
    with pytest.raises(DscheckError, match="name one with model"):
        detect(history)
