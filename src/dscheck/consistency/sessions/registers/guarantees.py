"""Check the four session guarantees of registers.

    read-your-writes      a read sees its session's earlier writes
    monotonic-reads       a read sees what its session's earlier reads saw
    monotonic-writes      a session's writes take effect in session order
    writes-follow-reads   a write takes effect after the writes that its session has read

To see a write is to return its value or a newer one. Here bob violates monotonic reads, since ann's session
shows that 2 is newer than 1:

    ann: write(1); write(2)
    bob: read() -> 2; read() -> 1

The version order of a key is often only partly known. A guarantee is violated if no possible order satisfies
it. The engine finds the violations, and this module explains them.

(Terry, Demers, Petersen, Spreitzer, Theimer, Welch: Session guarantees for weakly consistent replicated data,
PDIS 1994; Viotti and Vukolic, ACM CSUR 49(1), 2016, section 3.2.)
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Final, NamedTuple

from dscheck import _engine
from dscheck.common.limits import Limits
from dscheck.consistency.definitions.bounds import BoundedLevel
from dscheck.consistency.level_result import Anomaly, Edge, Finding
from dscheck.consistency.operation_formatting import format_location
from dscheck.consistency.reasons import Reason, Remedy
from dscheck.consistency.sessions.accesses import Sources
from dscheck.consistency.sessions.explanations import AccessExplainer

ALGORITHM: Final = (
    "one pass over each session with the known version orders (Terry et al. 1994; Viotti and Vukolic 2016); "
    "near-linear, but linear in a key's writes for each session if its version order is partly known"
)
_VERSION_ORDER_NOTE: Final = "the proof also uses the recorded version order"
_MAX_SESSIONS_REPORTED: Final = 10
_COMMON_NAMES: Final = {
    "read-your-writes": "a session did not see its own write",
    "monotonic-reads": "a session went back in time",
    "monotonic-writes": "writes of a session took effect out of order",
    "writes-follow-reads": "a write was ordered before a value that its session had read",
}


class _SessionViolation(NamedTuple):
    """The first violation of a guarantee in one session.

    If a session reads x as 2 and then as 1, and 1 is known to be older, then `prior` and `access` are those
    two reads, and `cycle` is empty.

    If the version order is only partly known, several reads may together demand an impossible order. Suppose
    that write(1) is known to precede write(2), and that a session reads 2, 3 and 1. Then `cycle` has the
    writes of 1, 2 and 3. Its step from 1 to 2 is known, and `forced_by` has two reads for each of the other
    steps.
    """

    session: int
    access: int
    prior: int
    """The session's earlier access that it conflicts with."""
    cycle: list[int]
    """Accesses of which each must precede the next; empty if `prior` and `access` suffice as the proof.

    As a special case, if a session reads the versions A, B and A, this may be just the read of B.
    """
    forced_by: list[tuple[int, int] | None]
    """For each step of the cycle, the session's two accesses that force it; None if other evidence does."""
    violation_count: int


def check_level(
    engine_accesses: _engine.Accesses, explainer: AccessExplainer, level: BoundedLevel, limits: Limits
) -> Finding:
    """Find the sessions that violate a guarantee. This is exact if the source of each read is known."""
    raw_violations, stop = engine_accesses.find_violations(
        level.name, seconds=limits.seconds, memory=limits.memory
    )
    if stop:
        return Finding(stop=stop)
    violations = [_SessionViolation(*raw) for raw in raw_violations]
    inconclusive = None
    # The engine skips a contradictory key. Its reads are thus unchecked, so a guarantee about reads cannot be
    # said to hold.
    constrains_reads = level.name in ("read-your-writes", "monotonic-reads")
    if constrains_reads and dict(engine_accesses.counts())["contradictory"]:
        inconclusive = Reason(
            "for some keys, no version order is consistent with the history", Remedy.FIND_IMPOSSIBLE_READ
        )
    source = Sources.of(engine_accesses).to_dict() if violations else {}
    anomalies = tuple(
        _build_anomaly(explainer, level.name, violation, source)
        for violation in violations[:_MAX_SESSIONS_REPORTED]
    )
    if violations and not dict(engine_accesses.counts())["evidence"]:  # no recorded order of writes
        anomalies = tuple(map(_drop_version_order_note, anomalies))
    processes = [explainer.format_session(violation.session) for violation in violations]
    operations = sum(violation.violation_count for violation in violations)
    return Finding(
        anomalies,
        inconclusive=inconclusive,
        measures={"sessions": processes, "operations": operations} if violations else {},
    )


