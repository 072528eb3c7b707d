"""Shrinks the first failure of several servers, and prints how far that gets with each number of runs.

python -m benchmarks.simulation.shrinking --shrink 10 --shrink 200
"""

from __future__ import annotations

import argparse
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

from dscheck import simulate_system
from dscheck.recording import JsonLinesSystem


class NodeRegisters(JsonLinesSystem):
    name = "node-registers"
    default_workload = "read-your-writes"

    def command(self, node: int) -> list[object]:
        return ["node", Path(__file__).with_name("nodes") / "registers.js", self.clients[node]]


CASES: Final[Mapping[str, Mapping[str, Any]]] = {
    "node-kill": {"system": NodeRegisters, "faults": ["kill"]},
    "node-three": {"system": NodeRegisters, "nodes": 3, "faults": ["power", "pause"], "seed": 1},
    "redis-failover": {"system": "redis", "nodes": 2, "faults": ["failover"]},
    "redis-set": {"system": "redis", "nodes": 2, "workload": "set", "faults": ["failover", "pause"]},
    "redis-counter": {"system": "redis", "nodes": 2, "workload": "counter", "faults": ["failover"]},
    "redis-queue": {
        "system": "redis",
        "workload": "queue",
        "faults": ["kill", "pause"],
        "server_settings": {"appendonly": "no"},
    },
    "memcached-kill": {"system": "memcached", "faults": ["kill", "pause"]},
    "etcd-stale": {
        "system": "etcd",
        "nodes": 3,
        "level": "serializable",
        "consistency": "linearizable",
        "faults": ["partition"],
    },
}
"""The arguments of `simulate_system` for each failure."""


def measure(options: Mapping[str, Any], shrink: int) -> str:
    """Return the cells of a row: the steps before and after, the runs made, and whether shrinking ended."""
    reports: list[Mapping[str, float]] = []
    failure = simulate_system(**options, shrink=shrink, workers=1, progress=reports.append).failure
    if failure is None:
        return "no failure | | |"
    runs = sum("steps" in counters for counters in reports)
    steps = f"{failure.original_steps} | {len(failure.plan.steps)}"
    return f"{steps} | {runs} | {'yes' if failure.is_shrunk else 'no'}"


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.simulation.shrinking")
    parser.add_argument("--only", action="append", choices=CASES, help="only this failure; repeatable")
    parser.add_argument("--shrink", action="append", type=int, metavar="N", help="[default: 10 and 200]")
    args = parser.parse_args()
    print("| failure | `--shrink` | steps | shrunk to | runs | ended |\n|---|--:|--:|--:|--:|---|")
    for name in args.only or CASES:
        for shrink in args.shrink or (10, 200):
            print(f"| {name} | {shrink} | {measure(CASES[name], shrink)} |", flush=True)


if __name__ == "__main__":
    main()
