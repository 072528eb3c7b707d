"""The pytest plugin that runs one area, and skips the test files that have passed with the same inputs.

    pytest --ci --area faults --passes FOLDER

When a run ends or is interrupted, the folder gets a record for each test file that has passed. Its name is a
digest of the inputs (see areas.py), the arguments, and the versions of Python and its packages. If the run
has imported from areas that this one does not use, the record holds their digests, which must match too.

A run with a failure or a crash records nothing. A file that passed may have caused it, and without that file
the next run would pass. So `.ci/full` has one run for each folder of an area, which `--part` selects.
A test that skips for lack of a Python package counts as a failure.

A command that a test runs in this process handles an interrupt itself, and exits with 3. The test would then
fail or pass for the wrong reason, and the run would go on. So the scripts first create the file
$DSCHECK_STOP_FILE, and a test that ends after that has no result.

It is meant for the scripts in .ci/, which install the checkout first, and choose another folder if other
things change, such as the compilers or the servers.
"""

from __future__ import annotations

import json
import os
import sys
from collections import Counter
from collections.abc import Iterable, Iterator
from hashlib import sha256
from importlib.metadata import distributions
from pathlib import Path

import pytest

from support.areas import ALWAYS_RUNS, AREAS, Inputs, find_area, may_use
from support.source_tree import ROOT

_VARIABLES = ("PYTEST_ADDOPTS", "HYPOTHESIS_PROFILE")


def pytest_addoption(parser: pytest.Parser) -> None:
    areas = [area for area in AREAS if area != ALWAYS_RUNS]
    parser.addoption("--area", choices=areas, help="with --passes, run the tests of this area")
    parser.addoption("--part", help="with --area, run only this folder in it; . is what is in none of them")
    parser.addoption("--passes", type=Path, help="skip the files whose passes are recorded in this folder")


def pytest_configure(config: pytest.Config) -> None:
    area, folder = config.getoption("area"), config.getoption("passes")
    if (area is None) != (folder is None):
        raise pytest.UsageError("--area and --passes need each other; to run an area, name its folder")
    if area is not None:
        config.pluginmanager.register(Passes(config, area, folder))


