"""Simulates each node program with its bug until that is found, and without it for a fixed number of runs."""

from __future__ import annotations

import json
import shutil
import sys
from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Final, NamedTuple

from benchmarks.detection.command_line import CommandLine
from benchmarks.detection.outcomes import (
    Report,
    Request,
    Trial,
    find_regressions,
    format_counts,
    format_table,
)
from benchmarks.detection.simulate.bugs import BUGS
from benchmarks.process import BenchmarkError, call, read_cpu_seconds

NAMES: Final = tuple(BUGS)
CPU_SECONDS: Final = 30
CORRECT_RUNS: Final = 36
QUICK_BUGGY_RUNS: Final = 40
QUICK_CORRECT_RUNS: Final = 3
_SEEDS_PER_BUG: Final = 10_000


class Search(NamedTuple):
    trial: Trial
    runs: int
    """Including those that failed or were undecided."""
    undecided: int
    cpu: float


class Pair(NamedTuple):
    buggy: Search
    correct: Search


class Node(NamedTuple):
    command: tuple[str, ...]
    folder: Path
    """Where its runs are saved."""


def build_node(language: str, folder: Path) -> Node:
    folder = folder.resolve()
    if language == "Python":
        return Node((sys.executable, str(Path(__file__).with_name("python_node") / "main.py")), folder)
    if not shutil.which("go"):
        raise BenchmarkError("the node programs need Go 1.27 or later, but go is not on the PATH")
    binary = str(folder / "node")
    call(["go", "build", "-buildvcs=false", "-o", binary], Path(__file__).with_name("node"))
    return Node((binary,), folder)


@dataclass(frozen=True)
class Twin:
    dscheck: CommandLine
    node: Node
    bug: str
    buggy: bool
    faults: tuple[str, ...]

    def simulate(self, seed: int, *limit: str) -> Search:
        setup = BUGS[self.bug]
        folder = self.node.folder / f"{self.bug}-{'buggy' if self.buggy else 'correct'}"
        result_file = folder.with_suffix(".json")
        shutil.rmtree(folder, ignore_errors=True)
        result_file.unlink(missing_ok=True)
        arguments = ["simulate", setup.workload, f"--nodes={setup.nodes}", f"--seed={seed}", *limit]
        arguments += [f"--fault={fault}" for fault in self.faults]
        arguments += [
            "--workers=1",
            "--shrink=0",
            "--no-progress",
            f"--into={folder}",
            f"--json={result_file}",
        ]
        arguments += ["--", *self.node.command, *(["-bug", self.bug] if self.buggy else []), setup.program]

        start = read_cpu_seconds()
        trial = Trial(self.buggy, self.dscheck.run_in_new_process(*arguments))
        cpu = read_cpu_seconds() - start
        if not result_file.exists():
            return Search(trial, 0, 0, cpu)
        result = json.loads(result_file.read_text())
        if reason := result["real_time_reason"]:
            raise BenchmarkError(f"time cannot be simulated here: {reason}")
        undecided = len(result["undecided"])
        return Search(trial, result["runs"] + undecided + bool(result["failure"]), undecided, cpu)

    def search_within_budget(self, seed: int) -> Search:
        """`--time` is wall-clock time, so on a busy machine further commands use what is left."""
        total = self.simulate(seed, f"--time={CPU_SECONDS}s")
        while total.trial.reply.code in (0, 3) and (left := CPU_SECONDS - total.cpu) > CPU_SECONDS / 5:
            more = self.simulate(seed + total.runs, f"--time={left:.1f}s")
            trial = total.trial if more.trial.reply.code == 3 else more.trial  # it may have had too few runs
            total = Search(
                trial, total.runs + more.runs, total.undecided + more.undecided, total.cpu + more.cpu
            )
        return total


def simulate_pair(
    dscheck: CommandLine, node: Node, bug: str, seed: int, *, quick: bool, correct_runs: int = CORRECT_RUNS
) -> Pair:
    """Each bug has its own seeds, because some share their correct twin."""
    first = (seed * len(NAMES) + NAMES.index(bug)) * _SEEDS_PER_BUG
    faults = BUGS[bug].faults if quick else BUGS[bug].survived_faults
    buggy, correct = (Twin(dscheck, node, bug, is_buggy, faults) for is_buggy in (True, False))
    return Pair(
        buggy.simulate(first, f"--runs={QUICK_BUGGY_RUNS}") if quick else buggy.search_within_budget(first),
        correct.simulate(first, f"--runs={QUICK_CORRECT_RUNS if quick else correct_runs}"),
    )


def _format_pairs(pairs: Mapping[str, Pair]) -> str:
    rows = []
    for bug, (buggy, _) in pairs.items():
        setup = [BUGS[bug].workload, ", ".join(BUGS[bug].faults)]
        rows.append([f"`{bug}`", *setup, buggy.trial.outcome.value, buggy.runs, f"{buggy.cpu:.1f}"])
    runs = sum(pair.correct.runs for pair in pairs.values())
    undecided = sum(pair.correct.undecided for pair in pairs.values())
    table = format_table(["bug", "workload", "needs", "outcome", "runs", "CPU s"], rows)
    return f"{table}\n\nThe correct twins had {runs:,} runs, of which {undecided:,} were undecided."


def measure(request: Request) -> Report:
    languages = sorted({BUGS[bug].language for bug in request.names})
    nodes = {language: build_node(language, request.folder) for language in languages}
    rows: defaultdict[str, list[Trial]] = defaultdict(list)
    pairs, before, trials = {}, [], []
    run_pair = partial(
        simulate_pair,
        seed=request.seed,
        quick=request.quick,
        correct_runs=request.correct_runs or CORRECT_RUNS,
    )
    for bug in request.names:
        language = BUGS[bug].language
        node = nodes[language]
        if request.baseline:
            pair = run_pair(request.baseline, node, bug)
            before += [search.trial for search in pair]
            rows[f"{language} programs, baseline"] += [search.trial for search in pair]
        pairs[bug] = run_pair(request.dscheck, node, bug)
        for search in pairs[bug]:
            trials.append(search.trial)
            rows[f"{language} programs"].append(search.trial)
            request.on_trial(search.trial)
    counts = format_counts(rows)
    regressions = find_regressions(before, trials) if before else []
    return Report(f"{counts}\n\n{_format_pairs(pairs)}", trials, regressions)
