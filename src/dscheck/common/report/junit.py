"""The JUnit XML back end: a suite of test cases, as continuous integration services read it."""

from collections.abc import Iterable
from typing import Final
from xml.etree.ElementTree import Element, SubElement, indent, tostring

from dscheck.common.outcome import Outcome
from dscheck.common.report.text import format_facts, render_lines
from dscheck.common.report.tree import Check, Fact, Report
from dscheck.common.text import escape_unprintable, join_lines

_COUNTERS: Final = {"failure": "failures", "error": "errors", "skipped": "skipped"}
"""For each element that marks a test case as not passed, the suite's attribute that counts them."""


def list_case_facts(outcome: Outcome, facts: Iterable[Fact]) -> list[Fact]:
    """Return the output of a test case that stands for a whole result: `facts`, and then all its notices.

    JUnit has no element for an accepted doubt, and a case that passes does not quote the report.
    """
    return [*facts, *(notice.to_fact() for notice in outcome.list_notices())]


def render_suite(report: Report, checks: Iterable[Check], subject: str, seconds: float) -> str:
    """Return the XML for the checks of a model or history. Each failure and error quotes the report."""
    subject = escape_unprintable(subject)
    report_text = join_lines(render_lines(report))
    suite = Element("testsuite", name=f"dscheck {subject}", time=f"{seconds:.3f}")
    for check in checks:
        case = SubElement(suite, "testcase", classname=subject, name=escape_unprintable(check.name))
        if check.line:
            case.set("file", escape_unprintable(check.file))
            case.set("line", str(check.line))
        if check.problem:
            kind, message = check.problem
            problem = SubElement(case, kind, message=escape_unprintable(message))
            if kind != "skipped":
                problem.text = report_text if check.report is None else join_lines(render_lines(check.report))
        if check.facts:
            SubElement(case, "system-out").text = join_lines(format_facts(check.facts, margin=""))
    for kind, counter in _COUNTERS.items():
        suite.set(counter, str(len(suite.findall(f"testcase/{kind}"))))
    suite.set("tests", str(len(suite)))
    indent(suite)
    return '<?xml version="1.0" encoding="utf-8"?>\n' + tostring(suite, encoding="unicode") + "\n"
