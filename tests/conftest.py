"""Settings for all tests.

Tests run in one process per core. Files that are named on the command line run in this process, for
debuggers, and so do the quick tests on a small machine.
support/tiers.py selects the tests. Without `--thorough`, a test tries a tenth of its generated examples.

Hypothesis generates the same examples in every run, so a failure is reproducible.  To look for new ones:

    HYPOTHESIS_PROFILE=search pytest tests/model_checker/differential/test_random_models.py

Another version of Hypothesis generates other examples, so the extra `test` pins it.
"""

from __future__ import annotations

import gc
import os
import signal
from collections.abc import Iterator
from pathlib import Path

import pytest
from hypothesis import settings
from hypothesis.internal.conjecture import providers
from hypothesis.internal.entropy import deterministic_PRNG

pytest_plugins = [
    "support.tiers",
    "support.budgets",
    "support.passes",
    "support.import_path",
    "support.fast_clock",
]
pytest.register_assert_rewrite("model_checker.differential.agreement")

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

MIN_CORES_FOR_QUICK_WORKERS = 4
"""Each worker imports all tests and fills its own caches. On two cores, that takes back most of the gain."""

GARBAGE_THRESHOLD = 10_000
"""Allocations between two runs of the garbage collector. Python's default is 2,000."""


def pytest_configure(config: pytest.Config) -> None:
    profile = "thorough" if config.getoption("thorough") else "quick"
    settings.load_profile(os.environ.get("HYPOTHESIS_PROFILE", profile))
    # On its first use, Hypothesis registers a generator, and warns if the garbage collector finds no object
    # that refers to it. Since Python 3.14 that is so after `gc.freeze`, so the first use comes before.
    with deterministic_PRNG():
        pass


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


def pytest_xdist_auto_num_workers(config: pytest.Config) -> int | None:
    """Use no workers where starting them takes about as long as they save, or for debugging."""
    are_files = all(Path(name.partition("::")[0]).is_file() for name in config.args)
    is_quick = not (config.getoption("ci") or config.getoption("thorough"))
    is_short = are_files or (is_quick and (os.cpu_count() or 1) < MIN_CORES_FOR_QUICK_WORKERS)
    return 0 if is_short or config.option.trace or config.option.capture == "no" else None


@pytest.fixture(scope="session")
def needs_supervisor() -> None:
    """Skip where programs cannot be supervised in exact runs, unless all systems are required."""
    from dscheck.simulation.machines.program import Program
    from dscheck.simulation.machines.restrictions import explain
    from dscheck.simulation.machines.supervised import SupervisedHost, UnsupportedError

    try:
        host = SupervisedHost(Program.resolve(["sh"]))
        host.close()
        if failures := list(filter(None, (host.layout_failure, host.isolation_failure))):
            raise UnsupportedError(explain(*failures))
    except UnsupportedError as error:
        if os.environ.get("DSCHECK_REQUIRE_SYSTEMS"):
            raise
        pytest.skip(str(error))
