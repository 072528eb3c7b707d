"""Runs each seed twice on large servers under `kill`, and prints where two runs first differ.

    python -m benchmarks.simulation.repetition --mongod PATH --hazelcast JAR

The exit code is 1 if a seed does not repeat.
"""

from __future__ import annotations

import argparse
import sys
from collections import Counter
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from benchmarks.process import log, read_cpu_seconds
from benchmarks.simulation.systems import Hazelcast, MongoDB
from dscheck import DscheckError, Verdict, simulate_system
from dscheck.simulation.search.series import GENERATION, SERIES


def list_cases(mongod: Path | None, hazelcast: Path | None) -> dict[str, Mapping[str, Any]]:
    """Return the arguments of `simulate_system` for each server."""
    cases: dict[str, Mapping[str, Any]] = {
        "nats": {"system": "nats", "workload": "set", "consistency": "lossless"},
        "zookeeper": {"system": "zookeeper", "workload": "set", "level": "synced"},
    }
    for system, path in ((MongoDB, mongod), (Hazelcast, hazelcast)):
        if path:
            cases[system.name] = {"system": system, "server_settings": {"path": str(path.absolute())}}
    return cases


def measure(name: str, options: Mapping[str, Any], seeds: list[int]) -> tuple[int, str]:
    """Return the number of seeds that repeated, and the further cells of the table's row."""
    start, identical, kills, verdicts = read_cpu_seconds(), 0, 0, Counter[Verdict]()
    for seed in seeds:
        # A simulation runs its first seed twice, and so does a failure.
        result = simulate_system(**options, faults=["kill"], seed=seed, runs=1, shrink=0, workers=1)
        identical += bool(
            result.failure.repeats if result.failure else result.repeated and not result.differing
        )
        kills += result.statistics.struck["kill"]
        verdicts[result.verdict] += 1
        log(f"{name}, seed {seed}: {result.sentence()}")
        for fact in result.difference.list_facts() if result.difference else ():
            log(f"  {fact.label}: {fact.text}")
    cpu = (read_cpu_seconds() - start) / (2 * len(seeds))
    return identical, f"{kills} | {verdicts[Verdict.VIOLATED]} | {verdicts[Verdict.UNDECIDED]} | {cpu:.1f}"


def _parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.simulation.repetition", description=__doc__)
    add = parser.add_argument
    add("--only", action="append", metavar="SERVER", help="nats, zookeeper, mongodb or hazelcast; repeatable")
    add("--mongod", type=Path, metavar="PATH", help="without it, MongoDB is left out")
    add("--hazelcast", type=Path, metavar="JAR", help="without it, Hazelcast is left out")
    add("--nodes", type=int, default=3, metavar="N", help="[default: 3]")
    add("--seconds", type=float, default=3, metavar="S", help="the simulated time of the calls [default: 3]")
    add("--seeds", type=int, default=20, metavar="N", help="[default: 20]")
    add("--skip", type=int, default=0, metavar="N", help="leave out so many seeds before those")
    args = parser.parse_args()
    if args.seeds < 1 or args.skip < 0:
        parser.error("--seeds must be at least 1, and --skip at least 0")
    if missing := set(args.only or ()) - list_cases(args.mongod, args.hazelcast).keys():
        parser.error(f"{min(missing)} is unknown, or its path is not given")
    return args


def main() -> None:
    args = _parse_arguments()
    cases, has_differed = list_cases(args.mongod, args.hazelcast), False
    # The first generation of each series depends on no earlier run.
    seeds = [
        index // GENERATION * SERIES + index % GENERATION
        for index in range(args.skip, args.skip + args.seeds)
    ]
    print("| server | nodes | seeds | identical | kills | violated | undecided | CPU s per run |")
    print("|---|--:|--:|--:|--:|--:|--:|--:|")
    for name in args.only or cases:
        try:
            identical, cells = measure(
                name, {**cases[name], "nodes": args.nodes, "seconds": args.seconds}, seeds
            )
        except DscheckError as error:
            sys.exit(f"{name}: {error}")
        print(f"| {name} | {args.nodes} | {len(seeds)} | {identical} | {cells} |", flush=True)
        has_differed |= identical < len(seeds)
    sys.exit(int(has_differed))


if __name__ == "__main__":
    main()