def _drop_version_order_note(anomaly: Anomaly) -> Anomaly:
    """Remove the note on the recorded version order, for a history that records none.

    A witness without a cycle is then minimal.
    """
    witness = anomaly.witness
    return replace(anomaly, witness=replace(witness, details=(), minimal=not witness.edges))


def _build_anomaly(
    explainer: AccessExplainer, level: str, violation: _SessionViolation, source: Mapping[int, int]
) -> Anomaly:
    """Explain a violation. `source` maps each read to the write that it saw, or to a negative number."""
    _, access, prior, cycle, forced_by, count = violation
    sentence = _explain_violation(explainer, level, (prior, access), cycle, source)
    steps = zip(cycle, [*cycle[1:], *cycle[:1]], forced_by, strict=True) if len(cycle) > 1 else ()
    edges = tuple(_build_edge(explainer, *step) for step in steps)
    shown = [prior, access, *cycle, *(endpoint for pair in forced_by if pair for endpoint in pair)]
    shown += [source[endpoint] for endpoint in (prior, access) if source.get(endpoint, -1) >= 0]
    # The witness gets a note if the proof needs more than its operations:
    # * Without a cycle, a read of a written value is stale only because the version order says so. A read of
    #   the initial value needs no note, since that value is older than any write.
    # * In a history of lists, a "version" edge comes from the order of the elements in the lists that were
    #   read.
    uses_version_order = not edges and source.get(access, -1) >= 0 and access not in cycle
    uses_lists = explainer.accesses.has_lists and any(edge.kind == "version" for edge in edges)
    details = (_VERSION_ORDER_NOTE,) if uses_version_order or uses_lists else ()
    witness = explainer.build_witness(
        shown, sentence, edges=edges, details=details, minimal=not (edges or details)
    )
    key = explainer.get_key(access)
    return Anomaly(name=level, everyday=_COMMON_NAMES[level], witness=witness, key=key, count=count)


def _explain_violation(
    explainer: AccessExplainer, level: str, pair: tuple[int, int], cycle: list[int], source: Mapping[int, int]
) -> str:
    prior, access = pair
    if prior == access:  # the cycle has no step of a session
        return f"the history shows the writes in contradictory orders, so none respects {level}"
    first, second = explainer.describe(prior), explainer.format_action(access)

    def name_version(step: int) -> str:
        return _describe_version(explainer, step if explainer.is_write(step) else source.get(step, -1))

    if level == "monotonic-reads" and len(cycle) == 1:  # another read lies between two reads of one write
        regression = f"it went back from {name_version(cycle[0])} to {name_version(access)}"
        return f"{first}, then {explainer.format_action(cycle[0])}, and then {second}: {regression}"
    both = f"{first} and then {second}"
    if level == "monotonic-writes":
        return f"{both}, but the second write took effect first"
    if level == "writes-follow-reads" and source.get(prior) == access:
        return f"{both}, so the read returned its own session's later write"
    if explainer.format_value(prior) == explainer.format_value(access):
        return f"{both}, but {name_version(access)} precedes {name_version(prior)} in the version order"
    if level == "writes-follow-reads":
        return f"{both}, but that write is ordered before the version that it had read"
    return f"{both}, which is an older version"


def _describe_version(explainer: AccessExplainer, write: int) -> str:
    """Name a version by its write, as values may repeat; a negative number is the initial version."""
    if write < 0:
        return "the initial value"
    line = format_location(explainer.accesses.history, explainer.get_row(write))
    return f"the write of {explainer.format_value(write)} ({line})"


def _build_edge(
    explainer: AccessExplainer, source: int, target: int, forced_by: tuple[int, int] | None
) -> Edge:
    if forced_by is not None:
        prior, read = forced_by
        return explainer.build_edge(
            source, target, "session", f"{explainer.describe(prior)} and then {explainer.format_action(read)}"
        )
    kind, reason = explainer.explain_order(source, target)
    return explainer.build_edge(source, target, kind, reason)
