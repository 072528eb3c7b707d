"""Records the service with each bug and without it, under the same workload and fault."""

from __future__ import annotations

import shutil
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from itertools import product
from pathlib import Path
from random import Random
from statistics import median
from typing import Final

from benchmarks.detection.command_line import CommandLine
from benchmarks.detection.outcomes import Outcome, Report, Request, Trial, format_counts, format_table
from benchmarks.process import BenchmarkError

FAULTS: Final = {
    "loses_unsynced_writes": ("power",),
    "forgets_everything": ("kill:all", "restart:leader"),
    "stale_replica": ("partition:leader",),
    "two_leaders": ("partition:leader",),
    "panics": ("pause",),
    "does_not_restart": ("kill",),
}
"""Each bug, and the faults that can show it."""
DURATION: Final = "duration"
"""The name that selects the table of how long a healthy run takes."""
NAMES: Final = (*FAULTS, DURATION)
WORKLOADS: Final = ("cas", "counter", "unique-ids", "read-your-writes", "set", "queue", "log")
LEADER_ONLY_WORKLOADS: Final = ("unique-ids", "queue")
"""The leader decides each of their results, so a stale replica cannot show."""
PARALLEL_RUNS: Final = 6

_NODE: Final = Path(__file__).with_name("node.py")
_SERVICE: Final = """\
import json
import sys

from dscheck.recording.systems.lines import JsonLinesSystem

SETTINGS = {settings!r}


class Service(JsonLinesSystem):
    name = "service"
    levels = {{"linearizable": "read"}}
    sizes = range(3, 4)
    advertises = True
    election_seconds = 0.5

    def command(self, node):
        settings = dict(
            SETTINGS,
            index=node,
            data=str(self.folder),
            client_address=self.clients[node],
            peer_address=self.listens[node],
            leader_address=self.peers[SETTINGS["leader"]],
        )
        return [sys.executable, "-S", {node!r}, json.dumps(settings)]
"""


@dataclass(frozen=True)
class Case:
    """One twin. The correct one has no bug."""

    bug: str | None
    workload: str
    fault: str | None
    seed: int = 0
    quick: bool = False


def list_cases(bugs: Sequence[str], seed: int, *, quick: bool) -> list[Case]:
    """Return the buggy twins, and then the correct ones; if `quick`, one pair for each bug."""
    buggy = []
    for bug in bugs:
        workloads = [one for one in WORKLOADS if bug != "stale_replica" or one not in LEADER_ONLY_WORKLOADS]
        pairs = list(product(workloads, FAULTS[bug]))
        if quick:
            pairs = [Random(f"{seed} {bug}").choice(pairs)]
        buggy += [Case(bug, workload, fault, seed, quick) for workload, fault in pairs]
    return [*buggy, *dict.fromkeys(replace(case, bug=None) for case in buggy)]


def _write_service(case: Case, parent: Path) -> tuple[Path, list[str]]:
    """Return a new folder with the twin, and the arguments that record it."""
    folder = parent.resolve() / f"{case.bug or 'correct'}-{case.workload}-{case.fault}".replace(":", "-")
    if folder.exists():
        shutil.rmtree(folder)
    evidence = folder / "evidence"
    evidence.mkdir(parents=True)
    random = Random(f"{case.seed} {case.workload} {case.fault}")
    settings = {
        "bug": case.bug,
        "leader": random.randrange(3),
        "redirects": random.random() < 0.5,
        "evidence": str(evidence),
    }
    (folder / "service.py").write_text(_SERVICE.format(settings=settings, node=str(_NODE)))
    arguments = ["record", f"{folder}/service.py:Service", "--workload", case.workload]
    arguments += ["--seed", str(case.seed), "--into", f"{folder}/run", "--writable", str(evidence)]
    if case.fault:
        arguments += ["--fault", case.fault]
    if case.quick:
        arguments += ["--for", "1s"]
    return folder, arguments


def run_case(case: Case, parent: Path, dscheck: CommandLine) -> Trial:
    """Record and verify a twin. It counts as buggy only if its bug took effect in this run."""
    folder, arguments = _write_service(case, parent)
    reply = dscheck.run_in_new_process(*arguments)
    (folder / "output.txt").write_text(reply.output)
    return Trial(case.bug is not None and (folder / "evidence" / "triggered").exists(), reply)


def _run_cases(cases: Sequence[Case], folder: Path, dscheck: CommandLine) -> Iterator[Trial]:
    with ThreadPoolExecutor(PARALLEL_RUNS) as pool:
        yield from pool.map(lambda case: run_case(case, folder, dscheck), cases)


def _time_run(case: Case, parent: Path, dscheck: CommandLine) -> float:
    _, arguments = _write_service(case, parent)
    start = time.monotonic()
    reply = dscheck.run_in_new_process(*arguments)
    if reply.code != 0:
        raise BenchmarkError(f"the correct service could not be recorded:\n{reply.output}")
    return time.monotonic() - start


def _format_durations(versions: dict[str, CommandLine], folder: Path, seed: int, *, quick: bool) -> str:
    rows = []
    for fault in (None, "pause"):
        case = Case(None, "cas", fault, seed, quick)
        rounds = [
            [_time_run(case, folder / DURATION, dscheck) for dscheck in versions.values()]
            for _ in range(1 if quick else 3)
        ]
        rows.append([fault or "none", *(f"{median(times):.1f}" for times in zip(*rounds, strict=True))])
    return format_table(["fault", *(f"{version} (s)" for version in versions)], rows)


def _group(prefix: str, cases: Sequence[Case], trials: Sequence[Trial]) -> dict[str, list[Trial]]:
    groups: dict[str, list[Trial]] = {}
    for case, trial in zip(cases, trials, strict=True):
        groups.setdefault(prefix + (case.bug or "correct twins").replace("_", " "), []).append(trial)
    return groups


def measure(request: Request) -> Report:
    cases = list_cases([name for name in request.names if name in FAULTS], request.seed, quick=request.quick)
    trials = []
    for trial in _run_cases(cases, request.folder, request.dscheck):
        trials.append(trial)
        request.on_trial(trial)
    groups, regressions, versions = _group("", cases, trials), [], {"measured": request.dscheck}
    if request.baseline:
        version = request.baseline.version()
        versions = {version: request.baseline, **versions}
        before = list(_run_cases(cases, request.folder / "baseline", request.baseline))
        groups = _group(f"{version}, ", cases, before) | groups
        regressions = [
            new
            for case, old, new in zip(cases, before, trials, strict=True)
            if case.bug is None and old.outcome is Outcome.HOLDS and new.reply.code != 0
        ]
    tables = [format_counts(groups)] if cases else []
    if DURATION in request.names:
        tables.append(_format_durations(versions, request.folder, request.seed, quick=request.quick))
    return Report("\n\n".join(tables), trials, regressions)
