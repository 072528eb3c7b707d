"""Check the database's own start and commit timestamps, by replaying the transactions in their order.

The database claims that each transaction wrote at its commit timestamp, and read at its start timestamp
(snapshot isolation) or at its commit timestamp (serializability). Here that is false, since bob started after
ann's commit:

    start  commit  transaction
    1      2       ann: w(x, 1)
    3      4       bob: r(x) = nil

If the claim holds, so does the level of the same name without `timestamped-`. If it fails, another order may
still explain the history: this one is serializable, with bob first.

Each of the two levels has two stronger variants. With `strong-session-`, the timestamps must also agree with
the order of each session (a process of the history). With `strong-` alone, they must agree with real time.

The replay takes O(n log n) time. It follows Chronos ("Online Timestamp-based Transactional Isolation Checking
of Database Systems", ICDE 2025, arXiv 2504.01477).
"""

import time
from collections import Counter
from collections.abc import Sequence
from itertools import pairwise
from typing import Final, NamedTuple

import numpy as np

from dscheck import _engine
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import plural
from dscheck.common.limits import Limits
from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions.timestamped_levels import LEVELS
from dscheck.consistency.level_result import (
    Anomaly,
    Edge,
    LevelResult,
    Witness,
    choose_verdict,
    with_undecided_reasons,
)
from dscheck.consistency.operation_formatting import format_transaction, format_value
from dscheck.consistency.reasons import Reason, Remedy
from dscheck.histories.history import APPEND, FAIL, MICRO_KINDS, NEVER, READ, WRITE, History
from dscheck.histories.values import Codes

_ALGORITHM = "execution in the order of the database's timestamps (Chronos, arXiv 2504.01477)"
_ANOMALY_NAMES: Final = {
    "external": ("EXT", "read contradicts its snapshot timestamp"),
    "internal": ("INT", "own write not seen"),
    "conflict": ("NOCONFLICT", "concurrent writes of one key"),
    "session": ("SESSION", "session out of order"),
    "time": ("REALTIME", "timestamps contradict real time"),
    "stamps": ("timestamps", "commit before start"),
}
"""The formal and the common name of each kind of finding."""


class _TimestampFinding(NamedTuple):
    kind: str
    """A key of `_ANOMALY_NAMES`."""
    row: int
    micro_index: int
    """The index of the read or write in `history.micro`, or -1."""
    other_row: int
    """The other transaction involved, or -1."""


def check_levels(
    history: History, levels: Sequence[str] = LEVELS, limits: Limits | None = None
) -> list[LevelResult]:
    """Check the given LEVELS. This takes microseconds per transaction, so `limits` is ignored.

    Raises:
        DscheckError: There are no timestamps, or operations other than reads, writes and appends.
    """
    del limits
    if history.micro is None or history.begin_stamp is None or history.commit_stamp is None:
        raise DscheckError(f"{history.name} has no transactions with start and commit timestamps")
    unsupported = {MICRO_KINDS[kind] for kind in history.micro.kinds - {READ, WRITE, APPEND}}
    if unsupported:
        raise DscheckError(
            "timestamped transactions may only read, write and append, but the history also has "
            f"{', '.join(sorted(unsupported))}"
        )
    return [_check_level(history, level) for level in levels]


def drop_unclaimed_levels(results: Sequence[LevelResult]) -> list[LevelResult]:
    """Drop the timestamped levels that the database evidently does not claim.

    A transaction reads either at its start timestamp (snapshot isolation) or at its commit timestamp
    (serializability). If the user did not specify which, keep the interpretation under which fewer
    of the three variants are violated, or both if there is a tie. Other levels are always kept.
    """
    bases = {name: name.rpartition("timestamped-")[2] for name in LEVELS}
    unviolated = Counter(
        bases.get(result.level) for result in results if result.verdict is not Verdict.VIOLATED
    )
    best = max(unviolated[base] for base in bases.values())
    return [
        result for result in results if result.level not in bases or unviolated[bases[result.level]] == best
    ]


def _check_level(history: History, level: str) -> LevelResult:
    if level not in LEVELS:
        raise ValueError(f"not a timestamped level: {level}")
    start = time.process_time()
    micro, values = history.micro, history.values
    assert micro is not None
    assert history.begin_stamp is not None
    assert history.commit_stamp is not None
    # The engine lists only the first findings of each kind, and `counts` has their full numbers. `unstamped`
    # counts the committed transactions without timestamps, which it cannot replay. `uncertain_reads` counts
    # the reads that may have seen a write of a transaction without timestamps.
    findings, counts, (transactions, reads, uncertain_reads, unstamped) = _engine.replay_timestamps(
        (
            history.process,
            history.outcome,
            history.invoked,
            history.returned,
            history.begin_stamp,
            history.commit_stamp,
        ),
        (micro.offsets, micro.kind, micro.key, micro.value),
        (np.array(values.offsets, np.int64), np.array(values.items, np.int64)),
        initial=values.code(history.metadata.initial),
        serializable=level.endswith("serializable"),
        sessions=level.startswith("strong-"),
        time=level.startswith("strong-timestamped") and history.ordered_in_time,
    )
    anomalies = _build_anomalies(history, [_TimestampFinding(*raw) for raw in findings], dict(counts))
    has_ties = _has_ties(history, reads_at_start=level.endswith("snapshot-isolation"))
    if has_ties:  # another order of the equal timestamps may have no anomaly
        anomalies = ()
    reasons = []
    if uncertain_reads:
        reasons.append(
            Reason(
                f"{plural(uncertain_reads, 'read')} may show writes of transactions without timestamps",
                Remedy.DISTINCT_TIMESTAMPS,
            )
        )
    if unstamped:
        reasons.append(
            Reason(
                f"{plural(unstamped, 'committed transaction')} without timestamps could not be checked",
                Remedy.DISTINCT_TIMESTAMPS,
            )
        )
    if has_ties:
        reasons.append(
            Reason(
                "some conflicting transactions have equal timestamps, so their order is unknown",
                Remedy.DISTINCT_TIMESTAMPS,
            )
        )
    if level.startswith("strong-timestamped") and not history.ordered_in_time:
        reasons.append(Reason("the history has no real-time order between sessions", Remedy.RECORD_TIMES))
    # Without reads, only conflicts between writers, or their order in a session or in time, can be wrong.
    compares_writers = transactions > 1 and level != "timestamped-serializable"
    result = LevelResult(
        level=level,
        verdict=choose_verdict(anomalies, reasons),
        covered=f"{plural(transactions, 'transaction')} with timestamps, {plural(reads, 'read')}",
        algorithm=_ALGORITHM,
        anomalies=anomalies,
        vacuous=not (reads or compares_writers or anomalies or reasons),
        seconds=time.process_time() - start,
    )
    return with_undecided_reasons(result, reasons)


