"""Compares models as people write them with the same states written for speed."""

from __future__ import annotations

import argparse
import json
import shlex
import sys
from collections.abc import Sequence
from statistics import median
from typing import Final

from benchmarks.process import measure
from benchmarks.specifications.checkers import DSCHECK

_MODELS: Final = "benchmarks/rewrites/models"
_PAIRS: Final = {
    "a list of dicts": (f"{_MODELS}/nested.py:Nested", f"{_MODELS}/nested.py:Flat --symmetry off"),
    "an invariant over all nodes": (
        f"{_MODELS}/type_ok.py --property all_in_range",
        f"{_MODELS}/type_ok.py --property each_in_range",
    ),
    "both, in acp_nb": (
        "benchmarks/specifications/models/acp_nb.py --n 3",
        f"{_MODELS}/acp_nb_split.py --n 3",
    ),
    "a store in an object": (f"{_MODELS}/store.py:InObject", f"{_MODELS}/store.py:InModel"),
    "a class with dicts": (f"{_MODELS}/real_cache.py", f"{_MODELS}/real_cache.py --audit none"),
}


def _time_search(dscheck: Sequence[str], arguments: str, runs: int) -> tuple[int, float]:
    command = [*dscheck, "explore", *arguments.split(), "--workers", "1", "--no-progress", "--json", "-"]
    results = [measure(command) for _ in range(runs)]
    return json.loads(results[0][0])["covered"]["states"], median(cost.cpu for _, cost in results)


def main() -> None:
    parser = argparse.ArgumentParser(
        prog="python -m benchmarks.rewrites.by_hand",
        description="Time models beside their faster rewrites: median CPU seconds of whole commands.",
    )
    parser.add_argument("--runs", type=int, default=3, metavar="N", help="runs of each command [default: 3]")
    parser.add_argument("--dscheck", type=shlex.split, default=DSCHECK, metavar="COMMAND")
    args = parser.parse_args()
    if args.runs < 1:
        parser.error("--runs must be positive")
    print("| model | states | as written | rewritten |\n|---|--:|--:|--:|")
    for name, pair in _PAIRS.items():
        (states, natural), (others, rewritten) = (_time_search(args.dscheck, one, args.runs) for one in pair)
        if states != others:
            sys.exit(f"{name}: {states:,} states as written, but {others:,} when rewritten")
        print(f"| {name} | {states:,} | {natural:.2f} | {rewritten:.2f} |", flush=True)


if __name__ == "__main__":
    main()
