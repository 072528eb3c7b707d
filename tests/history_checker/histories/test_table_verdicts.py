"""Tables that are easy to misread get the right verdict: event columns, time units and spellings of null."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from dscheck import Verdict, verify
from dscheck.consistency.verification import Verification
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.readers.comma_separated import write
from dscheck.histories.history import INFO, OK
from dscheck.histories.reading import read

HOLDS, VIOLATED = Verdict.HOLDS, Verdict.VIOLATED


def verify_text(folder: Path, text: str, *levels: str, **options: Any) -> Verification:
    (folder / "run").write_text(text, "utf-8")
    return verify(read(folder / "run", **options), consistency=levels)


def join_assumptions(result: Verification) -> str:
    return "\n".join(result.account.assumptions)


TWO_LINES = """
{"time":1,"msg":"call","client":"a","op":"put","key":"k","value":1}
{"time":2,"msg":"return","client":"a","op":"put","key":"k"}
{"time":3,"msg":"call","client":"a","op":"get","key":"k"}
{"time":4,"msg":"return","client":"a","op":"get","key":"k","value":1}
"""


@pytest.mark.slow
@pytest.mark.sampled(ci=6)
@pytest.mark.parametrize("name", ["msg", "message", "kind", "event_type", "stage", "state", "step", "status"])
@pytest.mark.parametrize("words", ["call return", "invoke ok", "START END", "begin commit", "enter exit"])
def test_event_column_is_detected_by_its_values(name: str, words: str, tmp_path: Path) -> None:
    call, back = words.split()
    text = TWO_LINES.replace("msg", name).replace('"call"', f'"{call}"').replace('"return"', f'"{back}"')
    result = verify_text(tmp_path, text)
    assert (len(result.history), result.verdict, result.requested_levels) == (2, HOLDS, ("linearizable",))
    stale = text.replace('"value":1}\n{"time":2', '"value":2}\n{"time":2')
    assert verify_text(tmp_path, stale).verdict is VIOLATED


@pytest.mark.slow
def test_event_column_is_detected_in_csv(tmp_path: Path) -> None:
    rows = "1,call,a,write,5\n2,return,a,write,\n3,call,b,read,\n4,return,b,read,5\n"
    assert verify_text(tmp_path, f"time,phase,client,op,value\n{rows}").verdict is HOLDS
    assert (
        verify_text(
            tmp_path,
            f"time,type,phase,client,op,value\n{rows.replace(',', ',http,', 1)}".replace("\n2,", "\n2,http,")
            .replace("\n3,", "\n3,http,")
            .replace("\n4,", "\n4,http,"),
        ).verdict
        is HOLDS
    )


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (
            TWO_LINES.replace('"call"', '"->"').replace('"return"', '"<-"'),
            "msg seems to distinguish calls from",
        ),
        (TWO_LINES + TWO_LINES.replace('"call"', '"retry"'), "'retry' is not recognised"),
        (TWO_LINES.replace('"time"', '"txn":1,"time"'), "cannot have separate call and return rows"),
        (
            TWO_LINES.replace('"op"', '"phase":"end","op"').replace("end", "start", 1),
            "'msg' and 'phase' may both distinguish calls from returns",
        ),
    ],
)
def test_call_and_return_rows_are_never_read_as_two_operations(
    text: str, message: str, tmp_path: Path
) -> None:
    with pytest.raises(HistoryError, match=message):
        verify_text(tmp_path, text)


@pytest.mark.slow
def test_write_without_an_argument_is_rejected(tmp_path: Path) -> None:
    """An empty or null cell is a valid argument."""
    write = '{"client":"a","op":"put","key":"k","start":1,"end":2}\n'
    for more in ("", '{"client":"a","op":"put","key":"k","start":3,"end":4,"value":1}'):
        with pytest.raises(HistoryError, match="line 1: put has no argument; write null if it was nil"):
            verify_text(tmp_path, write + more)
    assert verify_text(tmp_path, write.replace("}", ',"value":null}')).history.operation(0).argument is None
    assert verify_text(tmp_path, "client,op,key,value\na,put,k,\na,get,k,\n").sentence().endswith("are empty")


STALE = [("a", "put", 1, 0), ("a", "put", 2, 10), ("b", "get", 1, 20)]
"""(client, function, value, start in ms). Each operation takes 3 ms."""
EPOCH = 1_700_000_000_000


def format_stale_read(*times: str, per_ms: float = 1, since: int = EPOCH) -> str:
    """Return STALE as JSON lines with the given time columns, which are starts, ends or durations."""
    rows = []
    for client, op, value, start in STALE:
        row = {"client": client, "op": op, "key": "k", "value": value}
        for name in times:
            length = 0 if name.startswith(("start", "timestamp")) else 3
            row[name] = 3 if "duration" in name else round((since + start + length) * per_ms)
        rows.append(json.dumps(row))
    return "\n".join(rows)


@pytest.mark.slow
@pytest.mark.parametrize("per_ms", [1, 1000, 1_000_000])
@pytest.mark.parametrize("times", [("start", "duration_ms"), ("end", "duration_ms")])
def test_unit_of_unix_timestamps_is_inferred_from_their_magnitude(
    times: tuple[str, str], per_ms: int, tmp_path: Path
) -> None:
    result = verify_text(tmp_path, format_stale_read(*times, per_ms=per_ms))
    assert result.verdict is VIOLATED
    assert result.history.invoke_time is not None
    assert round(int(result.history.invoke_time[0]) / 1e15) == 1700
    unit = {1: "ms", 1000: "us"}.get(per_ms, "ns")
    assert f"unit of {times[0]}={unit} since 1970" in map(str, result.account.guesses)


@pytest.mark.slow
def test_time_columns_must_have_compatible_units(tmp_path: Path) -> None:
    assert verify_text(tmp_path, format_stale_read("start", "end_ms")).verdict is VIOLATED
    assert (
        verify_text(
            tmp_path, format_stale_read("timestamp", "duration_ms"), columns="invoked=timestamp"
        ).verdict
        is VIOLATED
    )
    for times in (("start", "end_ms"), ("start", "duration_ms")):
        with pytest.raises(
            HistoryError, match=r"start has no unit, but .*_ms has milliseconds; .*invoked=start:ms"
        ):
            verify_text(tmp_path, format_stale_read(*times, since=0))
    text = format_stale_read("start", "end")
    with pytest.raises(HistoryError, match="a time column mixes seconds and milliseconds"):
        verify_text(tmp_path, text + text.replace("17000000000", "17000000").splitlines()[0])


def test_time_since_boot_is_not_mistaken_for_a_unix_timestamp(tmp_path: Path) -> None:
    """After some days of uptime, its nanoseconds have as many digits as Unix microseconds."""
    text = format_stale_read("start", "duration_ms", per_ms=1_000_000, since=1_700_000_000)
    with pytest.raises(
        HistoryError, match=r"start may be in us since 1970, or in ns of another clock; .*invoked=start:ns"
    ):
        verify_text(tmp_path, text)
    assert verify_text(tmp_path, text.replace("start", "start_ns")).verdict is VIOLATED


@pytest.mark.slow
def test_written_tables_name_their_unit(tmp_path: Path) -> None:
    history = verify_text(tmp_path, format_stale_read("start_ns", "end_ns", since=EPOCH)).history
    with (tmp_path / "run.csv").open("w") as file:
        write(history, file)
    reread = read(tmp_path / "run.csv")
    assert reread.invoke_time is not None
    assert history.invoke_time is not None
    assert reread.invoke_time.tolist() == history.invoke_time.tolist() == [EPOCH, EPOCH + 10, EPOCH + 20]


@pytest.mark.slow
def test_bounded_staleness_uses_the_inferred_unit(tmp_path: Path) -> None:
    text = format_stale_read("start", "end").replace("170000000002", "170000000902")
    assert verify_text(tmp_path, text, "bounded-staleness:t=100ms").verdict is VIOLATED
    assert verify_text(tmp_path, text, "bounded-staleness:t=10s").level_results[0].verdict is HOLDS


@pytest.mark.slow
def test_operations_within_the_time_resolution_may_overlap(tmp_path: Path) -> None:
    """With whole seconds, 10:00:01 may be any time up to 10:00:02."""
    rows = [
        {
            "client": client,
            "op": op,
            "value": value,
            "start": f"2026-12-23T10:00:{second:02}Z",
            "duration_ms": 300,
        }
        for client, op, value, second in (("a", "write", 1, 1), ("a", "write", 2, 5), ("b", "read", 1, 6))
    ]
    result = verify_text(tmp_path, "\n".join(map(json.dumps, rows)))
    assert result.verdict is HOLDS
    assert "start has a resolution of 1.0 s" in join_assumptions(result)
    late = "\n".join(map(json.dumps, rows)).replace("10:00:06", "10:00:07")
    assert verify_text(tmp_path, late).verdict is VIOLATED


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("fraction", "row"), [("123", "resolution of 1 ms"), ("123456", "")])
def test_only_a_coarse_resolution_is_listed(fraction: str, row: str, tmp_path: Path) -> None:
    text = f"""client,op,value,start,duration_ns
