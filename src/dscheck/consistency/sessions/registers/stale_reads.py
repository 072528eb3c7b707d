"""Explain a violation of bounded staleness, from the proof that the engine has found for one key.

    time (ms)  process  operation
    1-2        ann      write(1)
    3-4        ann      write(2)
    7-8        bob      read() -> 1

The proof has two versions: the stale 1 and the newer 2. `build_anomaly` selects these three operations as the
witness, and says that the read was at least 1 version, or 3 ms, behind.

The `measure` of staleness is "versions" (k) or "time" (t, in nanoseconds), and `allowed` is the level's bound
on it.
"""

from collections.abc import Sequence
from typing import Final, NamedTuple

import numpy as np

from dscheck.common.formatting import plural
from dscheck.consistency.definitions.bounds import format_span
from dscheck.consistency.level_result import Anomaly, Witness
from dscheck.consistency.sessions.explanations import AccessExplainer

_MAX_VERSIONS_SHOWN: Final = 20
INFINITE_STALENESS: Final = 2**63 - 1
"""The bound when no amount of staleness explains the reads."""


class Version(NamedTuple):
    """A written value, as three accesses; -1 stands for none."""

    write: int
    """-1 for the initial value."""
    first_completed: int
    """The first to complete among the write and its reads. By then the write had taken effect."""
    last_read: int
    """The read of this value that was invoked last."""


class KeyBounds(NamedTuple):
    key_number: int
    """The keys are numbered in the order of their first access."""
    lower: int
    upper: int
    proof: str
    """The engine's kind of proof of the lower bound.

    - "later": real time orders a newer version after the one that a read saw.
    - "many": real time puts several versions between a read and the write that it saw.
    - "known": the recorded version order shows the lag.
    - "either": whichever of two writes came last, some read is stale.
    - "orders": there is no small proof.
    - "future": a read completed before its write began.
    """
    versions: Sequence[Version]
    """The versions in that proof, the stale one first."""


def build_anomaly(
    explainer: AccessExplainer, measure: str, worst: KeyBounds, allowed: int, key_count: int
) -> Anomaly:
    """Explain the key whose staleness exceeds `allowed` most. `key_count` keys exceed it."""
    if worst.lower == INFINITE_STALENESS:
        return _build_unbounded_anomaly(explainer, worst, key_count)
    if worst.proof == "orders":
        return _build_exhaustive_anomaly(explainer, measure, worst, allowed, key_count)
    is_time = measure == "time"
    shown, details = _select_versions(worst.proof, worst.versions, allowed)
    lag = _format_lag(worst.lower, is_time=is_time)
    describe = _describe_two_reads if worst.proof == "either" else _describe_stale_read
    age = f"was at least {lag} old" if lag else "was no longer current"
    sentence = describe(explainer, worst, age, is_time=is_time)
    accesses = _select_witness_accesses(explainer, worst.proof, shown, is_time=is_time)
    excess = _describe_excess(measure, allowed, worst.lower)
    return Anomaly(
        name="stale read" if is_time else f"not {allowed}-atomic",
        everyday=f"a read was at least {lag} behind" if lag else "a read was stale",
        witness=explainer.build_witness(accesses, sentence, details=(*excess, *details)),
        key=explainer.get_key(worst.versions[0].last_read),
        count=key_count,
    )


def _format_lag(lower: int, *, is_time: bool) -> str:
    """Return how far a read was behind; "" for 1 ns, which can come from events with equal timestamps."""
    if is_time:
        return "" if lower == 1 else format_span(lower)
    return plural(lower - 1, "version")  # k counts the latest version too


def _describe_stale_read(explainer: AccessExplainer, worst: KeyBounds, age: str, *, is_time: bool) -> str:
    stale, newer = worst.versions[0], worst.versions[-1]
    write = explainer.describe(newer.write)
    if newer.first_completed not in (newer.write, -1):
        write = f"{write}, which had taken effect when {explainer.describe(newer.first_completed)}"
    claim = age if is_time or worst.lower > 2 else "is not the latest version in any order of the writes"
    return f"{write}; then {explainer.describe(stale.last_read)}, which {claim}"


def _describe_two_reads(explainer: AccessExplainer, worst: KeyBounds, age: str, *, is_time: bool) -> str:
    one, other = worst.versions[0], worst.versions[-1]
    claim = age if is_time else "did not return the latest version"
    return (
        f"{explainer.describe(one.last_read)} after {explainer.format_value(other.write)} had taken effect, "
        f"and {explainer.describe(other.last_read)} after {explainer.format_value(one.write)} had taken "
        f"effect: whichever write came last, one of the reads {claim}"
    )


