"""The pytest plugin, which prints what passed tests have covered and writes HTML pages for failed checks.

pytest loads it wherever dscheck is installed, so it has no slow imports and supports old versions of pytest
(`wrapper=True` would need pluggy 1.1).

A test may check threads with a decorator such as `@linearizable`, or an implementation against a model with
`conforms`. Either leaves a *summary*, a text that says what it has checked and left out. The hooks below move
the summaries to the test's report, and print them at the end of the session.
"""

from __future__ import annotations

import re
from collections.abc import Generator
from pathlib import Path
from typing import Any

import pytest

from dscheck.testing.summaries import collect_summaries

_COLLECTED = "dscheck_collected"
"""The attribute of a test item with the summaries that its calls of `conforms` have reported."""


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add the option `--dscheck-pages`."""
    parser.getgroup("dscheck").addoption(
        "--dscheck-pages",
        metavar="FOLDER",
        help="write an HTML page to this folder for each test that fails a dscheck check",
    )


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None, Any, None]:
    """Collect the summaries of the conformance tests that a test runs."""
    with collect_summaries() as summaries:
        yield
    setattr(item, _COLLECTED, summaries)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo[None]) -> Generator[None, Any, None]:
    """Attach the summary of a pass to the test report, or the details and the page of a failed check."""
    result = yield
    # `@linearizable` and its siblings leave their summary on the test function.
    summary = getattr(getattr(item, "function", None), "dscheck_summary", None)
    summaries = [summary] if isinstance(summary, str) else []
    summaries += getattr(item, _COLLECTED, ())
    if summaries and call.when == "call" and not call.excinfo:
        # pytest-xdist sends the attributes of a report to the main process
        result.get_result().dscheck_summary = "\n".join(dict.fromkeys(summaries))
    details = getattr(call.excinfo.value, "dscheck_details", "") if call.excinfo else ""
    if details and item.config.getoption("verbose") > 0:
        result.get_result().sections.append(("dscheck: the other outcomes", details))
    folder = item.config.getoption("dscheck_pages")
    # The exception of a failed check has the result of that check as its `outcome`.
    outcome = getattr(call.excinfo.value, "outcome", None) if folder and call.excinfo else None
    if outcome is not None and hasattr(outcome, "to_html"):
        name = re.sub(r"[^\w.-]+", "-", item.nodeid)
        page = Path(folder) / f"{name}.html"
        page.parent.mkdir(parents=True, exist_ok=True)
        page.write_text(outcome.to_html(), "utf-8")
        result.get_result().sections.append(("dscheck", f"page written to {page}"))


def pytest_terminal_summary(terminalreporter: Any) -> None:
    """Print what each concurrency or conformance test that passed has checked and left out."""
    reports = [
        report for report in terminalreporter.stats.get("passed", ()) if hasattr(report, "dscheck_summary")
    ]
    if reports:
        terminalreporter.section("dscheck")
    for report in reports:
        terminalreporter.write_line(f"{report.nodeid}: {report.dscheck_summary}")
