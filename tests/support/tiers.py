"""The pytest plugin that selects the tests of a tier: quick by default, or `--ci`, or `--thorough`.

    @pytest.mark.sampled(10, ci=2)
    @pytest.mark.parametrize("case", range(20))
    def test_many(case): ...

Plain `pytest` runs the cases 0 and 10 of this test. `--ci` runs what `.ci/run` adds to them: the other even
cases. `--thorough` runs all 20. A test that is named by its node id always runs.
docs/design/development.md lists the markers.

`.ci/run` divides the test files between two versions of Python, with `--share oldest` and `--share newest`.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from enum import IntEnum
from pathlib import Path
from typing import Any
from zlib import crc32

import pytest


class Tier(IntEnum):
    QUICK = 0
    CI = 1
    FULL = 2


MARKER_TIERS = {"slow": Tier.CI, "exhaustive": Tier.FULL, "server": Tier.FULL, "cluster": Tier.FULL}
"""For each marker, the first tier that may run a test that has it."""

ON_BOTH_VERSIONS = (
    "model_checker/notation/*",
    "model_checker/rules/*",
    "model_checker/processes/*",
    "model_checker/traces/test_process_steps.py",
    "faults/recording/test_assertions.py",
    "faults/recording/test_effects.py",
    "handlers/test_calls.py",
    "concurrency/test_bytecode.py",
    "concurrency/test_correct_objects.py",
    "concurrency/test_object_shapes.py",
    "concurrency/test_outcomes.py",
    "concurrency/test_own_work.py",
    "concurrency/test_reduction.py",
    "concurrency/test_results.py",
    "concurrency/test_returned_types.py",
    "concurrency/test_shared_objects.py",
    "concurrency/test_slow_calls.py",
    "concurrency/test_varying_results.py",
    "concurrency/test_virtual_time.py",
    "concurrency/test_waiting.py",
    "handlers/test_in_memory.py",
    "handlers/test_schedules.py",
    "model_checker/mutation/test_operators.py",
    "model_checker/plain_python/test_cases.py",
    "model_checker/plain_python/test_globals.py",
    "model_checker/plain_python/test_helpers.py",
    "model_checker/plain_python/test_introspection.py",
    "model_checker/plain_python/test_reference.py",
    "model_checker/plain_python/test_stand_ins.py",
    "product/cli/test_packages.py",
    "model_checker/differential/test_identity.py",
    "model_checker/compiler/*",
    "model_checker/differential/test_loop_filters.py",
    "history_checker/histories/test_recorder.py",
    "history_checker/histories/test_watch*.py",
    "model_checker/search/test_direct.py",
    "model_checker/search/test_loop_filters.py",
    "model_checker/search/test_mistakes.py",
    "model_checker/search/test_profile.py",
    "model_checker/search/test_doubts.py",
    "faults/simulation/test_containers.py",
    "faults/simulation/test_proxies.py",
    "faults/simulation/test_supervisor.py",
    "model_checker/traces/test_explain.py",
)
"""The tests of the code that looks at frames, bytecode, annotations or asyncio.

`.ci/run` runs their quick tests on both versions, and their slow tests on the newest.
"""

TIER = pytest.StashKey[Tier]()
"""The first tier that runs a test case."""
SLOW_FILE = re.compile(r"^pytestmark = .*\bpytest\.mark\.slow\b", re.MULTILINE)


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--ci", action="store_true", help="run the tests that .ci/run adds to the quick ones")
    parser.addoption("--thorough", action="store_true", help="run every test, with all its examples")
    parser.addoption("--share", choices=("oldest", "newest"), help="with --ci, run the part for this Python")


def is_on_both_versions(path: Path) -> bool:
    return any(path.match(f"tests/{pattern}") for pattern in ON_BOTH_VERSIONS)


def read_tier(config: pytest.Config) -> Tier:
    if config.getoption("thorough"):
        return Tier.FULL
    return Tier.CI if config.getoption("ci") else Tier.QUICK


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Leave out the files without quick tests, or those of the other share, without importing them."""
    if not collection_path.match("test_*.py"):
        return None
    if read_tier(config) is Tier.QUICK:
        return True if SLOW_FILE.search(collection_path.read_text("utf-8")) else None
    share = config.getoption("share")
    return None if share in (None, find_share(collection_path)) else True


def find_share(path: Path) -> str:
    """A checksum of the name gives the newest Python a third of the other files, which evens the shares."""
    return "newest" if is_on_both_versions(path) or crc32(path.name.encode()) % 3 == 0 else "oldest"


@pytest.hookimpl(wrapper=True)
def pytest_pycollect_makeitem() -> Iterator[Any]:
    """Give each case of a test its tier, before `-k` or `--lf` can remove the others."""
    cases = yield
    if isinstance(cases, list):
        tiers = {case: find_first_tier(case) for case in cases}
        sampled = [case for case in cases if tiers[case] < Tier.FULL and not case.get_closest_marker("smoke")]
        for position, case in enumerate(sampled):
            quick, ci = read_sampling(case)
            if tiers[case] is not Tier.QUICK or position % quick:
                tiers[case] = Tier.FULL if position % ci else Tier.CI
        for case, tier in tiers.items():
            case.stash[TIER] = tier
    return cases


def find_first_tier(case: pytest.Item) -> Tier:
    """Return the first tier that the markers allow, apart from sampling."""
    names = {marker.name for marker in case.iter_markers()}
    if "smoke" in names:
        return Tier.CI
    return max((MARKER_TIERS[name] for name in names if name in MARKER_TIERS), default=Tier.QUICK)


def read_sampling(case: pytest.Item) -> tuple[int, int]:
    """Return the numbers of the marker `sampled(N, ci=M)`. One that is left out is 1."""
    marker = case.get_closest_marker("sampled")
    if marker is None:
        return 1, 1
    numbers = [*marker.args, *marker.kwargs.values()]
    is_well_formed = numbers and len(marker.args) <= 1 and marker.kwargs.keys() <= {"ci"}
    if not is_well_formed or not all(isinstance(number, int) and number > 0 for number in numbers):
        advice = "write sampled(N), sampled(ci=M) or sampled(N, ci=M), with positive integers"
        pytest.fail(f"{case.nodeid}: {advice}", pytrace=False)
    return marker.args[0] if marker.args else 1, marker.kwargs.get("ci", 1)


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Deselect the tests of other tiers."""
    if (wanted := read_tier(config)) is not Tier.FULL:
        others = {item for item in items if not is_wanted(item, wanted) and not is_named(item, config)}
        items[:] = [item for item in items if item not in others]
        config.hook.pytest_deselected(items=list(others))


def is_wanted(item: pytest.Item, wanted: Tier) -> bool:
    """The newest Python also repeats the quick tests of the files that run on both."""
    if item.config.getoption("share") == "newest" and is_on_both_versions(item.path):
        return item.stash[TIER] <= wanted
    return item.stash[TIER] == wanted


def is_named(item: pytest.Item, config: pytest.Config) -> bool:
    """Return whether the command line has the node id of the test, or of its function or class."""
    name = item.nodeid.partition("::")[2]
    for argument in config.args:
        file, _, wanted = argument.partition("::")
        is_selected = wanted and (name == wanted or name.startswith((f"{wanted}[", f"{wanted}::")))
        if is_selected and item.path.samefile(config.invocation_params.dir / file):
            return True
    return False


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter, config: pytest.Config) -> None:
    if read_tier(config) is Tier.QUICK:
        terminalreporter.write_line("This was the quick selection; `pytest --thorough` runs all tests.")
