"""The engine and Python assign the same codes to values."""

from __future__ import annotations

import json
from array import array
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dscheck.common.errors import DscheckError
from dscheck.histories.encoding import format_edn, to_json
from dscheck.histories.history import History
from dscheck.histories.reading import read
from dscheck.histories.values import SET, Values
from history_checker.histories.history_strategies import DATA, VALUES, canonical_text, is_strictly_equal


@pytest.fixture(scope="module")
def path(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("values") / "history"


def assert_codes_agree(history: History, values: list[Any]) -> None:
    """Assert that the engine's codes decode to the values, are equal iff they are, and match Python's."""
    codes = history.argument.tolist()
    texts = [canonical_text(value) for value in values]
    for code, value in zip(codes, values, strict=True):
        assert is_strictly_equal(history.values.value(code), value)
    for index, code in enumerate(codes):
        assert codes.index(code) == texts.index(texts[index])
    sizes = len(history.values.atoms), len(history.values.kinds)
    assert [history.values.code(value) for value in values] == codes
    assert (len(history.values.atoms), len(history.values.kinds)) == sizes


@given(values=st.lists(VALUES, min_size=1, max_size=8))
def test_json_reader_assigns_matching_codes(path: Path, values: list[Any]) -> None:
    lines = [{"dscheck": 1, "exact": True}]
    lines += [
        {"process": index, "f": "w", "argument": to_json(v), "call": index} for index, v in enumerate(values)
    ]
    path.write_text("\n".join(map(json.dumps, lines)), "utf-8")
    assert_codes_agree(read(path), values)


@pytest.mark.slow
@given(values=st.lists(DATA, min_size=1, max_size=8))
def test_edn_reader_assigns_matching_codes(path: Path, values: list[Any]) -> None:
    lines = [
        f"{{:type :invoke :f :x :process {index} :value {format_edn(v)}}}" for index, v in enumerate(values)
    ]
    path.write_text("\n".join(lines), "utf-8", newline="\n")
    assert_codes_agree(read(path), values)


@pytest.mark.slow
@given(values=st.lists(VALUES, max_size=8))
def test_code_decodes_to_its_value(values: list[Any]) -> None:
    table = Values()
    codes = [table.code(value) for value in values]
    assert [canonical_text(table.value(code)) for code in codes] == [
        canonical_text(value) for value in values
    ]
    assert [table.code(value) for value in values] == codes
    for value, code in zip(values, codes, strict=True):
        if isinstance(value, str | bool | float | bytes):
            assert table.find(value) == code


def test_find_does_not_intern() -> None:
    table = Values()
    assert table.find("x") is None
    assert len(table.atoms) == 0


def test_set_whose_elements_python_merges_is_rejected() -> None:
    values = Values(kinds=array("B", [SET]), offsets=array("q", [0, 2]))
    values.items.extend((1, values.code(True)))
    with pytest.raises(DscheckError, match=r"such as 1, 1\.0 and True"):
        values.value(2**61)
