"""Runs each correct model and its twin with a slip, and counts how dscheck reacts."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import product
from pathlib import Path
from random import Random
from typing import Final

from benchmarks.detection.command_line import CommandLine
from benchmarks.detection.explore.models import PROTOCOLS, generate_model
from benchmarks.detection.explore.slips import GROUPS, LOGIC, SLIPS
from benchmarks.detection.outcomes import Outcome, Report, Request, Trial, find_regressions, format_table

NAMES: Final = tuple(SLIPS)
PAIRS: Final = 4
"""The number of pairs of twins for each slip."""
REACTIONS: Final = ("stopped", "silent", "crash")


@dataclass(frozen=True)
class Case:
    """One twin in one file."""

    slip: str
    path: Path
    buggy: bool


@dataclass(frozen=True)
class ModelTrial(Trial):
    """A slip is found if the run does not pass. A correct model must pass."""

    is_visible: bool = True
    """Whether the slip can be seen without knowing the author's intent."""

    @property
    def reaction(self) -> str:
        if self.reply.code == 0:
            return "silent"
        return "stopped" if self.reply.code in (1, 3, 4) else "crash"

    @property
    def outcome(self) -> Outcome:
        if self.reaction == "crash":
            return Outcome.CRASH
        if self.reaction != "silent":
            return Outcome.FOUND if self.buggy else Outcome.FALSE_ALARM
        if not self.buggy:
            return Outcome.HOLDS
        return Outcome.MISSED if self.is_visible else Outcome.NO_VERDICT


def write_cases(name: str, folder: Path, seed: int, *, quick: bool) -> Iterator[Case]:
    """Write twins for some protocols and styles; if `quick`, one pair."""
    slip, random = SLIPS[name], Random(f"{seed} {name}")
    for protocol, style in random.sample(list(product(PROTOCOLS, slip.styles)), 1 if quick else PAIRS):
        draft = generate_model(protocol, style, random)
        for buggy, text in ((False, draft.text), (True, slip.apply(draft.text))):
            path = folder / f"{name}_{protocol}_{style}_{'slip' if buggy else 'correct'}.py"
            path.write_text(draft.fill(text))
            yield Case(name, path, buggy)


def run_case(case: Case, dscheck: CommandLine) -> ModelTrial:
    reply = dscheck.run("explore", f"{case.path}:Main", "--states", "100000")  # a slip may unbound a list
    return ModelTrial(case.buggy, reply, is_visible=case.slip not in GROUPS[LOGIC])


def _count(version: str, cases: Sequence[Case], trials: Sequence[ModelTrial]) -> Iterator[list[object]]:
    runs = list(zip(cases, trials, strict=True))
    groups = {
        group: [(case, trial) for case, trial in runs if case.buggy and case.slip in slips]
        for group, slips in GROUPS.items()
    }
    groups["correct twins"] = [(case, trial) for case, trial in runs if not case.buggy]
    for group, members in groups.items():
        counts = Counter(trial.reaction for _, trial in members)
        kinds = len({case.slip for case, _ in members if case.buggy})
        if members:
            yield [version + group, kinds or "", len(members), *(counts[one] for one in REACTIONS)]


def measure(request: Request) -> Report:
    cases: list[Case] = []
    for name in request.names:
        cases += write_cases(name, request.folder, request.seed, quick=request.quick)
    trials = []
    for case in cases:
        trials.append(run_case(case, request.dscheck))
        request.on_trial(trials[-1])
    rows, regressions = list(_count("", cases, trials)), []
    if request.baseline:
        version = request.baseline.version()
        before = [run_case(case, request.baseline) for case in cases]
        rows = [*_count(f"{version}, ", cases, before), *rows]
        regressions = find_regressions(before, trials)
    return Report(format_table(["slips", "kinds", "models", *REACTIONS], rows), trials, regressions)
