"""The check of each consistency level of sets. `CHECKERS`, at the end, maps the levels to them.

If an element was added twice, a read does not show which addition it saw. A check then runs twice. Without a
choice, it assumes neither, so a violation is certain. With a choice it assumes one, so the absence of a
violation proves the level. Otherwise the level is undecided.
"""

from collections import defaultdict
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import cached_property
from itertools import islice
from typing import Final

import numpy as np

from dscheck.common.formatting import plural
from dscheck.common.limits import Budget
from dscheck.consistency.definitions.bounds import BoundedLevel
from dscheck.consistency.level_result import Anomaly, Finding, Witness
from dscheck.consistency.linearizability import positions
from dscheck.consistency.reasons import Reason, Remedy
from dscheck.consistency.sessions.eventual import explain_missing_times, format_after, report_divergence
from dscheck.consistency.sessions.explanations import describe_cycle_of_rows
from dscheck.consistency.sessions.intervals import AccessTimes
from dscheck.consistency.sessions.sets import convergence
from dscheck.consistency.sessions.sets.chains import Chain, build_chains, find_cycle
from dscheck.consistency.sessions.sets.changes import SetChanges, SetRead
from dscheck.consistency.sessions.sets.choices import ChosenVisibility
from dscheck.consistency.sessions.sets.explanations import SetFormatter
from dscheck.consistency.sessions.sets.extraction import extract_changes, extract_reads
from dscheck.consistency.sessions.sets.staleness import Inversion, InversionFinder, select_worst
from dscheck.consistency.sessions.sets.visibility import GUARANTEES_BY_LEVEL, RequiredVisibility, Violation
from dscheck.consistency.sessions.sets.witnesses import WitnessBuilder
from dscheck.consistency.sessions.untested import AccessPattern
from dscheck.histories.history import NEVER, OK, History
from dscheck.histories.values import NIL

_COMMON_NAMES: Final = {
    "read-your-writes": "a session did not see its own addition",
    "monotonic-reads": "a session went back in time",
    "monotonic-writes": "additions of a session were seen out of order",
    "writes-follow-reads": "an addition was seen without what its session had read",
}
"""For the four session guarantees, which are reported for each session."""
_CAUSAL_COMMON_NAME: Final = "a read missed a causally earlier addition"
_MAX_SESSIONS_REPORTED: Final = 10
_MAX_BYTES: Final = 4 << 30
_BIT_SETS_PER_READ: Final = 3
"""For the estimate of memory: a read has bit sets of the changes that it saw, missed, and had to see."""


class TooLargeError(Exception):
    """The bit sets of a history's reads would take too much memory."""


@dataclass(frozen=True)
class SetHistory:
    """A history of sets, with the derived data that several levels share."""

    changes: SetChanges
    reads: tuple[SetRead, ...]

    @classmethod
    def from_history(cls, history: History) -> SetHistory:
        changes = extract_changes(history)
        has_result = (history.outcome == OK) & ((history.result != NIL) | history.calls("read"))
        bytes_per_read = changes.bit_count // 8 * _BIT_SETS_PER_READ
        if bytes_per_read * int(has_result.sum()) > _MAX_BYTES:
            read_count = plural(int(has_result.sum()), "read")
            change_count = plural(changes.bit_count, "change")
            raise TooLargeError(f"comparing {read_count} with {change_count} would take too much memory")
        return cls(changes, tuple(extract_reads(changes)))

    @cached_property
    def impossible_reads(self) -> tuple[SetRead, ...]:
        return tuple(read for read in self.reads if read.observation.impossibility)

    @cached_property
    def pattern(self) -> AccessPattern:
        history = self.changes.history
        rows = np.array([*(read.row for read in self.reads), *self.changes.rows], np.int64)
        is_write = np.arange(len(rows)) >= len(self.reads)
        return AccessPattern.select(history, rows, history.key[rows], is_write, shows_order=True)

    @cached_property
    def formatter(self) -> SetFormatter:
        return SetFormatter(self.changes, self.reads)

    def build_anomaly(self, name: str, everyday: str, row: int, witness: Witness, count: int = 1) -> Anomaly:
        history = self.changes.history
        key = history.values.value(int(history.key[row]))
        return Anomaly(name=name, everyday=everyday, witness=witness, key=key, count=count)

    @cached_property
    def has_reading_changes(self) -> bool:
        """Whether some addition or removal reports if its element was present."""
        history = self.changes.history
        is_change = history.calls("add") | history.calls("remove")
        return any(is_change[read.row] for read in self.reads)

    @cached_property
    def chains(self) -> list[Chain | tuple[SetRead, SetRead]]:
        return [*build_chains(self.changes, self.reads)]


