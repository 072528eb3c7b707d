"""`dscheck stats`."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from support.command import dscheck

ROWS = """process,function,key,argument,result,outcome,start_ms,end_ms
1,write,x,1,,ok,0,10
2,read,x,,1,ok,5,25
1,write,y,2,,fail,20,30
2,write,x,3,,info,50,
3,read,x,,1,ok,60,100
"""


@pytest.fixture
def table(tmp_path: Path) -> Path:
    file = tmp_path / "run.csv"
    file.write_text(ROWS, "utf-8")
    return file


def test_prints_the_statistics(table: Path) -> None:
    result = dscheck("stats", table)
    assert result.exit_code == 0
    assert [line.rstrip() for line in result.output.splitlines()] == [
        "run.csv: 5 operations by 3 processes in 100 ms (csv)",
        "",
        "         ok  fail  info     mean    p50    p90    p99    max",
        "  write   1     1     1    10 ms  10 ms  10 ms  10 ms  10 ms",
        "  read    2     0     0    30 ms  20 ms  40 ms  40 ms  40 ms",
        "  all     3     1     1  23.3 ms  20 ms  40 ms  40 ms  40 ms",
        "",
        "  throughput   30 ok per second",
        "  concurrency  1.3 pending on average, 2 at most, 1 operation never returned",
        "  Little's law lambda 50/s * W 20 ms = 1, measured 1.3: the difference of 0.3 is due to "
        "operations that never returned",
        "  load         2 keys, Gini 0.30; the top 2 have 100% of 5 accesses",
        "",
        "  key  accesses",
        "  x           4  ##############################",
        "  y           1  ########",
        "",
        "  read as   process=process, function=function, key=key, argument=argument, result=result, "
        "outcome=outcome, invoked=start_ms, returned=end_ms (override with --columns)",
    ]


def test_writes_json_and_html(table: Path) -> None:
    file, page = table.with_suffix(".json"), table.with_suffix(".html")
    assert dscheck("stats", table, "--json", file, "--html", page).exit_code == 0
    data = json.loads(file.read_text("utf-8"))
    assert data["operations"] == 5
    assert data["little"]["measured"] == pytest.approx(1.3)
    assert sum(data["over_time"]["ok"]) == 3
    assert page.read_text("utf-8").startswith("<!doctype html>")


def test_history_without_times_is_noted(tmp_path: Path) -> None:
    file = tmp_path / "history.txt"
    file.write_text("w(1,2,0,0)\nr(1,2,1,1)\n", "utf-8")
    lines = dscheck("stats", file, "--format", "plume").output.splitlines()
    assert lines[0] == "history.txt: 2 transactions by 2 processes (plume)"
    assert "  time             this format records only the session order" in lines


def test_unknown_and_wrong_formats_are_rejected(table: Path) -> None:
    assert dscheck("stats", table, "--format", "odd").exit_code == 2
    result = dscheck("stats", table, "--format", "limo")
    assert result.exit_code == 4
    assert "line 1" in result.stderr


def test_commands_without_a_verdict_do_not_advise_allow_vacuous(tmp_path: Path) -> None:
    file = tmp_path / "unordered.csv"
    file.write_text("op,key,value\nput,a,1\nget,a,1\n")
    for result in (dscheck("stats", file), dscheck("convert", file, tmp_path / "out.jsonl")):
        assert "left out  the order of the rows" in result.output
        assert "--accept" not in result.output
