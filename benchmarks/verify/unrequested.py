"""Compares the default `dscheck verify` with a request for one level, on histories with one stale read.

python -m benchmarks.verify.unrequested [--operations 2000000] [--transactions 50000] [--runs 3]
"""

from __future__ import annotations

import argparse
import json
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from random import Random
from statistics import median
from typing import Any, Final

from benchmarks.process import BenchmarkError, measure

KEYS: Final = 1000
CLIENTS: Final = 16


def generate_steps(count: int, *, is_mid_run: bool) -> Iterator[tuple[str, int, int | None]]:
    """Yield reads and writes as (kind, key, value). One read near the end returns an overwritten value."""
    random, is_due = Random(1), True
    values = [[-key - 1 if is_mid_run else None] for key in range(KEYS)]
    for number in range(count):
        versions = values[key := random.randrange(KEYS)]
        if random.random() < 0.5:
            versions[:] = versions[-1], number
            yield "w", key, number
        elif is_due and number > 0.9 * count and len(versions) > 1 and number - (versions[1] or 0) > 100:
            is_due = False
            yield "r", key, versions[0]
        else:
            yield "r", key, versions[-1]


def generate_calls(count: int, *, is_mid_run: bool) -> Iterator[dict[str, Any]]:
    for kind, key, value in generate_steps(count, is_mid_run=is_mid_run):
        yield {"key": key} | (
            {"f": "put", "argument": value} if kind == "w" else {"f": "get", "result": value}
        )


def generate_transactions(count: int) -> Iterator[dict[str, Any]]:
    steps = generate_steps(3 * count, is_mid_run=False)
    return ({"txn": three} for three in zip(steps, steps, steps, strict=True))


def compare(path: Path, calls: Iterator[dict[str, Any]], level: str, options: list[str], runs: int) -> None:
    """Run the two commands in alternation, so that background load affects both alike."""
    with path.open("w", encoding="ascii") as file:
        for number, call in enumerate(calls):
            times = {"process": number % CLIENTS, "call": 10 * number, "return": 10 * number + 35}
            print(json.dumps(call | times), file=file)
    command = [sys.executable, "-m", "dscheck", "verify", str(path), *options]
    pairs = [
        [measure([*command, *request], [1])[1].cpu for request in (["--consistency", level], [])]
        for _ in range(runs)
    ]
    requested, default = map(median, zip(*pairs, strict=True))
    print(f"{path.stem:16} requested {requested:5.2f} s, default {default:5.2f} s CPU", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.verify.unrequested")
    parser.add_argument("--operations", type=int, default=2_000_000, metavar="N", help="[default: 2000000]")
    parser.add_argument("--transactions", type=int, default=50_000, metavar="N", help="[default: 50000]")
    parser.add_argument("--runs", type=int, default=3, metavar="N", help="runs of each command [default: 3]")
    args = parser.parse_args()
    jobs = {
        "store": (generate_calls(args.operations, is_mid_run=False), "linearizable", []),
        "store-mid-run": (
            generate_calls(args.operations, is_mid_run=True),
            "linearizable",
            ["--initial", "unknown"],
        ),
        "transactions": (generate_transactions(args.transactions), "strict-serializable", []),
    }
    with tempfile.TemporaryDirectory() as folder:
        try:
            for name, job in jobs.items():
                compare(Path(folder) / f"{name}.jsonl", *job, args.runs)
        except BenchmarkError as error:
            sys.exit(str(error))


if __name__ == "__main__":
    main()