def _check_visibility(sets: SetHistory, level: BoundedLevel, budget: Budget) -> Finding:
    """A level that is one guarantee gets an anomaly for each session. Any other gets a single anomaly."""
    guarantees = GUARANTEES_BY_LEVEL[level.name]
    if violations := RequiredVisibility(sets.changes, sets.reads, guarantees).find_violations(budget):
        builder = WitnessBuilder(sets.changes, sets.reads, guarantees)
        if level.name not in _COMMON_NAMES:
            row, witness = violations[0].read.row, builder.build_witness(violations[0])
            return Finding(
                (sets.build_anomaly(level.name, _CAUSAL_COMMON_NAME, row, witness, len(violations)),)
            )
        by_session: dict[int, list[Violation]] = defaultdict(list)
        for violation in violations:
            by_session[violation.read.session].append(violation)
        anomalies = (
            sets.build_anomaly(
                level.name,
                _COMMON_NAMES[level.name],
                first.read.row,
                builder.build_witness(first),
                1 + len(others),
            )
            for first, *others in islice(by_session.values(), _MAX_SESSIONS_REPORTED)
        )
        return Finding(tuple(anomalies))
    # No violation is certain. But with removals, or with `alternatives` (several changes that each explain a
    # result), the level is proved only if one choice passes too. That choice must also allow an order in
    # which each removal follows the additions that it undoes.
    if sets.changes.removals or any(read.observation.alternatives for read in sets.reads):
        likely = ChosenVisibility(sets.changes, sets.reads, guarantees)
        if likely.find_violations(budget) or not likely.has_valid_order:
            return Finding(
                inconclusive=Reason(
                    "the verdict depends on which of several changes of one element a read saw",
                    Remedy.UNIQUE_VALUES,
                )
            )
    return Finding()


def _find_incomparable_reads(sets: SetHistory) -> Finding | None:
    pairs = [chain for chain in sets.chains if not isinstance(chain, Chain)]
    if not pairs:
        return None
    left, right = pairs[0]
    witness = sets.formatter.explain_incomparable(left, right)
    everyday = "additions were seen in different orders"
    return Finding((sets.build_anomaly("no common order", everyday, left.row, witness, len(pairs)),))


def _check_prefix(sets: SetHistory, level: BoundedLevel, budget: Budget) -> Finding:
    """Check that the additions have one order, which respects sessions, such that each read sees a prefix.

    Two necessary conditions come first: the reads of each set form a chain, and monotonic writes holds. Then
    the chains and the sessions each order some additions, and the level holds if that gives no cycle.
    """
    necessary = _find_incomparable_reads(sets) or _check_visibility(
        sets, BoundedLevel("monotonic-writes"), budget
    )
    if necessary.anomalies:
        return necessary
    chains = [chain for chain in sets.chains if isinstance(chain, Chain)]
    if cycle := find_cycle(sets.changes, chains, choose=False):
        sentence = describe_cycle_of_rows(sets.changes.history, cycle)
        witness = Witness(operations=tuple(sorted(set(cycle))), sentence=sentence)
        everyday = "additions were seen out of order"
        return Finding((sets.build_anomaly(f"not {level.name}", everyday, cycle[0], witness),))
    if find_cycle(sets.changes, chains, choose=True):
        return Finding(
            inconclusive=Reason(
                "the verdict depends on which of several additions of one element came first",
                Remedy.UNIQUE_VALUES,
            )
        )
    return Finding()


