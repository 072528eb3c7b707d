"""The smallest run of dscheck against Python's own start: `python -m benchmarks.startup [--runs N]`."""

from __future__ import annotations

import argparse
import os
import sys
from collections.abc import Iterator
from statistics import median
from typing import Final

from benchmarks.process import measure

_BASELINE: Final = "python -c pass"
_SCRIPT: Final = "from dscheck.cli import main; main()"
"""What the installed `dscheck` script runs."""
_ARGUMENTS: Final = {
    _BASELINE: ["pass"],
    "python -c 'import click'": ["import click"],
    "dscheck --help": [_SCRIPT, "--help"],
    "dscheck explore two_phase_commit": [_SCRIPT, "explore", "two_phase_commit"],
}
"""The arguments of `python -c` for each row."""


def measure_round() -> dict[str, float]:
    """Run each command once, and return its CPU seconds."""
    seconds = {}
    for name, arguments in _ARGUMENTS.items():
        _, cost = measure([sys.executable, "-c", *arguments])
        seconds[name] = cost.cpu
    return seconds


def format_table(rounds: list[dict[str, float]]) -> Iterator[str]:
    medians = {name: median(seconds[name] for seconds in rounds) for name in _ARGUMENTS}
    yield "| command | CPU ms | ratio |"
    yield "|---|--:|--:|"
    for name, seconds in medians.items():
        yield f"| `{name}` | {1000 * seconds:.0f} | {seconds / medians[_BASELINE]:.1f} |"


def main() -> None:
    parser = argparse.ArgumentParser(description="Time the smallest run of dscheck, with cached bytecode.")
    parser.add_argument("--runs", type=int, default=21, metavar="N", help="report the medians of N runs")
    runs = parser.parse_args().runs
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
    measure_round()  # writes the bytecode, as an installation does
    print(*format_table([measure_round() for _ in range(runs)]), sep="\n")


if __name__ == "__main__":
    main()
