"""What further cores gain: `python -m benchmarks.cores [NAME ...]`, on an idle machine.

"Two runs" is the gain from running two searches with one worker at once: the most that this machine gives.
The serial share is that of `--profile` with two workers. The last column is a projection from it by Amdahl's
law, which leaves out the cost of waking threads, and the limits of the memory.
"""

from __future__ import annotations

import argparse
import json
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from statistics import mean, median
from typing import Final, NamedTuple

from benchmarks.process import measure
from benchmarks.specifications.checkers import DSCHECK
from benchmarks.specifications.suite import CASES

_STORE: Final = next(str(case.model) for case in CASES if case.name == "key_value_store")
SEARCHES: Final = {
    "raft-20": ["raft", "--depth", "20"],
    "two_phase_commit-10": ["two_phase_commit", "--nodes", "10", "--symmetry", "off"],
    "key_value_store": [_STORE, "--key-count", "2", "--value-count", "6", "--transaction-count", "2"],
    "walks-40000": ["raft", "--terms", "5", "--requests", "3", "--walks", "40000"],
    "walks-250000": ["raft", "--terms", "5", "--requests", "3", "--walks", "250000"],
}
_UNDECIDED: Final = 3
"""The exit code of walks that find nothing."""
_PROJECTED_CORES: Final = 8


class _Run(NamedTuple):
    seconds: float
    serial_share: float


def _run(name: str, workers: int) -> _Run:
    with tempfile.TemporaryDirectory() as folder:
        result = Path(folder) / "result.json"
        options = ["--workers", str(workers), "--no-progress", "--profile", "--json", str(result)]
        _, cost = measure([*DSCHECK, "explore", *SEARCHES[name], *options], (0, _UNDECIDED))
        phases = json.loads(result.read_text())["cost"]["phases"]
    serial, total = (sum(phase[key] for phase in phases) for key in ("serial_seconds", "cpu_seconds"))
    return _Run(cost.wall, serial / total)


def _time_two_runs(name: str) -> float:
    with ThreadPoolExecutor(2) as pool:
        return mean(run.seconds for run in pool.map(_run, [name, name], [1, 1]))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help=", ".join(SEARCHES))
    parser.add_argument("--runs", type=int, default=3)
    arguments = parser.parse_args()
    if unknown := set(arguments.names) - set(SEARCHES):
        parser.error(f"there is no search {min(unknown)}")
    projection = f"projected factor on {_PROJECTED_CORES} cores"
    print(f"| search | one worker | two | factor | two runs | serial | {projection} |\n|---|{'--:|' * 6}")
    for name in arguments.names or SEARCHES:
        rounds = [(_run(name, 1), _run(name, 2), _time_two_runs(name)) for _ in range(arguments.runs)]
        alone, with_two, side_by_side = zip(*rounds, strict=True)
        one, two = (median(run.seconds for run in runs) for runs in (alone, with_two))
        serial = median(run.serial_share for run in with_two)
        projected = 1 / (serial + (1 - serial) / _PROJECTED_CORES)
        cells = f"{one:.1f} | {two:.1f} | {one / two:.2f} | {2 * one / median(side_by_side):.2f}"
        print(f"| `{name}` | {cells} | {serial:.1%} | {projected:.1f} |", flush=True)


if __name__ == "__main__":
    main()
