"""Judges the simulated disk by real storage engines: `python -m benchmarks.simulation.storage`.

Each engine runs behind a small server of registers (`stores/`), with a safe and an unsafe setting. Under
`power`, the safe one must pass, and the unsafe one must fail. The builds need Go, a C compiler, and Debian's
libsqlite3-dev, liblmdb-dev, libleveldb-dev and librocksdb-dev.

A run has one node, and 60 steps in 2 simulated seconds.
"""

from __future__ import annotations

import argparse
import sys
import tempfile
from pathlib import Path
from typing import Final, NamedTuple

from benchmarks.process import BenchmarkError, call, log, read_cpu_seconds
from dscheck import DscheckError, Simulation, Verdict, simulate_system
from dscheck.recording import JsonLinesSystem

_SOURCES: Final = Path(__file__).resolve().with_name("stores")
_UNSAFE_RUNS: Final = 20


class Engine(NamedTuple):
    compiler_arguments: tuple[str, ...]
    """Empty for the server in Go."""
    safe: str
    unsafe: str


ENGINES: Final = {
    "sqlite-journal": Engine(("sqlite.c", "-lsqlite3"), "DELETE/EXTRA", "DELETE/FULL"),
    "sqlite-wal": Engine(("sqlite.c", "-lsqlite3"), "WAL/FULL", "WAL/NORMAL"),
    "lmdb": Engine(("lmdb.c", "-llmdb"), "default", "NOSYNC"),
    "lmdb-writemap": Engine(("lmdb.c", "-llmdb"), "WRITEMAP", "WRITEMAP/MAPASYNC"),
    "bbolt": Engine((), "sync", "nosync"),
    "leveldb": Engine(("leveldb.c", "-lleveldb"), "sync", "nosync"),
    "rocksdb": Engine(("-DROCKSDB", "leveldb.c", "-lrocksdb"), "sync", "nosync"),
}


class Store(JsonLinesSystem):
    name = "store"
    sizes = range(1, 2)

    def command(self, node: int) -> list[object]:
        settings = self.server_settings
        return [settings["server"], self.clients[node], self.folder, settings["sync"], settings["on_error"]]


def build_server(name: str, folder: Path) -> Path:
    server, arguments = folder / name, ENGINES[name].compiler_arguments
    if arguments:
        call(["cc", "-std=gnu23", "-O1", "-o", str(server), "server.c", *arguments], _SOURCES)
    else:
        call(["go", "build", "-buildvcs=false", "-o", str(server)], _SOURCES / name)
    return server


def simulate_store(
    server: Path, setting: str, faults: list[str], runs: int, on_error: str = "stop", seed: int = 0
) -> Simulation:
    settings = {"server": str(server), "sync": setting, "on_error": on_error}
    return simulate_system(
        Store,
        "cas",
        server_settings=settings,
        faults=faults,
        seconds=2,
        rate=30,
        runs=runs,
        seed=seed,
        shrink=0,
        accept=["spared-files"],  # after a failed sync, the simulated disk loses no store to a mapping
        workers=1,
    )


def _parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="python -m benchmarks.simulation.storage",
        description="Simulate storage engines with safe and unsafe settings. "
        "The exit code is 1 if a safe one does not pass, or an unsafe one is not found under power.",
    )
    add = parser.add_argument
    add("--only", action="append", choices=ENGINES, help="only this engine; repeatable")
    add("--fault", action="append", choices=("power", "disk-error"), help="repeatable  [default: power]")
    add("--runs", type=int, default=100, metavar="N", help="for each safe setting  [default: 100]")
    add("--seed", type=int, default=0, metavar="N", help="the first seed  [default: 0]")
    add(
        "--on-error", choices=("stop", "continue"), default="stop", help="what a server does  [default: stop]"
    )
    return parser.parse_args()


def main() -> None:
    args = _parse_arguments()
    faults, is_wrong = args.fault or ["power"], False
    print("| engine | setting | expected | verdict | runs | faults that struck | CPU s |")
    print("|---|---|---|---|--:|--:|--:|")
    with tempfile.TemporaryDirectory() as folder:
        for name in args.only or ENGINES:
            cases = [(ENGINES[name].safe, args.runs, Verdict.HOLDS)]
            if "power" in faults:
                cases.append((ENGINES[name].unsafe, _UNSAFE_RUNS, Verdict.VIOLATED))
            server = build_server(name, Path(folder))
            for setting, runs, expected in cases:
                start = read_cpu_seconds()
                result = simulate_store(server, setting, faults, runs, args.on_error, args.seed)
                total = result.failure.seed - args.seed + 1 if result.failure else result.runs
                counts = f"{total} | {result.statistics.struck.total()} | {read_cpu_seconds() - start:.0f}"
                print(
                    f"| {name} | {setting} | {expected.value} | {result.verdict.value} | {counts} |",
                    flush=True,
                )
                for doubt in result.account.doubts:
                    log(f"doubt: {doubt}")
                if result.verdict is not expected:
                    log(result.sentence())
                    is_wrong = True
    sys.exit(1 if is_wrong else 0)


if __name__ == "__main__":
    try:
        main()
    except (BenchmarkError, DscheckError, FileNotFoundError) as error:
        sys.exit(str(error))
