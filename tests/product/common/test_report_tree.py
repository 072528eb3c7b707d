"""The report tree, its back ends, and what the outputs of all commands have in common."""

from __future__ import annotations

import json
from pathlib import Path
from xml.etree.ElementTree import fromstring

import pytest

from dscheck.cli.output.signatures import may_be_own_output
from dscheck.common.report.html import render_page
from dscheck.common.report.junit import render_suite
from dscheck.common.report.text import format_table, render_lines
from dscheck.common.report.tree import (
    Check,
    Fact,
    Facts,
    Figure,
    Paragraph,
    Preformatted,
    Report,
    Row,
    Section,
    Table,
)
from dscheck.common.text import Line, join_lines
from dscheck.common.user_frames import PACKAGE
from dscheck.common.verdict import Verdict
from support.command import dscheck

COMMANDS = [
    "explore raft --nodes 3 --depth 4",
    "explore two_phase_commit --coverage",
    "explore raft --mutant VotesTwice",
    "verify run.csv",
    "stats run.csv",
    pytest.param("prove two_phase_commit", marks=pytest.mark.slow),
    pytest.param("mutate two_phase_commit", marks=pytest.mark.slow),
]


@pytest.fixture(autouse=True)
def history(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    rows = [
        "process,function,argument,result,start_ms,end_ms",
        "1,write,1,,0,1",
        "1,write,2,,2,3",
        "2,read,,1,4,5",
    ]
    Path("run.csv").write_text("\n".join(rows), "utf-8")


def test_every_back_end_escapes_text() -> None:
    text = "<b>\x1b\n"
    blocks = [
        Paragraph(text),
        Facts([Fact(text, text)]),
        Table([text], [Row([text])]),
        Preformatted([Line("plain", text)]),
    ]
    report = Report(text, Verdict.VIOLATED, [Section(text, blocks)], subtitle=text)
    printed = join_lines(render_lines(report))
    assert printed.count(r"<b>\x1b\n") == 9
    _, body = render_page(report, "dscheck.checker.mutation").split("<body>")
    assert body.count(r"&lt;b&gt;\x1b\n") == 9
    suite = fromstring(render_suite(report, [Check(text, ("failure", text))], text, 0))
    assert suite.findtext("testcase/failure") == printed


def test_text_leaves_out_empty_blocks_and_draws_no_figure() -> None:
    figure = Figure(lambda: pytest.fail("drawn"), fallback=[Paragraph("instead")])
    report = Report("title", None, [Facts([]), Table(["a"], []), figure, Paragraph("")])
    assert join_lines(render_lines(report)) == "title\n\n  instead"


def test_the_last_column_wraps_under_itself() -> None:
    [line] = format_table(Table([], [Row(["a", "1", "one two three four"])]))
    assert line.wrap(20) == ["  a  1  one two", "        three four"]


@pytest.mark.parametrize(
    "whole",
    [
        "/a/long-path/to/the/file.json",
        "'/my files/of last week/a.json'",
        "dscheck explore raft --nodes 3 --depth 12",
    ],
)
def test_paths_and_commands_are_not_broken(whole: str) -> None:
    assert Line("plain", f"go on with {whole}; or stop").wrap(20) == [
        "go on with",
        f"    {whole};",
        "    or stop",
    ]


@pytest.mark.slow
@pytest.mark.sampled(ci=5)
@pytest.mark.parametrize("command", COMMANDS)
def test_a_report_fits_80_columns_and_its_json_has_the_header(
    command: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    result = dscheck(*command.split(), "--json", "out.json")
    output = result.output.replace(str(PACKAGE), "dscheck")  # a path is never broken, wherever it is
    assert not [line for line in output.splitlines() if len(line) > 80]
    data = json.loads(Path("out.json").read_bytes())
    assert list(data)[:2] == ["schema", "dscheck"]
    if not command.startswith("stats"):
        assert list(data)[2:5] == ["verdict", "exit_code", "notices"]
        assert data["exit_code"] == result.exit_code


def test_a_pipe_gets_each_fact_on_one_line() -> None:
    assert max(map(len, dscheck("stats", "run.csv").output.splitlines())) > 80


@pytest.mark.slow
def test_the_page_of_a_model_that_holds_lists_its_properties() -> None:
    dscheck("explore", "raft", "--depth", 3, "--allow-vacuous", "--html", "page.html")
    assert "election_safety<td>@always<td>holds up to depth 3" in Path("page.html").read_text("utf-8")


@pytest.mark.parametrize(
    ("command", "start"),
    [
        ("stats", '{"schema": "dscheck.statistics/1"'),
        ("matrix", '[{"schema": "dscheck.matrix/1"'),
    ],
)
def test_json_is_recognised_by_its_schema(command: str, start: str) -> None:
    file = Path("out.json")
    file.write_text(start, "utf-8")
    assert may_be_own_output(file, "json", command)
    assert not may_be_own_output(file, "json", "explore")