class Passes:
    def __init__(self, config: pytest.Config, area: str, folder: Path) -> None:
        self._config = config
        self._area = area
        self._folder = folder
        self._is_worker = hasattr(config, "workerinput")
        self._stop_file = os.environ.get("DSCHECK_STOP_FILE", "")
        """Read once, since a test may set another for the runs that it starts."""
        self._inputs = Inputs(area)
        part = config.getoption("part")
        self._files = [file for file in self._inputs.test_files if part in (None, _find_part(file, area))]
        packages = sorted({(package.name, package.version) for package in distributions()})
        variables = [os.environ.get(name) for name in _VARIABLES]
        self._settings = repr((sys.version, packages, config.invocation_params.args, variables))
        self._pending: list[str] = (
            config.workerinput["pending"]
            if self._is_worker
            else [file for file in self._files if not self._has_passed(file)]
        )
        self._tests_left: Counter[str] = Counter()
        self._records: dict[Path, dict[str, str]] = {}
        """Those of the files whose last test has ended."""
        self._seen_modules: set[str] = set()
        self._imported_areas: set[str] = set()
        """Those that this area does not use."""
        if not self._pending:
            config.option.dist = "no"  # start no workers

    def _locate(self, file: str) -> Path:
        digest = self._inputs.compute_digest(file)
        return self._folder / sha256(f"{file} {digest} {self._settings}".encode()).hexdigest()

    def _has_passed(self, file: str) -> bool:
        try:
            digests = json.loads(self._locate(file).read_text("utf-8"))
        except FileNotFoundError, ValueError:  # a second interrupt can leave a partial record
            return False
        return digests == self._compute_area_digests(digests)

    def _compute_area_digests(self, areas: Iterable[str]) -> dict[str, str]:
        return {area: self._inputs.compute_area_digest(area) for area in areas}

    def _finish_file(self, file: str) -> None:
        self._records[self._locate(file)] = self._compute_area_digests(self._imported_areas)

    @pytest.hookimpl(optionalhook=True)
    def pytest_configure_node(self, node) -> None:
        node.workerinput["pending"] = self._pending

    def pytest_ignore_collect(self, collection_path: Path) -> bool | None:
        prefix = f"{collection_path.relative_to(ROOT).as_posix()}/"
        return None if any(f"{file}/".startswith(prefix) for file in self._pending) else True

    @pytest.hookimpl(wrapper=True)
    def pytest_make_collect_report(self) -> Iterator[None]:
        report = yield
        _fail_if_package_is_missing(report)
        return report

    def pytest_collection_finish(self, session: pytest.Session) -> None:
        self.pytest_xdist_node_collection_finished(item.nodeid for item in session.items)

    @pytest.hookimpl(optionalhook=True)
    def pytest_xdist_node_collection_finished(self, ids: Iterable[str]) -> None:
        self._tests_left = self._tests_left or Counter(map(_get_file, ids))

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, call: pytest.CallInfo) -> Iterator[None]:
        report = yield
        if os.path.exists(self._stop_file):
            raise KeyboardInterrupt
        _fail_if_package_is_missing(report)
        if call.when == "teardown":
            modules = sys.modules.keys() - self._seen_modules
            self._seen_modules |= modules
            report.undeclared_imports = {
                area: name for name in sorted(modules, reverse=True) if (area := self._find_unused_area(name))
            }
        return report

    def _find_unused_area(self, module: str) -> str | None:
        """Return the area that owns a module, if this area does not use it."""
        stem = ("src/" if module.startswith("dscheck.") else "tests/") + module.replace(".", "/")
        for file in (f"{stem}.py", f"{stem}/__init__.py"):
            if not may_use(self._area, file) and (ROOT / file).exists():
                return find_area(file)
        return None

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        file = _get_file(report.nodeid)
        if report.failed:
            self._print_now(f"{report.nodeid} failed")
        if report.when == "teardown":
            for area, module in report.undeclared_imports.items():
                if area not in self._imported_areas:
                    self._imported_areas.add(area)
                    self._print_now(
                        f"imported {module} by the end of {report.nodeid}, so an edit in {area} will also "
                        "run the remaining tests again"
                    )
            self._tests_left[file] -= 1
            if self._tests_left[file] == 0:
                self._finish_file(file)

    def _print_now(self, text: str) -> None:
        """An area can take most of an hour, and pytest names the failed tests only at its end."""
        if not self._is_worker:
            writer = self._config.get_terminal_writer()
            writer.write(f"\n{self._area}: {text}\n", flush=True)

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        if session.exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED and self._inputs.test_files:
            session.exitstatus = pytest.ExitCode.OK
        if self._is_worker or session.testsfailed:
            return
        if session.exitstatus == pytest.ExitCode.OK:
            for file in self._pending - self._tests_left.keys():  # they have no test of this tier
                self._finish_file(file)
        if session.exitstatus in (pytest.ExitCode.OK, pytest.ExitCode.INTERRUPTED):
            self._folder.mkdir(parents=True, exist_ok=True)
            for path, digests in self._records.items():
                path.write_text(json.dumps(digests), "utf-8")

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        total = len(self._files)
        if skipped := total - len(self._pending):
            terminalreporter.write_line(
                f"{self._area}: skipped {skipped} of {total} files, which have passed with the same inputs"
            )


def _fail_if_package_is_missing(report: pytest.TestReport | pytest.CollectReport) -> None:
    """Turn a skip by `pytest.importorskip` into a failure. Only its reason identifies it."""
    if report.skipped and isinstance(report.longrepr, tuple):
        _, _, reason = report.longrepr
        if reason.startswith("Skipped: could not import"):
            report.outcome = "failed"
            report.longrepr = f"{reason}. Add the package to the extra `test` in pyproject.toml."


def _find_part(file: str, area: str) -> str:
    _, owner, *names = file.split("/")
    return names[0] if owner == area and len(names) > 1 else "."


def _get_file(node_id: str) -> str:
    return node_id.partition("::")[0]
