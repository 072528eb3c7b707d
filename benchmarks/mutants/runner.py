"""Runs quick tests on a changed copy of the package, each time in a fork of this process."""

from __future__ import annotations

import compileall
import mmap
import multiprocessing
import os
import re
import resource
import shutil
import signal
import sys
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from importlib import import_module
from importlib.util import cache_from_source
from multiprocessing.connection import Connection
from pathlib import Path
from typing import Final, NamedTuple

import pytest

from benchmarks.process import ROOT

_HANG_SECONDS: Final = 15
"""A test that takes longer has failed. A quick test takes a tenth of a second."""
_COLLECTION_SECONDS: Final = 300
_LIBRARIES: Final = ("click", "hypothesis.strategies", "networkx", "numpy", "z3")
"""Imported once, before the forks."""
_MAX_PROBES: Final = 4096
_PROBE_MODULE: Final = """import mmap
with open({path!r}, "r+b") as file:
    FLAGS = mmap.mmap(file.fileno(), 0)
"""


class Outcome(NamedTuple):
    test: str
    has_failed: bool
    seconds: float = 0.0
    probes: frozenset[int] = frozenset()
    """The probes that the test reached, also in its subprocesses."""


def write_probe(number: int) -> str:
    return f"__import__('dscheck._probes')._probes.FLAGS[{number}] = 1"


class Runner:
    """Keeps a copy of the checkout in `folder` for its tests, and a second copy of the package to change."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._checkout = folder / "checkout"
        self.package = folder / "src/dscheck"
        ignored = shutil.ignore_patterns(".git", ".venv", "target", "__pycache__")
        shutil.copytree(ROOT, self._checkout, symlinks=True, ignore=ignored)
        shutil.copytree(self._checkout / "src/dscheck", self.package)
        compileall.compile_dir(self.package, quiet=1)
        (self.package / "_probes.py").write_text(_PROBE_MODULE.format(path=str(folder / "flags")))
        with (folder / "flags").open("w+b") as file:
            file.truncate(_MAX_PROBES)
            self._flags = mmap.mmap(file.fileno(), 0)
        for library in _LIBRARIES:
            import_module(library)

    def read(self, file: str) -> str:
        return (self._checkout / "src/dscheck" / file).read_text("utf-8")

    @contextmanager
    def with_files(self, texts: Mapping[str, str]) -> Iterator[None]:
        self._write(texts)
        try:
            yield
        finally:
            self._write({file: self.read(file) for file in texts})

    def _write(self, texts: Mapping[str, str]) -> None:
        for file, text in texts.items():
            (self.package / file).write_text(text, "utf-8")
            Path(cache_from_source(self.package / file)).unlink(missing_ok=True)

    def run(self, tests: Sequence[str] | None = None) -> Iterator[Outcome]:
        """Yield the outcome of each test, by default of all. A hang, crash or import error is a failure."""
        while tests is None or tests:
            with self._fork(tests) as connection:
                try:
                    remaining = _receive(
                        connection, _COLLECTION_SECONDS if tests is None else 60 + len(tests) / 20
                    )
                except EOFError:
                    yield Outcome(tests[0] if tests else "tests", has_failed=True)
                    return
                tests = []
                for position, test in enumerate(remaining):
                    try:
                        yield Outcome(test, *_receive(connection, _HANG_SECONDS))
                    except EOFError:
                        yield Outcome(test, has_failed=True)
                        tests = remaining[position + 1 :]
                        break

    @contextmanager
    def _fork(self, tests: Sequence[str] | None) -> Iterator[Connection]:
        receiver, sender = multiprocessing.Pipe(duplex=False)
        if not (child := os.fork()):
            try:
                self._run_pytest(_Reporter(tests, sender, self._flags))
            finally:
                os._exit(0)
        sender.close()
        try:
            yield receiver
        finally:
            with suppress(ProcessLookupError):
                os.killpg(child, signal.SIGKILL)
            os.waitpid(child, 0)
            receiver.close()
            shutil.rmtree(self._folder / "tmp", ignore_errors=True)

    def _run_pytest(self, reporter: _Reporter) -> None:
        os.setpgid(0, 0)
        os.chdir(self._checkout)
        log = os.open(self._folder / "pytest.log", os.O_WRONLY | os.O_CREAT | os.O_TRUNC)
        os.dup2(log, 1)
        os.dup2(log, 2)
        sys.path[0] = os.environ["PYTHONPATH"] = str(self.package.parent)
        sys.dont_write_bytecode = False
        os.environ["PYTHONDONTWRITEBYTECODE"] = ""
        for name in [name for name in sys.modules if name.partition(".")[0] == "benchmarks"]:
            del sys.modules[name]
        options = ["--numprocesses=0", "--assert=plain", "--tb=no", "-pno:cacheprovider"]
        pytest.main([*options, f"--basetemp={self._folder / 'tmp'}", *reporter.files], plugins=[reporter])


def _read_cpu_seconds() -> float:
    return time.process_time() + sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])


def _receive(connection: Connection, seconds: float) -> object:
    if not connection.poll(seconds):
        raise EOFError
    return connection.recv()


class _Reporter:
    """The pytest plugin in a fork. It sends the list of the tests that will run, and then each outcome."""

    def __init__(self, tests: Sequence[str] | None, connection: Connection, flags: mmap.mmap) -> None:
        self._tests = tests
        self._connection = connection
        self._flags = flags
        self._has_failed = False
        self.files = sorted({test.partition("::")[0] for test in tests or ()})

    def pytest_collection_finish(self, session: pytest.Session) -> None:
        if self._tests is not None:
            items = {item.nodeid: item for item in session.items}
            session.items = [items[test] for test in self._tests if test in items]
        if not session.testsfailed:
            self._connection.send([item.nodeid for item in session.items])

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self._has_failed |= report.failed

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_protocol(self, item: pytest.Item) -> Iterator[None]:
        self._has_failed = False
        self._flags[:] = bytes(_MAX_PROBES)
        start = _read_cpu_seconds()
        result = yield
        probes = frozenset(match.start() for match in re.finditer(b"\1", self._flags))
        self._connection.send((self._has_failed, _read_cpu_seconds() - start, probes))
        return result
