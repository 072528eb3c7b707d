"""Converting or merging histories keeps what their unused columns may mean."""

from __future__ import annotations

from pathlib import Path

import pytest

from dscheck import Verdict, read, verify
from dscheck.common.errors import DscheckError
from dscheck.histories.writing import write
from history_checker.histories.test_unused_columns import HOLDS, UNDECIDED, VIOLATED, explain, verify_rows

CONVERTED = {
    "part of the key": ("c7 a,put,x,1,p b,put,x,2,q a,get,x,1,p b,get,x,2,q", UNDECIDED),
    "environment": ("env a,put,x,1,prod b,put,x,2,test a,get,x,1,prod b,get,x,2,test", UNDECIDED),
    "bug in a namespace": ("c7 a,put,x,1,p a,put,x,2,p b,put,x,3,q a,get,x,1,p", VIOLATED),
    "bug beside a flag": ("c7 a,put,x,1,Y b,put,x,2,N a,put,x,3,Y a,get,x,1,Y", VIOLATED),
    "harmless flag": ("c7 a,put,x,1,Y b,put,x,2,N a,put,x,3,Y a,get,x,3,Y", HOLDS),
    "default": ("c7 a,get,x,0,0 a,put,x,2, b,get,x,2,0", UNDECIDED),
}


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("case", CONVERTED)
def test_converting_and_merging_keep_the_verdict(tmp_path: Path, case: str) -> None:
    rows, verdict = CONVERTED[case]
    assert verify_rows(tmp_path, f"client,op,key,value,{rows}").verdict is verdict
    first, second, other = (tmp_path / f"{name}.jsonl" for name in ("first", "second", "other"))
    write(read(tmp_path / "run.csv"), first)
    write(read(first), second)
    verify_rows(tmp_path, "client,op,key,value c,put,y,1 c,get,y,1")
    write(read(tmp_path / "run.csv"), other)
    merged = read([other, first], order="time")
    write(merged, tmp_path / "merged.jsonl")
    assert {verify(one).verdict for one in (first, second, merged, tmp_path / "merged.jsonl")} == {verdict}
    assert verify(first, disk=tmp_path / "disk").verdict is (UNDECIDED if verdict is HOLDS else verdict)


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("value", "verdict"), [(2, UNDECIDED), (1, VIOLATED)])
def test_converting_keeps_the_verdict_on_steps_without_times(
    tmp_path: Path, value: int, verdict: Verdict
) -> None:
    rows = f"client,txn,op,key,value,c7 a,1,w,7,1,p a,1,w,7,2,q b,2,r,7,1,p b,2,r,7,{value},q"
    (tmp_path / "run.csv").write_text(rows.replace(" ", "\n"))
    write(read(tmp_path / "run.csv"), tmp_path / "run.jsonl")
    assert verify(tmp_path / "run.csv").verdict is verify(tmp_path / "run.jsonl").verdict is verdict


@pytest.mark.sampled(4)
@pytest.mark.parametrize(
    ("rows", "verdict"),
    [
        ("a,put,x,1,200 a,put,x,2,202 b,get,x,2,200", HOLDS),
        ("a,put,x,1,200 a,put,x,2,202 b,get,x,1,200", UNDECIDED),
        ("a,put,x,1,200 b,get,x,1,200 a,put,x,2,202", HOLDS),
    ],
)
def test_converting_keeps_the_reading_in_which_a_write_succeeded(
    tmp_path: Path, rows: str, verdict: Verdict
) -> None:
    assert verify_rows(tmp_path, f"client,op,key,value,status {rows}").verdict is verdict
    first, second = tmp_path / "first.jsonl", tmp_path / "second.jsonl"
    write(read(tmp_path / "run.csv"), first)
    write(read(first), second)
    assert verify(first).verdict is verify(second).verdict is verdict
    # A reader that does not know the hint must keep the doubt.
    first.write_text(first.read_text().replace("settled_by", "x-unknown"))
    assert verify(first).verdict is UNDECIDED


@pytest.mark.sampled(9)
@pytest.mark.parametrize("name", ["copy.jsonl", "copy.edn"])
@pytest.mark.parametrize("error", ['"key does not exist"', ":enoent"])
@pytest.mark.parametrize(("written", "verdict"), [("nil", HOLDS), ("1", UNDECIDED)])
def test_converting_keeps_a_read_that_may_have_found_nothing(
    tmp_path: Path, name: str, error: str, written: str, verdict: Verdict
) -> None:
    calls = [
        ("write", written, "ok"),
        ("read", f"nil :error {error}", "fail"),
        ("write", 2, "ok"),
        ("read", 2, "ok"),
    ]
    (tmp_path / "run.edn").write_text(
        "".join(
            f"{{:type :invoke :process 0 :f :{function} :value {value if function == 'write' else 'nil'}}}\n"
            f"{{:type :{outcome} :process 0 :f :{function} :value {value}}}\n"
            for function, value, outcome in calls
        )
    )
    assert write(read(tmp_path / "run.edn"), tmp_path / name) == []
    assert verify(tmp_path / "run.edn").verdict is verify(tmp_path / name).verdict is verdict


@pytest.mark.slow
def test_a_format_that_cannot_store_a_suspect_reports_the_loss(tmp_path: Path) -> None:
    verify_rows(tmp_path, f"client,op,key,value,{CONVERTED['default'][0]}")
    with pytest.raises(DscheckError, match=r"would lose .*the unused column c7"):
        write(read(tmp_path / "run.csv"), tmp_path / "copy.csv")


@pytest.mark.slow
def test_the_doubt_of_a_converted_file_says_to_convert_again(tmp_path: Path) -> None:
    verify_rows(tmp_path, "client,op,key,value,c7 a,put,x,1,* a,get,x,1,")
    write(read(tmp_path / "run.csv"), tmp_path / "run.jsonl")
    assert "convert the original file again" in explain(verify(tmp_path / "run.jsonl"))


@pytest.mark.parametrize(
    "hints",
    [
        '"suspects": [["a", "b", null, [["line", 1, [2]]]]]',
        '"readings": [[], [[1]]]',
        '"settled_by": [[[], [[2]]]]',
    ],
)
def test_malformed_stored_changes_are_an_error(tmp_path: Path, hints: str) -> None:
    read_call = '{"process": 0, "f": "read", "call": 1, "return": 2}'
    (tmp_path / "run.jsonl").write_text(f'{{"dscheck": 1, "hints": {{{hints}}}}}\n{read_call}\n')
    with pytest.raises(DscheckError, match="remove it from the hints"):
        read(tmp_path / "run.jsonl")


def test_merged_files_must_pass_under_every_stored_reading(tmp_path: Path) -> None:
    rows = "a,put,x,1,Y,Y b,put,x,2,N,Y a,put,x,3,Y,N a,get,x,3,Y,Y"
    assert verify_rows(tmp_path, f"client,op,key,value,c7,c8 {rows}").verdict is UNDECIDED
    write(read(tmp_path / "run.csv"), tmp_path / "first.jsonl")
    verify_rows(tmp_path, "client,op,key,value c,put,y,1 c,get,y,1")
    write(read(tmp_path / "run.csv"), tmp_path / "other.jsonl")
    assert (
        verify(read([tmp_path / "first.jsonl", tmp_path / "other.jsonl"], order="time")).verdict is UNDECIDED
    )
