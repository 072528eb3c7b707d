"""The part of a `Verification` that is about the rule of its workload. A report begins with it:

workload  set-full, whose rule jepsen-set-full holds
counts    40 attempted, 39 stable, 0 lost, 3 stale, ...
          linearizable is a stronger level: to check only the rule, use --workload set-full
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from dscheck.common.formatting import join_with_and
from dscheck.common.option_names import format_option
from dscheck.common.report.tree import Fact
from dscheck.common.verdict import Verdict
from dscheck.consistency.level_result import LevelResult


@dataclass(frozen=True, slots=True, kw_only=True)
class WorkloadResult:
    name: str
    levels: tuple[str, ...]
    """The levels that make up the rule."""
    verdict: Verdict = Verdict.UNDECIDED
    """The verdict of the rule alone."""
    counts: Mapping[str, int] = field(default_factory=dict)
    """Empty if the rule is undecided, since "0 lost" would then claim too much."""
    stronger_level: str = ""
    """The level that was checked after the rule, if any."""

    def decide(self, results: Sequence[LevelResult]) -> WorkloadResult:
        """Return the result with the verdict that follows from those of the levels."""
        own = [result for result in results if result.level in self.levels]
        verdicts = {result.verdict for result in own}
        if Verdict.VIOLATED in verdicts:
            return replace(self, verdict=Verdict.VIOLATED)
        if verdicts == {Verdict.HOLDS} and not any(result.vacuous for result in own):
            return replace(self, verdict=Verdict.HOLDS)
        return replace(self, verdict=Verdict.UNDECIDED, counts={})

    def list_facts(self, overall: Verdict) -> list[Fact]:
        """Return what the headline, whose verdict is `overall`, does not say."""
        if not (self.counts or self.stronger_level):
            return []
        status = "holds" if self.verdict is Verdict.HOLDS else f"is {self.verdict}"
        facts = [Fact("workload", f"{self.name}: its rule {status} ({join_with_and(self.levels)})")]
        if self.counts:
            facts.append(
                Fact("counts", ", ".join(f"{count:,} {name}" for name, count in self.counts.items()))
            )
        if self.stronger_level and self.verdict is not Verdict.VIOLATED and overall is not Verdict.HOLDS:
            option = format_option("workload", self.name)
            advice = (
                f"{self.stronger_level} requires more than this rule; to check only the rule, use {option}"
            )
            facts.append(Fact("note", advice))
        return facts

    def to_json(self) -> dict[str, Any]:
        return {
            "name": self.name,
            "levels": list(self.levels),
            "verdict": str(self.verdict),
            "counts": dict(self.counts),
        }
