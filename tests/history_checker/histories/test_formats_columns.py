"""CSV and Parquet tables: column roles, cell syntax, and the three kinds of rows."""

from __future__ import annotations

import sys
from pathlib import Path

import pytest

from dscheck.histories.errors import HistoryError
from dscheck.histories.history import History, Operation
from dscheck.histories.reading import read
from history_checker.rows import list_left_out


def read_table(folder: Path, text: str, name: str = "run.csv", columns: str | None = None) -> History:
    (folder / name).write_text(text, "utf-8")
    return read(folder / name, **({} if columns is None else {"columns": columns}))


def rows(history: History) -> list[Operation]:
    return [history.operation(row) for row in range(len(history))]


def test_reads_one_operation_per_row(tmp_path: Path) -> None:
    history = read_table(
        tmp_path,
        "client_id,op,key,value,start_ms,end_ms,status\n"
        '1,write,x,5,10,20,ok\n2,read,x,5,15,30,ok\n1,write,x,6,25,,\n3,CAS,y,"[1, 2]",30,31,failed\n',
    )
    assert [op[1:9] for op in rows(history)] == [
        (1, "write", "ok", "x", 5, None, 0, 2),
        (2, "read", "ok", "x", None, 5, 1, 5),
        (1, "write", "info", "x", 6, None, 3, None),
        (3, "cas", "fail", "y", (1, 2), None, 4, 6),
    ]
    assert history.invoke_time is not None
    assert history.invoke_time.tolist() == [10_000_000, 15_000_000, 25_000_000, 30_000_000]
    assert history.line.tolist() == [2, 3, 4, 5]


def test_columns_option_assigns_roles(tmp_path: Path) -> None:
    text = "a,b,c,d\np,read,7,one\n"
    history = read_table(tmp_path, text, columns="process=a, function=b,result=c ,key=d")
    assert rows(history)[0][1:7] == ("p", "read", "ok", "one", None, 7)
    with pytest.raises(HistoryError, match="no column 'z'; the columns are a, b, c, d"):
        read_table(tmp_path, text, columns="process=z")
    with pytest.raises(HistoryError, match="unknown role 'colour'"):
        read_table(tmp_path, text, columns="colour=a")
    with pytest.raises(HistoryError, match="is not a column mapping"):
        read_table(tmp_path, text, columns="a")
    with pytest.raises(HistoryError, match="no column is the function; the columns are a, b, c, d; name it"):
        read_table(tmp_path, text)


@pytest.mark.sampled(3)
@pytest.mark.parametrize("separator", [",", ";", "\t"])
def test_reads_one_event_per_row(tmp_path: Path, separator: str) -> None:
    text = (
        "type,process,f,value,time\n:invoke,0,:write,3,1\ninvoke,1,read,,2\nok,0,write,3,3\nok,1,read,3,4\n"
    )
    text += "invoke,0,write,4,5\nfail,0,write,4,6\ninvoke,1,write,5,7\ninfo,1,write,,8\n"
    history = read_table(tmp_path, text.replace(",", separator))
    assert [op[1:9] for op in rows(history)] == [
        (0, "write", "ok", None, 3, None, 0, 2),
        (1, "read", "ok", None, None, 3, 1, 3),
        (0, "write", "fail", None, 4, None, 4, 5),
        (1, "write", "info", None, 5, None, 6, None),
    ]


def test_reads_one_micro_operation_per_row(tmp_path: Path) -> None:
    text = "session,txn,op,key,value,status\n0,1,w,x,1,committed\n4,2,r,x,,ok\n0,1,r,y,,committed\n"
    text += "0,3,append,z,1,aborted\n"
    history = read_table(tmp_path, text)
    assert [(op.process, op.outcome, op.micro) for op in rows(history)] == [
        (0, "ok", (("w", "x", 1), ("r", "y", None))),
        (4, "ok", (("r", "x", None),)),
        (0, "fail", (("append", "z", 1),)),
    ]
    assert not history.ordered_in_time


