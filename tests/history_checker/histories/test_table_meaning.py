"""Extra columns, overlapping calls, transaction markers, the user's vocabulary, and names of options."""

from __future__ import annotations

import json
import re
import sqlite3
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

import dscheck as package
from dscheck import Verdict, read, verify
from dscheck.common.errors import DscheckError
from dscheck.histories.errors import HistoryError, WrongOption
from support.command import dscheck

HOLDS, VIOLATED, UNDECIDED = Verdict.HOLDS, Verdict.VIOLATED, Verdict.UNDECIDED


def write_table(folder: Path, header: str, rows: str) -> Path:
    """Write rows, which spaces separate, as sequential operations."""
    lines = [f"{row},{10 * number},{10 * number + 5}" for number, row in enumerate(rows.split(), 1)]
    (folder / "run.csv").write_text("\n".join([f"{header},start_ms,end_ms", *lines]) + "\n")
    return folder / "run.csv"


@pytest.mark.sampled(7)
@pytest.mark.parametrize(
    "extra", ["requests", "inputs", "responses", "registry", "variance", "parameters", "reslt"]
)
def test_extra_column_is_no_misspelling(extra: str, tmp_path: Path) -> None:
    result = verify(write_table(tmp_path, f"client,op,value,{extra}", "a,write,1,7 b,read,1,7"))
    assert (result.verdict, str(result.account.left_out[0])) == (HOLDS, f"column {extra} (not used)")


@pytest.mark.sampled(12)
@pytest.mark.parametrize(
    ("header", "rows", "verdict"),
    [
        ("ttl_ms", "a,put,k,1,5 b,get,k,,", HOLDS),
        ("ttl_msec", "a,put,k,1,5 b,get,k,,", HOLDS),
        ("ttl", "a,put,k,1,5 b,get,k,,", UNDECIDED),
        ("ttl", "a,put,k,1,5ms b,get,k,,", HOLDS),
        ("expires_at", "a,put,k,1,1709632801 b,get,k,,", UNDECIDED),
        ("ttl_ms", "a,add,k,1,5 a,add,k,1, b,read,k,1,", UNDECIDED),
        ("ttl_ms", "a,put,k,1,5 b,get,k,1,", HOLDS),
        ("ttl_ms", "a,put,k,1,5 a,delete,k,, b,get,k,, a,put,k,2, b,get,k,2,", HOLDS),
        ("ttl_s", "a,put,k,1,5 b,get,k,,", VIOLATED),
        ("ttl", "a,put,k,1,0 a,put,j,1,5 b,get,k,,", VIOLATED),
        ("ttl_ms", "a,put,k,1,5 a,put,k,2,5 b,get,k,1,", VIOLATED),
    ],
)
def test_expiry_is_no_lost_write(header: str, rows: str, verdict: Verdict, tmp_path: Path) -> None:
    path = write_table(tmp_path, f"client,op,key,value,{header}", rows)
    assert verify(path).verdict is verdict
    if verdict is UNDECIDED:
        assert 'columns="ttl="' in str(verify(path))
        assert verify(path, columns="ttl=").verdict is VIOLATED


def test_beside_transfers_only_reads_of_all_accounts_need_no_key(tmp_path: Path) -> None:
    header = "client,op,key,value"
    assert len(read(write_table(tmp_path, header, "a,transfer,x,1 a,write,x,1 a,read,,[1]"))) == 3
    for row in ("a,write,,2", "a,read,,2"):
        with pytest.raises(HistoryError, match="line 4: the row has no key"):
            read(write_table(tmp_path, header, f"a,transfer,x,1 a,write,x,1 {row}"))


@pytest.mark.slow
@pytest.mark.parametrize(("value", "verdict"), [(1, HOLDS), (2, VIOLATED)])
@pytest.mark.parametrize(
    "text",
    [
        "id,client,op,value,start,end 1,a,write,1,10,20 2,a,read,@,11,21",
        "id,client,event,op,value,time 1,a,call,write,1,1 2,a,call,read,,2 "
        "1,a,return,write,,3 2,a,return,read,@,4",
        "id,client,event,op,value,time 1,a,call,write,1,1 2,a,call,read,,2 "
        "1,a,return,write,,3 2,a,return,read,@,4 "
        "1,b,call,read,,5 1,b,return,read,1,6",
    ],
)
def test_calls_with_ids_may_overlap(text: str, value: int, verdict: Verdict, tmp_path: Path) -> None:
    path = tmp_path / "run.csv"
    path.write_text(text.replace(" ", "\n").replace("@", str(value)))
    result = verify(path)
    assert (result.verdict, result.history.operation(1).process) == (verdict, "a#2")
    assert "session of its own" in result.account.assumptions[0]
    assert dscheck("stats", path).exit_code == 0
    path.write_text(path.read_text().replace("id,", "n,"))
    with pytest.raises(HistoryError, match=r'columns="call=..."'):
        read(path)


