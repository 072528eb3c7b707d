"""Later stages treat a reader's guesses and remedies by their kind, and not by their words."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from dscheck import Op, mapping, read
from dscheck.histories.accounting import count_omission, name_omission
from dscheck.histories.remedies import ColumnRemedy, StatusRemedy
from dscheck.histories.writing import write
from support.command import dscheck

CONVERT_AGAIN = "convert the original file again"


def save_table(folder: Path, *lines: str) -> Path:
    """Write a table whose rows run one after another."""
    header, *rows = lines
    timed = [f"{row},{100 + 10 * at},{105 + 10 * at}" for at, row in enumerate(rows)]
    (folder / "run.csv").write_text("\n".join([f"{header},start_ms,end_ms", *timed]))
    return folder / "run.csv"


def list_remedies(path: Path) -> list[str]:
    return [doubt.remedy for doubt in read(path).account.doubts]


def test_only_advice_on_columns_is_reworded_and_only_once(tmp_path: Path) -> None:
    first, second = tmp_path / "first.jsonl", tmp_path / "second.jsonl"
    write(read(save_table(tmp_path, "client,op,key,value,c7", "a,put,x,1,*", "a,get,x,1,")), first)
    write(read(first), second)
    assert [remedy.count(CONVERT_AGAIN) for remedy in list_remedies(second)] == [1]

    table = save_table(tmp_path, "client,op,key,value,status", "a,put,x,1,200", "a,put,x,2,202")
    [remedy] = list_remedies(table)
    assert isinstance(remedy, StatusRemedy)
    assert not isinstance(remedy, ColumnRemedy)
    write(read(table), first)
    assert list_remedies(first) == [remedy]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("rows", "advises_draft"),
    [("status a,put,x,1,200 a,put,x,2,202 b,get,x,1,200", False), ("c7 a,put,x,1,* a,get,x,1,", True)],
)
def test_a_draft_is_advised_unless_an_option_settles_the_doubt(
    tmp_path: Path, rows: str, advises_draft: bool
) -> None:
    result = dscheck("verify", str(save_table(tmp_path, *f"client,op,key,value,{rows}".split())))
    assert "is undecided" in result.output
    assert ("If the log was misread" in result.output) is advises_draft


@pytest.mark.sampled(2)
@pytest.mark.parametrize("status", ["412", "precondition failed"])
def test_a_status_that_is_checked_as_a_refusal_is_listed_as_one(tmp_path: Path, status: str) -> None:
    @mapping(datatype="versioned-kv", time_unit="ms")
    def to_operation(row: Any) -> Op:
        argument = {"value": 1} if row["status"] == "ok" else {"value": 2, "if_value": 7}
        times = {"invoked": int(row["start_ms"]), "returned": int(row["end_ms"])}
        return Op("put", key="x", argument=argument, process=row["client"], outcome=row["status"], **times)

    history = read(save_table(tmp_path, "client,status", "a,ok", f"a,{status}"), mapping=to_operation)
    meanings = [guess.value for guess in history.account.guesses if guess.name.endswith(status)]
    assert meanings == ["the condition was false"]


def test_an_omission_is_counted_again_by_its_unit() -> None:
    omission = count_omission(1, "call", "unused", qualifier=" of 2 puts")
    assert omission.with_count(1200).what == "1,200 calls of 2 puts"
    assert name_omission("field", ["3 rows"]).with_count(2).what == "field 3 rows"


def test_an_omission_has_the_whole_names_of_its_fields() -> None:
    assert name_omission("field", ["is final?", "a, b"]).field_names == ("is final?", "a, b")
    assert name_omission("sheet", ["field"]).field_names == ()