def test_reads_transactions_from_json_cells(tmp_path: Path) -> None:
    history = read_table(tmp_path, 'process,micro\n0,"[[""w"", ""x"", 1], [""r"", ""y"", [1, 2]]]"\n')
    assert rows(history)[0].micro == (("w", "x", 1), ("r", "y", (1, 2)))


@pytest.mark.sampled(7)
@pytest.mark.parametrize(
    ("start", "end", "duration"),
    [
        ("5", "7", 2),
        ("1", "2.5", 1_500_000_000),
        ("1732415887.123456789", "1732415887.123456790", 1),
        ("2026-11-24T02:35:00+01:00", "2026-11-24T01:35:00.000001Z", 1_000),
        ("2026-11-24T01:35:00.0000001Z", "2026-11-24T01:35:00.000000102Z", 2),
        ('"2026-11-24 01:35:00,999999999Z"', "20261124T031501.000000001+0140", 2),
        ("1969-12-31T23:59:59.9999999990", "1970-01-01", 1),
        ("0.10012340545654297", "0.10012340645654297", 1),
    ],
)
def test_times_are_parsed_exactly(tmp_path: Path, start: str, end: str, duration: int) -> None:
    """The table has one unit: a fraction anywhere makes integers seconds too."""
    history = read_table(tmp_path, f"op,start,end\nread,{start},{end}\n")
    assert history.invoke_time is not None
    assert history.return_time is not None
    assert history.return_time[0] - history.invoke_time[0] == duration


@pytest.mark.parametrize(
    ("start", "end", "message"),
    [
        ("2026-11-24T01:35:00.0000000001Z", "2026-11-24T01:35:01Z", "is more precise than nanoseconds"),
        ("1732415887.12345678901", "1732415888", "is more precise than nanoseconds"),
        ("0.0000000001", "0.0000000002", "0.2 and 0.1 ns round to the same nanosecond"),
        ("2026-11-24T01:35:00+01:00:00.0000001", "2026-11-24T01:35:01Z", "is not a time"),
    ],
)
def test_times_that_would_be_rounded_are_rejected(tmp_path: Path, start: str, end: str, message: str) -> None:
    with pytest.raises(HistoryError, match=message):
        read_table(tmp_path, f"op,start,end\nread,{start},{end}\n")


def test_without_times_only_the_order_within_processes_is_known(tmp_path: Path) -> None:
    history = read_table(tmp_path, "process,op,value\n0,write,1\n1,read,1\n")
    assert not history.ordered_in_time
    assert history.invoke_time is None


@pytest.mark.sampled(4)
@pytest.mark.parametrize(
    ("text", "line", "message"),
    [
        ("process,op\n0,read\n0\n", 3, "has 1 cell, but the header has 2"),
        ("process,op\n0,\n", 2, "the row has no function"),
        (
            "process,op,start\n0,read,1\n",
            None,
            "'start' has the role invoked, but no .* process, op, st",
        ),
        (
            "process,op,end\n0,read,1\n",
            None,
            "'end' has the role returned, but no column has the role invoked",
        ),
        ("process,op,call\n0,read,1\n", None, "'op' and 'call' may both be the function"),
        ("process,op,start,end\n0,read,dawn,dusk\n", 2, "'dawn' is not a time: write a number, or a date"),
        ("process,op,start,end\n0,read,2026-13-45,dusk\n", 2, "'2026-13-45' is not a time: write"),
        (
            "function,op,start,end\nf,read,1,2\n",
            None,
            "'function' and 'op' may both be the function; choose one",
        ),
        ("process,process,op\n1,1,read\n", None, "'process' and 'process' may both be .*NAME#POSITION"),
        ("type,event,process\ninvoke,read,0\n", None, "'type' and 'event' may both be the function"),
        ("process,op\n,read\n", 2, "the row has no process"),
        ("process,txn,op,key\n0,,r,2\n", 2, "the row has no transaction"),
        ("process,op,result\n0,contains,true\n1,contains,True\n", None, "several ways .True, true."),
        ('process,op,result\n0,read,"[1e400]"\n', 2, "does not fit into a 64-bit float"),
        (f"process,op,result\n0,read,[{'9' * 5000}]\n", 2, "an integer has 5,000 digits; the limit is 4,000"),
        ("op,start,end\nread,1,3\nread,5,4\n", 3, "returns at 4 ns, before it is invoked"),
        ("op,start,end\nread,nan,3\n", 2, "nan"),
        ("op,start,end\nread,,3\n", 2, "no invocation time"),
        ("op,start,end\nread,1e999,3\n", 2, "too large"),
        ("process,op,status\n0,read,maybe\n", 2, "'maybe' is not an outcome"),
        ("op,start,end,status\nread,1,,ok\n", 2, "no completion time"),
        ("type,process,op\nok,0,read\n", 2, "returns without an invocation"),
        ("type,process,op,time\ninvoke,0,read,3\nok,0,read,2\n", 3, "returns before it is invoked"),
        ("type,process,op\ninvoke,0,read\ninvoke,0,read\n", 3, "already has a pending operation"),
        ('process,micro\n0,"[1]"\n', 2, "expected a list of"),
        ("process,txn,op,key\n0,1,jump,2\n", 2, "not a micro-operation"),
        ("process,op\n", None, "no row"),
        ('process,op\n0,"rea\n', 2, "invalid CSV"),
    ],
)
def test_errors_name_the_line(tmp_path: Path, text: str, line: int | None, message: str) -> None:
    with pytest.raises(HistoryError, match=message) as error:
        read_table(tmp_path, text)
    assert error.value.line == line


