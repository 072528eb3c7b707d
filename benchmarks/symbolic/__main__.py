"""Entry point of `python -m benchmarks.symbolic`."""

from __future__ import annotations

import argparse
import json
import sys
from pathlib import Path

from benchmarks.process import BenchmarkError, describe_machine, log
from benchmarks.symbolic.jobs import keep_methods, run_comparison, suite
from benchmarks.symbolic.report import header, lines, to_json


def _parse_arguments() -> argparse.Namespace:
    description = "Measure the time and the diagram sizes of symbolic searches."
    parser = argparse.ArgumentParser(prog="python -m benchmarks.symbolic", description=description)
    parser.add_argument("--runs", type=int, default=3, metavar="N", help="runs of each job [default: 3]")
    parser.add_argument("--limit", type=int, default=120, metavar="S", help="seconds a job may take [120]")
    parser.add_argument("--only", action="append", default=[], metavar="NAME", help="raft, orders ...")
    parser.add_argument("--method", action="append", metavar="ROW", help="only this row of each table")
    parser.add_argument("--quick", action="store_true", help="smaller state spaces, each job once")
    parser.add_argument("--json", type=Path, metavar="FILE", help="write every figure of every run")
    args = parser.parse_args()
    args.runs = 1 if args.quick else args.runs
    if args.runs < 1 or args.limit < 1:
        parser.error("--runs and --limit must be at least 1")
    return args


def main() -> None:
    """Run and print the comparisons one by one. Differing state counts end the run."""
    args = _parse_arguments()
    environment = {**describe_machine(), "runs": args.runs, "limit": args.limit}
    tables = []
    try:
        comparisons = suite(args.quick, args.only)
        if args.method:
            comparisons = keep_methods(comparisons, args.method)
        print(*header(environment), sep="\n", flush=True)
        for comparison in comparisons:
            tables.append(run_comparison(comparison, args.runs, args.limit, log))
            print(*lines(tables[-1], args.limit), sep="\n", flush=True)
    except BenchmarkError as error:
        sys.exit(str(error))
    if args.json is not None:
        args.json.write_text(json.dumps(to_json(environment, tables), indent=1) + "\n")


if __name__ == "__main__":
    main()
