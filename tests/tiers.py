"""The pytest plugin that selects the tests of a tier: quick by default, or `--ci`, or `--thorough`.

    @pytest.mark.sampled(10, ci=2)
    @pytest.mark.parametrize("case", range(20))
    def test_many(case): ...

Plain `pytest` runs the cases 0 and 10 of this test. `--ci` runs what `.ci/run` adds to them: the other even
cases. `--thorough` runs all 20. A test that is named by its node id always runs.
CONTRIBUTING.md lists the markers.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from enum import IntEnum
from typing import Any

import pytest


class Tier(IntEnum):
    QUICK = 0
    CI = 1
    FULL = 2


MARKER_TIERS = {"slow": Tier.CI, "exhaustive": Tier.FULL, "server": Tier.FULL, "cluster": Tier.FULL}
"""For each marker, the first tier that may run a test that has it."""

LEFT_OUT = pytest.StashKey[int]()
"""The number of tests that were deselected because they belong to a later tier."""


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--ci", action="store_true", help="run the tests that .ci/run adds to the quick ones")
    parser.addoption("--thorough", action="store_true", help="run every test, with all its examples")


def iter_tiers(items: list[pytest.Item]) -> Iterator[tuple[pytest.Item, Tier]]:
    """Yield each test case with the first tier that runs it."""
    cases: Counter[str] = Counter()
    for item in items:
        markers = {marker.name: marker for marker in item.iter_markers()}
        tier = max((MARKER_TIERS[name] for name in markers if name in MARKER_TIERS), default=Tier.QUICK)
        if "smoke" in markers:
            tier = Tier.CI
        elif "sampled" in markers and tier is not Tier.FULL:
            test = item.nodeid.partition("[")[0]
            sampled = markers["sampled"]
            tier = find_tier_of_case(tier, cases[test], *sampled.args, **sampled.kwargs)
            cases[test] += 1
        yield item, tier


def find_tier_of_case(first: Tier, position: int, quick: int = 1, *, ci: int = 1) -> Tier:
    """Return the tier of a case of a test that is marked `sampled(quick, ci=ci)`."""
    if first is Tier.QUICK and position % quick == 0:
        return Tier.QUICK
    return Tier.CI if position % ci == 0 else Tier.FULL


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> Iterator[None]:
    """Deselect the tests of other tiers. They are sampled before `-k` applies, and counted after it."""
    if config.getoption("thorough"):
        return (yield)
    wanted = Tier.CI if config.getoption("ci") else Tier.QUICK
    others = {item: tier for item, tier in iter_tiers(items) if tier != wanted and not is_named(item, config)}
    result = yield
    deselected = [item for item in items if item in others]
    items[:] = [item for item in items if item not in others]
    config.hook.pytest_deselected(items=deselected)
    config.stash[LEFT_OUT] = sum(others[item] > wanted for item in deselected)
    return result


def is_named(item: pytest.Item, config: pytest.Config) -> bool:
    """Return whether the command line has the node id of the test, or of its function or class."""
    name = item.nodeid.partition("::")[2]
    for argument in config.args:
        file, _, wanted = argument.partition("::")
        is_selected = wanted and (name == wanted or name.startswith((f"{wanted}[", f"{wanted}::")))
        if is_selected and item.path.samefile(config.invocation_params.dir / file):
            return True
    return False


@pytest.hookimpl(optionalhook=True)
def pytest_testnodedown(node: Any) -> None:
    """Receive the number of tests that were left out from a worker. All workers collect the same tests."""
    if count := getattr(node, "workeroutput", {}).get("left_out"):
        node.config.stash[LEFT_OUT] = count


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_sessionfinish(session: pytest.Session) -> Iterator[None]:
    """End the output with the number of tests that belong to a later tier."""
    config, count = session.config, session.config.stash.get(LEFT_OUT, 0)
    if hasattr(config, "workeroutput"):
        config.workeroutput["left_out"] = count
        return (yield)
    result = yield
    if count and (reporter := config.pluginmanager.get_plugin("terminalreporter")):
        selection = "CI" if config.getoption("ci") else "quick"
        tests = "1 more test" if count == 1 else f"{count:,} more tests"
        reporter.write_line(f"This was the {selection} selection; `pytest --thorough` runs {tests}.")
    return result
