"""Check that a history of a `versioned-kv` is linearizable, and list what the verdict assumes.

    ann   put(k, {value: a, if_absent: true}) -> succeeded
    bob   put(k, {value: b, if_absent: true}) -> succeeded

No order explains this, since the second `put` would find the key present. The search for an order is in the
engine's `StoreHistory`. This module prepares the times, and makes a `LevelResult` of the outcome.

With `is_initial_unknown`, the store may have had keys and store revisions before the log began.
"""

from collections.abc import Iterator
from dataclasses import replace
from math import isinf
from typing import Final

import numpy as np

from dscheck._engine import InvalidCallError, StoreHistory
from dscheck.common.account import Account, Doubt, Guess, name_doubt
from dscheck.common.formatting import plural
from dscheck.common.limits import STOP_REASONS, Budget
from dscheck.common.option_names import format_option
from dscheck.common.verdict import Verdict
from dscheck.consistency.level_result import (
    NOTHING_TESTED,
    LevelResult,
    choose_verdict,
    with_undecided_reasons,
)
from dscheck.consistency.linearizability.positions import require_real_time
from dscheck.consistency.reasons import Reason, Remedy
from dscheck.consistency.versioned_kv.witness import build_anomaly
from dscheck.histories.errors import shorten_input
from dscheck.histories.formats.columns.parsing.times import UNIT_NAMES
from dscheck.histories.history import FAIL, NEVER, OK, History
from dscheck.specifications.specification import format_literal
from dscheck.specifications.versioned_kv import VersionedKeyValue

_ALGORITHM: Final = "depth-first search (Wing and Gong 1993, Lowe 2017), guided by versions and values"
_REASONS: Final = {
    **STOP_REASONS,
    "leases": Reason(
        "only each key by itself was linearized, and keys from before the log may share a lease",
        Remedy.INITIAL_VALUE,
    ),
}
"""Why the level is undecided, for each outcome of the engine other than "holds" and "violated".

The engine lets each key from before the log expire in a revision of its own, but keys of one lease would
share a revision. So it reports "leases" if it finds no order for several keys, and that may be the cause.
"""
_UNTESTED: Final = Doubt.of_vacuity(
    "no result depends on a write that is known to have taken effect",
    "record reads or conditional writes, with their results",
    name=NOTHING_TESTED,
)
_BEFORE_THE_LOG: Final = (
    "reads and events of revisions before the log, and counts of unlisted keys, are right"
)
_UNCERTAIN_TTL: Final = "a renewal whose grant is uncertain lasted for the right ttl"
_NANOSECONDS_PER_SECOND: Final = 1e9


def check(
    history: History, store: VersionedKeyValue, budget: Budget, *, is_initial_unknown: bool
) -> LevelResult:
    """Check linearizability, which includes expiry and watches. Raises HistoryError for a malformed call."""
    require_real_time(history)
    history, disorder = _order_times(history)
    # A time may have moved by up to `disorder`, so an expiry gets that much more tolerance.
    store = VersionedKeyValue(
        versions=store.versions, tolerance=store.tolerance + disorder, late=store.late + disorder
    )
    compiled = _compile(history, store, budget, is_initial_unknown=is_initial_unknown)
    outcome, conflicts = compiled.check(budget.seconds_left, budget.memory)
    anomalies = []
    if outcome == "violated":
        anomalies.append(
            build_anomaly(
                history,
                conflicts,
                expiry_rule=_describe_expiry(store) if compiled.longest_ttl else "",
                is_initial_unknown=is_initial_unknown,
            )
        )
    undecided_reasons = [] if outcome in ("holds", "violated") else [_REASONS[outcome]]
    verdict = choose_verdict(anomalies, undecided_reasons)
    account = _build_account(history, store, compiled, is_initial_unknown=is_initial_unknown)
    is_vacuous = verdict is Verdict.HOLDS and not compiled.tests_anything()
    covered = (
        f"{plural(compiled.key_count, 'key')}, {plural(int((history.outcome != FAIL).sum()), 'operation')}"
    )
    if events := compiled.count_events():
        covered += f", {plural(events, 'watch event')}"
    doubts: tuple[Doubt, ...] = (_UNTESTED,) if is_vacuous else ()
    if verdict is Verdict.HOLDS and not is_vacuous:
        doubts = tuple(_iter_untested_parts(history, store, compiled, events))
    result = LevelResult(
        level="linearizable",
        verdict=verdict,
        covered=covered,
        algorithm=_ALGORITHM,
        anomalies=tuple(anomalies),
        vacuous=is_vacuous,
        out_of_memory=outcome == "memory",
        measures={"keys": compiled.key_count, "watch events": events},
        seconds=budget.elapsed(),
        account=history.account + replace(account, untested=doubts),
    )
    return with_undecided_reasons(result, undecided_reasons)


