"""Measure `dscheck verify` on one history as services log it, against the same history in dscheck's format.

The logs have two irrelevant columns, of which one is unique in each row.

python -m benchmarks.histories.logs [--rows 1_000_000] [--runs 3] [--folder DIR] [--case NAME]
"""

from __future__ import annotations

import argparse
import csv
import json
import os
import random
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from datetime import datetime, timedelta
from pathlib import Path
from statistics import median_low
from typing import IO, Any

MAPPING = """
from dscheck import Op, mapping


@mapping(ignore=["level", "trace_id"])
def log(record):
    is_write = record["op"] == "put"
    return Op(
        record["op"],
        argument=record["value"] if is_write else None,
        result=None if is_write else record["value"],
        process=record["client"],
        key=record["key"],
        outcome=record["status"],
        invoked=record["start"],
        returned=record["end"],
    )
"""
EPOCH = datetime(1970, 1, 1)
START_US = 1_767_225_600 * 10**6


def generate(count: int) -> Iterator[dict[str, Any]]:
    """Yield a linearizable run of 8 clients on 1,000 keys, in which each call overlaps two on each side."""
    chance = random.Random(0)
    stored: dict[str, int] = {}
    for number in range(count):
        key, function = f"key-{chance.randrange(1000)}", chance.choice(["put", "get"])
        if function == "put":
            stored[key] = number
        start = START_US + 100 * number + chance.randrange(20)
        yield {
            "level": "info",
            "client": f"client-{number % 8}",
            "op": function,
            "key": key,
            "value": stored.get(key),
            "status": "ok",
            "start": start,
            "end": start + chance.randrange(230, 270),
            "trace_id": f"{chance.getrandbits(128):032x}",
        }


def with_dates(count: int) -> Iterator[dict[str, Any]]:
    for row in generate(count):
        for name in ("start", "end"):
            row[name] = (EPOCH + timedelta(microseconds=row[name])).isoformat(timespec="microseconds") + "Z"
        yield row


def as_native(count: int) -> Iterator[dict[str, Any]]:
    for row in generate(count):
        yield {
            "process": row["client"],
            "function": row["op"],
            "key": row["key"],
            "argument" if row["op"] == "put" else "result": row["value"],
            "call": 1000 * row["start"],
            "return": 1000 * row["end"],
        }


def write_json(rows: Iterator[dict[str, Any]], file: IO[str]) -> None:
    file.writelines(json.dumps(row) + "\n" for row in rows)


def write_csv(rows: Iterator[dict[str, Any]], file: IO[str]) -> None:
    first = next(rows)
    writer = csv.writer(file, lineterminator="\n")
    writer.writerows([first, first.values()])
    writer.writerows(row.values() for row in rows)


CASES: dict[str, tuple[Callable[..., Any], Callable[..., None]]] = {
    "native": (as_native, write_json),
    "csv": (generate, write_csv),
    "csv-dates": (with_dates, write_csv),
    "json": (with_dates, write_json),
    "json-mapping": (with_dates, write_json),
}


def measure(*arguments: str | Path) -> tuple[float, int]:
    """Return the CPU seconds and the peak bytes of `dscheck verify`, which must find the run linearizable."""
    command = [sys.executable, "-m", "dscheck", "verify", "--consistency", "linearizable", *arguments]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as child:
        assert child.stdout is not None
        output = child.stdout.read()
        _, status, usage = os.wait4(child.pid, 0)
    if status:
        sys.exit(output)
    return usage.ru_utime + usage.ru_stime, usage.ru_maxrss * 1024


def main() -> None:
    """Run the cases and print a row for each."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, default=1_000_000)
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--folder", type=Path)
    parser.add_argument("--case", action="append", choices=CASES)
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory(dir=arguments.folder) as folder:
        path, mapping = Path(folder) / "log", Path(folder) / "log_mapping.py"
        mapping.write_text(MAPPING)
        baseline = 0.0
        for case in dict.fromkeys(["native", *(arguments.case or CASES)]):
            make_rows, write = CASES[case]
            with path.open("w", encoding="utf-8", buffering=1 << 20) as file:
                write(make_rows(arguments.rows), file)
            options = ["--mapping", str(mapping)] if case == "json-mapping" else []
            seconds, peak = median_low(measure(path, *options) for _ in range(arguments.runs))
            baseline = baseline or seconds
            print(
                f"{case:12} {path.stat().st_size / 1e6:6,.0f} MB file {seconds:7.2f} s CPU "
                f"{seconds / baseline:5.1f} times native {arguments.rows / seconds:10,.0f} rows/s "
                f"{peak / 1e6:6,.0f} MB resident",
                flush=True,
            )


if __name__ == "__main__":
    main()
