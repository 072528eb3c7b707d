"""Entry point of `python -m benchmarks.rewrites`. It fails if a rewrite changes the states or the verdict."""

from __future__ import annotations

import argparse
import re
import sys
from dataclasses import asdict
from statistics import median

from benchmarks.rewrites.catalogue import REWRITES
from benchmarks.rewrites.matrix import MAX_RATIO, MODELS, Comparison, compare, rewrite_model
from benchmarks.rewrites.work import WEIGHTS


def _describe(comparison: Comparison) -> str:
    """Name the counts that explain a difference."""
    before, after = asdict(comparison.written.work), asdict(comparison.rewritten.work)
    threshold = comparison.written.work.cost / 10
    changed = [
        name for name, weight in WEIGHTS.items() if weight * abs(after[name] - before[name]) > threshold
    ]
    parts = [f"{name} {before[name]:,} to {after[name]:,}" for name in changed]
    parts += [f"assumes {text}" for text in sorted(comparison.new_assumptions)]
    return "; ".join(parts)


def main() -> None:
    parser = argparse.ArgumentParser(
        prog="python -m benchmarks.rewrites",
        description="Rewrite models in harmless ways, and list the cliffs.",
    )
    parser.add_argument("--only", default="", metavar="REGEX", help="select pairs by `model/rewrite`")
    parser.add_argument("--all", action="store_true", help="list every pair, and not only the cliffs")
    args = parser.parse_args()
    pairs = [
        (model, name) for name in REWRITES for model in MODELS if re.search(args.only, f"{model}/{name}")
    ]
    pairs = [pair for pair in pairs if rewrite_model(*pair) is not None]
    if not pairs:
        parser.error("--only selects no pair")
    print("| model | rewrite | work | CPU time | difference |\n|---|---|--:|--:|---|")
    comparisons = []
    for model, name in pairs:
        comparisons.append(one := compare(model, name))
        if args.all or one.is_cliff or not one.is_equivalent:
            difference = _describe(one) if one.is_equivalent else "ANOTHER RESULT"
            time = one.rewritten.seconds / one.written.seconds
            print(f"| {model} | {name} | {one.ratio:.2f} | {time:.2f} | {difference} |", flush=True)
    ratios = [one.ratio for one in comparisons]
    print(
        f"\n{len(pairs)} pairs of {len({name for _, name in pairs})} rewrites: "
        f"{sum(ratio > MAX_RATIO for ratio in ratios)} cost over {MAX_RATIO} times, and "
        f"{sum(bool(one.new_assumptions) for one in comparisons)} add an assumption. "
        f"The median is {median(ratios):.2f}, and the maximum {max(ratios):.1f}."
    )
    if not all(one.is_equivalent for one in comparisons):
        sys.exit("a rewrite has changed the states or the verdict")


if __name__ == "__main__":
    main()
