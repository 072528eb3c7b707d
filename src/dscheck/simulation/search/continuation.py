"""What a report says of a partial pass: how long the rest would take, and how to continue."""

import shlex
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from dscheck.common.formatting import format_duration, plural
from dscheck.common.option_names import current_formatter, format_keyword, format_option
from dscheck.common.report.tree import Fact


@dataclass(frozen=True, kw_only=True)
class Continuation:
    remaining_runs: int | None = None
    """An estimate for the untried points; None if each has had its runs, which did not reach it."""
    remaining_seconds: float | None = None
    """The real time of those runs, at the speed of this search. No decision depends on it."""
    stored_runs: int = 0
    """The number of runs that an earlier search has made."""
    checkpoint: Path | None = None
    may_have_checkpoint: bool = False
    """Whether the command has that option."""

    def list_facts(self, *, has_untried: bool) -> Iterator[Fact]:
        if self.stored_runs:
            yield Fact("resumed", f"{plural(self.stored_runs, 'run')} from {self.checkpoint}", "note")
        if has_untried:
            yield Fact("the rest", f"{self._describe_rest()}; {self._advise()}", "note")

    def _describe_rest(self) -> str:
        if self.remaining_runs is None or self.remaining_seconds is None:
            return "further runs may reach more points"
        runs = plural(self.remaining_runs, "more run")
        return f"would take about {format_duration(self.remaining_seconds)}, in {runs}"

    def _advise(self) -> str:
        if self.checkpoint is None:
            advice = f"raise {format_option('runs')}"
            if self.may_have_checkpoint:
                advice += f", or add {format_option('checkpoint', 'DIR')} to work in parts"
            return advice
        if current_formatter() is format_keyword:
            return "to continue, repeat the call"
        return f"to continue: dscheck resume {shlex.quote(str(self.checkpoint))}"

    def to_json(self) -> dict[str, Any]:
        seconds = None if self.remaining_seconds is None else round(self.remaining_seconds, 3)
        return {
            "resumed_runs": self.stored_runs,
            "runs_for_rest": self.remaining_runs,
            "seconds_for_rest": seconds,
        }
