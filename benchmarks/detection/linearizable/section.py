"""Tests each class with `@linearizable` under two hash seeds, and counts the verdicts."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from random import Random
from statistics import median
from typing import Final

from benchmarks.detection.command_line import CommandLine
from benchmarks.detection.linearizable.classes import generate_twins
from benchmarks.detection.linearizable.kinds import KINDS
from benchmarks.detection.outcomes import (
    Outcome,
    Report,
    Request,
    Trial,
    find_regressions,
    format_share,
    format_table,
)

STANDARD: Final = {
    "threading": "Semaphore(2) BoundedSemaphore(2) Event() Condition() Barrier(2)",
    "queue": "Queue(1) LifoQueue(2) PriorityQueue()",
    "asyncio": "Lock() Semaphore(1) BoundedSemaphore(2) Event() Condition() Barrier(2) Queue(1) "
    "LifoQueue(2) PriorityQueue()",
}
"""The synchronisation classes of the standard library, except those that are written in C."""
NAMES: Final = (
    *(f"{kind}_{clients}" for kind in KINDS for clients in ("threads", "tasks")),
    *(f"standard_{module}" for module in STANDARD),
)
SIZES: Final = ((3, 7), (12, 12), (13, 20))
"""Each kind of class has a pair of twins in each of these ranges of the number of methods."""
HASH_SEEDS: Final = ("1", "2")
_CHILD: Final = Path(__file__).with_name("child.py")


@dataclass(frozen=True)
class Case:
    """One class in one file."""

    group: str
    path: Path
    buggy: bool
    size: int = 0


@dataclass(frozen=True)
class ClassTrial(Trial):
    @property
    def seconds(self) -> float:
        return float(self.reply.output.rpartition("\n")[2])

    @property
    def text(self) -> str:
        """The report or the account, without addresses."""
        return re.sub(r"0x[0-9a-f]+", "", self.reply.output.rpartition("\n")[0])

    def describe(self) -> str:
        return f"{self.outcome.value}: {self.reply.arguments[0]}\n    {self.text.splitlines()[0]}"


def write_cases(name: str, folder: Path, seed: int, *, quick: bool) -> Iterator[Case]:
    """Write twins of each size; if `quick`, of the smallest."""
    kind, _, clients = name.partition("_")
    if kind == "standard":
        yield from _write_standard_cases(clients, folder, quick=quick)
        return
    for smallest, largest in SIZES[:1] if quick else SIZES:
        random = Random(f"{seed} {name} {smallest}")
        size = random.randint(smallest, largest)
        twins = generate_twins(KINDS[kind], size, random, are_tasks=clients == "tasks")
        for buggy, text in zip((False, True), twins, strict=True):
            path = folder / f"{name}_{size}_{'racy' if buggy else 'correct'}.py"
            path.write_text(text)
            yield Case(clients, path, buggy, size)


def _write_standard_cases(module: str, folder: Path, *, quick: bool) -> Iterator[Case]:
    head = "OPTIONS = {'cancel': True}\n\nasync def" if module == "asyncio" else "def"
    for call in STANDARD[module].split()[: 1 if quick else None]:
        path = folder / f"standard_{module}_{call.partition('(')[0]}.py"
        path.write_text(f"import {module}\n\n{head} create():\n    return {module}.{call}\n")
        yield Case("standard library", path, buggy=False)


def start_child(dscheck: CommandLine, hash_seed: str) -> CommandLine:
    return dscheck.start_script(_CHILD, {"PYTHONHASHSEED": hash_seed})


def run_case(case: Case, child: CommandLine) -> ClassTrial:
    return ClassTrial(case.buggy, child.run(case.path))


def _run_cases(
    cases: Sequence[Case], dscheck: CommandLine, on_trial: Callable[[Trial], None]
) -> list[list[ClassTrial]]:
    """Return the runs of each case. A correct twin runs once, because it takes the whole budget."""
    runs = []
    with ExitStack() as stack:
        children = [stack.enter_context(start_child(dscheck, seed)) for seed in HASH_SEEDS]
        for case in cases:
            is_repeated = case.buggy or case.size == 0
            runs.append([run_case(case, child) for child in children[: None if is_repeated else 1]])
            for trial in runs[-1]:
                on_trial(trial)
    return runs


def _count(version: str, cases: Sequence[Case], runs: Sequence[list[ClassTrial]]) -> Iterator[list[object]]:
    for group in dict.fromkeys(case.group for case in cases):
        members = [(case, trials) for case, trials in zip(cases, runs, strict=True) if case.group == group]
        counts = Counter(trial.outcome for _, trials in members for trial in trials)
        repeated = [trials for _, trials in members if len(trials) > 1]
        times = [
            trial.seconds
            for case, trials in members
            for trial in trials
            if case.size == 12 and trial.outcome is Outcome.HOLDS
        ]
        yield [
            version + group,
            *(counts[outcome] for outcome in Outcome),
            format_share([len({trial.text for trial in trials}) == 1 for trials in repeated]),
            f"{median(times):.1f} ({max(times):.1f})" if times else "",
        ]


def measure(request: Request) -> Report:
    cases: list[Case] = []
    for name in request.names:
        cases += write_cases(name, request.folder, request.seed, quick=request.quick)
    runs = _run_cases(cases, request.dscheck, request.on_trial)
    rows, regressions = list(_count("", cases, runs)), []
    if request.baseline:
        version = request.baseline.version()
        before = _run_cases(cases, request.baseline, lambda _: None)
        rows = [*_count(f"{version}, ", cases, before), *rows]
        regressions = find_regressions((trials[0] for trials in before), (trials[0] for trials in runs))
    head = ["clients", *(outcome.value for outcome in Outcome), "same output twice", "CPU s of a pass"]
    return Report(format_table(head, rows), [trial for trials in runs for trial in trials], regressions)
