"""Measures the whole command `dscheck verify` on a correct log of sends and polls, such as Kafka's.

python -m benchmarks.verify.partitioned_log [--operations 400000] [--runs 5] [--baseline PYTHON]
"""

from __future__ import annotations

import argparse
import json
import sys
import tempfile
from collections import Counter
from collections.abc import Iterable, Iterator
from pathlib import Path
from random import Random
from statistics import median
from typing import Any, Final

from benchmarks.process import BenchmarkError, Cost, measure

PARTITIONS: Final = 8
PRODUCERS: Final = 4
MAX_POLL_RECORDS: Final = 5


def generate(operations: int, groups: int) -> Iterator[dict[str, Any]]:
    """Yield equally likely sends and polls, and then the polls by which each group reaches the end.

    Each group has one consumer for each partition, so it receives every record once.
    """
    random = Random(1)
    logs: list[list[str]] = [[] for _ in range(PARTITIONS)]
    positions = {(group, partition): 0 for group in range(groups) for partition in range(PARTITIONS)}

    def poll(group: int, partition: int) -> dict[str, Any]:
        start = positions[group, partition]
        records = list(enumerate(logs[partition][start : start + MAX_POLL_RECORDS], start))
        positions[group, partition] += len(records)
        return {"process": f"c{group}-{partition}", "f": "poll", "key": f"t{partition}", "result": records}

    for number in range(operations):
        partition = random.randrange(PARTITIONS)
        if random.random() < 0.5:
            yield poll(random.randrange(groups), partition)
            continue
        process, value, offset = f"p{random.randrange(PRODUCERS)}", f"m{number}", len(logs[partition])
        logs[partition].append(value)
        yield {"process": process, "f": "send", "key": f"t{partition}", "argument": value, "result": offset}
    for group, partition in positions:
        while positions[group, partition] < len(logs[partition]):
            yield poll(group, partition)


def add_commits(operations: Iterable[dict[str, Any]]) -> Iterator[dict[str, Any]]:
    """Let each consumer commit the records of each poll, and subscribe before every hundredth."""
    polls = Counter[str]()
    for operation in operations:
        process = operation["process"]
        if operation["f"] == "poll":
            if polls[process] % 100 == 0:
                yield {"process": process, "f": "subscribe", "argument": {"group": process.split("-")[0]}}
            polls[process] += 1
        yield operation
        if operation["f"] == "poll" and operation["result"]:
            offset = operation["result"][-1][0] + 1
            yield {"process": process, "f": "commit", "key": operation["key"], "argument": offset}


def write(path: Path, operations: Iterable[dict[str, Any]]) -> None:
    with path.open("w", encoding="ascii") as file:
        for number, operation in enumerate(operations):
            print(json.dumps({**operation, "call": 10 * number, "return": 10 * number + 5}), file=file)


def compare(history: Path, pythons: dict[str, str], runs: int) -> None:
    """Run the installations in alternation, so that background load affects all alike."""
    costs: dict[str, list[Cost]] = {name: [] for name in pythons}
    for _ in range(runs):
        for name, python in pythons.items():
            # -E keeps PYTHONPATH from replacing the baseline's own dscheck.
            flags = ["-E"] if name == "baseline" else []
            costs[name].append(measure([python, *flags, "-m", "dscheck", "verify", str(history)])[1])
    for name, samples in costs.items():
        cpu, peak = median(cost.cpu for cost in samples), max(cost.peak for cost in samples) / 1e6
        print(f"{history.stem:10} {name:10} {cpu:6.2f} s CPU {peak:6.0f} MB", flush=True)


def main() -> None:
    """Measure a log whose records are each polled once, one with three groups, and one with commits."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.verify.partitioned_log")
    parser.add_argument("--operations", type=int, default=400_000, metavar="N", help="[default: 400000]")
    parser.add_argument("--runs", type=int, default=5, metavar="N", help="runs of each command [default: 5]")
    parser.add_argument("--baseline", metavar="PYTHON", help="an interpreter that has another dscheck")
    args = parser.parse_args()
    pythons = {"dscheck": sys.executable} | ({"baseline": args.baseline} if args.baseline else {})
    with tempfile.TemporaryDirectory() as folder:
        for name, operations in (
            ("groups-1", generate(args.operations, 1)),
            ("groups-3", generate(args.operations, 3)),
            ("commits", add_commits(generate(args.operations, 1))),
        ):
            history = Path(folder) / f"{name}.jsonl"
            write(history, operations)
            try:
                compare(history, pythons, args.runs)
            except BenchmarkError as error:
                sys.exit(str(error))


if __name__ == "__main__":
    main()
