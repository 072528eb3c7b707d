"""What a report says beside its witness: other final reads, nearby faults, and how to settle a status."""

from __future__ import annotations

import re
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from dscheck import verify
from dscheck.histories.history import NEVER, Event
from support.command import dscheck


def in_sequence(*calls: dict[str, Any]) -> list[dict[str, Any]]:
    return [{"process": n, "call": 2 * n, "return": 2 * n + 1, **call} for n, call in enumerate(calls)]


@pytest.mark.sampled(6)
@pytest.mark.parametrize(
    ("model", "update", "results", "ending"),
    [
        ("counter", "inc", [0, 0, 0], "is 3; each of the 3 final reads returned 0."),
        ("counter", "inc", [3, 0, 3], "is 3; the 3 final reads returned 3, 0."),
        ("counter", "inc", [0], "the counter is 3."),
        ("set", "add", [[], []], "lacks it; 3 is in none of the 2 final reads."),
        ("set", "add", [[], [3], [3]], "lacks it; 3 is in 2 of the 3 final reads."),
    ],
)
def test_other_final_reads_are_summarised(model: str, update: str, results: list[Any], ending: str) -> None:
    calls = in_sequence({"f": update, "argument": 3}, *({"f": "read", "result": one} for one in results))
    assert f"{ending}\n" in str(verify(calls, model=model, consistency=["convergent"]))


def test_client_with_a_duplicate_id_is_named_once() -> None:
    calls = in_sequence(*[{"process": "ann", "f": "generate", "result": 7}] * 2)
    assert "two calls of ann (line 1 and line 2) both returned 7" in str(verify(calls, model="unique-ids"))


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("begin", "end", "text"),
    [
        (0, 2, "last before the witness: kill (n1)"),
        (0, 3, "during the witness: kill (n1)"),
        (5, NEVER, "during the witness: kill (n1)"),
        (6, 7, None),
    ],
)
def test_faults_near_the_witness_are_named(begin: int, end: int, text: str | None) -> None:
    """The witness has the positions 2 to 5."""
    result = verify(in_sequence(*({"f": "generate", "result": n} for n in (1, 2, 2, 3))), model="unique-ids")
    history = replace(result.history, events=(Event("kill", begin, end, "n1"),))
    assert re.findall(r"events +(.*)", str(replace(result, history=history))) == ([text] if text else [])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("header", "ok", "row", "option"),
    [
        ("status", "200", "put,x,2,409", "409=fail"),
        ("status,error", "200,", "put,x,2,409,conflict at 17", "409=fail"),
        ("error", "", "get,x,,not found", "'not found=absent'"),
    ],
)
def test_ambiguous_status_gets_an_option_that_settles_it(
    header: str, ok: str, row: str, option: str, tmp_path: Path
) -> None:
    last = 2 if row.startswith("put") else 1
    rows = [f"start,end,client,op,key,value,{header}", f"1,2,a,put,x,1,{ok}", f"3,4,a,{row}"]
    (path := tmp_path / "log.csv").write_text("\n".join([*rows, f"5,6,a,get,x,{last},{ok}\n"]))
    run = dscheck("verify", path)
    assert (run.exit_code, run.output.count("counted as unknown")) == (3, 1), run.output
    assert "line 3 of log.csv has" in run.output
    assert f"use --outcomes {option};" in run.output
    assert "mapping" not in run.output
    assert dscheck("verify", path, "--outcomes", option.strip("'")).exit_code == 1