def _order_times(history: History) -> tuple[History, float]:
    """Make the times agree with the order of events. Also return the greatest change, in seconds.

    A recorder's threads read the clock before they append an event, so times can be a little out of order.
    Each time is raised to the greatest one before it: 10, 14, 12, 15 become 10, 14, 14, 15.
    """
    if history.invoke_time is None or history.return_time is None:
        return history, 0.0
    positions = np.concatenate([history.invoked, history.returned])
    times = np.concatenate([history.invoke_time, history.return_time])
    order = np.argsort(positions, kind="stable")
    order = order[(positions[order] != NEVER) & (times[order] != NEVER)]
    raised = np.maximum.accumulate(times[order])
    disorder = int((raised - times[order]).max(initial=0)) / _NANOSECONDS_PER_SECOND
    times[order] = raised
    starts, ends = np.split(times, 2)
    return replace(history, invoke_time=starts, return_time=ends), disorder


def _compile(
    history: History, store: VersionedKeyValue, budget: Budget, *, is_initial_unknown: bool
) -> StoreHistory:
    try:
        compiled = StoreHistory(
            history,
            versions=store.versions,
            starts_empty=not is_initial_unknown,
            has_times=history.invoke_time is not None and history.return_time is not None,
            early=store.tolerance,
            late=store.late,
            memory=budget.memory,
        )
    except InvalidCallError as error:
        # `code` is the value code of the offending value, if there is one.
        row, problem, code = error.args
        if code is not None:
            problem += f" {shorten_input(format_literal(history.values.value(code)))}"
        raise history.error_at(
            row,
            f"{history.functions[history.function[row]]}: {problem}",
            fix="see the functions and their fields in `dscheck guide versioned-kv`",
        ) from None
    if compiled.longest_ttl:
        _check_time_unit(history, compiled.longest_ttl)
    return compiled


def _check_time_unit(history: History, ttl: float) -> None:
    """Raise HistoryError if the times seem not to be nanoseconds, and the run is far shorter than a ttl.

    Times in seconds that are read as nanoseconds make the run seem to last only an instant, so that every
    expiry would seem too early.
    """
    unit, starts = history.metadata.suspected_time_unit, history.invoke_time
    assert starts is not None
    if unit and unit != "ns" and (starts.max() - starts.min()) / _NANOSECONDS_PER_SECOND < ttl / 100:
        problem = f"the times look like {UNIT_NAMES[unit]} since 1970, so no ttl can be checked"
        raise history.error_at(0, problem, fix="record them in nanoseconds")


def _build_account(
    history: History, store: VersionedKeyValue, compiled: StoreHistory, *, is_initial_unknown: bool
) -> Account:
    guesses, assumptions = [], []
    if compiled.versions not in (None, store.versions):
        guesses.append(Guess("versions", str(compiled.versions), "--model"))
    if compiled.longest_ttl:
        assumptions.append(_describe_expiry(store))
    if compiled.has_uncertain_ttl:
        assumptions.append(_UNCERTAIN_TTL)
    has_revisions = compiled.versions in ("revisions", "consecutive")
    may_count_keys = compiled.deletes_ranges or history.calls("range", "txn").any()
    # The log does not show the earlier revisions, or the earlier keys that it never names. So results about
    # those cannot be checked.
    if is_initial_unknown and (has_revisions or may_count_keys):
        assumptions.append(_BEFORE_THE_LOG)
    return Account(guesses=tuple(guesses), assumptions=tuple(assumptions))


def _describe_expiry(store: VersionedKeyValue) -> str:
    early, late = (
        "any time" if isinf(limit) else f"{limit:.4g} s" for limit in (store.tolerance, store.late)
    )
    return f"an expiry may be {early} early or {late} late"


def _iter_untested_parts(
    history: History, store: VersionedKeyValue, compiled: StoreHistory, events: int
) -> Iterator[Doubt]:
    if compiled.longest_ttl and compiled.longest_ttl <= store.tolerance and not isinf(store.tolerance):
        option = format_option("model", f"versioned-kv:tolerance={compiled.longest_ttl / 10:g}")
        reason = "no ttl exceeds the tolerance, so no key could be found to expire early"
        yield Doubt(reason, f"try {option}", is_vacuity=True, name="ttl-within-tolerance")
    if not events and history.calls("watch").any():
        yield Doubt(
            "no watch delivered an event",
            "change a key while it is watched",
            is_vacuity=True,
            name="idle-watches",
        )
    for function in history.functions:
        outcomes = history.outcome[history.calls(function)]
        if len(outcomes) > 1 and not (outcomes == OK).any():
            reason, remedy = f"every {function} failed or timed out", "record a run in which one succeeds"
            yield Doubt(reason, remedy, is_vacuity=True, name=name_doubt("never-succeeded", function))
