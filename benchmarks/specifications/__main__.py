"""Entry point of `python -m benchmarks.specifications`."""

from __future__ import annotations

import argparse
import shlex
import shutil
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path
from statistics import median

from benchmarks.explore.comparison import CheckerResult, Comparison, run_comparison
from benchmarks.explore.peers.tlc import JAVA
from benchmarks.process import BenchmarkError, log
from benchmarks.specifications.checkers import DSCHECK, WITHOUT_NETWORK, build_dscheck, build_tlc
from benchmarks.specifications.suite import CASES, Case, Checkouts


def _parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="python -m benchmarks.specifications",
        description="Time ports of TLA+ specifications against TLC: median CPU seconds of whole commands.",
    )
    names = [case.name for case in CASES]
    add = parser.add_argument
    add("--tlc", type=Path, required=True, metavar="JAR", help="tla2tools.jar")
    add("--examples", type=Path, required=True, metavar="CHECKOUT", help="of github.com/tlaplus/Examples")
    add("--industry", type=Path, metavar="DIR", help="has checkouts of the repositories that the ports name")
    add("--only", action="append", choices=names, metavar="NAME", help=", ".join(names))
    add("--runs", type=int, default=3, metavar="N", help="runs of each command [default: 3]")
    add("--dscheck", type=shlex.split, metavar="COMMAND", help="[default: the dscheck of this Python]")
    add("--small", action="store_true", help="use small constants, to check the state counts quickly")
    args = parser.parse_args()
    args.dscheck = args.dscheck or DSCHECK
    if args.runs < 1:
        parser.error("--runs must be positive")
    if not args.tlc.is_file():
        parser.error(f"--tlc: there is no file {args.tlc}")
    args.cases = []
    for case in (case for case in CASES if case.name in (args.only or names)):
        module = case.locate_module(Checkouts(args.examples, args.industry))
        if module is None and args.only:
            parser.error(f"{case.name} needs --industry, a folder with {case.module}")
        if module is None:
            log(f"{case.name} is left out: it needs --industry")
        elif module.is_file():
            args.cases.append((case, module.resolve()))
        else:
            parser.error(f"--{case.origin}: there is no file {module}")
    for program in (JAVA[0], WITHOUT_NETWORK[0], args.dscheck[0]):
        if shutil.which(program) is None:
            parser.error(f"there is no program {program}")
    return args


def _measure(case: Case, module: Path, args: argparse.Namespace) -> Sequence[CheckerResult]:
    """Return the results of dscheck and TLC. Raise BenchmarkError if one has an unexpected state count."""
    size = case.small if args.small else case.full
    with tempfile.TemporaryDirectory() as folder:
        checkers = [
            build_dscheck(case, size, args.dscheck),
            build_tlc(case, size, args.tlc.resolve(), module, Path(folder)),
        ]
        return run_comparison(Comparison(case.name, case.module, checkers, size.states), args.runs, log)


def _format_row(name: str, ours: CheckerResult, theirs: CheckerResult) -> str:
    symmetry = "no" if ours.facts.visited is None else f"visited {ours.facts.visited:,}"
    times = f"{ours.cpu:.2f} | {theirs.cpu:.2f} | {ours.cpu / theirs.cpu:.2f}"
    return f"| {name} | {ours.facts.states:,} | {symmetry} | {times} |"


def main() -> None:
    args = _parse_arguments()
    print("| model | states | symmetry in dscheck | dscheck | TLC | ratio |\n|---|--:|---|--:|--:|--:|")
    ratios = []
    for case, module in args.cases:
        try:
            ours, theirs = _measure(case, module, args)
        except BenchmarkError as error:
            sys.exit(str(error))
        ratios.append(ours.cpu / theirs.cpu)
        print(_format_row(case.name, ours, theirs), flush=True)
    print(f"| median | | | | | {median(ratios):.2f} |")


if __name__ == "__main__":
    main()
