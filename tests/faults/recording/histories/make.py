"""Record the stored histories again, for some systems or all: `PYTHONPATH=tests python make.py etcd`."""

from __future__ import annotations

import gzip
import json
import sys
from collections.abc import Iterator
from itertools import product
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final

from dscheck import Verdict, Verification, read, verify
from dscheck.recording.systems import SYSTEMS, load_system_class
from dscheck.recording.systems.databases.sql import Database
from dscheck.recording.systems.system import System
from dscheck.recording.workloads import load_workload_class
from support.command import dscheck

HERE: Final = Path(__file__).parent
INDEX: Final = HERE / "index.json"
DATABASE_WORKLOADS: Final = ("append", "phantom", "bank", "lock", "payments")
CLUSTER_WORKLOADS: Final = ("cas", "set", "queue", "log", "lease")
LOAD: Final = ("--for", "1s", "--rate", 400, "--keys", 2)
MAX_ATTEMPTS: Final = 3
"""The first run with a violation is kept, or else the last."""


def main(names: list[str]) -> None:
    """Replace the histories of the named systems, and keep the others."""
    entries = []
    for entry in json.loads(INDEX.read_text("utf-8")):
        if entry["command"].split()[2] in names:
            (HERE / entry["file"]).unlink()
        else:
            entries.append(entry)
    for name in names:
        system = load_system_class(name)
        entries += (
            record_database(system)
            if issubclass(system, Database) and 1 in system.sizes
            else record_cluster(system)
        )
    INDEX.write_text(json.dumps(entries, indent=1) + "\n", "utf-8")


def record_database(system: type[Database]) -> Iterator[dict[str, Any]]:
    """Record each workload at each level, and one run with a server crash."""
    name = system.name
    with system.started() as server:
        for level, workload in product(system.levels, DATABASE_WORKLOADS):
            options = ("--isolation", level, "--workload", workload)
            yield record(name, server.url or name, f"{name}-{level}-{workload}", *options)
    if server.servers:
        options = ("--isolation", "serializable", "--fault", "kill")
        yield record(name, name, f"{name}-serializable-append-kill", *options)


def record_cluster(system: type[System]) -> Iterator[dict[str, Any]]:
    """Record each read mode on three nodes with a partitioned leader, or on one server that crashes."""
    is_cluster = 3 in system.sizes and system.shares_address  # the others take a minute to start three nodes
    fault = ("partition:leader", "--nodes", 3) if is_cluster else ("kill",)
    workloads = [
        workload for workload in CLUSTER_WORKLOADS if load_workload_class(workload).needs in system.offers
    ]
    for level, workload in product(system.levels, workloads):
        options = ("--reads", level, "--workload", workload, "--fault", *fault)
        name = f"{system.name}-{level}-{workload}-{fault[0].partition(':')[0]}"
        yield record(system.name, system.name, name, *options)
    if system.supports_failover:
        options = ("--workload", "set", "--fault", "failover", "--nodes", 2)
        yield record(system.name, system.name, f"{system.name}-set-failover", *options)


def record(system: str, target: str, name: str, *options: object) -> dict[str, Any]:
    """Record one history, and return its index entry."""
    for seed in range(MAX_ATTEMPTS):
        with TemporaryDirectory() as temp:
            command = ("record", target, *options, *LOAD, "--seed", seed)
            result = dscheck(*command, "--no-verify", "--into", Path(temp) / "run")
            assert result.exit_code == Verdict.UNDECIDED.exit_code, result.output
            history = (Path(temp) / "run" / "history.jsonl").read_bytes()
            metadata = json.loads((Path(temp) / "run" / "run.json").read_text("utf-8"))
            (HERE / f"{name}.jsonl.gz").write_bytes(gzip.compress(history, mtime=0))
        summary = summarize(verify(read(HERE / f"{name}.jsonl.gz")))
        if summary["verdict"] == Verdict.VIOLATED.value:
            break
    print(name, summary["verdict"], flush=True)
    command_line = " ".join(map(str, ("dscheck", "record", system, *command[2:])))
    return {"file": f"{name}.jsonl.gz", "system": metadata["system"], "command": command_line, **summary}


def summarize(result: Verification) -> dict[str, Any]:
    """Return the parts of a result that must be reproducible."""
    return {
        "verdict": result.verdict.value,
        "kept": sorted(result.strongest_satisfied),
        "broken": sorted(result.weakest_violated),
    }


if __name__ == "__main__":
    main(sys.argv[1:] or list(SYSTEMS))
