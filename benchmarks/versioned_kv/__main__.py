"""Times the whole command `dscheck verify` on simulated stores, and Porcupine on those without versions."""

from __future__ import annotations

import argparse
import json
import sys
import tempfile
from dataclasses import dataclass
from fnmatch import fnmatch
from math import inf
from pathlib import Path
from statistics import median
from typing import Final, NamedTuple

from benchmarks.process import ROOT, BenchmarkError, Cost, call, log, measure
from benchmarks.verify.peers import build


@dataclass(frozen=True)
class Job:
    name: str
    operations: int
    options: str
    """Those of `benchmarks.versioned_kv.generate`."""


class Run(NamedTuple):
    holds: bool | None
    cost: Cost


_REVISIONS: Final = "--versions consecutive --keys 1000"
_ALL_PARTS: Final = "--parts conditions previous metadata ranges past transactions watches"
_BY_KEY: Final = "--versions none --keys 10 --clients 20"
_RANGES: Final = "--versions none --keys 8 --parts conditions ranges"
_TIMEOUTS: Final = "--timeouts 0.01"
_BUG: Final = "--bug stale_read_of_busy_key"
JOBS: Final = [
    *(Job("revisions", size, _REVISIONS) for size in (250_000, 500_000, 1_000_000)),
    *(Job("revisions-timeouts", size, f"{_REVISIONS} {_TIMEOUTS}") for size in (250_000, 1_000_000)),
    Job("revisions-violated", 1_000_000, f"{_REVISIONS} {_BUG}"),
    Job("revisions-mixed", 250_000, f"{_REVISIONS} {_ALL_PARTS}"),
    Job("keys", 200_000, _BY_KEY),
    Job("keys-violated", 200_000, f"{_BY_KEY} {_BUG}"),
    *(Job("keys-timeouts", size, f"{_BY_KEY} {_TIMEOUTS}") for size in (20_000, 200_000)),
    Job("keys-timeouts-violated", 20_000, f"{_BY_KEY} {_TIMEOUTS} {_BUG}"),
    Job("ranges", 20_000, _RANGES),
    Job("ranges-violated", 20_000, f"{_RANGES} {_BUG}"),
    Job("ranges-timeouts", 20_000, f"{_RANGES} {_TIMEOUTS}"),
    Job("ranges-timeouts-violated", 2_000, f"{_RANGES} {_TIMEOUTS} {_BUG}"),
]


def _generate(job: Job, size: int, folder: Path) -> Path:
    path = folder / f"{job.name}-{size}.jsonl"
    if not path.exists():
        partial = path.with_suffix(".partial")
        command = [sys.executable, "-m", "benchmarks.versioned_kv.generate", str(partial)]
        call([*command, "--operations", str(size), *job.options.split()], ROOT)
        partial.rename(path)
    return path


def _run_dscheck(path: Path) -> Run:
    command = [sys.executable, "-m", "dscheck", "verify", str(path), "--time", "20s"]
    printed, cost = measure(command, exit_codes=(0, 1, 2, 3))
    if f"{path.name} is not linearizable" in printed:
        return Run(False, cost)
    return Run(True if f"{path.name} is linearizable" in printed else None, cost)


def _run_porcupine(program: Path, path: Path) -> Run:
    printed, cost = measure([str(program), "versioned", str(path)])
    return Run({"Ok": True, "Illegal": False}.get(json.loads(printed)["verdicts"][str(path)]), cost)


def _summarize(runs: list[Run]) -> str:
    if not runs:
        return ""
    if runs[-1].holds is None:
        return f"no verdict after {runs[-1].cost.cpu:.0f}"
    return f"{median(run.cost.cpu for run in runs):.2f} ({max(run.cost.peak for run in runs) / 1e6:.0f} MB)"


def _compare(job: Job, path: Path, porcupine: Path | None, rounds: int) -> list[str]:
    """Run the tools in alternation. One that reaches its time limit is not run again."""
    tools = {"dscheck": lambda: _run_dscheck(path)}
    if porcupine and "--versions none" in job.options:
        tools["Porcupine"] = lambda: _run_porcupine(porcupine, path)
    runs: dict[str, list[Run]] = {"dscheck": [], "Porcupine": []}
    for _ in range(rounds):
        for name in list(tools):
            run = tools[name]()
            runs[name].append(run)
            if run.holds is None:
                del tools[name]
            elif run.holds == (_BUG in job.options):
                raise BenchmarkError(f"{name} gives the wrong verdict on {path}")
    return [_summarize(samples) for samples in runs.values()]


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.versioned_kv", description=__doc__)
    parser.add_argument("--only", default="*", metavar="NAME", help="such as 'ranges*'")
    parser.add_argument(
        "--up-to", type=int, default=inf, metavar="N", help="only rows of at most N operations"
    )
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--scale", type=float, default=1, help="multiply the sizes by this")
    parser.add_argument("--keep", type=Path, metavar="DIR", help="keep the histories in DIR, and reuse them")
    args = parser.parse_args()
    jobs = [job for job in JOBS if fnmatch(job.name, args.only)]
    if not jobs:
        parser.error(f"--only: there are {', '.join(dict.fromkeys(job.name for job in JOBS))}")
    if args.up_to < (smallest := min(job.operations for job in jobs)):
        parser.error(f"--up-to: the smallest row has {smallest} operations")
    jobs = [job for job in jobs if job.operations <= args.up_to]
    with tempfile.TemporaryDirectory() as temporary:
        folder = (args.keep or Path(temporary)).resolve()
        folder.mkdir(parents=True, exist_ok=True)
        porcupine = None
        if any("--versions none" in job.options for job in jobs) and not (porcupine := build(folder)):
            log("Porcupine is left out: Go is missing, or the build failed")
        print("| history | operations | dscheck | Porcupine |\n|---|--:|--:|--:|")
        for job in jobs:
            size = round(job.operations * args.scale)
            try:
                cells = _compare(job, _generate(job, size, folder), porcupine, args.runs)
            except BenchmarkError as error:
                sys.exit(str(error))
            print(f"| `{job.name}` | {size:,} | {' | '.join(cells)} |", flush=True)


if __name__ == "__main__":
    main()
