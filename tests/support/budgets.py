"""The pytest plugin that prints each area's CPU time beside its budget, which is in tests/budgets.toml.

The time is that of the tests, with their fixtures and the subprocesses that have ended. It depends on the
machine, so it never fails a run.
"""

from __future__ import annotations

import os
import time
import tomllib
from collections import defaultdict
from collections.abc import Iterator

import pytest

from support.areas import find_area
from support.source_tree import ROOT
from support.tiers import read_tier

_LISTED_TESTS = 3
"""The number of tests over the limit that are named, without `-v`."""


def pytest_configure(config: pytest.Config) -> None:
    config.pluginmanager.register(Budgets())


def _read_cpu_seconds() -> float:
    times = os.times()
    return time.process_time() + times.children_user + times.children_system


class Budgets:
    def __init__(self) -> None:
        self._start = 0.0
        self._seconds: dict[str, float] = {}
        """By node id."""

    def pytest_runtest_logstart(self) -> None:
        self._start = _read_cpu_seconds()

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, call: pytest.CallInfo) -> Iterator[None]:
        report = yield
        if call.when == "teardown":
            report.cpu_seconds = _read_cpu_seconds() - self._start
        return report

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if report.when == "teardown":
            self._seconds[report.nodeid] = report.cpu_seconds

    def pytest_terminal_summary(
        self, terminalreporter: pytest.TerminalReporter, config: pytest.Config
    ) -> None:
        budgets = tomllib.loads((ROOT / "tests/budgets.toml").read_text("utf-8"))
        tier = read_tier(config).name.lower()
        by_area = defaultdict(list)
        for test, seconds in self._seconds.items():
            if area := find_area(test.partition("::")[0]):
                by_area[area].append(seconds)
        for area, times in sorted(by_area.items()):
            budget = budgets["areas"][area][tier]
            line = f"{area:<16}{len(times):>6,} tests {sum(times):>8,.1f} CPU s of {budget:,}"
            terminalreporter.write_line(f"{line}: OVER BUDGET" if sum(times) > budget else line)

        limit = budgets["one_test"][tier]
        over = sorted(
            ((seconds, test) for test, seconds in self._seconds.items() if seconds > limit), reverse=True
        )
        if over:
            terminalreporter.write_line(
                f"Tests over this tier's limit of {limit} CPU s: {len(over):,} (-v lists all)"
            )
        for seconds, test in over if config.get_verbosity() >= 0 else over[:_LISTED_TESTS]:
            terminalreporter.write_line(f"{seconds:>8.2f}  {test}")
