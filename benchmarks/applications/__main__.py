"""`record --simulate` on eight documented failures of application libraries, or on their safe variants.

A language model chose the failures, and wrote the applications in cases/. Their timers are the libraries'
defaults, except that Asynq retries every 10 s, and the lock has the expiry of its README. A search has the
default options, one worker and no shrinking. Its CPU time includes the repetition of the failure.

With `--points`, it measures the cost of a pass instead: the points that the first runs of each safe variant
cover, and their CPU time. That includes the run without faults, and the second execution of run 0.

It needs Go, Node.js, Redis and etcd, and installs the libraries into the given folder.
"""

from __future__ import annotations

import argparse
import shutil
import sys
from contextlib import chdir
from pathlib import Path
from typing import Final, NamedTuple

from benchmarks.process import call, log, read_cpu_seconds
from dscheck import Verdict, simulate_system


class Case(NamedTuple):
    fault: str
    message: str
    """That of the assertion which the failure violates."""
    source: str


CASES: Final = {
    "rsmq_pop": Case("kill:worker", "never handled", "RSMQ's README, popMessage"),
    "bee_twice": Case("kill:worker", "charged twice", "Bee-Queue's README, Stalling Jobs"),
    "lock_stuck": Case("kill:worker", "never exported", "python-redis-lock's README, Troubleshooting"),
    "aps_misfire": Case("pause:scheduler", "never sent", "github.com/agronholm/apscheduler/issues/292"),
    "etcd_mutex": Case("pause:worker", "issued twice", "github.com/etcd-io/etcd/issues/11457"),
    "asynq_lease": Case("partition:worker", "never done", "github.com/hibiken/asynq/issues/612"),
    "goredis_retry": Case("partition:api", "charged twice", "github.com/redis/go-redis/issues/2339"),
    "huey_power": Case("power:api", "no longer queued", "Huey's API reference, SqliteHuey"),
}

_RUNS_OF_PASS: Final = 3
"""These runs are all aimed, and for most cases they reach the end of the survey's points."""


def install(folder: Path) -> None:
    shutil.copytree(Path(__file__).with_name("cases"), folder, dirs_exist_ok=True)
    call([sys.executable, "-m", "pip", "install", "--target", "site", "-r", "requirements.txt"], folder)
    call(["npm", "install", "--ignore-scripts"], folder)
    programs = [f"./{path.parent.name}" for path in folder.glob("*/main.go")]
    call(["env", "CGO_ENABLED=0", "go", "build", "-o", "bin/", *programs], folder)


def search(name: str, *, is_safe: bool) -> bool:
    """Print the row of the case in the current folder, and return whether its verdict is right."""
    case, start = CASES[name], read_cpu_seconds()
    target = f"./test.py:{'Safe' if is_safe else 'Faulty'}"
    result = simulate_system(target, faults=[case.fault], shrink=0, workers=1)
    is_found = result.verdict is Verdict.VIOLATED and case.message in str(result)
    if not (is_right := bool(result) if is_safe else is_found):
        log(f"{name} ({case.source}): {result}")
    print(f"| {name} | {result.sentence()} | {read_cpu_seconds() - start:.0f} |", flush=True)
    return is_right


def measure_points(name: str) -> bool:
    """Print the row of the case in the current folder, and return whether its safe variant has passed."""
    start, faults = read_cpu_seconds(), [CASES[name].fault]
    result = simulate_system("./test.py:Safe", faults=faults, runs=_RUNS_OF_PASS, shrink=0, workers=1)
    seconds, points = read_cpu_seconds() - start, result.to_json()["points"]
    if not result:
        log(f"{name}: {result}")
    tried = sum(point["tried"] for point in points)
    print(f"| {name} | {tried} of {len(points)} | {seconds:.1f} | {tried / seconds:.1f} |", flush=True)
    return bool(result)


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.applications", description=__doc__)
    parser.add_argument(
        "--into", type=Path, required=True, metavar="DIR", help="the folder for the libraries"
    )
    parser.add_argument("--only", action="append", choices=CASES, help="only this case; repeatable")
    modes = parser.add_mutually_exclusive_group()
    modes.add_argument("--safe", action="store_true", help="run the safe variants instead")
    modes.add_argument("--points", action="store_true", help="measure the points per CPU second instead")
    args = parser.parse_args()
    install(args.into)
    if args.points:
        print("| case | points | CPU s | points per CPU s |\n|---|--:|--:|--:|")
    else:
        print("| case | result | CPU s |\n|---|---|--:|")
    are_right = []
    for name in args.only or CASES:
        with chdir(args.into / name):
            are_right.append(measure_points(name) if args.points else search(name, is_safe=args.safe))
    sys.exit(0 if all(are_right) else 1)


if __name__ == "__main__":
    main()
