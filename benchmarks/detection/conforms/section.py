"""Tests each mutant of the catalogue, and each model itself, as the implementation of the model."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from statistics import median
from typing import Final

from benchmarks.detection.command_line import CommandLine
from benchmarks.detection.conforms.changes import find_changing_params, is_compared_in_full
from benchmarks.detection.outcomes import Outcome, Report, Request, Trial, find_regressions, format_table
from dscheck.checker import catalogue

NAMES: Final = tuple(catalogue.names())
_CHILD: Final = Path(__file__).with_name("child.py")


@dataclass(frozen=True)
class Case:
    model: str
    implementation: str
    params: str
    """The implementation's parameters, as JSON."""
    buggy: bool
    is_known: bool = True
    """If not, it is a mutant that equals its model as far as the two were compared, but may differ deeper."""


@dataclass(frozen=True)
class ConformanceTrial(Trial):
    @property
    def seconds(self) -> float:
        return float(self.reply.output.rpartition("\n")[2])

    def describe(self) -> str:
        return (
            f"{self.outcome.value}: {' '.join(self.reply.arguments)}\n    {self.reply.output.splitlines()[0]}"
        )


def list_cases(name: str, *, quick: bool) -> Iterator[Case]:
    """Yield the model and its mutants that may change behaviour; if `quick`, only the first is considered."""
    model = catalogue.model_class(name)
    yield Case(name, model.__name__, "{}", buggy=False)
    for mutant in model.mutants[: 1 if quick else None]:
        if (params := find_changing_params(model, mutant)) is not None:
            yield Case(name, mutant.__name__, json.dumps(params), buggy=True)
        elif not is_compared_in_full(model):
            yield Case(name, mutant.__name__, "{}", buggy=True, is_known=False)


def run_cases(
    cases: Sequence[Case], dscheck: CommandLine, on_trial: Callable[[Trial], None]
) -> list[ConformanceTrial]:
    trials = []
    with dscheck.start_script(_CHILD, {"PYTHONHASHSEED": "0"}) as child:
        for case in cases:
            reply = child.run(case.model, case.implementation, case.params)
            trials.append(ConformanceTrial(case.buggy, reply))
            on_trial(trials[-1])
    return trials


def _count(version: str, trials: Sequence[ConformanceTrial]) -> list[object]:
    counts = Counter(trial.outcome for trial in trials)
    times = [trial.seconds for trial in trials if trial.outcome is Outcome.HOLDS] or [0]
    return [version, *(counts[outcome] for outcome in Outcome), f"{median(times):.1f} ({max(times):.1f})"]


def measure(request: Request) -> Report:
    """The catalogue is the input, so there are no files and no seed."""
    candidates = [case for name in request.names for case in list_cases(name, quick=request.quick)]
    cases = [case for case in candidates if case.is_known]
    trials = run_cases(cases, request.dscheck, request.on_trial)
    rows, regressions = [_count("this version", trials)], []
    if request.baseline:
        before = run_cases(cases, request.baseline, lambda _: None)
        rows.insert(0, _count(request.baseline.version(), before))
        regressions = find_regressions(before, trials)
    mutants = sum(
        len(catalogue.model_class(name).mutants[: 1 if request.quick else None]) for name in request.names
    )
    changed = sum(case.buggy for case in cases)
    table = format_table(["version", *(outcome.value for outcome in Outcome), "CPU s of a pass"], rows)
    summary = f"{changed} of {mutants} mutants of {len(request.names)} models change behaviour."
    unknown_cases = [case for case in candidates if not case.is_known]
    if unknown := run_cases(unknown_cases, request.dscheck, lambda _: None):
        passed = [
            ":".join(trial.reply.arguments[:2]) for trial in unknown if trial.outcome is not Outcome.FOUND
        ]
        summary += (
            f" {len(unknown)} more may differ beyond the compared states. Of those, this version finds "
            f"{len(unknown) - len(passed)}, but not: {', '.join(passed) or 'none'}."
        )
    return Report(f"{summary}\n\n{table}", trials, regressions)
