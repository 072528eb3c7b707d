"""What the runs have covered, such as "killed worker at 14 of 14 points; longest kill 90 s".

A point is covered once the system has made progress after a fault there, and before the next episode. After
the last episode of a run that passed, the recovery phase has shown that.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple

from dscheck.common.formatting import format_duration, plural
from dscheck.common.option_names import format_option
from dscheck.common.report.tree import Fact
from dscheck.harness.environment import Fault
from dscheck.harness.plan import ONE_CONNECTION, SECOND, PointTrigger, get_fault_kind
from dscheck.simulation.drawing.points.aims import HOLD, Aim
from dscheck.simulation.drawing.points.discovery import list_chains
from dscheck.simulation.drawing.points.survey import Phase, find_roles
from dscheck.simulation.settings import OUTAGES
from dscheck.simulation.trace import Run

_VERBS: Final = {
    "kill": "killed",
    "pause": "paused",
    "partition": "cut off",
    "power": "powered off",
    HOLD: "held one connection of",
}
_PHASES: Final[dict[Phase, str]] = {
    "normal": "normal operation",
    "start": "the first start",
    "recovery": "recovery",
    "error": "error handling",
}
_TRIGGERS: Final[dict[Phase, PointTrigger]] = {
    "normal": "point",
    "start": "start-point",
    "recovery": "next-point",
    "error": "next-point",
}


class Hit(NamedTuple):
    """What identifies an aim, and the faults that have begun there."""

    fault: str
    role: str
    point: str
    trigger: str
    occurrence: int

    @classmethod
    def of_aim(cls, aim: Aim) -> Hit:
        point = aim.point
        return cls(aim.fault, point.role, point.name, _TRIGGERS[point.phase], point.occurrence)

    @classmethod
    def of_fault(cls, fault: Fault, role: str) -> Hit:
        assert fault.step is not None
        occurrence = fault.step.trigger_count if fault.step.trigger == "start-point" else 1
        return cls(_get_name(fault), role, fault.point, fault.step.trigger, occurrence)


def _get_name(fault: Fault) -> str:
    return HOLD if fault.step and fault.step.only == ONE_CONNECTION else fault.name


def describe_fault(fault: Fault) -> str:
    """Return a text such as "killed api-1"."""
    return _describe_hit(_get_name(fault), fault.nodes[0])


def _describe_hit(fault: str, target: str) -> str:
    kind = get_fault_kind(fault)
    return f"{_VERBS.get(kind, f'{kind} on')} {target}"


@dataclass
class Coverage:
    aims: dict[Hit, Aim] = field(default_factory=dict)
    hits: set[Hit] = field(default_factory=set)
    longest: dict[str, int] = field(default_factory=dict)
    """The longest duration of each kind of outage that struck."""
    depth: int = 0
    """The depth of the longest chain."""

    @classmethod
    def of(cls, run: Run) -> Coverage:
        coverage, roles, chains = cls(), find_roles(run.settings), list_chains(run.faults)
        for chain, following in zip(chains, [*chains[1:], None], strict=False):
            end = max(fault.end for fault in chain)
            if following is None or any(end <= time <= following[0].begin for time in run.progress_times):
                hits = [fault for fault in chain if fault.point and fault.has_struck]
                coverage.hits.update(Hit.of_fault(fault, roles[fault.nodes[0]]) for fault in hits)
                coverage.depth = max(coverage.depth, len(hits))
        outages = (fault for fault in run.faults if fault.has_struck and fault.kind in OUTAGES)
        coverage._add_durations((fault.kind, fault.end - fault.begin) for fault in outages)
        return coverage

    def add_aims(self, aims: Iterable[Aim]) -> None:
        for aim in aims:
            self.aims.setdefault(Hit.of_aim(aim), aim)

    def update(self, other: Coverage) -> None:
        self.add_aims(other.aims.values())
        self.hits |= other.hits
        self.depth = max(self.depth, other.depth)
        self._add_durations(other.longest.items())

    def _add_durations(self, durations: Iterable[tuple[str, int]]) -> None:
        for kind, duration in durations:
            self.longest[kind] = max(duration, self.longest.get(kind, 0))

    def list_untried(self) -> list[Aim]:
        return sorted(aim for hit, aim in self.aims.items() if hit not in self.hits)

    def list_facts(self, *, verbose: bool) -> Iterator[Fact]:
        for text in self._describe_points():
            yield Fact("covered", text, "note")
        parts = [f"{plural(self.depth, 'fault')} deep"] if self.depth else []
        for kind, duration in sorted(self.longest.items()):
            parts.append(f"longest {kind} {format_duration(duration / SECOND)}")
        if parts:
            yield Fact("covered", "; ".join(parts), "note")
        untried = self.list_untried()
        if verbose:
            for aim in untried:
                point = aim.point
                occurrence = f" (occurrence {point.occurrence})" if point.occurrence > 1 else ""
                text = f"{aim.kind} {point.role} {point.name}{occurrence}, in {_PHASES[point.phase]}"
                yield Fact("untried", text, "note")
        elif untried:
            advice = f"{format_option('verbose', 'True')} lists them"
            yield Fact("untried", f"{plural(len(untried), 'point')}: {advice}", "note")

    def _describe_points(self) -> Iterator[str]:
        """Yield a line for each fault at each role."""
        groups = defaultdict[str, dict[Phase, list[bool]]](lambda: defaultdict(list))
        for hit, aim in sorted(self.aims.items(), key=lambda item: (item[1].kind == HOLD, item[0])):
            groups[_describe_hit(aim.fault, aim.point.role)][aim.point.phase].append(hit in self.hits)
        for subject, by_phase in groups.items():
            counts = [(by_phase[phase], words) for phase, words in _PHASES.items() if phase in by_phase]
            (tried, words), *others = counts
            parts = [f"{subject} at {sum(tried)} of {plural(len(tried), 'point')} in {words}"]
            yield ", ".join(parts + [f"{sum(tried)} of {len(tried)} in {words}" for tried, words in others])

    def to_json(self) -> dict[str, Any]:
        return {
            "points": [
                {
                    "fault": aim.fault,
                    "role": aim.point.role,
                    "point": aim.point.name,
                    "phase": aim.point.phase,
                    "occurrence": aim.point.occurrence,
                    "tried": hit in self.hits,
                }
                for hit, aim in self.aims.items()
            ],
            "fault_depth": self.depth,
            "longest_fault_seconds": {kind: time / SECOND for kind, time in sorted(self.longest.items())},
        }