@pytest.mark.slow
@pytest.mark.parametrize("has_ids", [True, False])
@pytest.mark.parametrize(
    ("ending", "seen", "verdict"),
    [
        ("COMMIT,,,ok", "1", HOLDS),
        ("COMMIT,,,ok", "", VIOLATED),
        ("commit,,,aborted", "1", VIOLATED),
        ("commit,,,timeout", "1", HOLDS),
        ("commit,,,timeout", "", HOLDS),
        ("commit,,,timeout a,1,rollback,,,ok", "1", HOLDS),
        ("rollback,,,ok", "", HOLDS),
        ("abort,,,ok", "1", VIOLATED),
        ("write,y,1,ok", "", HOLDS),
        ("write,y,1,fail a,1,commit,,,ok", "1", HOLDS),
        ("write,y,1,fail a,1,commit,,,ok", "", UNDECIDED),
    ],
)
def test_commit_rows_decide_the_outcome(
    ending: str, seen: str, verdict: Verdict, has_ids: bool, tmp_path: Path
) -> None:
    rows = (
        "c,3,begin,,,ok c,3,write,z,1,ok c,3,commit,,,ok "
        f"a,1,begin,,,ok a,1,write,x,1,ok a,1,{ending} "
        f"b,2,begin,,,ok b,2,read,x,{seen},ok b,2,read,z,1,ok b,2,commit,,,ok"
    )
    header = "client,txn,op,key,value,status"
    if not has_ids:
        header, rows = header.replace("txn,", ""), re.sub(r"\b([abc]),[123],", r"\1,", rows)
    result = verify(write_table(tmp_path, header, rows))
    assert (result.verdict, len(result.history)) == (verdict, 3)


def test_step_outside_a_transaction_commits_by_itself(tmp_path: Path) -> None:
    rows = "a,write,x,1 a,begin,, a,commit,, b,begin,, b,read,x, b,commit,,"
    result = verify(write_table(tmp_path, "client,op,key,value", rows))
    assert result.verdict is VIOLATED
    assert "1 transaction (without steps)" in str(result)


@pytest.mark.slow
def test_numbered_functions_of_porcupine(tmp_path: Path) -> None:
    calls = [(1, "", ""), (2, "x", ""), (0, "", "xx")]
    operations = [
        {
            "ClientId": 0,
            "Input": {"Op": op, "Key": "0", "Value": value},
            "Call": 2 * at,
            "Output": {"Value": result},
            "Return": 2 * at + 1,
        }
        for at, (op, value, result) in enumerate(calls)
    ]
    path = tmp_path / "operations.json"
    path.write_text(json.dumps(operations))
    assert "--functions" in dscheck("verify", path).output
    assert dscheck("verify", path, "--functions", "0=get,1=put,2=append").exit_code == 1
    path.write_text(path.read_text().replace("xx", "x"))
    assert verify(path, functions={0: "get", 1: "put", 2: "append"}).verdict is HOLDS


@pytest.mark.slow
def test_functions_are_renamed_once_by_every_command(tmp_path: Path) -> None:
    path, option = (
        write_table(tmp_path, "client,op,value", "a,READ,1 b,write,1"),
        ("--functions", "read=write,write=read"),
    )
    for command in (("verify", path), ("stats", path), ("convert", path, tmp_path / "out.jsonl")):
        result = dscheck(*command, *option)
        assert (result.exit_code, "read=write, write=read" in result.output) == (0, True)
        assert "--functions" in result.output
    assert read(tmp_path / "out.jsonl").operation(1).result == 1
    assert (
        verify([(0, "save", 1), (1, "look", None, 2)], functions="save=write,look=read").verdict is VIOLATED
    )


@pytest.mark.slow
@pytest.mark.parametrize("column", ["status", "error", "answer_kind"])
@pytest.mark.parametrize(
    ("rows", "meaning", "verdict"),
    [
        ("b,get,k,,odd", "absent", VIOLATED),
        ("b,get,k,,odd", "unknown", HOLDS),
        ("b,put,k,2,odd b,get,k,2,fine", "fail", VIOLATED),
        ("b,put,k,2,odd b,get,k,2,fine", "unknown", HOLDS),
        ("b,put,k,2,odd b,get,k,1,fine", "ok", VIOLATED),
    ],
)
def test_outcomes_option(column: str, rows: str, meaning: str, verdict: Verdict, tmp_path: Path) -> None:
    path = write_table(tmp_path, f"client,op,key,value,{column}", f"a,put,k,1,fine a,get,k,1,fine {rows}")
    result = verify(path, outcomes={"fine": "ok", "ODD": meaning})
    assert (result.verdict, result.account.doubts) == (verdict, ())
    assert f"odd={meaning}" in str(result)