a,write,1,2026-12-23T10:00:01.{fraction}Z,2000417
b,read,1,2026-12-23T10:00:02.{fraction}Z,2000418
"""
    result = verify_text(tmp_path, text)
    assert row in join_assumptions(result)
    assert bool(result.account.assumptions) == bool(row)
    assert verify(result.history, strict=True)


@pytest.mark.slow
@pytest.mark.parametrize("column", ["start_ms", "end_ms"])
def test_widened_intervals_of_one_process_do_not_overlap(column: str, tmp_path: Path) -> None:
    """A rounded duration must not extend into the process's next operation."""
    rows = [
        {"client": "a", "op": op, "value": value, column: time, "duration_ms": 3}
        for op, value, time in (("write", 1, 1000), ("write", 2, 1003), ("read", 1, 1006))
    ]
    assert verify_text(tmp_path, "\n".join(map(json.dumps, rows))).verdict is VIOLATED
    rows[2]["value"] = 2
    assert verify_text(tmp_path, "\n".join(map(json.dumps, rows))).verdict is HOLDS


def test_native_times_that_look_like_milliseconds_leave_staleness_undecided(tmp_path: Path) -> None:
    text = """
    {"process":"a","f":"write","argument":1,"call":1700000000000,"return":1700000000001}
    {"process":"a","f":"write","argument":2,"call":1700000001000,"return":1700000001001}
    {"process":"b","f":"read","result":1,"call":1700000009000,"return":1700000009001}"""
    level = "bounded-staleness:t=100ms"
    result = verify_text(tmp_path, text, level)
    assert result.verdict is Verdict.UNDECIDED
    assert "the timestamps look like milliseconds since 1970" in result.level_result(level).covered
    assert (
        verify_text(
            tmp_path, text.replace(',"return', '000000,"return').replace("}", "000000}"), level
        ).verdict
        is VIOLATED
    )


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("null", ["<nil>", "(nil)", "\\N", "undefined", "none", "Null", "NIL"])
def test_other_spellings_of_null(null: str, tmp_path: Path) -> None:
    """Such a spelling is a value only if it is the argument of a write. Otherwise it is null."""
    header = "client,op,key,value,start,end,error\n"
    never = f"{header}a,get,k,{null},1,2,{null}\na,put,k,1,3,4,{null}\n"
    assert verify_text(tmp_path, f"{never}a,get,k,1,5,6,{null}\n").verdict is HOLDS
    assert verify_text(tmp_path, f"{never}a,get,k,{null},5,6,{null}\n").verdict is VIOLATED
    written = f"{header}a,put,k,{null},1,2,\na,get,k,{null},3,4,\n"
    assert verify_text(tmp_path, written).verdict is HOLDS
    assert verify_text(tmp_path, f"{written}a,get,k,,5,6,\n").verdict is VIOLATED
    pending = verify_text(tmp_path, f"{header}a,put,k,1,1,{null},\n").history
    assert pending.operation(0).outcome == "info"


