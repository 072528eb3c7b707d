"""The pytest plugin that runs one area, and skips the test files that have passed with the same inputs.

    pytest --ci --area faults --passes FOLDER

When a run ends or is interrupted, the folder gets an empty file for each test file that has passed. Its
name is a digest of the inputs (see areas.py), the arguments, and the versions of Python and its packages.

A run with a failure or a crash records nothing. A file that passed may have caused it, and without that file
the next run would pass. A test that skips for lack of a Python package counts as a failure.

A command that a test runs in this process handles an interrupt itself, and exits with 3. The test would then
fail or pass for the wrong reason, and the run would go on. So the scripts first create the file
$DSCHECK_STOP_FILE, and a test that ends after that has no result.

It is meant for the scripts in .ci/, which install the checkout first, and choose another folder if other
things change, such as the compilers or the servers.
"""

from __future__ import annotations

import os
import sys
from collections import Counter
from collections.abc import Iterable, Iterator
from hashlib import sha256
from importlib.metadata import distributions
from pathlib import Path

import pytest

from support.areas import ALWAYS_RUNS, AREAS, Inputs, may_use
from support.source_tree import ROOT

_VARIABLES = ("PYTEST_ADDOPTS", "HYPOTHESIS_PROFILE")


def pytest_addoption(parser: pytest.Parser) -> None:
    areas = [area for area in AREAS if area != ALWAYS_RUNS]
    parser.addoption("--area", choices=areas, help="with --passes, run the tests of this area")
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
        packages = sorted({(package.name, package.version) for package in distributions()})
        variables = [os.environ.get(name) for name in _VARIABLES]
        self._settings = repr((sys.version, packages, config.invocation_params.args, variables))
        self._pending: list[str] = (
            config.workerinput["pending"]
            if self._is_worker
            else [file for file in self._inputs.test_files if not self._has_passed(file)]
        )
        self._tests_left: Counter[str] = Counter()
        self._records: list[Path] = []
        """Those of the files whose last test has ended."""
        self._seen_modules: set[str] = set()
        self._has_undeclared_import = False
        """After an import from an area that this one does not use, passes depend on every file."""
        if not self._pending:
            config.option.dist = "no"  # start no workers

    def _locate(self, file: str, depends_on_all: bool) -> Path:
        digest = self._inputs.repository_digest if depends_on_all else self._inputs.compute_digest(file)
        return self._folder / sha256(f"{file} {digest} {self._settings}".encode()).hexdigest()

    def _has_passed(self, file: str) -> bool:
        return any(self._locate(file, depends_on_all).exists() for depends_on_all in (False, True))

    def _finish_file(self, file: str) -> None:
        self._records.append(self._locate(file, depends_on_all=self._has_undeclared_import))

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
            report.undeclared_imports = sorted(name for name in modules if not self._may_import(name))
        return report

    def _may_import(self, module: str) -> bool:
        stem = ("src/" if module.startswith("dscheck.") else "tests/") + module.replace(".", "/")
        files = (f"{stem}.py", f"{stem}/__init__.py")
        return all(may_use(self._area, file) or not (ROOT / file).exists() for file in files)

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        file = _get_file(report.nodeid)
        if report.failed:
            self._print_now(f"{report.nodeid} failed")
        if report.when == "teardown":
            if report.undeclared_imports and not self._has_undeclared_import:
                self._has_undeclared_import = True
                self._print_now(
                    f"imported {report.undeclared_imports[0]} by the end of {report.nodeid}, so any edit "
                    "will run these tests again. Move the test that needs it to an area that uses it: "
                    "see tests/support/areas.py."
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
            for record in self._records:
                record.touch()

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        total = len(self._inputs.test_files)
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


def _get_file(node_id: str) -> str:
    return node_id.partition("::")[0]
