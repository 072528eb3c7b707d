"""The cost of following logs: `python -m benchmarks.follow [EVENTS ...]`. The logs of etcd's raft need Go."""

from __future__ import annotations

import argparse
import itertools
import json
import subprocess
import sys
import tempfile
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from statistics import median
from typing import Any, Final

from benchmarks.process import call, measure

_MODELS: Final = Path(__file__).with_name("models.py")
_RAFT_ENTRIES: Final = 80
_KEPT_TASKS: Final = 20


def _list_raft_events(entries: int) -> Iterator[dict[str, Any]]:
    """Yield an election, and the replication of each entry to one follower."""
    yield {"action": "timeout", "node": "s1"}
    yield {"node": "s2", "receives": {"type": "RequestVote"}}
    yield {"node": "s1", "receives": {"type": "Vote"}}
    yield {"action": "become_leader", "node": "s1"}
    for _ in range(entries):
        yield {"action": "client_request", "node": "s1"}
        yield {"action": "append_entries", "args": ["s1", "s2"]}
        yield {"node": "s2", "receives": {"type": "AppendEntries", "src": "s1"}}
        yield {"node": "s1", "receives": {"type": "Ack"}}
        yield {"action": "advance_commit", "node": "s1"}


def _list_task_events() -> Iterator[dict[str, Any]]:
    for task in itertools.count():
        yield {"action": "start", "task": task}
        yield {"action": "finish", "task": task}
        if task >= _KEPT_TASKS:
            yield {"action": "forget", "task": task - _KEPT_TASKS}


def _list_generated_cases(events: int) -> Iterator[tuple[str, list[str], Iterable[dict[str, Any]]]]:
    """Yield the name, the model with its options, and the records of each case."""
    for count in (events // 5, events):
        yield f"{count:,} appends to a list", [f"{_MODELS}:Journal"], [{"action": "append"}] * count
        yield f"{count:,} additions to a set", [f"{_MODELS}:Registry"], [{"action": "register"}] * count
    tasks = itertools.islice(_list_task_events(), events)
    yield f"{events:,} changes to a dict of {_KEPT_TASKS} dicts", [f"{_MODELS}:Tasks"], tasks
    raft = ["raft", "--requests", str(_RAFT_ENTRIES)]
    yield f"`raft` commits {_RAFT_ENTRIES} entries", raft, _list_raft_events(_RAFT_ENTRIES)
    for count in (1, 10_000):
        payments = ({"action": "pay", "args": [n % 100, n // 100, n % 97]} for n in range(count))
        yield f"{count:,} with three arguments of 100 values", [f"{_MODELS}:Transfers"], payments


def _print_row(name: str, model: Sequence[str], log: Path, runs: int) -> None:
    command = [sys.executable, "-m", "dscheck", "follow", model[0], str(log), *model[1:], "--no-progress"]
    costs = [measure(command)[1] for _ in range(runs)]
    cpu, peak = median(cost.cpu for cost in costs), max(cost.peak for cost in costs)
    print(f"| {name} | {cpu:.1f} | {peak / 1e6:.0f} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "events",
        type=int,
        nargs="*",
        default=[100_000],
        help="lengths of the logs; the generated ones take the largest",
    )
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--only", choices=["generated", "etcd"])
    arguments = parser.parse_args()
    print("| events | CPU seconds | MB |\n|---|--:|--:|")
    with tempfile.TemporaryDirectory() as folder:
        driver, log = f"{folder}/driver", Path(folder, "log.ndjson")
        generated = _list_generated_cases(max(arguments.events)) if arguments.only != "etcd" else ()
        for name, model, records in generated:
            with log.open("w") as file:
                file.writelines(f"{json.dumps(record)}\n" for record in records)
            _print_row(name, model, log, arguments.runs)
        if arguments.only == "generated":
            return
        call(["go", "build", "-tags", "with_tla", "-o", driver, "."], Path(__file__).with_name("driver"))
        for count in arguments.events:
            with log.open("wb") as output:  # the library sleeps a millisecond at each receipt
                subprocess.run([driver, "-events", str(count)], stdout=output, check=True)
            _print_row(f"{count:,} of etcd's raft", ["etcd_raft"], log, arguments.runs)


if __name__ == "__main__":
    main()
