"""Prints how many of the tests that pass on Linux also pass under the supervisor, and names the others.

The exit status is 1 if one of those has no stored reason.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import sys
import tempfile
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Final, NamedTuple

from benchmarks.simulation.linux.machines import run_on_linux, run_supervised
from benchmarks.simulation.linux.reasons import find_reason
from benchmarks.simulation.linux.suites import SUITES, Suite, find_suite
from dscheck.simulation.machines.program import Program

_EVENT: Final = re.compile(r"^(?:=== (RUN|CONT)|--- (PASS|FAIL|SKIP):) +([\w.]+)(?: \(.*)?$", re.MULTILINE)
_CONFINE: Final = 'mount --bind /dev/null /etc/resolv.conf; exec "$@" --confined'
"""Without name servers, a resolver uses only loopback."""


class Outcome(NamedTuple):
    status: str
    """PASS, FAIL, SKIP, or STOP if the program ended or hung in this test."""
    output: str


def run_tests(suite: Suite, tests: Sequence[str], run: Callable[[Program], str]) -> dict[str, Outcome]:
    """Run the tests. If the program stops in one, start it again for the rest."""
    outcomes: dict[str, Outcome] = {}
    while remaining := [test for test in tests if test not in outcomes]:
        output, starts = run(suite.select(remaining)), {}
        current = None
        for event in _EVENT.finditer(output):
            if event[1]:
                current, starts[event[3]] = event[3], event.end()
            elif event[3] in starts:
                outcomes[event[3]] = Outcome(event[2], output[starts[event[3]] : event.start()])
        if current and current not in outcomes:
            outcomes[current] = Outcome("STOP", output[starts[current] :])
        elif not current:  # their class or module was skipped, or the program cannot start
            outcomes |= dict.fromkeys(remaining, Outcome("SKIP", output))
    return {test: outcomes[test] for test in tests}


def list_passing(name: str, suite: Suite, folder: Path, pattern: str) -> list[str]:
    """Return the matching tests that pass on Linux. The outcomes are kept in `folder`."""
    path = folder / f"{name.replace('/', '-')}-{suite.version}.json"
    statuses = json.loads(path.read_text()) if path.exists() else dict.fromkeys(suite.list_tests())
    wanted = [test for test in statuses if re.search(pattern, test)]
    outcomes = run_tests(suite, [test for test in wanted if not statuses[test]], run_on_linux)
    statuses |= {test: outcome.status for test, outcome in outcomes.items()}
    path.write_text(json.dumps(statuses, indent=0))
    return [test for test in wanted if statuses[test] == "PASS"]


def compare(options: argparse.Namespace, folder: Path) -> bool:
    """Print the table, and return whether each difference has a reason."""
    total, differing = 0, []
    for name in options.suites:
        suite = find_suite(name, folder)
        tests = list_passing(name, suite, folder, options.tests)
        outcomes = run_tests(suite, tests, run_supervised)
        others = {test: outcome for test, outcome in outcomes.items() if outcome.status != "PASS"}
        print(f"{name}: {len(tests) - len(others)} of {len(tests)}", flush=True)
        for test, outcome in others.items():
            print(f"  {outcome.status} {test}: {find_reason(test) or 'no known reason'}", flush=True)
            if options.verbose:
                print(outcome.output.strip()[:3000], flush=True)
        total += len(tests)
        differing += others
    passed = total - len(differing)
    print(f"in all: {passed} of {total} ({passed / max(total, 1):.1%})")
    return total > 0 and all(map(find_reason, differing))


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.simulation.linux", description=__doc__)
    parser.add_argument("suites", nargs="*", default=SUITES, help="such as test_os or go/net")
    parser.add_argument("--tests", default="", metavar="REGEX", help="run only the tests that match")
    parser.add_argument("--cache", type=Path, metavar="FOLDER", help="keep the outcomes on Linux here")
    parser.add_argument("--verbose", action="store_true", help="print the output of the tests that differ")
    parser.add_argument("--confined", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if not options.confined:  # some tests would use the privileges of root
        namespaces = ["--map-root-user", "--net", "--uts", "--mount"]
        command = [sys.executable, *sys.orig_argv[1:]]
        os.execvp("unshare", ["unshare", *namespaces, "sh", "-c", _CONFINE, "sh", *command])
    with tempfile.TemporaryDirectory() as temporary:
        folder = (options.cache or Path(temporary)).resolve()
        folder.mkdir(exist_ok=True)
        sys.exit(0 if compare(options, folder) else 1)


if __name__ == "__main__":
    main()
