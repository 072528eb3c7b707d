"""Schema inference: open questions, units, what the data settle, and tables that mappings make."""

from __future__ import annotations

import json
import pickle
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from dscheck import Verdict, read, verify
from dscheck.histories.errors import HistoryError, WrongOption
from dscheck.histories.formats.columns.reading import read_mapped_table
from dscheck.histories.history import History
from dscheck.histories.questions import OpenQuestions
from dscheck.histories.sources.column import MISSING, Column
from dscheck.histories.tables.fields import Field, group_rows
from support.command import dscheck

HOLDS, VIOLATED, UNDECIDED = Verdict.HOLDS, Verdict.VIOLATED, Verdict.UNDECIDED


def write_csv(folder: Path, text: str) -> Path:
    """Write rows that spaces separate."""
    (folder / "run.csv").write_text(text.replace(" ", "\n") + "\n")
    return folder / "run.csv"


def write_sequence(folder: Path, header: str, rows: str) -> Path:
    lines = (f"c{at},{10 * at},{10 * at + 5},{row}" for at, row in enumerate(rows.split()))
    return write_csv(folder, " ".join([f"client,start_ms,end_ms,{header}", *lines]))


def test_all_questions_come_at_once_and_their_advice_works(tmp_path: Path) -> None:
    rows = "a,put,/x,1,1700000000.100,0.002,fine b,get,/x,,1700000000.200,0.002,good"
    path = write_csv(tmp_path, f"client,op,path,value,time,took,status {rows}")
    with pytest.raises(OpenQuestions) as error:
        read(path)
    expected = ["the start or the end", "took has no unit", "need a key", "'fine'", "'good'"]
    assert len(error.value.questions) == len(expected)
    assert all(text in one.problem for text, one in zip(expected, error.value.questions, strict=True))
    assert all(text in str(error.value) for text in expected)
    result = verify(path, columns="returned=time,duration=took:s,key=path", outcomes="fine=ok,good=ok")
    assert result.verdict is VIOLATED


def test_questions_have_a_line_each_and_name_their_file(tmp_path: Path) -> None:
    for name, status in (("ann", "fine"), ("bob", '"very\ngood"')):
        (tmp_path / f"{name}.csv").write_text(f"client,op,value,t0,t1,status\n{name},write,1,1,2,{status}\n")
    run = dscheck("verify", tmp_path, "--columns", "invoked=t0:ms,returned=t1:ms")
    starts = [line.partition(": status")[0] for line in run.output.splitlines()[1:3]]
    assert (run.exit_code, starts[0], starts[1][:17]) == (4, "  - ann.csv, line 2", "  - bob.csv, line")
    assert "very\ngood" not in run.output


def test_questions_can_be_sent_to_another_process() -> None:
    error = OpenQuestions([HistoryError("one", line=1), HistoryError("two", fix="this")]).with_file("run")
    assert str(pickle.loads(pickle.dumps(error))) == "run: 2 open questions:\n  - line 1: one\n  - two; this"


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("header", "end"), [("t1", 2_999_999), ("t1:ms", 2)])
def test_option_gives_a_unit_unless_a_header_matches(header: str, end: int, tmp_path: Path) -> None:
    path = write_csv(tmp_path, f"client,op,value,t0,{header} a,write,1,1,2")
    history = read(path, columns="invoked=t0:ns,returned=t1:ms")
    assert history.return_time is not None
    assert history.return_time.tolist() == [end]


@pytest.mark.slow
@pytest.mark.parametrize("end", ["finished_at", "ended_at", "completedAt", "end_timestamp"])
def test_headers_of_times_may_have_a_suffix(end: str, tmp_path: Path) -> None:
    path = write_csv(tmp_path, f"client,op,value,started_at,{end} a,write,1,1,2 b,read,,3,4")
    assert verify(path).verdict is VIOLATED


