"""What the size of its folder adds to a crash test: `python -m benchmarks.crash_folders [--runs N]`.

The same command replaces one small file in each folder, and all faults are tried with one worker. The
CPU time is that of the whole `dscheck crash`, with its start and its scans. The folders take turns, and the
table has the medians. The column "scans" is the time for listing the folder before and after the test.
"""

from __future__ import annotations

import argparse
import json
import os
import sys
from collections.abc import Callable, Mapping
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from time import process_time
from typing import Final, NamedTuple

from benchmarks.process import measure
from dscheck.simulation.crash.folders import Folder

_COMMAND: Final = ("sh", "-ec", "echo new > b; sync b; mv b a; sync .")
_CHECK: Final = "grep -qx -e old -e new a"


class Sample(NamedTuple):
    seconds: float
    scan_seconds: float
    points: int


def add_large_files(folder: Path) -> None:
    block = os.urandom(10_000_000)
    for number in range(100):
        (folder / f"{number}.bin").write_bytes(block)


def add_many_files(folder: Path) -> None:
    for group in range(500):
        (folder / str(group)).mkdir()
        for number in range(100):
            (folder / f"{group}/{number}.txt").write_text(f"{number}\n")


_FOLDERS: Final[Mapping[str, Callable[[Path], None]]] = {
    "one file": lambda folder: None,
    "1 GB": add_large_files,
    "50,000 files": add_many_files,
}


def take_sample(folder: Path) -> Sample:
    report = folder.with_suffix(".json")
    options = ("--folder", str(folder), "--check", _CHECK, "--workers", "1", "--json", str(report))
    command = [sys.executable, "-m", "dscheck", "crash", *options, "--", *_COMMAND]
    _, cost = measure(command, capture_errors=True)
    points = sum(fault["tried"] for fault in json.loads(report.read_bytes())["faults"])
    start = process_time()
    Folder.read(folder).find_change()
    return Sample(cost.cpu, process_time() - start, points)


def main() -> None:
    parser = argparse.ArgumentParser(description="Time one crash test in folders of three sizes.")
    parser.add_argument("--runs", type=int, default=5, metavar="N", help="report the medians of N runs")
    runs = parser.parse_args().runs
    with TemporaryDirectory(prefix="dscheck-") as parent:
        folders = {name: Path(parent, str(number)) for number, name in enumerate(_FOLDERS)}
        for name, folder in folders.items():
            folder.mkdir()
            (folder / "a").write_text("old\n")
            _FOLDERS[name](folder)
        rounds = [{name: take_sample(folder) for name, folder in folders.items()} for _ in range(runs)]
    print("| folder | points | CPU s | scans | ratio |\n|---|--:|--:|--:|--:|")
    seconds = {name: median(samples[name].seconds for samples in rounds) for name in folders}
    for name in folders:
        scans, ratio = median(one[name].scan_seconds for one in rounds), seconds[name] / seconds["one file"]
        print(f"| {name} | {rounds[0][name].points} | {seconds[name]:.2f} | {scans:.2f} | {ratio:.1f} |")


if __name__ == "__main__":
    main()