def test_reads_parquet(tmp_path: Path) -> None:
    pyarrow = pytest.importorskip("pyarrow")
    parquet = pytest.importorskip("pyarrow.parquet")
    timestamp_type = pyarrow.timestamp("us")
    columns = {
        "client": [1, 2],
        "op": ["write", "read"],
        "value": [[1, 2], [1, 2]],
        "start": pyarrow.array([1, 2], timestamp_type),
        "end": pyarrow.array([3, None], timestamp_type),
    }
    parquet.write_table(pyarrow.table(columns), tmp_path / "run.parquet")
    history = read(tmp_path / "run.parquet")
    assert history.format == "parquet"
    assert [op[1:9] for op in rows(history)] == [
        (1, "write", "ok", None, (1, 2), None, 0, 2),
        (2, "read", "info", None, None, None, 1, None),
    ]
    assert history.invoke_time is not None
    assert history.invoke_time.tolist() == [1000, 2000]


def test_damaged_parquet_is_rejected(tmp_path: Path) -> None:
    pytest.importorskip("pyarrow")
    (tmp_path / "run.parquet").write_bytes(b"PAR1 and then nothing")
    with pytest.raises(HistoryError, match="pyarrow cannot read the file"):
        read(tmp_path / "run.parquet")


def test_missing_pyarrow_is_reported(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "pyarrow", None)
    (tmp_path / "run.parquet").write_bytes(b"PAR1")
    with pytest.raises(HistoryError, match="needs pyarrow; pip install"):
        read(tmp_path / "run.parquet")


SPELLINGS = (
    *("7", "007", "+7", "7.0", "7.00", " 7", "1e400", "2e400", "1e5", "100000.0", "0", "-0", "0.0", "-0.0"),
    *("", "null", "nil", "None", "true", "True", "TRUE", "[1,2]", "[1, 2]", '"7"', '"abc"', "abc", "٣", "3"),
)


def quote(text: str) -> str:
    return '"' + text.replace('"', '""') + '"'


def test_different_cells_are_different_keys(tmp_path: Path) -> None:
    lines = "".join(f"1,write,{quote(key)},1\n" for key in SPELLINGS)
    history = read_table(tmp_path, f"process,op,key,value\n{lines}", columns="key=key")
    assert len(set(history.key.tolist())) == len(SPELLINGS)
    keys = [(type(op.key), op.key) for op in rows(history)]
    assert keys[:4] == [(int, 7), (str, "007"), (str, "+7"), (float, 7.0)]
    assert {(type(None), None), (str, "null"), (bool, True), (str, "True")} <= set(keys)


