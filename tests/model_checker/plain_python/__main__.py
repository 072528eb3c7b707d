"""Print where dscheck disagrees with Python on generated models, or print one of the models."""

from __future__ import annotations

import argparse
import sys
from collections import defaultdict
from collections.abc import Callable
from textwrap import shorten

from model_checker.plain_python.comparison import MODES, Comparison, Disagreement
from model_checker.plain_python.generator import Program, generate
from model_checker.plain_python.object_generator import generate_with_objects


def show(seed: int, generate: Callable[[int], Program]) -> None:
    program, expected = generate(seed), Comparison.of_seed(seed, generate).expected
    print(program.source)
    print(f"# features: {', '.join(sorted(program.features))}")
    print(f"# depends only on contents: {program.depends_only_on_contents}")
    print(f"# Python: {expected.verdict}" + ("" if expected.length is None else f", {expected.length} steps"))
    print(f"# {len(expected.states)} states, {expected.count_contents()} without order and sharing")


def compare(seeds: range, modes: list[str], generate: Callable[[int], Program]) -> bool:
    """Print the disagreements by kind, and return whether there are any."""
    by_kind: dict[str, dict[int, dict[str, str]]] = defaultdict(lambda: defaultdict(dict))
    for seed in seeds:
        comparison = Comparison.of_seed(seed, generate)
        for mode in modes:
            try:
                disagreements = comparison.compare(mode)
            except Exception as error:
                disagreements = [Disagreement("crash", repr(error))]
            for kind, detail in disagreements:
                by_kind[kind][seed][mode] = detail
    for kind, by_seed in sorted(by_kind.items()):
        print(f"{kind}: {len(by_seed)} of {len(seeds)} seeds")
        for seed, details in by_seed.items():
            print(f"  {seed} ({', '.join(details)}): {shorten(next(iter(details.values())), 200)}")
    return bool(by_kind)


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m model_checker.plain_python", description=__doc__)
    parser.add_argument("first_seed", type=int, nargs="?", default=0)
    parser.add_argument("count", type=int, nargs="?", default=100)
    parser.add_argument("modes", nargs="*", help=f"any of {', '.join(MODES)}; by default all")
    parser.add_argument("--show", type=int, metavar="SEED", help="print this model and its result in Python")
    parser.add_argument("--objects", action="store_true", help="use the models with objects and constants")
    arguments = parser.parse_args()
    family = generate_with_objects if arguments.objects else generate
    if unknown := [mode for mode in arguments.modes if mode not in MODES]:
        parser.error(f"{unknown[0]} is not a mode; use any of {', '.join(MODES)}")
    if arguments.show is not None:
        show(arguments.show, family)
        return 0
    seeds = range(arguments.first_seed, arguments.first_seed + arguments.count)
    return int(compare(seeds, arguments.modes or list(MODES), family))


if __name__ == "__main__":
    sys.exit(main())