def _has_ties(history: History, *, reads_at_start: bool) -> bool:
    assert history.commit_stamp is not None
    rows = np.flatnonzero((history.outcome != FAIL) & (history.commit_stamp != NEVER))
    rows = rows[np.argsort(history.commit_stamp[rows], kind="stable")]
    stamps = history.commit_stamp[rows]
    # Each group of rows with an equal timestamp lies between two of these indices.
    bounds = np.flatnonzero(np.concatenate([[True], stamps[1:] != stamps[:-1], [True]]))
    groups = (rows[begin:end] for begin, end in pairwise(bounds) if end - begin > 1)
    return any(_has_conflict(history, group, reads_at_start) for group in groups)


def _has_conflict(history: History, rows: Codes, reads_at_start: bool) -> bool:
    """Whether the order of these transactions, which have the same commit timestamp, may matter.

    It may if two share a session, or if one writes a key that another accesses at that timestamp. Writes
    always happen then. With `reads_at_start` (snapshot isolation), reads happen at the start timestamp, so
    they count only if it equals the commit timestamp.
    """
    assert history.micro is not None
    assert history.begin_stamp is not None
    assert history.commit_stamp is not None
    if len(np.unique(history.process[rows])) < len(rows):
        return True
    touched: set[int] = set()
    written: set[int] = set()
    for row in rows:
        span = slice(history.micro.offsets[row], history.micro.offsets[row + 1])
        keys, kinds = history.micro.key[span], history.micro.kind[span]
        writes = set(keys[kinds != READ].tolist())
        reads_at_commit = not reads_at_start or history.begin_stamp[row] == history.commit_stamp[row]
        accessed = set(keys.tolist()) if reads_at_commit else writes
        if accessed & written or writes & touched:
            return True
        touched |= accessed
        written |= writes
    return False


def _build_anomalies(
    history: History, findings: list[_TimestampFinding], counts: dict[str, int]
) -> tuple[Anomaly, ...]:
    first: dict[str, _TimestampFinding] = {}
    for finding in findings:
        first.setdefault(finding.kind, finding)
    return tuple(_build_anomaly(history, finding, counts[finding.kind]) for finding in first.values())


def _build_anomaly(history: History, finding: _TimestampFinding, count: int) -> Anomaly:
    kind, row, index, other = finding
    name, everyday = _ANOMALY_NAMES[kind]
    micro = history.micro
    assert micro is not None
    key = None if index < 0 else history.values.value(int(micro.key[index]))
    sentence = _explain_finding(history, finding)
    rows = tuple(sorted({row, other} - {-1}))
    edge_kinds = {"session": "session", "time": "real-time", "conflict": "ww"}
    edges: tuple[Edge, ...] = ()
    if kind in edge_kinds and other >= 0:
        edges = (Edge(other, row, edge_kinds[kind], sentence, key),)
    witness = Witness(operations=rows, sentence=sentence, edges=edges, minimal=True)
    return Anomaly(name=name, everyday=everyday, witness=witness, key=key, count=count)


def _explain_finding(history: History, finding: _TimestampFinding) -> str:
    kind, row, index, other = finding
    name = format_transaction(history, row)
    other_name = "" if other < 0 else format_transaction(history, other)
    assert history.micro is not None
    assert history.begin_stamp is not None
    assert history.commit_stamp is not None
    subject = f"{name}, with timestamps {history.begin_stamp[row]} to {history.commit_stamp[row]},"
    key = f"key {format_value(history.values.value(int(history.micro.key[index])))}" if index >= 0 else ""
    value = format_value(history.values.value(int(history.micro.value[index]))) if index >= 0 else ""
    other_commit = None if other < 0 else history.commit_stamp[other]
    commit = f", which committed at {other_commit}"
    too_early = f"but its timestamp precedes that transaction's commit at {other_commit}"
    match kind:
        case "external":
            last = (
                f"its last writer was {other_name}{commit}" if other_name else "no transaction had written it"
            )
            return f"{subject} read {value} from {key}, but as of its timestamp {last}."
        case "internal":
            return f"{subject} read {value} from {key}, which differs from its own write."
        case "conflict":
            return f"{subject} wrote {key} concurrently with {other_name}{commit}."
        case "session":
            return f"{subject} follows {other_name} in the same session, {too_early}."
        case "time":
            return f"{subject} was invoked after {other_name} completed, {too_early}."
        case _:
            return f"{subject} committed before it started."