def _select_witness_accesses(
    explainer: AccessExplainer, proof: str, shown: Sequence[Version], *, is_time: bool
) -> list[int]:
    """Return the accesses that the proof needs for these versions, of which the first is the stale one.

    The witness must show two orders: the stale write took effect before the newer ones, and those took effect
    before the stale read began. The times of the writes may not show that:

        1-2  write(1)
        3-9  write(2)       overlaps the stale read, and so might take effect after it
        4-5  read() -> 2    `first_completed` of version 2: it shows that write(2) took effect by time 5
        7-8  read() -> 1    the stale read

    A lag in time is measured from `first_completed`, so then that access is always included. The proof
    "either" has one read of each of two versions, both invoked after both writes had taken effect. There, the
    stale write need only precede the read of the other version.
    """
    begin, end = (explainer.accesses.columns[name] for name in ("begin", "end"))
    stale, *newer = shown
    accesses = [stale.write, stale.last_read]
    for version in newer:
        accesses.append(version.write)
        if is_time or end[version.write] >= begin[stale.last_read]:
            accesses.append(version.first_completed)
        if proof == "either":
            accesses.append(version.last_read)
    if proof == "either":
        newer_begin = begin[newer[0].last_read]
    else:
        newer_begin = min(begin[version.write] for version in newer)
    if stale.write >= 0 and end[stale.write] >= newer_begin:
        accesses.append(stale.first_completed)
    return [access for access in accesses if access >= 0]


def _select_versions(
    proof: str, versions: Sequence[Version], allowed: int
) -> tuple[Sequence[Version], tuple[str, ...]]:
    """Return the versions to show in a witness, and a note on anything omitted.

    The proof "many" can have thousands of newer versions. For k=2, two of them are enough,
    because the stale version is then not among the 2 latest.
    """
    if proof == "known":
        return versions, ("the proof also uses the recorded version order",)
    newer = len(versions) - 1
    count = min(allowed, _MAX_VERSIONS_SHOWN)
    if proof != "many" or newer <= count:
        return versions, ()
    remark = "the proof also uses others" if count < allowed else "enough to violate the bound"
    return [versions[0], *versions[-count:]], (f"{count} of {newer} newer versions are shown: {remark}",)


def _describe_excess(measure: str, allowed: int, lower: int) -> tuple[str, ...]:
    if measure == "time" or lower == allowed + 1:
        return ()
    return (f"the bound is k={allowed}, but the reads need at least k={lower}",)


def _build_exhaustive_anomaly(
    explainer: AccessExplainer, measure: str, worst: KeyBounds, allowed: int, key_count: int
) -> Anomaly:
    lower = worst.lower
    accesses = find_accesses_of_key(explainer, worst.key_number)
    is_time = measure == "time"
    # The reads need k=`lower`, so they fail with k=`lower - 1`. For time, the sentence claims only t > 0.
    returned = "the latest version" if is_time or lower == 2 else f"one of the {lower - 1:,} latest versions"
    sentence = (
        f"the {len(accesses):,} operations have no order consistent with real time in which each read "
        f"returns {returned}"
    )
    everyday = "a read was stale" if is_time else f"a read was at least {plural(lower - 1, 'version')} behind"
    return Anomaly(
        name="stale read" if is_time else f"not {allowed}-atomic",
        everyday=everyday,
        witness=explainer.build_witness(
            accesses, sentence, details=_describe_excess(measure, allowed, lower)
        ),
        key=explainer.get_key(accesses[0]),
        count=key_count,
    )


def _build_unbounded_anomaly(explainer: AccessExplainer, worst: KeyBounds, key_count: int) -> Anomaly:
    proof, versions = worst.proof, worst.versions
    shown = [access for version in versions for access in version if access >= 0]
    if proof == "future":
        read = versions[0].last_read
        sentence = f"{explainer.describe(read)}, but that value was written only after the read completed"
        witness: Witness = explainer.build_witness(shown, sentence, minimal=True)
        return Anomaly(
            name="future read",
            everyday="a value was read before it was written",
            witness=witness,
            key=explainer.get_key(read),
            count=key_count,
        )
    sentence = "the recorded version order contradicts real time, so no bound explains the reads"
    if proof == "known":
        (older, _, _), (newer, _, _) = versions
        sentence = (
            f"{explainer.describe(older)} after {explainer.describe(newer)}, "
            "but the recorded version order has these writes in the opposite order"
        )
    else:
        shown = find_accesses_of_key(explainer, worst.key_number)
    return Anomaly(
        name="version order contradicts real time",
        everyday="a newer write was overwritten by an older one",
        witness=explainer.build_witness(shown, sentence),
        key=explainer.get_key(shown[0]),
        count=key_count,
    )


def find_accesses_of_key(explainer: AccessExplainer, key_number: int) -> list[int]:
    key = explainer.accesses.columns["key"]
    codes, first = np.unique(key, return_index=True)
    accesses: list[int] = np.flatnonzero(key == codes[np.argsort(first)[key_number]]).tolist()
    return accesses
