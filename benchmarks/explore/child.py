"""Runs one dscheck search in a subprocess: `python -m benchmarks.explore.child '{...}'`.

It imports nothing else of the benchmarks, because its whole CPU time is counted as dscheck's.
"""

from __future__ import annotations

import json
import os
import re
import resource
import sys
from importlib import import_module
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypedDict

if TYPE_CHECKING:
    from dscheck import Model, Result


class Job(TypedDict):
    """A model with its parameters and search options."""

    model: str
    """Module and class: "raft:Raft" in the catalogue, or "benchmarks.explore.models.small_raft:SmallRaft"."""
    params: dict[str, int]
    options: dict[str, Any]
    """Further arguments of `dscheck.explore`."""


def count_visited(result: Result) -> int:
    """Return the number of visited states; `result.states` includes those that symmetry skipped."""
    return result.states if result.symmetry is None else result.symmetry.visited


def build_model(job: Job) -> Model:
    from dscheck import models

    module_name, _, name = job["model"].partition(":")
    module = import_module(module_name) if "." in module_name else models.module(module_name)
    model: Model = getattr(module, name)(**job["params"])
    return model


def _search(job: Job) -> dict[str, int | None]:
    """Run the search. Only the child imports dscheck (see `process.Cost.peak`)."""
    from dscheck import Verdict, explore

    model = build_model(job)
    before = read_resident_bytes()
    result = explore(model, **job["options"])
    if result.verdict is not Verdict.HOLDS:
        sys.exit(f"unexpected verdict: {result.sentence()}")
    return {
        "states": result.states,
        "visited": count_visited(result),
        "transitions": result.transitions,
        "before": before,
        "python_calls": result.python_calls,
        "peak": _read_peak_bytes(),
    }


def read_resident_bytes() -> int:
    """Return the current resident memory, or without /proc the peak so far, which is hardly more."""
    statm = Path("/proc/self/statm")
    if statm.exists():
        return int(statm.read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE")
    return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss


def _read_peak_bytes() -> int | None:
    """Return the peak resident memory of this program alone, or None without /proc."""
    status = Path("/proc/self/status")
    match = re.search(r"VmHWM:\s+(\d+) kB", status.read_text()) if status.exists() else None
    return int(match[1]) * 1024 if match else None


if __name__ == "__main__":
    print(json.dumps(_search(json.loads(sys.argv[1]))))
