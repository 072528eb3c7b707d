"""How often `durable` is right on runs of a simulated store: `python -m benchmarks.detection.durability`.

The store and the brute-force check are those of the tests. The exit code is 1 after a wrong verdict.
"""

from __future__ import annotations

import argparse
import sys
from collections import Counter
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from dscheck import Verdict

sys.path.append(str(Path(__file__).parents[2] / "tests"))

from history_checker.consistency.simulated_store import DATA_TYPES, Comparison, compare

_COLUMNS: Final = (
    "runs",
    "decidable",
    "violating",
    "wrong",
    "undecided",
    "lossy",
    "lossy, holds",
    "not lossy, violated",
)


def _count(comparison: Comparison) -> Counter[str]:
    run, expected, verdict = comparison
    marks = (
        True,
        expected is not None,
        expected is False,
        comparison.is_wrong,
        comparison.is_needlessly_undecided,
        run.has_lost,
        run.has_lost and verdict is Verdict.HOLDS,
        not run.has_lost and verdict is Verdict.VIOLATED,
    )
    return Counter(column for column, mark in zip(_COLUMNS, marks, strict=True) if mark)


def _print_row(name: str, counts: Counter[str]) -> None:
    print(f"{name:22}", *(f"{counts[column]:{len(column) + 2},}" for column in _COLUMNS), flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=0, help="the first seed")
    parser.add_argument("--runs", type=int, default=500, help="the number of runs of each workload")
    parser.add_argument("--only", action="append", choices=DATA_TYPES, help="only this workload; repeatable")
    args = parser.parse_args()
    print(f"{'workload':22}", *(f"  {column}" for column in _COLUMNS))
    total, wrong = Counter[str](), []
    with TemporaryDirectory() as folder:
        for workload in args.only or DATA_TYPES:
            counts = Counter[str]()
            for seed in range(args.seed, args.seed + args.runs):
                comparison = compare(workload, seed, Path(folder, "run.jsonl"))
                counts += _count(comparison)
                if comparison.is_wrong:
                    wrong.append(f"{workload} {seed}")
            _print_row(workload, counts)
            total += counts
    _print_row("all", total)
    if wrong:
        sys.exit(f"the first wrong verdicts: {', '.join(wrong[:20])}")


if __name__ == "__main__":
    main()