@pytest.mark.slow
@pytest.mark.parametrize("digits", [8, 9])
@pytest.mark.parametrize("is_text", [False, True])
def test_fractional_seconds_keep_nanosecond_precision(digits: int, is_text: bool, tmp_path: Path) -> None:
    """Times as `%ld.%09ld` prints them."""
    times = [f"1700000000.{fraction:0{digits}}" for fraction in (10000001, 10000002, 10000003, 10000004)]
    rows = [("a", "write", 1, *times[:2]), ("b", "read", 0, *times[2:])]
    if is_text:
        text = "client,op,value,start,end\n" + "".join(f"{','.join(map(str, row))}\n" for row in rows)
    else:
        line = '{{"client":"{}","op":"{}","value":{},"start":{},"end":{}}}\n'
        text = "".join(line.format(*row) for row in rows)
    result = verify_text(tmp_path, text)
    assert result.verdict is VIOLATED
    assert join_assumptions(result) == ""
    assert result.history.invoke_time is not None
    assert int(result.history.invoke_time[0]) == 1_700_000_000 * 10**9 + 10000001 * 10 ** (9 - digits)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("start", "end"),
    [
        ("2026-12-23T10:00:00", "2026-12-23T10:00:01Z"),
        ("2026-12-23T10:00:00+01:00", "2026-12-23 10:00:01.5"),
        ("1797933600000", "2026-12-23 10:00:01"),
    ],
)
def test_mixed_local_and_absolute_times_are_rejected(start: str, end: str, tmp_path: Path) -> None:
    with pytest.raises(HistoryError, match="line 2: this time has no time zone, but others do"):
        verify_text(tmp_path, f"client,op,value,start,end\na,write,1,{start},{end}\n")
    local = "2026-12-23T10:00:00,2026-12-23T10:00:01"
    assert verify_text(tmp_path, f"client,op,value,start,end\na,write,1,{local}\n").history.ordered_in_time


def test_outcome_column_is_detected_by_its_values(tmp_path: Path) -> None:
    """An add that timed out must not count as successful just because its column is called `state`."""
    rows = [
        ("a", "add", 1, None, "ok", 1, 2),
        ("a", "add", 2, None, "timeout", 3, 4),
        ("b", "read", None, [1], "ok", 5, 6),
    ]
    names = ("client", "op", "value", "result", "state", "start", "end")
    log = tmp_path / "log.jsonl"
    log.write_text("".join(json.dumps(dict(zip(names, row, strict=True))) + "\n" for row in rows))
    assert read(log).outcome.tolist() == [OK, INFO, OK]
