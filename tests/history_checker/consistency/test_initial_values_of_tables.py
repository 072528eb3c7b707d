"""An initial value is read as the cells of its table are, unless that could hide a violation."""

from __future__ import annotations

import json
import pickle
from pathlib import Path
from typing import Any

import pytest

from dscheck.common.errors import DscheckError
from dscheck.common.verdict import Verdict
from dscheck.consistency.verify import verify
from dscheck.histories.reading import read
from dscheck.specifications.key_value import KeyValue

Row = tuple[str, Any, Any]
"""A function, its argument and its result."""
TEXTS = ["", "nil", "None", "<nil>", "none", "N/A", "0", "1.5", "true", "[1]"]
PUT: Row = ("put", "a", "")


def write_table(folder: Path, *calls: Row, key: str = "x", suffix: str = "json") -> Path:
    """Write calls that run one after another."""
    header = ("client", "key", "start", "end", "op", "argument", "result")
    rows = [(1, key, 10 * at, 10 * at + 5, *call) for at, call in enumerate(calls)]
    path = folder / f"log.{suffix}"
    if suffix == "csv":
        path.write_text("".join(",".join(map(str, row)) + "\n" for row in [header, *rows]))
    else:
        path.write_text(json.dumps([dict(zip(header, row, strict=True)) for row in rows]))
    return path


def get(result: Any) -> Row:
    return ("get", "", result)


@pytest.mark.parametrize("suffix", ["csv", "json"])
@pytest.mark.parametrize("text", TEXTS)
def test_the_initial_value_can_be_read_until_it_is_overwritten(tmp_path, text, suffix):
    path = write_table(tmp_path, get(text), PUT, get("a"), suffix=suffix)
    assert verify(path, initial=text).verdict is Verdict.HOLDS
    path = write_table(tmp_path, get(text), PUT, get("a"), get(text), suffix=suffix)
    assert verify(path, initial=text).verdict is Verdict.VIOLATED


@pytest.mark.slow
@pytest.mark.parametrize("text", ["", "0"])
def test_every_way_to_give_the_value(tmp_path, text):
    path, store = write_table(tmp_path, get(text), PUT, get("a")), KeyValue(text)
    assert verify(path, model=f"kv:initial={text!r}")
    assert verify(path, model=store)
    assert store.initial() == text
    assert verify(pickle.loads(pickle.dumps(read(path))).with_initial(text))
    assert verify(path, initial=text, consistency=["sequential", "read-your-writes"])


def test_appending_to_the_empty_string(tmp_path):
    assert verify(write_table(tmp_path, get(""), ("append", "b", ""), get("b")), initial="")


def test_a_whole_float(tmp_path):
    assert verify(write_table(tmp_path, get(0.0), ("put", 1, ""), get(1.0), suffix="csv"), initial=0.0)


def test_the_elements_of_a_queue(tmp_path):
    path = write_table(tmp_path, ("enqueue", "3", ""), ("dequeue", "", "1"), ("dequeue", "", "2"))
    assert verify(path, initial=["1", "2"])
    assert verify(path, initial=["2", "1"]).verdict is Verdict.VIOLATED


@pytest.mark.parametrize("text", ["", "0"])
def test_transactions(tmp_path, text):
    path = tmp_path / "log.csv"
    path.write_text(f"txn,client,op,key,value\n1,1,read,x,{text}\n1,1,write,x,5\n2,2,read,x,5\n")
    assert verify(path, initial=text, consistency="serializable")
    assert verify(path, model=f"rw-register:initial={text!r}", consistency="serializable")


@pytest.mark.parametrize(
    ("initial", "result"),
    [("", None), ("", "nil"), ("null", ""), ("0", 0), ("true", True), ("007", "7"), (["1"], [1]), ("0", "")],
)
def test_a_result_that_the_file_distinguishes_is_not_the_initial_value(tmp_path, initial, result):
    assert not verify(write_table(tmp_path, get(result), PUT, get("a")), initial=initial)


@pytest.mark.parametrize("text", ["", "0"])
def test_a_quoted_text_stays_a_text(tmp_path, text):
    assert verify(write_table(tmp_path, get(json.dumps(text)), PUT, get("a")), initial=text)


@pytest.mark.parametrize("later", [[get("")], [("delete", "", ""), get("none")]])
def test_a_word_that_may_differ_from_a_missing_key_is_undecided(tmp_path, later):
    result = verify(write_table(tmp_path, get("none"), *later, PUT, get("a")), initial="none")
    assert result.verdict is Verdict.UNDECIDED
    assert "which the table reads as nil" in str(result)


def test_a_key_that_starts_with_the_empty_string_can_be_deleted(tmp_path):
    assert verify(write_table(tmp_path, ("delete", "", True), get(""), PUT, get("a")), initial="")


def test_values_for_each_key_are_recognised_if_the_keys_are_numbers(tmp_path):
    with pytest.raises(DscheckError, match="looks like a value for each key"):
        verify(write_table(tmp_path, get("b"), PUT, key="1"), initial={"1": "b"})


def test_a_text_that_no_cell_could_hold_stays_a_text(tmp_path):
    assert verify(write_table(tmp_path, PUT, get("a")), initial="[NaN]")
