"""When a history is a versioned-kv, and that its maps and options reach the checker."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from dscheck import Verdict, verify
from dscheck.common.errors import DscheckError
from dscheck.specifications.catalogue import by_name
from dscheck.specifications.meanings import meanings
from history_checker.versioned_kv.test_step import write_calls

PUT = ("put", "a", {"value": 1}, None)
TXN = (
    "txn",
    None,
    {"if": [{"key": "a", "exists": False}], "then": [{"f": "put", "key": "a", "value": 1}]},
    True,
)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("calls", "datatype"),
    [
        ([PUT, ("get", "a", None, {"value": 1})], "kv"),
        ([PUT, ("range", None, {"prefix": ""}, ["a"])], "versioned-kv"),
        ([("SET", "a", 1, "OK"), ("list", None, {"prefix": ""}, ["a"])], "versioned-kv"),
        ([TXN, TXN], "versioned-kv"),
    ],
)
def test_it_is_detected_from_functions_that_kv_lacks(calls: Any, datatype: str, tmp_path: Path) -> None:
    assert verify(write_calls(tmp_path, *calls)).datatype == datatype


def test_its_function_names_alone_mean_nothing(tmp_path: Path) -> None:
    assert meanings(["expire", "watch", "grant"]) == {}
    with pytest.raises(DscheckError, match="no data type is recognised"):
        verify(write_calls(tmp_path, PUT, ("scan", None, None, [1])))


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("value", "verdict"), [(1, Verdict.HOLDS), (2, Verdict.VIOLATED)])
def test_maps_in_edn_reach_the_checker(value: int, verdict: Verdict, tmp_path: Path) -> None:
    path = tmp_path / "history.edn"
    calls = [
        ("grant", "{:lease 7}", "{:lease 7}"),
        ("txn", '{:then [{:f :put, :key "a", :value 1, :lease 7}]}', "true"),
        ("get", '{:key "a"}', f"{{:value {value}}}"),
    ]
    path.write_text(
        "".join(
            f"{{:process 0, :type :{kind}, :f :{function}, :value {payload}}}\n"
            for function, argument, result in calls
            for kind, payload in (("invoke", argument), ("ok", result))
        )
    )
    assert verify(path).verdict is verdict


@pytest.mark.parametrize(
    "option",
    ["initial=0", "versions=etags", "tolerance=-1", "tolerance=True", "late=nan", "known_versions=[1]"],
)
def test_an_invalid_option_is_named(option: str) -> None:
    with pytest.raises(DscheckError, match=option.partition("=")[0]):
        by_name(f"versioned-kv:{option}")
