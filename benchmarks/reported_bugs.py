"""`record --simulate` on six publicly reported bugs of released servers.

    python -m benchmarks.reported_bugs etcd-13766 --program ./etcd-3.5.2 --into runs

A search has only the faults that the report names, and ends at the first failure with the report's symptom,
or after five CPU minutes of all its processes. After any other failure, it goes on with the next series of
seeds. Each failure is saved, since only its logs and files can show that the cause is the reported one too.

etcd and NATS are the Go modules `go.etcd.io/etcd/server/v3` and `github.com/nats-io/nats-server/v2`.
Redis and ZooKeeper are the packages of Debian 12.
"""

from __future__ import annotations

import argparse
import os
import re
from collections import defaultdict
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

from benchmarks.process import log
from benchmarks.servers import Options, build_case
from dscheck import simulate_system
from dscheck.simulation.search.series import SERIES


class Bug(NamedTuple):
    release: str
    report: str
    options: Options
    symptom: str
    """A pattern for dscheck's report of the failure, which quotes the log of a node that has exited."""


_LOSS: Final = r"is not (linearizable|lossless|durable)"
BUGS: Final = {
    "etcd-13766": Bug(
        "etcd 3.5.2",
        "https://github.com/etcd-io/etcd/issues/13766",
        build_case("etcd", 3, "kill", "set"),
        _LOSS,
    ),
    "etcd-20418": Bug(
        "etcd 3.5.2",
        "https://github.com/etcd-io/etcd/issues/20418",
        build_case("etcd", 3, "pause"),
        "is not linearizable",
    ),
    "nats-6888": Bug(
        "NATS 2.10.20",
        "https://github.com/nats-io/nats-server/issues/6888",
        build_case("nats", 3, "kill", "queue", consistency="at-least-once"),
        r"the (stream|consumer) \w+ is gone",
    ),
    "redis-5177": Bug(
        "Redis 7.0.15",
        "https://github.com/redis/redis/issues/5177",
        build_case("redis", 1, "power", "set", server_settings={"appendfsync": "always"}),
        "Bad file format reading the append only file",
    ),
    "zookeeper-2354": Bug(
        "ZooKeeper 3.8.0",
        "https://github.com/apache/zookeeper/pull/1109",
        build_case("zookeeper", 3, "kill", level="synced"),
        "is older than the last zxid",
    ),
    "zookeeper-4785": Bug(
        "ZooKeeper 3.8.0",
        "https://github.com/apache/zookeeper/pull/2111",
        build_case("zookeeper", 3, "kill", "set", level="synced"),
        _LOSS,
    ),
}


def _read_tree_cpu_seconds() -> float:
    """Return the CPU time of this process and all its descendants, including those that still run."""
    ticks, children = dict[str, int](), defaultdict[str, list[str]](list)
    for process in filter(str.isdigit, os.listdir("/proc")):
        with suppress(OSError):  # it has just ended
            fields = Path("/proc", process, "stat").read_bytes().rpartition(b")")[2].split()
            ticks[process] = sum(map(int, fields[11:15]))  # utime, stime, cutime, cstime
            children[fields[1].decode()].append(process)

    def add_up(process: str) -> int:
        return ticks[process] + sum(map(add_up, children[process]))

    return add_up(str(os.getpid())) / os.sysconf("SC_CLK_TCK")


def search(name: str, program: str | None, into: Path, limit: float, seed: int) -> str:
    """Search from this seed on, and return a row of the table. The run that passes the limit is the last."""

    def stop_at_limit(_: object) -> None:
        if _read_tree_cpu_seconds() > limit:
            raise KeyboardInterrupt

    bug, outcome = BUGS[name], "no"
    runs = others = 0
    while _read_tree_cpu_seconds() < limit:
        result = simulate_system(
            **bug.options,
            program=program,
            seed=seed,
            runs=10**9,
            shrink=0,
            workers=1,
            into=into / f"{name}-from-{seed}",
            progress=stop_at_limit,
        )
        log(str(result))
        runs += result.runs + len(result.undecided) + bool(result.failure)
        others += len(result.undecided)
        if result.failure is None:
            break
        if re.search(bug.symptom, str(result)):
            outcome = f"in run {result.failure.seed}"
            break
        others += 1
        seed = (result.failure.seed // SERIES + 1) * SERIES
    return f"| {name} | {outcome} | {runs} | {others} | {_read_tree_cpu_seconds():.0f} |"


def main() -> None:
    parser = argparse.ArgumentParser(
        prog="python -m benchmarks.reported_bugs",
        description=__doc__,
        epilog="\n".join(f"{name:16}{bug.release:17}{bug.report}" for name, bug in BUGS.items()),
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("bug", choices=BUGS)
    parser.add_argument("--into", type=Path, required=True, metavar="FOLDER", help="for the saved runs")
    parser.add_argument("--program", metavar="PATH", help="the affected release, or a fixed one as a control")
    parser.add_argument("--cpu", type=float, default=300, metavar="SECONDS", help="[default: 300]")
    parser.add_argument("--seed", type=int, default=0, help="the first seed [default: 0]")
    args = parser.parse_args()
    args.into.mkdir(parents=True, exist_ok=True)
    row = search(args.bug, args.program, args.into, args.cpu, args.seed)
    print("| bug | symptom found | runs | other failed or undecided runs | CPU s |")
    print(f"|---|---|--:|--:|--:|\n{row}")


if __name__ == "__main__":
    main()