def test_suffixed_header_does_not_compete_with_a_plain_one(tmp_path: Path) -> None:
    assert len(read(write_sequence(tmp_path, "op,value,started_at", "write,1,7"))) == 1


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("times", "side"), [((0, 60), "invoked"), ((50, 65), "returned"), ((0, 99), None), ((0, 1), None)]
)
def test_one_time_is_the_side_without_overlaps(times: tuple[int, int], side: str, tmp_path: Path) -> None:
    durations = (50, 80) if side == "invoked" else (50, 5) if side else (50, 50)
    rows = " ".join(f"a,write,1,{time},{duration}" for time, duration in zip(times, durations, strict=True))
    path = write_csv(tmp_path, f"client,op,value,time_ms,took_ms {rows}")
    if side:
        assert f"{side}=time_ms" in map(str, read(path).account.guesses)
    else:
        with pytest.raises(OpenQuestions, match="either the start or the end"):
            read(path)


@pytest.mark.slow
def test_ignored_column_gets_no_role_and_no_suspicion(tmp_path: Path) -> None:
    path = write_sequence(tmp_path, "op,value,user,path,health", "write,1,u,x,ok read,2,v,y,error")
    with pytest.raises(OpenQuestions, match="2 open questions"):
        read(path)
    result = verify(path, ignore="user,path,health")
    assert result.verdict is VIOLATED
    assert [omission.ignored for omission in result.account.left_out] == [True]
    with pytest.raises(WrongOption, match="no column 'usr' to ignore; the columns are client"):
        read(path, ignore="usr")


def test_t_and_f_are_booleans_unless_they_may_be_values(tmp_path: Path) -> None:
    history = read(write_sequence(tmp_path, "op,arg,result,ok", "add,1,t,t contains,2,f,t add,2,,f"))
    assert [history.operation(row)[3:7:3] for row in range(3)] == [
        ("ok", True),
        ("ok", False),
        ("info", None),
    ]
    assert read(write_sequence(tmp_path, "op,value", "write,a read,t")).operation(1).result == "t"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("rows", "verdict"),
    [
        ("put,k,1,True put,k,2, get,k,1,True", UNDECIDED),
        ("put,k,1,True put,k,2, get,k,2,True", HOLDS),
        ("put,k,1,True put,k,2,True get,k,2,True get,k,1,", VIOLATED),
        ("put,k,1, put,k,2, get,k,1,True", VIOLATED),
    ],
)
def test_empty_status_beside_explicit_successes_is_ambiguous(
    rows: str, verdict: Verdict, tmp_path: Path
) -> None:
    assert verify(write_sequence(tmp_path, "op,key,value,ok", rows)).verdict is verdict


@pytest.mark.sampled(4)
@pytest.mark.parametrize(
    ("first", "verdict"), [("put,k,1,1", UNDECIDED), ("put,k,1,99", HOLDS), ("put,k,1,1 put,k,1,", HOLDS)]
)
def test_value_that_outlives_its_time_to_live_is_a_doubt(
    first: str, verdict: Verdict, tmp_path: Path
) -> None:
    path = write_sequence(tmp_path, "op,key,value,ttl_ms", f"{first} get,k,1,")
    assert verify(path, model="kv").verdict is verdict


def test_argument_in_several_columns_needs_a_mapping(tmp_path: Path) -> None:
    with pytest.raises(OpenQuestions, match=r"line 3: .* perhaps in expected; .* a mapping is needed"):
        read(write_sequence(tmp_path, "op,value,expected", "write,1, cas,2,1"))


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("header", "rows"),
    [
        ("op,key,value,consistentRead", "get,k,,true put,k,1,"),
        ("op,key,value,db", "put,k,1,3.61 get,k,1,0.25"),
        ("op,value,offset", "enqueue,a,0 enqueue,b,1 dequeue,a,0 dequeue,b,1"),
    ],
)
def test_header_alone_does_not_make_a_column_the_result_or_key(
    header: str, rows: str, tmp_path: Path
) -> None:
    assert len(read(write_sequence(tmp_path, header, rows))) == len(rows.split())


