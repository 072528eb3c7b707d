"""Counts the wrong and the undecided verdicts of `verify` on runs of a simulated broker like Kafka.

python -m benchmarks.verify.log_verdicts [--seed 0] [--runs 2000] [--only LEVEL]

Small runs are compared with a brute-force check, and a fifth as many large ones with their planted faults.
The exit code is 1 if a verdict is wrong.
"""

from __future__ import annotations

import argparse
import sys
from pathlib import Path

sys.path.append(str(Path(__file__).parents[2] / "tests"))

from history_checker.deliveries.log_comparison import LEVELS, compare


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.verify.log_verdicts")
    parser.add_argument("--seed", type=int, default=0, metavar="N", help="the first seed [default: 0]")
    parser.add_argument("--runs", type=int, default=2000, metavar="N", help="small runs [default: 2000]")
    parser.add_argument("--only", action="append", choices=LEVELS, help="only this level; repeatable")
    args = parser.parse_args()
    seeds, has_failed = range(args.seed, args.seed + args.runs), False
    print(f"{'level':14} {'decidable':>9} {'violations':>10} {'undecided':>9} {'wrong':>5}  wrong seeds")
    for level in args.only or LEVELS:
        small = [compare(seed, level, is_small=True) for seed in seeds]
        large = [compare(seed, level, is_small=False) for seed in seeds[: args.runs // 5]]
        decidable = [result for result in small if result.is_decidable]
        violations = sum(result.expected == "violated" for result in decidable)
        undecided = sum(result.verdict in ("undecided", "untested") for result in decidable)
        wrong = [
            f"{result.seed}" if result.expected else f"{result.seed} (large)"
            for result in (*small, *large)
            if result.is_wrong
        ]
        counts = f"{len(decidable):9} {violations:10} {undecided:9} {len(wrong):5}"
        print(f"{level:14} {counts}  {', '.join(wrong[:10])}", flush=True)
        has_failed |= bool(wrong)
    sys.exit(int(has_failed))


if __name__ == "__main__":
    main()
