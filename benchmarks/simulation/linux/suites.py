"""The test suites, and the commands that run some of their tests."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from abc import ABC, abstractmethod
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from benchmarks.process import BenchmarkError
from benchmarks.simulation.linux.machines import run_on_linux
from dscheck.simulation.machines.program import Program

_ASYNCIO: Final = (
    "base_events buffered_proto events selector_events sendfile server sock_lowlevel sslproto streams "
    "subprocess threads timeouts unix_events waitfor"
)
SUITES: Final = (
    *("test_socket", "test_os", "test_selectors", "test_mmap", "test_time"),
    *(f"test_asyncio.test_{name}" for name in _ASYNCIO.split()),
    *("go/net", "go/os"),
    *("test_posix", "test_select", "test_poll", "test_epoll", "test_fcntl"),
)
"""Of asyncio, these are the modules that use descriptors, threads or real timers."""

_ENVIRONMENT: Final = {"PATH": "/usr/bin:/bin", "LANG": "C.UTF-8", "TZ": "UTC", "TMPDIR": "/tmp"}
_GO_FILES_OF_NAMES: Final = re.compile(r"lookup|dns|external|resolver|cgo|conf_|interface_unix")
"""The tests in these files concern DNS or other hosts, or add network interfaces."""
_LEFT_OUT: Final = re.compile(r"\.test_clock_settime$|^TestDial(Parallel|Error|AddrError)$")
"""These set the host's clock, or name other hosts."""


class Suite(ABC):
    version: str

    @abstractmethod
    def _list_all(self) -> list[str]: ...

    def list_tests(self) -> list[str]:
        return [name for name in self._list_all() if not _LEFT_OUT.search(name)]

    @abstractmethod
    def select(self, tests: Sequence[str]) -> Program:
        """Return the program that runs these tests."""


def find_python_with_tests() -> str | None:
    """Return this Python, or else the system's. Debian packages its tests apart, and conda omits them."""
    for python in filter(os.path.exists, (sys.executable, "/usr/bin/python3")):
        command = [python, "-I", "-c", "import test.test_select"]
        if subprocess.run(command, capture_output=True, check=False).returncode == 0:
            return python
    return None


class PythonSuite(Suite):
    def __init__(self, module: str) -> None:
        if (python := find_python_with_tests()) is None:
            raise BenchmarkError("no Python has CPython's tests; on Debian, install libpython3.N-testsuite")
        self.version = subprocess.check_output([python, "--version"], text=True).split()[1]
        self._command = (python, "-I", "-B", str(Path(__file__).with_name("unittests.py")), module)

    def _list_all(self) -> list[str]:
        output = run_on_linux(self.select([]))
        if not (tests := re.findall(r"^test\.\S+$", output, re.MULTILINE)):
            raise BenchmarkError(f"{self._command[-1]} has no tests:\n{output}")
        return tests

    def select(self, tests: Sequence[str]) -> Program:
        return Program((*self._command, *tests), _ENVIRONMENT)


class GoSuite(Suite):
    """The test program of a standard package. It is built once, into `folder`."""

    def __init__(self, package: str, folder: Path) -> None:
        root, self.version = subprocess.check_output(["go", "env", "GOROOT", "GOVERSION"], text=True).split()
        self._source, self._executable = Path(root, "src", package), folder / f"{self.version}-{package}.test"
        if not self._executable.exists():
            command = ["go", "test", "-c", "-vet=off", "-o", str(self._executable), package]
            subprocess.run(command, env=os.environ | {"CGO_ENABLED": "0"}, check=True)

    def _list_all(self) -> list[str]:
        files = [path for path in self._source.glob("*_test.go") if _GO_FILES_OF_NAMES.search(path.name)]
        left_out = {name for path in files for name in re.findall(r"func (Test\w+)", path.read_text())}
        tests = run_on_linux(self._create_program("-test.list=^Test")).split()
        return [name for name in tests if name not in left_out]

    def select(self, tests: Sequence[str]) -> Program:
        pattern = "|".join(tests)
        return self._create_program("-test.v", "-test.short", "-test.parallel=1", f"-test.run=^({pattern})$")

    def _create_program(self, *arguments: str) -> Program:
        command = ("/usr/bin/env", f"--chdir={self._source}", str(self._executable), *arguments)
        return Program(command, _ENVIRONMENT | {"GOCACHE": "off"})  # so no test runs the compiler


def find_suite(name: str, folder: Path) -> Suite:
    return GoSuite(name.removeprefix("go/"), folder) if name.startswith("go/") else PythonSuite(name)
