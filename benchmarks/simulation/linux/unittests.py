"""Lists or runs the tests of one of CPython's test modules, with the output of a Go test program.

    python unittests.py test_os               prints the name of each test
    python unittests.py test_os NAME...       prints "=== RUN NAME", and then "--- PASS: NAME" or the like

A test is skipped before it names another host, or changes the name of this one.
"""

from __future__ import annotations

import errno
import importlib
import ipaddress
import os
import socket
import sys
import unittest
from collections.abc import Iterator
from typing import Any

_FAMILIES = (-1, socket.AF_UNIX, socket.AF_INET, socket.AF_INET6, socket.AF_ALG)
"""A network namespace does not confine all others, such as `AF_VSOCK`. -1 is that of a given descriptor."""


def is_this_host(host: object) -> bool:
    if isinstance(host, bytes):
        host = host.decode(errors="replace")
    if not isinstance(host, str) or host in ("", "localhost"):
        return True
    try:
        address = ipaddress.ip_address(host.removeprefix("::ffff:"))
    except ValueError:
        return False
    return address.is_loopback or address.is_unspecified


def guard(event: str, arguments: tuple[Any, ...]) -> None:
    """Stop a call that would concern anything outside the namespaces. This is an audit hook."""
    host = None
    match event, arguments:
        case "socket.__new__", (_, family, *_) if family not in _FAMILIES:
            raise OSError(errno.EAFNOSUPPORT, "this family is left out")
        case "open", ("/dev/vsock", *_):
            raise OSError(errno.ENOENT, "this device is left out")
        case "socket.sethostname", _:
            raise unittest.SkipTest("it renames the host")
        case "socket.getaddrinfo" | "socket.gethostbyname" | "socket.gethostbyaddr", (name, *_):
            host = name
        case "socket.getnameinfo", ((name, *_),):
            host = name
        case "socket.connect" | "socket.sendto" | "socket.sendmsg", (sender, (name, *_)):
            host = name if sender.family in (socket.AF_INET, socket.AF_INET6) else None
    if not is_this_host(host):
        raise unittest.SkipTest("it names another host")


def list_tests(suite: unittest.TestSuite) -> Iterator[unittest.TestCase]:
    for test in suite:
        if isinstance(test, unittest.TestSuite):
            yield from list_tests(test)
        else:
            yield test


class Result(unittest.TestResult):
    """Prints each outcome at once, to a descriptor that no test redirects."""

    def __init__(self) -> None:
        super().__init__()
        self._descriptor = os.dup(1)

    def _print(self, text: str) -> None:
        os.write(self._descriptor, f"\n{text}\n".encode(errors="replace"))

    def startTest(self, test: unittest.TestCase) -> None:  # noqa: N802
        for outcomes in (self.errors, self.failures, self.skipped):
            outcomes.clear()
        self._print(f"=== RUN {test.id()}")

    def stopTest(self, test: unittest.TestCase) -> None:  # noqa: N802
        problems = self.errors + self.failures
        for _, text in problems + self.skipped:
            self._print(text)
        self._print(f"--- {'FAIL' if problems else 'SKIP' if self.skipped else 'PASS'}: {test.id()}")


def main(module: str, *names: str) -> None:
    sys.addaudithook(guard)
    support: Any = importlib.import_module("test.support")
    support.use_resources, support.verbose = [], 0
    suite = unittest.defaultTestLoader.loadTestsFromModule(importlib.import_module(f"test.{module}"))
    tests = {test.id(): test for test in list_tests(suite)}
    if names:
        unittest.TestSuite(tests[name] for name in names).run(Result())
    else:
        print(*tests, sep="\n", flush=True)
    os._exit(0)  # a failed test may have left a thread


if __name__ == "__main__":
    main(*sys.argv[1:])
