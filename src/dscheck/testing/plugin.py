"""The pytest plugin, which prints what passed tests have covered and writes HTML pages for failed checks.

It also keeps the tests of a Django project that uses `database()` out of the project's own databases.

pytest loads it wherever dscheck is installed, so it has no slow imports and supports old versions of pytest
(`wrapper=True` would need pluggy 1.1).
"""

import re
import sys
from collections.abc import Generator
from contextlib import ExitStack
from inspect import getattr_static
from pathlib import Path
from traceback import walk_tb
from typing import Any

import pytest

from dscheck.common.redaction import mask
from dscheck.testing.django_keys import HAS_DJANGO_FIXTURE, HAS_STOCK_DATABASES
from dscheck.testing.open_databases import call_once_open
from dscheck.testing.summaries import collect_summaries

_COLLECTED = "dscheck_collected"
"""The attribute of a test item with the summaries that its calls of `conforms` have reported."""
_ORIGINAL_DATABASES = pytest.StashKey[dict[str, dict[str, Any]]]()
"""A copy of Django's `settings.DATABASES` from before the first `django_db_setup`."""
_HAS_DJANGO_GUARD = pytest.StashKey[bool]()


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.getgroup("dscheck").addoption(
        "--dscheck-pages",
        metavar="FOLDER",
        help="write an HTML page to this folder for each test that fails a dscheck check",
    )


@pytest.hookimpl(tryfirst=True)
def pytest_fixture_setup(fixturedef: Any, request: pytest.FixtureRequest) -> None:
    if fixturedef.argname == "django_db_setup":
        _prepare_django_guard(request, is_stock=fixturedef.func.__module__ == "pytest_django.fixtures")


def _prepare_django_guard(request: pytest.FixtureRequest, *, is_stock: bool) -> None:
    """Guard the project's databases if it replaces pytest-django's set-up, and opens a `database()`."""
    config = request.config
    plugin = sys.modules.get("pytest_django.plugin")
    if not (plugin and config.pluginmanager.is_registered(plugin)):
        return
    if request.getfixturevalue("django_db_blocker") is None:  # Django has no settings
        return
    entries = sys.modules["django.conf"].settings.DATABASES
    copies = {alias: {**one, "OPTIONS": dict(one.get("OPTIONS") or {})} for alias, one in entries.items()}
    originals = config.stash.setdefault(_ORIGINAL_DATABASES, copies)
    if is_stock:
        config.stash[HAS_STOCK_DATABASES] = True
    if is_stock or _HAS_DJANGO_GUARD in config.stash:
        return

    def start_guard() -> None:
        from dscheck.testing.handlers.django.guard import guard_databases

        cleanup.enter_context(guard_databases(originals, lambda: HAS_DJANGO_FIXTURE in config.stash))

    config.stash[_HAS_DJANGO_GUARD] = True
    cleanup = ExitStack()
    config.add_cleanup(cleanup.close)
    cleanup.enter_context(call_once_open(start_guard))


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None, Any]:
    with collect_summaries() as summaries:
        yield
    setattr(item, _COLLECTED, summaries)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo[None]) -> Generator[None, Any]:
    result = yield
    summary = getattr(getattr(item, "function", None), "dscheck_summary", None)
    summaries = [mask(summary)] if isinstance(summary, str) else []
    summaries += getattr(item, _COLLECTED, ())
    if summaries and call.when == "call" and not call.excinfo:
        # pytest-xdist sends the attributes of a report to the main process
        result.get_result().dscheck_summary = "\n".join(dict.fromkeys(summaries))
    # The exceptions of any project come here, and their properties or `__getattr__` may raise anything.
    details = getattr_static(call.excinfo.value, "dscheck_details", "") if call.excinfo else ""
    if details and item.config.getoption("verbose") > 0:
        result.get_result().sections.append(("dscheck: details", details))
    folder = item.config.getoption("dscheck_pages")
    outcome = getattr_static(call.excinfo.value, "outcome", None) if folder and call.excinfo else None
    if outcome is not None and getattr_static(outcome, "to_html", None):
        name = re.sub(r"[^\w.-]+", "-", item.nodeid)
        page = Path(folder) / f"{name}.html"
        page.parent.mkdir(parents=True, exist_ok=True)
        page.write_text(outcome.to_html(), "utf-8")
        result.get_result().sections.append(("dscheck", f"page written to {page}"))
    if call.excinfo and (summaries or details or _has_frame_of_dscheck(call.excinfo)):
        _mask_report(result.get_result())


def _has_frame_of_dscheck(excinfo: pytest.ExceptionInfo[BaseException]) -> bool:
    modules = (str(frame.f_globals.get("__name__")) for frame, _ in walk_tb(excinfo.tb))
    return any(module.startswith("dscheck.") for module in modules)


def _mask_report(report: Any) -> None:
    """Mask what pytest adds to a failure: chained errors, the arguments of frames, and captured output."""
    report.sections[:] = [(title, mask(text)) for title, text in report.sections]
    if report.failed and (masked := mask(report.longreprtext)) != report.longreprtext:
        report.longrepr = masked


def pytest_terminal_summary(terminalreporter: Any) -> None:
    reports = [
        report for report in terminalreporter.stats.get("passed", ()) if hasattr(report, "dscheck_summary")
    ]
    if reports:
        terminalreporter.section("dscheck")
    for report in reports:
        terminalreporter.write_line(f"{report.nodeid}: {report.dscheck_summary}")
