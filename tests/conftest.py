"""Settings for all tests.

Tests run in one process per core; files named on the command line run in this process, for debuggers.
Without `--thorough`, a run tries a tenth of the generated examples, one case in N of a test marked
`sampled(N)`, and no test marked `slow`, `server` or `cluster`.
A test that is named by its node id always runs.

Hypothesis generates the same examples in every run, so a failure is reproducible.  To look for new ones:

    HYPOTHESIS_PROFILE=search pytest tests/differential/test_random_models.py

Another version of Hypothesis generates other examples, so the extra `test` pins it.
pytest-timeout ends a test that hangs.
"""

from __future__ import annotations

import gc
import os
import signal
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from hypothesis import settings
from hypothesis.internal.conjecture import providers

pytest.register_assert_rewrite("differential.agreement")

deterministic = settings(derandomize=True, database=None, deadline=None)
settings.register_profile("quick", deterministic, max_examples=5)
settings.register_profile("thorough", deterministic, max_examples=50)
settings.register_profile("search", max_examples=3000, database=None, deadline=None, print_blob=True)

# Hypothesis also draws literals from the modules imported so far, which depend on the order of the tests.
# It has no setting for this.
providers.is_local_module_file = lambda _: False

signal.signal(signal.SIGINT, signal.default_int_handler)
"""A test run in the background inherits an ignored SIGINT, but some tests send one."""

os.environ["DSCHECK_PROGRESS"] = "0"
"""On a busy machine any search may last long enough to print progress, which would change its output."""

os.environ["COLUMNS"] = ""
"""A width from the developer's shell, or from readline, would wrap the output that tests match."""

THOROUGH_ONLY = ("slow", "server", "cluster")
"""The markers of tests that are deselected without --thorough."""

DESELECTED = pytest.StashKey[int]()
"""The number of tests that were deselected because they need --thorough."""

GARBAGE_THRESHOLD = 10_000
"""Allocations between two runs of the garbage collector. Python 3.11 has 700."""


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--thorough", action="store_true", help="run every test, with all its examples")


def pytest_configure(config: pytest.Config) -> None:
    profile = "thorough" if config.getoption("thorough") else "quick"
    settings.load_profile(os.environ.get("HYPOTHESIS_PROFILE", profile))


@pytest.hookimpl(wrapper=True)
def pytest_collection() -> Iterator[None]:
    """Keep the garbage collector from scanning the imported objects, which takes a third of this phase."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.collect()
        gc.freeze()
        gc.set_threshold(GARBAGE_THRESHOLD)
        gc.enable()


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> Iterator[None]:
    """Deselect the tests that need --thorough. They are sampled before `-k` applies, and counted after it."""
    if config.getoption("thorough"):
        return (yield)
    unwanted = {item for item in iter_thorough_only(items) if not is_named(item, config)}
    result = yield
    deselected = [item for item in items if item in unwanted]
    items[:] = [item for item in items if item not in unwanted]
    config.hook.pytest_deselected(items=deselected)
    config.stash[DESELECTED] = len(deselected)
    return result


def iter_thorough_only(items: list[pytest.Item]) -> Iterator[pytest.Item]:
    cases: Counter[str] = Counter()
    for item in items:
        if any(item.get_closest_marker(name) for name in THOROUGH_ONLY):
            yield item
        elif sampled := item.get_closest_marker("sampled"):
            test = item.nodeid.partition("[")[0]
            if cases[test] % sampled.args[0]:
                yield item
            cases[test] += 1


def is_named(item: pytest.Item, config: pytest.Config) -> bool:
    """Return whether the command line has the node id of the test, or of its function or class."""
    name = item.nodeid.partition("::")[2]
    for argument in config.args:
        file, _, wanted = argument.partition("::")
        is_selected = wanted and (name == wanted or name.startswith((f"{wanted}[", f"{wanted}::")))
        if is_selected and item.path.samefile(config.invocation_params.dir / file):
            return True
    return False


def pytest_xdist_auto_num_workers(config: pytest.Config) -> int | None:
    """Use no workers for named files (starting them takes longer) or for debugging."""
    are_files = all(Path(name.partition("::")[0]).is_file() for name in config.args)
    return 0 if are_files or config.option.trace or config.option.capture == "no" else None


@pytest.hookimpl(optionalhook=True)
def pytest_testnodedown(node: Any) -> None:
    """Receive the number of deselected tests from a worker. All workers collect the same tests."""
    if count := getattr(node, "workeroutput", {}).get("deselected"):
        node.config.stash[DESELECTED] = count


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_sessionfinish(session: pytest.Session) -> Iterator[None]:
    """End the output with the number of tests that need --thorough."""
    config, count = session.config, session.config.stash.get(DESELECTED, 0)
    if hasattr(config, "workeroutput"):
        config.workeroutput["deselected"] = count
        return (yield)
    result = yield
    if count and (reporter := config.pluginmanager.get_plugin("terminalreporter")):
        tests = "1 more test" if count == 1 else f"{count:,} more tests"
        reporter.write_line(f"This was the quick selection; `pytest --thorough` runs {tests}.")
    return result
