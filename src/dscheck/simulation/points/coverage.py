"""What the runs have covered, such as "killed worker at 14 of 14 points; longest kill 90 s"."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

from dscheck.common.formatting import format_duration, plural
from dscheck.common.option_names import format_option
from dscheck.common.report.tree import Fact
from dscheck.harness.plan import SECOND, get_fault_kind
from dscheck.simulation.points.aiming import Aim
from dscheck.simulation.settings import OUTAGES
from dscheck.simulation.trace import Run

_VERBS: Final = {"kill": "killed", "pause": "paused", "partition": "cut off", "power": "powered off"}


def describe_hit(fault: str, target: str) -> str:
    kind = get_fault_kind(fault)
    return f"{_VERBS.get(kind, f'{kind} on')} {target}"


@dataclass
class Coverage:
    aims: Sequence[Aim] = ()
    hits: set[tuple[str, str, str]] = field(default_factory=set)
    """The fault, the role and the point of each aimed fault that began at its point, and struck."""
    longest: dict[str, int] = field(default_factory=dict)
    """The longest duration of each kind of outage that struck."""

    @classmethod
    def of(cls, run: Run) -> Coverage:
        roles = dict(zip(run.settings.node_names, run.settings.roles, strict=False))
        struck = [fault for fault in run.faults if fault.has_struck]
        coverage = cls(hits={(one.name, roles[one.nodes[0]], one.point) for one in struck if one.point})
        coverage._add_durations((one.kind, one.end - one.begin) for one in struck if one.kind in OUTAGES)
        return coverage

    def update(self, other: Coverage) -> None:
        self.hits |= other.hits
        self._add_durations(other.longest.items())

    def _add_durations(self, durations: Iterable[tuple[str, int]]) -> None:
        for kind, duration in durations:
            self.longest[kind] = max(duration, self.longest.get(kind, 0))

    def _is_tried(self, aim: Aim) -> bool:
        return (aim.fault, aim.point.role, aim.point.name) in self.hits

    def list_facts(self, *, verbose: bool) -> Iterator[Fact]:
        groups = defaultdict[str, list[bool]](list)
        for aim in sorted(self.aims):
            groups[describe_hit(aim.fault, aim.point.role)].append(self._is_tried(aim))
        parts = [f"{hit} at {sum(tried)} of {plural(len(tried), 'point')}" for hit, tried in groups.items()]
        for kind, duration in sorted(self.longest.items()):
            parts.append(f"longest {kind} {format_duration(duration / SECOND)}")
        if parts:
            yield Fact("covered", "; ".join(parts), "note")
        untried = sorted(aim for aim in self.aims if not self._is_tried(aim))
        if verbose:
            for fault, point in untried:
                yield Fact("untried", f"{get_fault_kind(fault)} {point.role} {point.name}", "note")
        elif untried:
            advice = (
                f"{format_option('verbose', 'True')} lists them; to try more, raise {format_option('runs')}"
            )
            yield Fact("untried", f"{plural(len(untried), 'point')}: {advice}", "note")

    def to_json(self) -> dict[str, Any]:
        return {
            "points": [
                {
                    "fault": aim.fault,
                    "role": aim.point.role,
                    "point": aim.point.name,
                    "tried": self._is_tried(aim),
                }
                for aim in self.aims
            ],
            "longest_fault_seconds": {kind: time / SECOND for kind, time in sorted(self.longest.items())},
        }
