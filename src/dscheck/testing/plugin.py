"""For pytest: pages with a drawing of whatever dscheck found to be wrong.

pytest loads this wherever dscheck is installed, so it imports nothing that takes time, and it works with
old versions of pytest: `wrapper=True` would need pluggy 1.1.
"""

from __future__ import annotations

import re
from collections.abc import Generator
from pathlib import Path
from typing import Any

import pytest


def pytest_addoption(parser: pytest.Parser) -> None:
    """`--dscheck-pages`."""
    parser.getgroup("dscheck").addoption(
        "--dscheck-pages",
        metavar="FOLDER",
        help="write a page into this folder for each test that fails because of what dscheck found",
    )


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo[None]) -> Generator[None, Any, None]:
    """Write the page, and say where it is."""
    result = yield
    folder = item.config.getoption("dscheck_pages")
    outcome = getattr(call.excinfo.value, "outcome", None) if folder and call.excinfo else None
    if outcome is not None and hasattr(outcome, "to_html"):
        name = re.sub(r"[^\w.-]+", "-", item.nodeid)
        page = Path(folder) / f"{name}.html"
        page.parent.mkdir(parents=True, exist_ok=True)
        page.write_text(outcome.to_html(), "utf-8")
        result.get_result().sections.append(("dscheck", f"drawn in {page}"))
