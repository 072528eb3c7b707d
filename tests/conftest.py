"""Settings for all tests.

Tests run in one process per core; tests of files that are named run in this process, where a debugger works.
Without `--thorough`, a run tries a tenth of the generated examples, one case in N of a test marked
`sampled(N)`, and no test marked `slow`, `server` or `cluster`.

Hypothesis generates the same examples in every run, so a failure is reproducible.  To look for new ones:

    HYPOTHESIS_PROFILE=search pytest tests/differential/test_random_models.py

Another version of Hypothesis generates other examples, and some take long.  So a test skips its remaining
examples after `PATIENCE`, and the summary says so.  pytest-timeout ends a test that hangs.
"""

from __future__ import annotations

import gc
import os
import signal
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from functools import wraps
from itertools import chain
from pathlib import Path
from time import process_time
from typing import Any

import pytest
from hypothesis import settings

pytest.register_assert_rewrite("differential.agreement")

steady = settings(derandomize=True, database=None, deadline=None)
settings.register_profile("quick", steady, max_examples=5)
settings.register_profile("thorough", steady, max_examples=50)
settings.register_profile("search", max_examples=3000, database=None, deadline=None, print_blob=True)

signal.signal(signal.SIGINT, signal.default_int_handler)
"""Started in the background, a test run inherits a deaf ear for Ctrl-C, and some tests press it."""

PATIENCE = float("inf") if "HYPOTHESIS_PROFILE" in os.environ else 40.0
"""CPU-seconds after which a test draws no further examples."""

THOROUGH_ONLY = ("slow", "server", "cluster")
"""The markers of tests that are skipped without --thorough."""

PASSED_OVER = "passed over"
"""The name of a test's property that says how many examples it left out."""


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--thorough", action="store_true", help="run every test, with all its examples")


def pytest_configure(config: pytest.Config) -> None:
    profile = "thorough" if config.getoption("thorough") else "quick"
    settings.load_profile(os.environ.get("HYPOTHESIS_PROFILE", profile))


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    if config.getoption("thorough"):
        return
    cases: Counter[str] = Counter()
    for item in items:
        marks = [name for name in THOROUGH_ONLY if item.get_closest_marker(name)]
        if not marks and (sampled := item.get_closest_marker("sampled")):
            test = item.nodeid.partition("[")[0]
            marks = ["sampled"] if cases[test] % sampled.args[0] else []
            cases[test] += 1
        if marks:
            item.add_marker(pytest.mark.skip(reason=f"marked {marks[0]}: `pytest --thorough` runs it"))


def pytest_collection_finish() -> None:
    """What was imported is here to stay: the garbage collector need not look through it again and again."""
    gc.collect()
    gc.freeze()


def pytest_xdist_auto_num_workers(config: pytest.Config) -> int | None:
    """A few tests are done before another process has started, and who wants to look on needs them here."""
    are_few = all(Path(name.partition("::")[0]).is_file() for name in config.args)
    return 0 if are_few or config.option.trace or config.option.capture == "no" else None


@dataclass
class Drawing:
    """A test that runs on drawn examples."""

    started: float = field(default_factory=process_time)
    tried: int = 0
    passed_over: int = 0
    has_failed: bool = False
    """Then Hypothesis looks for a smaller example, and wants to see it fail again."""

    def patiently(self, test: Callable[..., None]) -> Callable[..., None]:
        """The same test, which passes over examples once it has worked for long."""

        @wraps(test)
        def attempt(*args: Any, **kwargs: Any) -> None:
            if process_time() - self.started > PATIENCE and not self.has_failed:
                self.passed_over += 1
                return
            self.tried += 1
            try:
                test(*args, **kwargs)
            except Exception:
                self.has_failed = True
                raise

        return attempt


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Iterator[None]:
    if not getattr(getattr(item, "obj", None), "is_hypothesis_test", False):
        return (yield)
    drawing = Drawing()
    handle = item.obj.hypothesis
    test = handle.inner_test
    handle.inner_test = drawing.patiently(test)
    try:
        return (yield)
    finally:
        handle.inner_test = test
        if drawing.passed_over:  # told by way of the test's report, which comes from any process
            text = f"on {drawing.tried} examples, and passed over {drawing.passed_over} more"
            item.user_properties.append((PASSED_OVER, text))


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    for report in chain.from_iterable(terminalreporter.stats.values()):
        if getattr(report, "when", "") == "call":
            for name, text in report.user_properties:
                if name == PASSED_OVER:
                    terminalreporter.write_line(f"{report.nodeid} worked for {PATIENCE:.0f} s {text}")
    if settings().max_examples < settings.get_profile("thorough").max_examples:
        terminalreporter.write_line("This was the quick selection; `pytest --thorough` runs every test.")