@pytest.mark.slow
@pytest.mark.parametrize(
    "header", ["process,op,value", "type,process,op", "process,txn,op,key", "txn,process,op,key"]
)
def test_different_cells_are_different_processes(tmp_path: Path, header: str) -> None:
    spellings = [text for text in SPELLINGS if text]
    row = {"process": "{}", "type": "invoke", "txn": "{}" if header.startswith("txn") else "1"}
    row |= {"op": "w" if "txn" in header else "read", "value": "1", "key": "x"}
    shape = ",".join(row[column] for column in header.split(","))
    lines = "".join(shape.replace("{}", quote(process)) + "\n" for process in spellings)
    history = read_table(tmp_path, f"{header}\n{lines}")
    assert len(set(history.process.tolist())) == len(history) == len(spellings)


def test_only_canonical_numbers_are_parsed_as_numbers(tmp_path: Path) -> None:
    cells = {"5": 5, "007": "007", "-3": -3, "0.5": 0.5, ".5": ".5", "1e400": "1e400", "true": True, "": None}
    cells |= {"nil": None, "+5": "+5", "5 ": "5 ", "-0": "-0", "[1,2]": (1, 2), '"007"': "007"}
    cells |= {'{"a": [1]}': {"a": (1,)}, "{a}": "{a}"}
    lines = "".join(f"1,read,{quote(text)}\n" for text in cells)
    history = read_table(tmp_path, f"process,op,result\n{lines}")
    results = [op.result for op in rows(history)]
    assert [(type(v), v) for v in results] == [(type(v), v) for v in cells.values()]


def test_capitalised_booleans_are_accepted(tmp_path: Path) -> None:
    history = read_table(tmp_path, "process,op,argument,result\n1,add,5,True\n1,contains,5,False\n")
    assert [op.result for op in rows(history)] == [True, False]


def test_spaces_after_separators_are_stripped_if_the_header_has_them(tmp_path: Path) -> None:
    history = read_table(tmp_path, "process, op, key, value\n1, write, x, 5\n")
    assert rows(history)[0][1:6] == (1, "write", "ok", "x", 5)


@pytest.mark.slow
def test_unused_columns_are_reported(tmp_path: Path) -> None:
    history = read_table(tmp_path, "client,op,value,start,end,color,region\n1,write,5,1,2,red,eu\n")
    assert dict(history.account.rows()) == {
        "read as": "process=client, function=op, value=value, invoked=start, returned=end; "
        "unit of start and end=ns (override with columns)",
        "left out": "columns color, region (not used)",
    }
    assert list_left_out(history) == ["columns color, region (not used)"]
    mapped = read_table(tmp_path, "process,client,op,start,end\n1,2,read,1,2\n", columns="process=client")
    assert list_left_out(mapped) == ["column process (not used)"]
    assert not list_left_out(read_table(tmp_path, "client,op,value,start,end\n1,write,5,1,2\n"))


def test_missing_times_are_reported(tmp_path: Path) -> None:
    assert read_table(tmp_path, "process,op\n1,read\n").account.assumptions == (
        "the table has no times, so only the order of rows within each process is used",
    )
    assert read_table(tmp_path, "op,value\nread,1\n").account.assumptions == (
        "the table has neither times nor processes",
    )


def test_native_field_names_work_as_headers(tmp_path: Path) -> None:
    history = read_table(tmp_path, "process,f,argument,call,return\n1,write,5,10,20\n")
    assert history.invoke_time is not None
    assert history.return_time is not None
    assert (history.functions, history.invoke_time[0], history.return_time[0]) == (("write",), 10, 20)
    assert read_table(tmp_path, "process,call\n1,read\n").functions == ("read",)


def test_value_column_is_the_argument_if_there_is_a_result_column(tmp_path: Path) -> None:
    history = read_table(tmp_path, "process,op,value,result\n1,write,5,done\n1,read,,5\n")
    assert [(op.argument, op.result) for op in rows(history)] == [(5, "done"), (None, 5)]
