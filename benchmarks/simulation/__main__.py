"""Entry point of `python -m benchmarks.simulation`."""

from __future__ import annotations

import argparse
import sys
import tempfile
from pathlib import Path

from benchmarks.process import BenchmarkError, log
from benchmarks.simulation.languages import TOOLS, build_node, run_twice
from dscheck.simulation.machines.supervised import UnsupportedError
from dscheck.simulation.settings import DISK_ERROR, FAULT_KINDS, Settings


def _parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="python -m benchmarks.simulation",
        description="Run each seed twice on a correct broadcast node in each language, under faults. "
        "The exit code is 1 if a seed does not repeat or does not pass.",
    )
    add = parser.add_argument
    add("--only", action="append", choices=TOOLS, help="only this language; repeatable")
    add("--seeds", type=int, default=100, metavar="N", help="[default: 100]")
    add("--no-faults", action="store_true", help="use no faults, so that each node starts only once")
    args = parser.parse_args()
    if args.seeds < 1:
        parser.error("--seeds must be at least 1")
    return args


def main() -> None:
    args = _parse_arguments()
    faults = tuple(kind for kind in FAULT_KINDS if kind != DISK_ERROR)  # the nodes do not handle such errors
    settings, is_wrong = Settings(faults=() if args.no_faults else faults), False
    print("| language | seeds | identical | passed | CPU s per run | simulated s per CPU s |")
    print("|---|--:|--:|--:|--:|--:|")
    for language in args.only or TOOLS:
        try:
            with tempfile.TemporaryDirectory() as folder:
                result = run_twice(build_node(language, Path(folder)), range(args.seeds), settings)
        except (BenchmarkError, UnsupportedError) as error:
            sys.exit(str(error))
        identical, passed = args.seeds - len(result.differing), args.seeds - len(result.not_passed)
        speed = f"{result.cpu / (2 * args.seeds):.2f} | {result.simulated_seconds / result.cpu:.0f}"
        print(f"| {language} | {args.seeds} | {identical} | {passed} | {speed} |", flush=True)
        if result.differing or result.not_passed:
            log(f"seeds that differ: {result.differing}; that do not pass: {result.not_passed}")
            is_wrong = True
    sys.exit(1 if is_wrong else 0)


if __name__ == "__main__":
    main()
