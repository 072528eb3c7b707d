"""Print where member choices change the result of a generated model, or print one of the models."""

from __future__ import annotations

import argparse
import sys
import traceback

import pytest

from model_checker.members.comparison import MODES, Comparison
from model_checker.members.generator import generate


def compare(seeds: range, modes: list[str]) -> bool:
    """Print the disagreements, and return whether there are any."""
    failures = with_members = 0
    for seed in seeds:
        comparison = Comparison(seed)
        for mode in modes:
            try:
                comparison.check(mode)
            except (Exception, pytest.fail.Exception) as error:
                failures += 1
                place = traceback.extract_tb(error.__traceback__)[-1]
                print(f"seed {seed}, {mode}: {error!r}\n    {place.name}: {place.line}", flush=True)
        with_members += bool(comparison.member_methods)
    print(f"{failures} disagreements; {with_members} of {len(seeds)} models have member choices")
    return failures > 0


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m model_checker.members", description=__doc__)
    parser.add_argument("first_seed", type=int, nargs="?", default=0)
    parser.add_argument("count", type=int, nargs="?", default=100)
    parser.add_argument("modes", nargs="*", help=f"any of {', '.join(MODES)}; by default all")
    parser.add_argument("--show", type=int, metavar="SEED", help="print this model")
    arguments = parser.parse_args()
    if unknown := [mode for mode in arguments.modes if mode not in MODES]:
        parser.error(f"{unknown[0]} is not a mode; use any of {', '.join(MODES)}")
    if arguments.show is not None:
        print(generate(arguments.show).live_source)
        return 0
    seeds = range(arguments.first_seed, arguments.first_seed + arguments.count)
    return int(compare(seeds, arguments.modes or list(MODES)))


if __name__ == "__main__":
    sys.exit(main())
