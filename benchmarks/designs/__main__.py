"""Entry point of `python -m benchmarks.designs`."""

from __future__ import annotations

import argparse
import json
import shlex
from collections.abc import Sequence
from pathlib import Path
from statistics import median
from typing import Final

from benchmarks.process import measure
from benchmarks.specifications.checkers import DSCHECK

_MODEL: Final = Path(__file__).with_name("checkout.py")
_SIZES: Final = (
    "--clients 1",
    "--clients 2",
    "--clients 1 --crashes 1",
    "--clients 1 --losses 1",
)
_HOLDS_OR_UNDECIDED: Final = (0, 3)


def _format_search(command: Sequence[str], runs: int) -> str:
    """Return the cells for the states and the CPU seconds."""
    results = [measure(command, _HOLDS_OR_UNDECIDED) for _ in range(runs)]
    result = json.loads(results[0][0])
    prefix = "" if result["verdict"] == "holds" else "over "
    seconds = median(cost.cpu for _, cost in results)
    return f"{prefix}{result['covered']['states']:,} | {prefix}{seconds:.1f}"


def main() -> None:
    parser = argparse.ArgumentParser(
        prog="python -m benchmarks.designs",
        description="Check a design at several sizes: median CPU seconds of whole commands, with one worker.",
    )
    parser.add_argument("--runs", type=int, default=3, metavar="N", help="runs of each command [default: 3]")
    parser.add_argument("--time", default="60", metavar="SECONDS", help="the limit of a run [default: 60]")
    parser.add_argument("--dscheck", type=shlex.split, default=DSCHECK, metavar="COMMAND")
    args = parser.parse_args()
    if args.runs < 1:
        parser.error("--runs must be positive")
    print("| size | states | CPU s | with `--merge-steps on` | CPU s |\n|---|--:|--:|--:|--:|")
    for size in _SIZES:
        command = [
            *args.dscheck,
            "explore",
            str(_MODEL),
            *size.split(),
            "--workers",
            "1",
            "--time",
            args.time,
        ]
        command += ["--no-progress", "--json", "-"]
        cells = (_format_search([*command, "--merge-steps", mode], args.runs) for mode in ("auto", "on"))
        print(f"| `{size}` | {' | '.join(cells)} |", flush=True)


if __name__ == "__main__":
    main()
