"""Unused columns that may be the times of the operations."""

from __future__ import annotations

from pathlib import Path
from random import Random

import pytest

from dscheck import verify
from history_checker.histories import service_logs as logs
from history_checker.histories.test_unused_columns import (
    HOLDS,
    SIZES,
    UNDECIDED,
    UNTIMED,
    VIOLATED,
    explain,
    parse_options,
    verify_calls,
)

TIME_FORMS = {
    "iso": logs.format_date,
    "bigquery": lambda ms: logs.format_date(ms, "%Y-%m-%d %H:%M:%S.%f UTC"),
    "apache": lambda ms: logs.format_date(ms, "%d/%b/%Y:%H:%M:%S.%f +0000"),
    "time of day": lambda ms: logs.format_date(ms, "%H:%M:%S.%f"),
    "epoch": lambda ms: ms / 1000,
    "ticks": lambda ms: ms - logs.EPOCH_MS + 10,
}


@pytest.mark.slow
@pytest.mark.parametrize("form", TIME_FORMS)
def test_the_level_is_not_lowered_while_columns_may_be_times(tmp_path: Path, form: str) -> None:
    calls = logs.run_store(Random(1), 4, is_buggy=True)
    for call in calls:
        call.client = "w" if call.is_write else "r"
        call.extras = {"c8": TIME_FORMS[form](call.end_ms), "c7": TIME_FORMS[form](call.start_ms)}
    assert verify_calls(tmp_path, calls, *UNTIMED, ignore="c7,c8").verdict is HOLDS
    result = verify_calls(tmp_path, calls, *UNTIMED)
    assert result.verdict is UNDECIDED
    assert verify_calls(tmp_path, calls, *UNTIMED, **parse_options(explain(result))).verdict is VIOLATED


@pytest.mark.sampled(7)
@pytest.mark.parametrize("size", SIZES)
def test_columns_that_are_no_times_allow_sequential_consistency(tmp_path: Path, size: int) -> None:
    random = Random(size)
    extras = {name: make for name, make in logs.HARMLESS.items() if name not in ("logged_at", "@t")}
    result = verify_calls(tmp_path, logs.add_columns(random, logs.run_store(random, size), extras), *UNTIMED)
    assert result.verdict is HOLDS, explain(result)


@pytest.mark.slow
def test_the_cells_of_calls_and_of_returns_are_examined(tmp_path: Path) -> None:
    events = "a,invoke,put,x,1,{} a,ok,put,x,1,{} b,invoke,get,x,, b,ok,get,x,1,"
    for cells in (("*", ""), ("", "*")):
        text = f"client,type,op,key,value,c7 {events.format(*cells)}"
        (tmp_path / "run.csv").write_text(text.replace(" ", "\n"))
        assert "filled only for put" in explain(verify(tmp_path / "run.csv"))


def test_times_that_contradict_the_order_of_events_are_a_doubt(tmp_path: Path) -> None:
    def write_events(read_minute: int) -> Path:
        events = ["a,invoke,put,x,1,10:05:00", "a,ok,put,x,1,10:05:01"]
        events += [f"b,invoke,get,x,,10:0{read_minute}:00", f"b,ok,get,x,1,10:0{read_minute}:01"]
        (tmp_path / "run.csv").write_text("\n".join(["client,type,op,key,value,c7", *events]))
        return tmp_path / "run.csv"

    assert verify(write_events(6)).verdict is HOLDS
    result = verify(write_events(4))
    assert result.verdict is UNDECIDED
    assert verify(write_events(4), **parse_options(explain(result))).verdict is VIOLATED


def test_a_latency_is_not_advised_as_the_start(tmp_path: Path) -> None:
    calls = logs.run_store(Random(1), 6)
    for call in calls:
        call.extras = {"c7": call.end_ms, "response_time": call.end_ms - call.start_ms}
    report = explain(verify_calls(tmp_path, calls, *UNTIMED))
    assert "hidden in column c7" in report
    assert not parse_options(report)


@pytest.mark.slow
def test_times_that_vary_are_a_doubt_if_all_operations_begin_together(tmp_path: Path) -> None:
    rows = ["put,x,1,10:00:01.127", "put,x,2,10:00:02.431", "get,x,1,10:00:03.989"]
    lines = ["op,key,value,c7,start_ms,duration_ms", *(f"{row},100,5" for row in rows)]
    (tmp_path / "run.csv").write_text("\n".join(lines))
    assert "hidden in column c7" in explain(verify(tmp_path / "run.csv"))
    assert verify(tmp_path / "run.csv", columns="invoked=c7").verdict is VIOLATED
