"""The JUnit report of `verify`."""

from __future__ import annotations

import json
from pathlib import Path
from xml.etree.ElementTree import Element, parse

import pytest

from support.command import dscheck

MARKUP = "</failure>]]>&\x1b\ufffe"


def report(folder: Path, *options: str, outcome: str = "ok") -> tuple[int, Element]:
    """Verify a history with a stale read, and return the exit status and the test suite."""
    calls = [("write", "old", None), ("write", MARKUP, None), ("read", None, "old")]
    rows = (
        {"process": n, "f": f, "argument": argument, "result": result, "type": outcome}
        | {"call": 2 * n, "return": 2 * n + 1}
        for n, (f, argument, result) in enumerate(calls)
    )
    (history := folder / "a&b.jsonl").write_text("".join(f"{json.dumps(row)}\n" for row in rows))
    completed = dscheck("verify", history, *options, "--junit", folder / "out.xml")
    assert (folder / "out.xml").exists(), completed.output
    return completed.exit_code, parse(folder / "out.xml").getroot()


def test_each_requested_level_is_a_test_case(tmp_path: Path) -> None:
    status, suite = report(tmp_path, "--consistency", "lin", "--consistency", "sequential")
    assert (status, suite.get("tests"), suite.get("failures"), suite.get("errors")) == (1, "2", "1", "0")
    assert {case.get("name"): [child.tag for child in case] for case in suite} == {
        "linearizable": ["failure", "system-out"],
        "sequentially-consistent": ["system-out"],
    }
    assert suite.get("name") == "dscheck a&b.jsonl"
    assert "</failure>]]>&" in suite.findtext("testcase/failure", "")
    assert "3 operations" in suite.findtext("testcase/system-out", "")


@pytest.mark.slow
def test_a_level_that_was_not_tested_is_an_error_unless_accepted(tmp_path: Path) -> None:
    for options, expected in (([], (3, "1")), (["--allow-vacuous"], (0, "0"))):
        status, suite = report(tmp_path, "--consistency", "read-your-writes", *options)
        assert (status, suite.get("errors")) == expected


@pytest.mark.slow
def test_an_earlier_report_is_replaced(tmp_path: Path) -> None:
    report(tmp_path)
    status, suite = report(tmp_path, "--consistency", "sequential")
    assert (status, suite.get("failures")) == (0, "0")


def test_undecided_is_an_error(tmp_path: Path) -> None:
    status, suite = report(tmp_path, outcome="fail")
    assert (status, suite.get("tests"), suite.get("errors")) == (3, "1", "1")


def test_a_check_that_never_started_is_an_error(tmp_path: Path) -> None:
    status, suite = report(tmp_path, "--time", "0.000001s")
    assert (status, suite.get("tests"), suite.get("errors")) == (3, "1", "1")
