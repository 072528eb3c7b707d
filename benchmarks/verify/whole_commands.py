"""Compares the whole command `dscheck verify` with a Porcupine program: start-up, reading and the check.

python -m benchmarks.verify.whole_commands [--runs 5]
"""

from __future__ import annotations

import argparse
import sys
import tempfile
from pathlib import Path
from statistics import median
from typing import Final

from benchmarks.process import BenchmarkError, measure
from benchmarks.verify import peers

JOBS: Final = {"kv": (0, '"Ok"'), "kv-stale": (1, '"Illegal"')}
"""For each job: the exit code of dscheck, and the verdict that Porcupine prints."""


def compare(job: str, porcupine: Path, folder: Path, runs: int) -> None:
    """Run the tools in alternation, so that background load affects both alike."""
    exit_code, verdict = JOBS[job]
    history, rows = folder / f"{job}.jsonl", folder / f"{job}.rows"
    peers.export(job, history)
    peers.export(job, rows)
    own, peer = [], []
    for _ in range(runs):
        _, cost = measure([sys.executable, "-m", "dscheck", "verify", str(history)], [exit_code])
        own.append(cost.cpu)
        printed, cost = measure([str(porcupine), "rows", str(rows)])
        if verdict not in printed:
            raise BenchmarkError(f"{job}: Porcupine printed {printed[:200]!r}, without {verdict}")
        peer.append(cost.cpu)
    print(f"{job:10} CPU seconds, medians of {runs}: dscheck {median(own):.2f}, Porcupine {median(peer):.2f}")


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.verify.whole_commands")
    parser.add_argument("--runs", type=int, default=5, metavar="N", help="runs of each command [default: 5]")
    runs = parser.parse_args().runs
    with tempfile.TemporaryDirectory() as folder:
        if (porcupine := peers.build(Path(folder))) is None:
            sys.exit("Porcupine cannot be built: install Go")
        try:
            for job in JOBS:
                compare(job, porcupine, Path(folder), runs)
        except BenchmarkError as error:
            sys.exit(str(error))


if __name__ == "__main__":
    main()
