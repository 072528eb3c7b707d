"""Entry point of `python -m benchmarks.pluscal`."""

from __future__ import annotations

import argparse
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from benchmarks.explore.comparison import Checker, Comparison, run_comparison
from benchmarks.explore.peers import tlc
from benchmarks.pluscal.suite import CASES, Case
from benchmarks.process import BenchmarkError, log, measure
from benchmarks.specifications.checkers import DSCHECK, build_tlc_command, parse_dscheck, parse_tlc
from benchmarks.specifications.suite import Size

_LIVENESS_VIOLATED = 13
"""TLC's exit code."""


def _parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="python -m benchmarks.pluscal",
        description="Compare ports of PlusCal algorithms with TLC, and time processes against actions.",
    )
    add = parser.add_argument
    add("--tlc", type=Path, metavar="JAR", help="tla2tools.jar; without it, only the times are measured")
    add("--examples", type=Path, metavar="CHECKOUT", help="of github.com/tlaplus/Examples")
    add("--only", action="append", choices=[case.name for case in CASES], metavar="NAME", help="repeatable")
    add("--runs", type=int, default=3, metavar="N", help="runs of each dscheck command [default: 3]")
    add("--small", action="store_true", help="use small constants, to check the state counts quickly")
    args = parser.parse_args()
    if bool(args.tlc) != bool(args.examples):
        parser.error("give both --tlc and --examples, or neither")
    if args.runs < 1:
        parser.error("--runs must be positive")
    return args


def _build_dscheck(case: Case, size: Size, model: str, properties: tuple[str, ...]) -> list[str]:
    command = [*DSCHECK, "explore", f"{case.model}:{model}", "--workers", "1", "--symmetry", "off"]
    command.append("--no-deadlock")  # as for TLC: a process of the bakery is stuck at the highest number
    command += [word for name in properties for word in ("--property", name)]
    return command + [
        word for name, n in size.params.items() for word in (f"--{name.replace('_', '-')}", str(n))
    ]


def _run_tlc(case: Case, size: Size, checked: str, args: argparse.Namespace) -> tuple[str, float, int]:
    """Return its output, its CPU seconds and its exit code."""
    with tempfile.TemporaryDirectory() as name:
        module = case.write_module(args.examples, folder := Path(name))
        config = f"SPECIFICATION Fair CONSTANTS {case.format_constants(size)} {checked}"
        printed, cost = measure(
            build_tlc_command(args.tlc.resolve(), module, config, folder), (0, _LIVENESS_VIOLATED)
        )
    return printed, cost.cpu, cost.exit_code


def _compare_with_tlc(case: Case, size: Size, args: argparse.Namespace) -> Iterator[str]:
    """Yield the states at the small size with and without the view, and TLC's time. Raises BenchmarkError."""
    invariants = f"INVARIANTS {' '.join(case.invariants)}"
    printed, cpu, _ = _run_tlc(case, size, f"{invariants} VIEW Live", args)
    if (states := parse_tlc(printed).states) != size.states:
        raise BenchmarkError(f"{case.name}: TLC has {states:,} states, and not {size.states:,}")
    with_dead_locals = parse_tlc(_run_tlc(case, case.small, invariants, args)[0]).states
    for name, holds in case.liveness.items():
        measure(_build_dscheck(case, case.small, "WithProcesses", (name,)), (0 if holds else 1,))
        if (_run_tlc(case, case.small, f"PROPERTY {name}", args)[2] == 0) != holds:
            raise BenchmarkError(f"{case.name}: {tlc.NAME} has another verdict on {name}")
    yield from (f"{case.small.states:,} / {with_dead_locals:,}", f"{cpu:.1f}")


def main() -> None:
    args = _parse_arguments()
    print("| algorithm | states | small size: live / all locals | TLC | processes | actions | ratio |")
    print("|---|--:|--:|--:|--:|--:|--:|")
    for case in (case for case in CASES if case.name in (args.only or [case.name])):
        size = case.small if args.small else case.full
        checkers = [
            Checker(model, _build_dscheck(case, size, model, case.invariants), parse_dscheck)
            for model in ("WithProcesses", "WithActions")
        ]
        try:
            ours, theirs = run_comparison(
                Comparison(case.name, case.module, checkers, size.states), args.runs, log
            )
            of_tlc = list(_compare_with_tlc(case, size, args)) if args.tlc else ["", ""]
        except BenchmarkError as error:
            sys.exit(str(error))
        times = [f"{ours.cpu:.1f}", f"{theirs.cpu:.1f}", f"{ours.cpu / theirs.cpu:.2f}"]
        print(f"| {' | '.join([case.name, f'{size.states:,}', *of_tlc, *times])} |", flush=True)


if __name__ == "__main__":
    main()
