"""`python -m benchmarks.faults [NAME...] [--through TIER]`, on Linux, where `pytest --ci` passes.

Only tests count: neither ruff, mypy and clippy, nor the test that compares the package with the checkout.
"""

from __future__ import annotations

import argparse
import os
import re
import subprocess
import sys
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final, NamedTuple

from benchmarks.faults.faults import Fault, read_faults
from benchmarks.faults.sources import Sources
from benchmarks.process import ROOT, BenchmarkError

_TIERS: Final = {"pytest": [], ".ci/run": ["--ci"], ".ci/full": ["--thorough"]}
"""The options of pytest for each tier."""
_PYTEST: Final = [
    *(sys.executable, "-m", "pytest", "--exitfirst", "-rfE", "--tb=no", "-p", "no:cacheprovider"),
    "--numprocesses=1",  # in a worker, so that a crash or a hang is reported with its test
    "--max-worker-restart=0",
    "--override-ini=faulthandler_timeout=90",
    "--deselect=tests/product/test_package.py::test_all_source_files_are_installed",
]
_FAILURE: Final = re.compile(r"^(?:FAILED|ERROR) (tests/[^\s\[]+)", re.MULTILINE)
"""Captures the test's function, without its parameters."""


class Detection(NamedTuple):
    tier: str = "none"
    test: str = ""


def find_failure(package: Path, arguments: list[str]) -> str | None:
    """Run pytest on the package in this folder, and return the first test that fails."""
    environment = os.environ | {"PYTHONPATH": str(package), "PYTHONDONTWRITEBYTECODE": ""}
    command = [*_PYTEST, *arguments]
    done = subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, text=True, check=False)
    if failure := _FAILURE.search(done.stdout):
        return failure[1]
    if done.returncode:
        raise BenchmarkError(f"{' '.join(command)}:\n{done.stdout[-2000:]}{done.stderr[-2000:]}")
    return None


def detect(sources: Sources, tiers: list[str], fault: Fault) -> Detection:
    """Return the first tier that catches a fault. To end early, each tier begins with the fault's areas."""
    other_areas = ["tests", *(f"--ignore={area}" for area in fault.areas)]
    with sources.with_fault(fault) as package:
        for tier in tiers:
            if tier == ".ci/run" and not sources.passes_engine_tests(fault):
                return Detection(tier, "cargo test")
            for selection in (fault.areas, other_areas):
                if test := find_failure(package, [*_TIERS[tier], *selection]):
                    file, *_, function = test.split("::")
                    if find_failure(sources.correct, [*_TIERS[tier], file, "-k", function]):
                        raise BenchmarkError(f"{test} fails without a fault too")
                    return Detection(tier, test)
    return Detection()


def main() -> None:
    faults = {fault.name: fault for fault in read_faults()}
    parser = argparse.ArgumentParser(description="Report the first tier of tests that catches each fault.")
    parser.add_argument("names", nargs="*", metavar="NAME", help="the faults to try (default: all)")
    parser.add_argument("--through", choices=_TIERS, default=".ci/run", help="the last tier to try")
    options = parser.parse_args()
    if unknown := set(options.names) - faults.keys():
        parser.error(f"there is no fault {min(unknown)}; the faults are {', '.join(faults)}")
    chosen = [faults[name] for name in options.names or faults]
    tiers = list(_TIERS)[: list(_TIERS).index(options.through) + 1]
    for fault in chosen:
        fault.build_files(ROOT)  # reports an outdated fault before the long run

    counts: Counter[str] = Counter()
    print("| fault | first caught by | test |", "|---|---|---|", sep="\n")
    with TemporaryDirectory() as folder, ThreadPoolExecutor(os.cpu_count()) as pool:
        detections = pool.map(partial(detect, Sources(Path(folder)), tiers), chosen)
        for fault, detection in zip(chosen, detections, strict=True):
            counts[detection.tier] += 1
            print(f"| {fault.name} | {detection.tier} | {detection.test} |", flush=True)
    print()
    caught = 0
    for tier in tiers:
        caught += counts[tier]
        print(f"{tier} catches {caught} of {len(chosen)}")


if __name__ == "__main__":
    try:
        main()
    except BenchmarkError as error:
        sys.exit(str(error))