@pytest.mark.slow
def test_outcomes_override_the_usual_meaning(tmp_path: Path) -> None:
    path = write_table(tmp_path, "client,op,key,value,status,error", "a,put,k,1,503,timeout b,get,k,1,200,")
    assert dscheck("verify", path).exit_code == 0
    assert dscheck("verify", path, "--outcomes", "404=absent,503=fail").exit_code == 1


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"functions": "publish"}, 'half of a pair; write pairs, as in functions="publish=enqueue'),
        ({"functions": "a=get,A=put"}, "cannot mean both get and put"),
        ({"functions": ["a"]}, "is not a mapping"),
        ({"outcomes": "404=gone"}, "ok, fail, unknown, absent"),
        ({"decimal": "comma"}, "jsonl is not a table"),
        ({"decimal": ";"}, 'decimal="point"'),
    ],
)
def test_invalid_vocabulary(options: dict[str, Any], message: str, tmp_path: Path) -> None:
    (tmp_path / "run.jsonl").write_text(
        '{"process": 0, "f": "write", "argument": 1, "call": 1, "return": 2}\n'
    )
    with pytest.raises(WrongOption, match=message):
        verify(tmp_path / "run.jsonl", **options)


@pytest.mark.sampled(10, ci=4)
@pytest.mark.parametrize("name", ["run", "my.run", 'a"; DROP TABLE x; --', "it's", "select", "größe 1"])
@pytest.mark.parametrize("engine", ["sqlite", pytest.param("duckdb", marks=pytest.mark.slow)])
def test_database_table_may_have_any_name(name: str, engine: str, tmp_path: Path) -> None:
    path, quoted = tmp_path / "logs.db", '"' + name.replace('"', '""') + '"'
    with closing(
        (sqlite3 if engine == "sqlite" else pytest.importorskip(engine)).connect(str(path))
    ) as database:
        if engine == "duckdb":
            database.execute("CREATE SCHEMA logs.logs")
            quoted, name = f"logs.logs.{quoted}", f"logs.{name}"
        database.execute(
            f'CREATE TABLE {quoted} (client INT, op TEXT, value INT, start TIMESTAMP, "end" TIMESTAMP)'
        )
        database.execute(
            f"INSERT INTO {quoted} VALUES (1, 'write', 1, '2024-03-05 10:00:01', '2024-03-05 10:00:02')"
        )
        database.commit()
    assert len(read(path)) == len(read(path, table=name)) == 1


@pytest.mark.slow
def test_options_are_keywords_in_python_and_flags_in_the_command(tmp_path: Path) -> None:
    path = write_table(tmp_path, "client,op,value", "a,push,1 a,poll,1")
    with pytest.raises(DscheckError, match=r"name it with model$"):
        verify(path)
    assert "name it with --model" in dscheck("verify", path).output
    path = write_table(tmp_path, "client,op,value", "a,read,7 a,write,1")
    assert "declare it: initial=7" in str(verify(path))
    assert "--" not in str(verify(path))
    for disk in ((), ("--disk", tmp_path)):
        dscheck("convert", path, tmp_path / "run.jsonl", "--force")
        assert "--initial 7" in dscheck("verify", tmp_path / "run.jsonl", *disk).output


@pytest.mark.slow
def test_no_message_of_the_history_checker_has_a_literal_flag() -> None:
    flag = re.compile(
        r'(?<!`)(?<!, ")--(model|consistency|columns|format|table|order|disk|functions|outcomes)\b(?!-)'
    )
    root = Path(package.__file__).parent
    files = [file for folder in ("histories", "consistency") for file in (root / folder).rglob("*.py")]
    lines = [
        line for file in files for line in file.read_text().splitlines() if not line.startswith("SUMMARY")
    ]
    assert [line for line in lines if flag.search(line)] == []


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("seen", "verdict"), [(2, HOLDS), (1, VIOLATED)])
def test_functions_are_renamed_out_of_core(seen: int, verdict: Verdict, tmp_path: Path) -> None:
    calls = [("save", 1, None), ("write", 2, None), ("look", None, seen)]
    records = [
        {
            "process": 0,
            "f": name,
            "argument": argument,
            "result": result,
            "call": 2 * at,
            "return": 2 * at + 1,
        }
        for at, (name, argument, result) in enumerate(calls)
    ]
    (tmp_path / "run.jsonl").write_text("".join(f"{json.dumps(record)}\n" for record in records))
    result = verify(tmp_path / "run.jsonl", disk=tmp_path, functions="save=write,look=read")
    assert result.verdict is verdict
    assert "look=read" in str(result)
