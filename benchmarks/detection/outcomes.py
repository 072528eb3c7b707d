"""The parts that all sections share: their request, the outcome of each run, and the tables of counts."""

from __future__ import annotations

import shlex
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from enum import Enum
from pathlib import Path

from benchmarks.detection.command_line import CommandLine, Reply


class Outcome(Enum):
    FOUND = "found"
    MISSED = "missed"
    HOLDS = "holds"
    FALSE_ALARM = "false alarm"
    NO_VERDICT = "no verdict"
    CRASH = "crash"

    @property
    def is_right(self) -> bool:
        return self in (Outcome.FOUND, Outcome.HOLDS)

    @property
    def is_wrong(self) -> bool:
        return self in (Outcome.MISSED, Outcome.FALSE_ALARM, Outcome.CRASH)


def classify(code: int, *, buggy: bool) -> Outcome:
    """Return what an exit code means for a buggy or a correct twin."""
    if code == 0:
        return Outcome.MISSED if buggy else Outcome.HOLDS
    if code == 1:
        return Outcome.FOUND if buggy else Outcome.FALSE_ALARM
    return Outcome.NO_VERDICT if code in (2, 3, 4) else Outcome.CRASH


@dataclass(frozen=True)
class Trial:
    """One run of one twin."""

    buggy: bool
    reply: Reply

    @property
    def outcome(self) -> Outcome:
        return classify(self.reply.code, buggy=self.buggy)

    def describe(self) -> str:
        lines = self.reply.output.strip().splitlines()
        first_line = next((line for line in lines if not line.startswith("unused: ")), "")
        return f"{self.outcome.value}: dscheck {shlex.join(self.reply.arguments)}\n    {first_line}"


@dataclass(frozen=True)
class Request:
    """The input of a section."""

    names: Sequence[str]
    """The selected ones of the section's `NAMES`."""
    folder: Path
    """The folder for the files of the twins."""
    dscheck: CommandLine
    baseline: CommandLine | None
    """Another version to compare with."""
    seed: int
    quick: bool
    on_trial: Callable[[Trial], None]
    """Called after each run of `dscheck`."""
    correct_runs: int | None = None
    """The number of simulated runs of each correct node program, if it is not the section's default."""


@dataclass(frozen=True)
class Report:
    """The result of a section."""

    markdown: str
    trials: Sequence[Trial]
    """The runs of the measured version."""
    regressions: Sequence[Trial]
    """Those of its correct twins that hold on the baseline, and no longer do."""


def find_regressions(before: Iterable[Trial], now: Iterable[Trial]) -> list[Trial]:
    """Given the runs of the same twins on two versions, return those that held before and no longer do."""
    pairs = zip(before, now, strict=True)
    return [new for old, new in pairs if old.outcome is Outcome.HOLDS and new.reply.code != 0]


def format_table(head: Sequence[str], rows: Iterable[Sequence[object]]) -> str:
    """Return a Markdown table with a label and right-aligned figures in each row."""
    lines = [f"| {' | '.join(map(str, row))} |" for row in (head, *rows)]
    lines.insert(1, "|---|" + "--:|" * (len(head) - 1))
    return "\n".join(lines)


def format_counts(groups: Mapping[str, Sequence[Trial]]) -> str:
    """Return a table of the outcomes, with a row for each group that has trials."""
    rows = []
    for label, trials in groups.items():
        counts = Counter(trial.outcome for trial in trials)
        if trials:
            rows.append([label, len(trials), *(counts[outcome] for outcome in Outcome)])
    return format_table(["run", "twins", *(outcome.value for outcome in Outcome)], rows)


def format_share(flags: Sequence[bool]) -> str:
    return f"{sum(flags)} of {len(flags)} ({100 * sum(flags) // len(flags)} %)" if flags else ""
