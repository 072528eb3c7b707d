"""`record --simulate`: whether runs repeat, their speed, the known faults that it finds, and false alarms.

    repeat  runs each seed twice, with settings under which the system should be correct
    safe    runs those settings once for each seed, up to the first alarm
    bugs    searches for a known failure, shrinks it and replays it

The failures were known while the simulator was written, so they are no independent test. NATS gets only
`partition` and `pause`, since version 2.9 has no setting that is safe under `power`. It is checked only for
lost writes, because it is not linearizable under partitions. One alarm of PostgreSQL is true: after a crash
that leaves `postmaster.pid` empty, a real one refuses to start too. ZooKeeper 3.8.0 has true alarms
under `kill`; see `reported_bugs`.
"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Iterator, Mapping
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final

from benchmarks.process import log, read_cpu_seconds
from dscheck import DscheckError, Verdict, simulate_system
from dscheck.simulation.replay import replay_folder
from dscheck.simulation.search.series import GENERATION, SERIES

Options = Mapping[str, Any]


def build_case(system: str, nodes: int, faults: str, workload: str | None = None, **options: Any) -> Options:
    return {"system": system, "nodes": nodes, "faults": faults.split(), "workload": workload, **options}


_ALL_FAULTS: Final = "partition drop delay pause kill power"
SAFE: Final = {
    "redis": build_case("redis", 3, _ALL_FAULTS, server_settings={"appendfsync": "always"}),
    "etcd": build_case("etcd", 3, _ALL_FAULTS),
    "etcd-14370": build_case("etcd", 1, "kill power", "set"),
    "nats": build_case("nats", 3, "partition pause", "set", consistency="lossless"),
    "postgres": build_case("postgres", 1, "kill power", "set"),
    "postgres-replica": build_case("postgres-replica", 2, _ALL_FAULTS, "append", level="applied"),
    "zookeeper": build_case("zookeeper", 3, _ALL_FAULTS, "set", level="synced"),
}
"""Settings in which a system should show no anomaly."""
BUGS: Final = {
    "redis": build_case("redis", 3, "failover"),
    "nats": build_case("nats", 1, "power", "set"),
    "etcd-stale": build_case("etcd", 3, "partition", level="serializable", consistency="linearizable"),
    "postgres": {**SAFE["postgres"], "server_settings": {"synchronous_commit": "off"}},
    "etcd": build_case("etcd", 1, "power", "set", server_settings={"unsafe-no-fsync": "true"}),
    "etcd-14370": SAFE["etcd-14370"],
}
"""The last needs an affected release of etcd."""


def measure_repetition(name: str, options: Options, seeds: int) -> str:
    """Each seed is a simulation of its own, which runs its first seed twice."""
    start, identical, simulated, verdicts = read_cpu_seconds(), 0, 0.0, list[Verdict]()
    for index in range(seeds):
        seed = index // GENERATION * SERIES + index % GENERATION  # it depends on no earlier run
        result = simulate_system(**options, seed=seed, runs=1, shrink=0, workers=1, allow_vacuous=True)
        identical += bool(result.failure.repeats) if result.failure else not result.differing
        simulated += 2 * result.simulated_seconds
        verdicts.append(result.verdict)
        if result.verdict is not Verdict.HOLDS:
            log(f"{name}, seed {seed}: {result.sentence()}")
    cpu = read_cpu_seconds() - start
    counts = " | ".join(str(verdicts.count(verdict)) for verdict in (Verdict.VIOLATED, Verdict.UNDECIDED))
    return f"| {name} | {seeds} | {identical} | {counts} | {cpu / (2 * seeds):.1f} | {simulated / cpu:.1f} |"


def count_alarms(name: str, options: Options, runs: int) -> str:
    start = read_cpu_seconds()
    result = simulate_system(**options, runs=runs, shrink=0, workers=1)
    cpu = read_cpu_seconds() - start
    if result.verdict is not Verdict.HOLDS:
        log(f"{name}: {result.sentence()}")
    counts = f"{result.runs} | {len(result.undecided)} | {int(bool(result.failure))}"
    return f"| {name} | {counts} | {result.simulated_seconds / cpu:.1f} |"


def find_bug(name: str, options: Options, runs: int) -> str:
    start = read_cpu_seconds()
    with TemporaryDirectory() as folder:
        result = simulate_system(**options, runs=runs, workers=1, into=Path(folder, "run"))
        if (failure := result.failure) is None:
            return f"| {name} | not in {runs} runs | | | {read_cpu_seconds() - start:.0f} |"
        replay = replay_folder(Path(folder, "run"), lambda _: None, command=(), workload=None, into=None)
    log(f"{name}: {result.sentence()}")
    steps = f"{failure.original_steps} to {len(failure.plan.steps)}"
    is_exact = replay.sentence().endswith("it repeated exactly")
    cpu = read_cpu_seconds() - start
    return f"| {name} | {failure.seed} | {steps} | {'yes' if is_exact else 'no'} | {cpu:.0f} |"


_SECTIONS: Final = {
    "repeat": (
        measure_repetition,
        SAFE,
        20,
        "seeds|identical|alarms|undecided|CPU s per run|simulated s per CPU s",
    ),
    "safe": (count_alarms, SAFE, 200, "passed|undecided|alarms|simulated s per CPU s"),
    "bugs": (find_bug, BUGS, 50, "found in run|steps|replayed exactly|CPU s"),
}


def _measure(args: argparse.Namespace) -> Iterator[str]:
    measure, cases, runs, header = _SECTIONS[args.section]
    yield f"| case | {header.replace('|', ' | ')} |"
    yield "|---" + "|--:" * len(header.split("|")) + "|"
    for name in args.only or cases:
        if name not in cases:
            raise DscheckError(f"there is no case {name!r}; there are {', '.join(cases)}")
        options = cases[name]
        if (args.section, name) == ("bugs", "etcd-14370"):
            if not args.affected_etcd:
                log(f"{name} is left out: it needs --affected-etcd")
                continue
            options = {**options, "program": args.affected_etcd}
        yield measure(name, options, args.runs or runs)


def main() -> None:
    parser = argparse.ArgumentParser(
        prog="python -m benchmarks.servers",
        description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("section", choices=_SECTIONS)
    parser.add_argument("--only", action="append", metavar="CASE", help="only this case; repeatable")
    parser.add_argument("--runs", type=int, metavar="N", help="[default: 20, 200 and 50]")
    parser.add_argument("--affected-etcd", metavar="PATH", help="etcd 3.4.20 or earlier, or 3.5.0 to 3.5.4")
    try:
        for line in _measure(parser.parse_args()):
            print(line, flush=True)
    except DscheckError as error:
        sys.exit(str(error))


if __name__ == "__main__":
    main()
