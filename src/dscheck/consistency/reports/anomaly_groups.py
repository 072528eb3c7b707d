"""Group anomalies, so that a defect is reported once even if each level has its own name for it.

One stale read may be "not linearizable" with the witness {write, read}, and violate `read-your-writes` with
the same two operations. The report then explains one of these, and lists both levels under it.
"""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, field

from dscheck.consistency.level_result import Anomaly, LevelResult
from dscheck.consistency.levels import DURABLE, list_implied, select_weakest


@dataclass(slots=True)
class AnomalyGroup:
    """Anomalies whose witnesses have largely the same operations."""

    anomalies: list[Anomaly]
    """The one explained in the fewest lines is first; of those, the one of the weakest level."""
    levels: list[str] = field(default_factory=list)
    """The violated levels, strongest first."""
    breaks_new_level: bool = True
    """Whether it violates a level whose violation does not follow from the earlier groups."""

    @property
    def primary(self) -> Anomaly:
        return self.anomalies[0]

    @property
    def operations(self) -> tuple[int, ...]:
        """The rows of the primary witness and of the witnesses close to it, in invocation order.

        A much larger witness is left out. It joined the group only because it violates no new level.
        """
        primary_rows = self.primary.witness.operations
        all_rows = {
            row
            for anomaly in self.anomalies
            if _is_close(primary_rows, anomaly)
            for row in anomaly.witness.operations
        }
        return primary_rows if all_rows == set(primary_rows) else tuple(sorted(all_rows))

    def covers(self, other: Anomaly, levels: Iterable[str]) -> bool:
        """Whether an anomaly that violates `levels` belongs to this group.

        It does if its witness is close to the primary one, as {1, 2, 3} is to {1, 2}. A much larger witness,
        such as {1, 2, 3, 4, 5}, must contain the primary rows, and the violation of its levels must follow
        from the group's. It then shows nothing new.
        """
        primary_rows = self.primary.witness.operations
        has_all = set(primary_rows) <= set(other.witness.operations)
        is_close = bool(primary_rows) and _is_close(primary_rows, other)  # a failed assertion has no rows
        return is_close or (has_all and _are_implied_violations(levels, self.levels))

    @property
    def weakest_levels(self) -> tuple[str, ...]:
        return select_weakest(self.levels)


def group_anomalies(results: Sequence[LevelResult], requested: Collection[str] = ()) -> list[AnomalyGroup]:
    """Group the anomalies of `results`, which are ordered strongest first.

    A lost write comes first, since it usually causes the other anomalies. The groups that a `requested` level
    found itself follow, and then the others that violate one. Among these, the groups that violate a new
    level come first, then those with short explanations, then those of weak levels.
    """
    groups: list[AnomalyGroup] = []
    violated: set[str] = set()
    # The sort is stable, so among equally short explanations those of weak levels stay first.
    for anomaly in sorted(deduplicate_anomalies(results), key=_measure_explanation):
        levels = [
            result.level for result in results if _identify(anomaly) in map(_identify, result.anomalies)
        ]
        group = next((group for group in groups if group.covers(anomaly, levels)), None)
        if group is None:
            group = AnomalyGroup([], breaks_new_level=not _are_implied_violations(levels, violated))
            groups.append(group)
        violated.update(levels)
        group.anomalies.append(anomaly)
        group.levels = [result.level for result in results if result.level in {*group.levels, *levels}]

    def rank(group: AnomalyGroup) -> tuple[bool, ...]:
        is_allowed = not any(_are_implied_violations([level], group.levels) for level in requested)
        is_unrequested = set(requested).isdisjoint(group.levels)
        return DURABLE not in group.levels, is_allowed, is_unrequested, not group.breaks_new_level

    return sorted(groups, key=rank)


def select_evidence(groups: Sequence[AnomalyGroup], requested: Collection[str]) -> list[AnomalyGroup]:
    """Return the first group, and a further one only for a requested level that is not yet explained."""
    evidence: list[AnomalyGroup] = []
    explained: set[str] = set()
    for group in groups:
        if not _are_implied_violations({*requested, DURABLE}.intersection(group.levels), explained):
            evidence.append(group)
            explained.update(group.levels)
            if DURABLE in group.levels:
                explained.add("linearizable")
    return evidence


def select_further(groups: Sequence[AnomalyGroup], requested: Collection[str]) -> list[AnomalyGroup]:
    """Return the groups of the requested levels that `select_evidence` leaves out.

    The witnesses of other levels often show the same fault again, by a longer way.
    """
    evidence = select_evidence(groups, requested)
    return [
        group for group in groups if group not in evidence and not set(requested).isdisjoint(group.levels)
    ]


def deduplicate_anomalies(results: Iterable[LevelResult]) -> list[Anomaly]:
    """Return each anomaly once, even if several levels forbid it; those of the weakest levels first."""
    distinct: dict[tuple[str, tuple[int, ...]], Anomaly] = {}
    for result in reversed(tuple(results)):
        for anomaly in result.anomalies:
            distinct.setdefault(_identify(anomaly), anomaly)
    return list(distinct.values())


def _identify(anomaly: Anomaly) -> tuple[str, tuple[int, ...]]:
    return anomaly.name, anomaly.witness.operations


def _measure_explanation(anomaly: Anomaly) -> tuple[int, int]:
    """Return the length of an explanation, as its numbers of remarks and of dependency edges.

    A report prints one sentence, and then a line for each of these. Counting lines instead of characters
    keeps the order independent of the wording.
    """
    witness = anomaly.witness
    return len(witness.details), len(witness.edges)


def _are_implied_violations(levels: Iterable[str], violated: Collection[str]) -> bool:
    """Whether the violation of each of `levels` follows from those of `violated`."""
    return all(level in violated or not list_implied(level).isdisjoint(violated) for level in levels)


def _is_close(rows: Sequence[int], anomaly: Anomaly) -> bool:
    """Whether one of `rows` and the witness contains the other, and is at most twice as large."""
    smaller, larger = sorted((set(rows), set(anomaly.witness.operations)), key=len)
    return smaller <= larger and len(larger) <= 2 * len(smaller)
