"""The five consistency levels of Azure Cosmos DB, as presets: combinations of this package's levels.

(Microsoft: Consistency levels in Azure Cosmos DB. The formal meaning is that of the TLA+ specifications in
Azure/azure-cosmos-tla.)

    cosmos-strong               reads return the latest version: bounded-staleness:k=1
    cosmos-bounded-staleness    reads lag by at most K versions and time T, and see a prefix; pass K as k
                                and T as t: `cosmos-bounded-staleness:k=100,t=5s`
    cosmos-session              the four session guarantees, and consistent prefix
    cosmos-consistent-prefix    reads see a prefix of the order of writes
    cosmos-eventual             replicas converge once writes have stopped

Cosmos DB's lag of K versions means that a read returns one of the K + 1 latest versions. The level
`bounded-staleness` counts the latest version too, so `expand_preset` adds 1 to the preset's k.

A single execution must satisfy all levels of a preset. Each level may hold under its own version order
although no order satisfies all. For example, a session reads 1, writes 2 and reads 1 again.
Writes-follow-reads puts 2 after 1, and read-your-writes puts 1 after 2. So after the levels of
`expand_preset` have been checked separately, `check_level` searches for one order of all writes.
"""

from collections.abc import Mapping
from typing import Final

from dscheck import _engine
from dscheck.common.errors import DscheckError
from dscheck.common.limits import Limits
from dscheck.consistency.definitions.bounds import BoundedLevel
from dscheck.consistency.definitions.session_levels import GUARANTEES
from dscheck.consistency.level_result import Anomaly, Edge, Finding
from dscheck.consistency.reasons import Reason, Remedy
from dscheck.consistency.sessions.accesses import NOT_A_READ, Sources
from dscheck.consistency.sessions.explanations import AccessExplainer
from dscheck.consistency.sessions.session_order import NO_ACCESS

ALGORITHM: Final = (
    "one write order for all levels: acyclicity, O(n log n); transactions as in consistent-prefix"
)
_ANOMALY_NAME: Final = "no common order"
_COMMON_NAME: Final = "each level can be satisfied separately, but no single execution satisfies them all"


def expand_preset(preset: BoundedLevel) -> tuple[BoundedLevel, ...]:
    prefix = BoundedLevel("consistent-prefix")
    match preset.name:
        case "cosmos-strong":
            return (BoundedLevel("bounded-staleness", versions=1),)
        case "cosmos-bounded-staleness":
            if preset.versions is None and preset.time is None:
                raise DscheckError(
                    "cosmos-bounded-staleness needs bounds, as in cosmos-bounded-staleness:k=100,t=5s"
                )
            versions = None if preset.versions is None else preset.versions + 1
            return (BoundedLevel("bounded-staleness", versions=versions, time=preset.time), prefix)
        case "cosmos-session":
            return (*(BoundedLevel(name) for name in GUARANTEES), prefix)
        case "cosmos-consistent-prefix":
            return (prefix,)
        case _:
            return (BoundedLevel("eventual", time=preset.time),)


def check_level(
    engine_accesses: _engine.Accesses, explainer: AccessExplainer, preset: BoundedLevel, limits: Limits
) -> Finding:
    """Check that one execution satisfies all levels of a preset, given that each holds separately."""
    history, first_level = explainer.accesses.history, expand_preset(preset)[0]
    with_sessions = preset.name == "cosmos-session"
    # Without the session guarantees, a preset combines at most a prefix and a bound on staleness. The two can
    # conflict only if both constrain the order. The prefix does not if there are no transactions, since a
    # read of a single key always sees a prefix. Staleness does not if there is no real time.
    if not with_sessions and (history.micro is None or not history.ordered_in_time):
        return Finding()
    # The bounds, if any, are on the first level.
    holds, cycle, stop = engine_accesses.prefix(
        sessions=with_sessions,
        versions=first_level.versions,
        time=first_level.time,
        seconds=limits.seconds,
        memory=limits.memory,
    )
    if stop:
        return Finding(stop=stop)
    if holds is None:
        return Finding(
            inconclusive=Reason(
                "the search found neither a write order for all levels nor a proof that none exists",
                Remedy.SMALLER_RUN,
            )
        )
    return Finding() if holds else Finding((_build_anomaly(engine_accesses, explainer, cycle),))


