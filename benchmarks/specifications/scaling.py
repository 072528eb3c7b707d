"""How the time of a search grows with its states, and shrinks with a second core.

Run `python -m benchmarks.specifications.scaling` on an idle machine. Three things limit the gain of a
second core: tracked runs use one core, `multi_paxos` has short rounds, and after each fork both
processes copy the pages that they change.
"""

from __future__ import annotations

import argparse
from collections.abc import Sequence
from statistics import median
from typing import Final, NamedTuple

from benchmarks.process import measure
from benchmarks.specifications.checkers import DSCHECK, parse_dscheck
from benchmarks.specifications.suite import CASES

_MODELS: Final = {case.name: str(case.model) for case in CASES}
_UNDECIDED: Final = 3
"""The exit code of a search that reaches its limit."""


class _Timing(NamedTuple):
    states: int
    cpu: float
    wall: float


def _time(name: str, options: Sequence[str], runs: int) -> _Timing:
    command = [*DSCHECK, "explore", _MODELS[name], "--no-progress", *options]
    outputs, costs = zip(*(measure(command, (0, _UNDECIDED)) for _ in range(runs)), strict=True)
    cpu, wall = median(cost.cpu for cost in costs), median(cost.wall for cost in costs)
    return _Timing(parse_dscheck(outputs[0]).states, cpu, wall)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--runs", type=int, default=3)
    runs = parser.parse_args().runs
    print("| `lists_of_dicts` | states | CPU seconds |\n|---|--:|--:|")
    for version in "345":
        timing = _time("lists_of_dicts", ["--max-version", version, "--workers", "1"], runs)
        print(f"| {version} versions | {timing.states:,} | {timing.cpu:.1f} |", flush=True)
    print("\n| model | states | seconds on one core | on two | speed-up |\n|---|--:|--:|--:|--:|")
    for name, states in (("paxos_commit", "100000"), ("paxos_commit", "300000"), ("multi_paxos", "1000000")):
        one, two = (_time(name, ["--states", states, "--workers", cores], runs) for cores in "12")
        times = f"{one.wall:.1f} | {two.wall:.1f} | {one.wall / two.wall:.2f}"
        print(f"| `{name}` | {one.states:,} | {times} |", flush=True)


if __name__ == "__main__":
    main()