def _check_staleness(sets: SetHistory, level: BoundedLevel, _budget: Budget) -> Finding:
    """Check that the history is linearizable if each read may start earlier by the bound.

    The level is violated if the bound is less than `least`, and holds if it is at least `enough`. Without a
    bound, the check measures those two, and only an inversion that no bound allows is a violation.
    """
    history = sets.changes.history
    if not history.ordered_in_time:
        return Finding(inconclusive=Reason("the history has no real-time order", Remedy.RECORD_TIMES))
    if (incomparable := _find_incomparable_reads(sets)) is not None:
        return incomparable
    if history.invoke_time is None or history.return_time is None:
        return Finding(inconclusive=Reason("the history has no timestamps", Remedy.RECORD_TIMES))
    # The timestamps leave the order of back-to-back pairs open. The history treats them as concurrent, which
    # constrains least, and so gives `least`. Any one order of them is a possible execution, and so gives
    # `enough`.
    pairs = positions.find_back_to_back(history)
    lower = upper = _find_worst_inversion(sets, history)
    if pairs is not None and len(pairs.first):
        upper = _find_worst_inversion(sets, next(pairs.enumerate_orderings()))
    bound = NEVER if level.time is None else level.time
    least = lower.needed_bound if lower else 0
    enough = upper.needed_bound if upper else 0
    measures = {"least_t": None if least == NEVER else least, "enough_t": None if enough == NEVER else enough}
    if lower is not None and (least > bound or not lower.is_read):
        everyday = "a read was stale" if lower.is_read else "a read fits no staleness bound"
        witness = sets.formatter.explain_inversion(lower)
        return Finding((sets.build_anomaly("stale read", everyday, lower.row, witness),), measures=measures)
    inconclusive = None
    if enough > bound or enough == NEVER:
        inconclusive = Reason(
            "several processes completed and invoked operations at the same instant, in an unknown order",
            Remedy.FINER_TIMES,
        )
    elif bound == 0 and sets.has_reading_changes:
        # A bound of 0 means linearizability, under which a change and its result take effect at one instant.
        inconclusive = Reason(
            "the results of additions were checked as separate reads; check linearizable instead", Remedy.NONE
        )
    return Finding(inconclusive=inconclusive, measures=measures)


def _find_worst_inversion(sets: SetHistory, history: History) -> Inversion | None:
    finder = InversionFinder(
        sets.changes, sets.reads, AccessTimes.from_history(history, np.arange(len(history)))
    )
    inversions = (finder.find_worst(chain) for chain in sets.chains if isinstance(chain, Chain))
    return select_worst(filter(None, inversions))


def _check_convergence(sets: SetHistory, level: BoundedLevel, _budget: Budget) -> Finding:
    history = sets.changes.history
    if reason := explain_missing_times(history, level, "addition"):
        return Finding(inconclusive=reason)
    final = convergence.find_final_reads(sets.changes, sets.reads, level.time)
    after = format_after(level)
    if not final.count:
        return Finding(
            inconclusive=Reason(f"no set was read {after} its last change", Remedy.READ_WHEN_SETTLED)
        )
    if not final.incomplete:
        return Finding()
    read, missing = final.incomplete[0]
    witness = sets.formatter.explain_lost(read, missing, after)
    everyday = "replicas did not converge"
    anomaly = sets.build_anomaly("not converged", everyday, read.row, witness, len(final.incomplete))
    return report_divergence(history, level, anomaly)


_Checker = Callable[[SetHistory, BoundedLevel, Budget], Finding]
_CLOSURE: Final = (
    "required visibility of each read, as a least fixed point (Terry et al. 1994; Brzezinski et al. 2004)"
)
CHECKERS: Final[Mapping[str, tuple[str, _Checker]]] = {
    **dict.fromkeys(GUARANTEES_BY_LEVEL, (_CLOSURE, _check_visibility)),
    "consistent-prefix": ("reads as a chain, and one acyclicity test", _check_prefix),
    "bounded-staleness": (
        "reads as a chain in real time, exact (delta-atomicity, Golab, Li, Shah 2011)",
        _check_staleness,
    ),
    "eventual": ("the reads of each set after its last change (Vogels 2009)", _check_convergence),
}
"""The description of each level's algorithm, and the function that runs it."""