def _build_anomaly(
    engine_accesses: _engine.Accesses, explainer: AccessExplainer, cycle: list[int]
) -> Anomaly:
    """Explain a cycle of accesses. It is empty if an exhaustive search found the violation."""
    if not cycle:
        all_accesses = range(len(explainer.accesses))
        count = len(set(map(explainer.get_row, all_accesses)))
        sentence = f"no order of the writes in these {count:,} operations satisfies all the levels"
        return Anomaly(
            name=_ANOMALY_NAME, everyday=_COMMON_NAME, witness=explainer.build_witness(all_accesses, sentence)
        )
    sentence = explainer.describe_cycle(cycle)
    shown, edges = list(cycle), []
    # The reads that force the order of a cycle of writes are not in the cycle, so they are added.
    if all(map(explainer.is_write, cycle)):
        sources = Sources.of(engine_accesses).to_dict()
        for earlier, later in zip(cycle, [*cycle[1:], *cycle[:1]], strict=True):
            reasons, edge = _explain_step(explainer, sources, earlier, later)
            shown += reasons
            edges.append(edge)
    witness = explainer.build_witness(shown, sentence, edges=tuple(edges))
    return Anomaly(
        name=_ANOMALY_NAME, everyday=_COMMON_NAME, witness=witness, key=explainer.get_key(cycle[0])
    )


def _explain_step(
    explainer: AccessExplainer, sources: Mapping[int, int], earlier: int, later: int
) -> tuple[list[int], Edge]:
    """Return the accesses that force one write before another, and the edge between the writes.

    If `earlier` is w(1) and `later` is w(2), the cases are:

        one session did            returned accesses     reason for the edge
        r -> 1, then w(2)          the read              writes follow reads
        w(1), then r -> 2          both                  read your writes
        r -> 1, then r -> 2        both                  monotonic reads
        anything else              none                  session order, or a recorded order of versions

    Writes are compared by their rows, so a read of any write of the same transaction counts.
    """
    row = explainer.accesses.columns["row"]

    def list_reads_of(write: int) -> list[int]:
        return [access for access, source in sources.items() if source >= 0 and row[source] == row[write]]

    if not explainer.is_session_ordered(earlier, later):
        # Either a session read the earlier write and then made the later one,
        for read in list_reads_of(earlier):
            if explainer.is_session_ordered(read, later):
                reason = f"{explainer.describe(read)} and then {explainer.format_action(later)}"
                return [read], explainer.build_edge(earlier, later, "session", reason)
        # or it wrote or read the earlier one and then read the later one.
        for read in list_reads_of(later):
            prior = _find_previous_access(explainer, sources, read)
            # the write that `prior` is or that it read; negative if there is none
            version = prior if sources.get(prior) == NOT_A_READ else sources.get(prior, -1)
            if version >= 0 and row[version] == row[earlier]:
                reason = f"{explainer.describe(prior)} and then {explainer.format_action(read)}"
                return [prior, read], explainer.build_edge(earlier, later, "session", reason)
    return [], explainer.build_edge(earlier, later, *explainer.explain_order(earlier, later))


def _find_previous_access(explainer: AccessExplainer, sources: Mapping[int, int], read: int) -> int:
    key, before = explainer.accesses.columns["key"], explainer.accesses.columns["before"]
    access = int(before[read])
    while access != NO_ACCESS and (key[access] != key[read] or access not in sources):
        access = int(before[access])
    return -1 if access == NO_ACCESS else access
