"""Entry point of `python -m benchmarks.explore`."""

from __future__ import annotations

import argparse
import json
import sys
import tempfile
from pathlib import Path

from benchmarks.explore import report
from benchmarks.explore.comparison import run_comparison
from benchmarks.explore.peers.peer import Peer
from benchmarks.explore.peers.spin import Spin
from benchmarks.explore.peers.stateright import Stateright
from benchmarks.explore.peers.tlc import Tlc
from benchmarks.explore.suite import keep_one_thread, suite
from benchmarks.process import BenchmarkError, log


def _parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.explore", description="Time the searches.")
    parser.add_argument("--runs", type=int, metavar="N", help="runs of each search [default: 3; --quick: 1]")
    parser.add_argument(
        "--only", action="append", default=[], metavar="NAME", help="raft, two_phase_commit-9 ..."
    )
    parser.add_argument("--quick", action="store_true", help="smaller searches")
    parser.add_argument("--one-thread", action="store_true", help="leave out the searches on two cores")
    parser.add_argument("--tlc", type=Path, metavar="JAR", help="tla2tools.jar, to include TLC (slow)")
    parser.add_argument("--json", type=Path, metavar="FILE", help="write every figure of every run")
    args = parser.parse_args()
    if args.runs is None:
        args.runs = 1 if args.quick else 3
    if args.runs < 1:
        parser.error("--runs must be at least 1")
    if args.json is not None and not args.json.absolute().parent.is_dir():
        parser.error(f"--json: there is no folder {args.json.parent}")
    if args.tlc is not None and not args.tlc.is_file():
        parser.error(f"--tlc: there is no file {args.tlc}")
    return args


def main() -> None:
    """Run all benchmarks before printing, so that no figure is shown if the checkers disagree."""
    args = _parse_arguments()
    try:
        with tempfile.TemporaryDirectory() as name:
            folder = Path(name)
            peers: list[Peer] = [Spin(folder), Stateright(), Tlc(folder, args.tlc and args.tlc.absolute())]
            log("looking for the other checkers; the first time, Cargo takes minutes to build Stateright")
            environment = report.describe_environment(peers)
            comparisons = suite(args.quick, args.only, peers)
            if args.one_thread:
                comparisons = map(keep_one_thread, comparisons)
            outcomes = [
                report.Outcome(comparison, run_comparison(comparison, args.runs, log))
                for comparison in comparisons
            ]
    except BenchmarkError as error:
        sys.exit(str(error))
    if args.json is not None:
        args.json.write_text(json.dumps(report.to_json(environment, args.runs, outcomes), indent=1) + "\n")
    print(*report.format_report(environment, args.runs, outcomes), sep="\n")


if __name__ == "__main__":
    main()
