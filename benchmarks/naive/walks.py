"""`python -m benchmarks.naive.walks`: walks that are bound by Python, against independent processes."""

from __future__ import annotations

import argparse
import json
import os
import sys
from concurrent.futures import ThreadPoolExecutor
from importlib import import_module
from typing import Final

from benchmarks.naive.suite import CASES
from benchmarks.process import BenchmarkError, measure

SIZES: Final = {
    "load_balancing": {"n": 12, "limit": 60},
    "semaphore": {"n": 12, "permits": 8},
    "gossip": {"n": 6, "limit": 6},
}
"""Sizes at which most steps of a walk reach a new state."""


def count_steps(name: str, seconds: float, workers: int, seed: int) -> int:
    """Walk in this process and its children."""
    from dscheck import explore

    model = getattr(import_module(f"benchmarks.naive.models.{name}"), CASES[name].model)(**SIZES[name])
    result = explore(model, walks=10**15, time=seconds, workers=workers, seed=seed)
    if result.stop != "time":
        sys.exit(f"unexpected result: {result.sentence()}")
    return result.transitions or 0


def _measure(name: str, seconds: float, workers: int, copies: int) -> tuple[float, float]:
    """Start searches with different seeds at once. Return their steps per second, and the cores they got."""
    jobs = [json.dumps([name, seconds, workers, seed]) for seed in range(copies)]
    commands = [[sys.executable, "-m", "benchmarks.naive.walks", "--child", job] for job in jobs]
    with ThreadPoolExecutor(copies) as threads:
        runs = list(threads.map(measure, commands))
    return sum(int(steps) / cost.wall for steps, cost in runs), sum(cost.cpu / cost.wall for _, cost in runs)


def main() -> None:
    parser = argparse.ArgumentParser(
        prog="python -m benchmarks.naive.walks",
        description="Compare the steps per second of one search on N cores with those of N on one core each.",
    )
    add = parser.add_argument
    add("--time", type=float, default=18.0, metavar="SECONDS", help="limit of one search [default: 18]")
    add("--cores", type=int, default=2, metavar="N", help="they must be idle [default: 2]")
    add("--only", action="append", choices=SIZES, metavar="NAME", help=", ".join(SIZES))
    add("--child", help=argparse.SUPPRESS)
    args = parser.parse_args()
    if args.child:
        print(count_steps(*json.loads(args.child)))
        return
    if args.cores < 1 or not args.time > 0:
        parser.error("--cores and --time must be positive")
    print(f"load average at the start: {os.getloadavg()[0]:.1f}\n")
    print("| model | independent processes | cores used | one search | cores used | share |")
    print("|---|--:|--:|--:|--:|--:|")
    try:
        for name in args.only or SIZES:
            apart, apart_cores = _measure(name, args.time, 1, args.cores)
            together, cores = _measure(name, args.time, args.cores, 1)
            figures = f"{apart:,.0f} | {apart_cores:.2f} | {together:,.0f} | {cores:.2f}"
            print(f"| {name} | {figures} | {100 * together / apart:.0f} % |", flush=True)
    except BenchmarkError as error:
        sys.exit(str(error))


if __name__ == "__main__":
    main()