@pytest.mark.sampled(2)
@pytest.mark.parametrize("function", ["generate", "next"])
def test_value_column_holds_generated_ids(function: str, tmp_path: Path) -> None:
    assert verify(write_sequence(tmp_path, "op,value", f"{function},1 {function},1")).verdict is VIOLATED


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("header", "cell", "columns", "expected"),
    [
        ("final", "true", None, [False, True]),
        ("last", "t", "final=last", [False, True]),
        ("last", "true", None, None),
        ("final", "score", None, None),
    ],
)
def test_final_reads(header: str, cell: str, columns: str | None, expected: Any, tmp_path: Path) -> None:
    final = read(
        write_sequence(tmp_path, f"op,value,{header}", f"add,1, read,[1],{cell}"), columns=columns
    ).final
    assert (final if final is None else final.tolist()) == expected


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("text", "outcome"), [("took {} us", "ok"), ("timed out after {} us", "info")])
def test_one_error_among_many_distinct_messages_is_found(text: str, outcome: str, tmp_path: Path) -> None:
    rows = [{"client": 1, "op": "write", "value": at, "msg": f"took {at} us"} for at in range(2100)]
    rows[1001]["msg"] = text.format(1001)
    (tmp_path / "run").write_text("\n".join(map(json.dumps, rows)))
    assert read(tmp_path / "run").operation(1001).outcome == outcome


def test_only_repeated_cells_of_a_column_of_ids_are_words() -> None:
    cells = [*(f"req-{at}" for at in range(3001)), "Timeout", "Timeout", "null", "null", ""]
    field = Field("trace", Column.of(cells), range(len(cells)))
    assert field.vocabulary == {"#", "timeout"}
    assert np.flatnonzero(~field.filled).tolist() == [3003, 3004, 3005]


@pytest.mark.parametrize("width", [3, 100_000])
def test_groups_are_numbered_by_first_occurrence(width: int) -> None:
    keys = np.random.default_rng(0).choice([0, 1, width], (3, 200))
    rows = list(zip(*keys.tolist(), strict=True))
    distinct = list(dict.fromkeys(rows))
    numbers, first_rows = group_rows(*keys)
    assert numbers.tolist() == list(map(distinct.index, rows))
    assert first_rows.tolist() == list(map(rows.index, distinct))


def read_exact(units: dict[str, str] | None = None, **columns: list[Any]) -> History:
    return read_mapped_table("run", "mapping", columns, range(1, len(columns["function"]) + 1), units or {})


def test_exact_values_are_literal() -> None:
    values = ["7", 7, 7.0, True, 1, "", "null", None, "t", (1,), (True,), frozenset({1}), {1: "a"}]
    history = read_exact(
        function=["put"] * len(values), process=[0] * len(values), key=values, argument=values
    )
    for row, value in enumerate(values):
        assert repr(history.operation(row)[4:6]) == repr((value, value))
    assert history.account.guesses == ()


def test_exact_rows_choose_their_columns() -> None:
    history = read_exact(
        {"invoked": "ms", "returned": "ms", "duration": "ms"},
        process=["a", "a", "b"],
        function=["write", "read", "read"],
        argument=[1, MISSING, MISSING],
        result=[MISSING, MISSING, 3],
        value=[MISSING, 2, MISSING],
        invoked=[10, 15, None],
        returned=[30, None, 60],
        duration=[None, 5, 5],
    )
    assert [history.operation(row)[1:] for row in range(3)] == [
        ("a", "write", "ok", None, 1, None, 0, 3, ()),
        ("a#2", "read", "ok", None, None, 2, 1, 2, ()),
        ("b", "read", "ok", None, None, 3, 4, 5, ()),
    ]


def test_exact_errors_name_the_line_and_the_option_of_the_mapping() -> None:
    with pytest.raises(HistoryError, match="line 2: argument: a complex cannot be a value"):
        read_exact(function=["write"] * 2, argument=[1, 2j])
    with pytest.raises(HistoryError, match='duration_unit="ms"'):
        read_exact({"invoked": "s"}, function=["read"], invoked=[1], duration=[1])
