"""Print where compiled runs differ from CPython on generated models, or print one of the models."""

from __future__ import annotations

import argparse
import sys

from model_checker.compiler.comparison import MODES, Comparison, compare
from model_checker.compiler.generator import generate


def compare_seeds(seeds: range, modes: tuple[str, ...]) -> bool:
    """Print the differences and the fallbacks, and return whether there are differences."""
    total = Comparison()
    for seed in seeds:
        try:
            comparison = compare(generate(seed), modes)
        except Exception as error:
            comparison = Comparison([f"crash: {error!r}"])
        if comparison.differences:
            print(f"seed {seed}, {comparison.differences[0]}", flush=True)
        total.add(comparison)
    print(f"{total.compiled_runs.total():,} runs were compiled, which is {total.compiled_share:.0%}")
    for reason, runs in total.fallbacks.most_common(20):
        print(f"{runs:>9,}  {reason}")
    return bool(total.differences)


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m model_checker.compiler", description=__doc__)
    parser.add_argument("first_seed", type=int, nargs="?", default=0)
    parser.add_argument("count", type=int, nargs="?", default=100)
    parser.add_argument("modes", nargs="*", help=f"any of {', '.join(MODES)}; by default all")
    parser.add_argument("--show", type=int, metavar="SEED", help="print this model")
    arguments = parser.parse_args()
    if unknown := [mode for mode in arguments.modes if mode not in MODES]:
        parser.error(f"{unknown[0]} is not a mode; use any of {', '.join(MODES)}")
    if arguments.show is not None:
        print(generate(arguments.show).source)
        return 0
    seeds = range(arguments.first_seed, arguments.first_seed + arguments.count)
    return int(compare_seeds(seeds, tuple(arguments.modes or MODES)))


if __name__ == "__main__":
    sys.exit(main())
