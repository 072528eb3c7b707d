"""The key-value store's `cas`, and the results of its `delete`."""

from __future__ import annotations

import json
from itertools import permutations
from pathlib import Path
from random import Random
from typing import Any

import pytest

from dscheck import Verdict, verify
from dscheck.specifications.key_value import KeyValue
from dscheck.specifications.specification import Call

Record = dict[str, Any]


def apply(value: Any, record: Record) -> tuple[Any, Any]:
    """Return the result of an operation and the next value, independently of `KeyValue`."""
    argument = record["argument"]
    match record["f"]:
        case "get":
            return value, value
        case "put":
            return None, argument
        case "append":
            return None, (value or "") + argument
        case "delete":
            return value is not None, None
    return (True, argument[1]) if value == argument[0] else (False, value)


def is_linearizable(records: list[Record]) -> bool:
    """Try every order. An operation without a return may come last, which is the same as never."""
    for order in permutations(records):
        if any(
            late.get("return", 999) < early["call"] for at, early in enumerate(order) for late in order[at:]
        ):
            continue
        value = None
        for record in order:
            result, value = apply(value, record)
            if "return" in record and result != record["result"]:
                break
        else:
            return True
    return False


def generate(random: Random, functions: list[str]) -> list[Record]:
    value, records = None, []
    for position in range(random.randint(3, 6)):
        function, new = random.choice(functions), random.choice(["a", "b", f"v{position}"])
        arguments = {"put": new, "append": "a", "cas": [random.choice([value, value, None, "a"]), new]}
        record = {"process": position, "f": function, "key": "k", "argument": arguments.get(function)}
        result, after = apply(value, record)
        value = after if random.random() < 0.75 else value
        record["call"] = 100 + 10 * position - random.choice([1, 1, 13])
        if random.random() < 0.9:
            record |= {"result": result, "return": 100 + 10 * position + random.choice([2, 2, 15])}
        records.append(record)
    return records


@pytest.mark.slow
@pytest.mark.sampled(ci=14)
@pytest.mark.parametrize("seed", range(10))
@pytest.mark.parametrize("functions", ["get put cas", "get put cas delete", "get put append cas delete"])
def test_verdicts_agree_with_brute_force(functions: str, seed: int) -> None:
    random, verdicts = Random(f"{functions}{seed}"), set()
    for _ in range(30):
        records = generate(random, functions.split())
        deletes = [record for record in records if record["f"] == "delete" and "return" in record]
        expected = is_linearizable(records)
        if deletes and not expected and all(record["result"] for record in deletes):
            assert verify(records, model="kv").verdict is not Verdict.HOLDS  # true may be an acknowledgement
            continue
        verdict = verify(records, model="kv", allow_vacuous=True).verdict
        assert verdict is (Verdict.HOLDS if expected else Verdict.VIOLATED), records
        verdicts.add(expected)
    assert verdicts == {True, False}


def build(*calls: tuple[str, Any, Any]) -> list[Record]:
    return [
        {
            "process": 0,
            "f": function,
            "key": "k",
            "argument": argument,
            "result": result,
            "call": 9 * at,
            "return": 9 * at + 5,
        }
        for at, (function, argument, result) in enumerate(calls)
    ]


@pytest.mark.slow
def test_get_put_cas_and_delete_are_a_key_value_store() -> None:
    calls = [("put", 1, None), ("cas", [1, 2], True), ("get", None, 2), ("delete", None, None)]
    result = verify(build(*calls))
    assert (result.datatype, result.verdict) == ("kv", Verdict.HOLDS)
    assert verify(build(*calls), consistency=["causal-consistency"]).verdict is Verdict.HOLDS
    assert verify(build(*calls, ("cas", [2, 3], True))).verdict is Verdict.VIOLATED


@pytest.mark.sampled(10)
@pytest.mark.parametrize(
    ("first", "second", "verdict"),
    [
        (True, False, "holds"),
        (False, False, "violated"),
        (False, True, "violated"),
        (True, True, "undecided"),
        (1, 0, "holds"),
        (1, 1, "undecided"),
        (0, 0, "undecided"),
        ("deleted", "not_found", "holds"),
        ("DELETED", "DELETED", "undecided"),
        ("v", None, "holds"),
        ("v", "v", "undecided"),
        ("OK", "OK", "holds"),
        (204, 204, "holds"),
    ],
)
@pytest.mark.parametrize("on_disk", [False, True])
def test_two_deletes_of_one_value(
    first: Any, second: Any, verdict: str, on_disk: bool, tmp_path: Path
) -> None:
    records = build(("put", "v", None), ("get", None, "v"), ("delete", None, first), ("delete", None, second))
    path = tmp_path / "run.jsonl"
    path.write_text("".join(json.dumps(record) + "\n" for record in records))
    assert str(verify(path, disk=tmp_path / "disk" if on_disk else None).verdict) == verdict


def test_step_takes_true_from_delete_as_an_acknowledgement() -> None:
    assert KeyValue().step(None, Call("delete", None, True)) is None
