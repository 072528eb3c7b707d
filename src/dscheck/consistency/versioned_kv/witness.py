"""Put the engine's conflicts into words: why no operation can follow the longest valid order.

If there is no linearization, the engine returns a `StoreConflict` for each call that could have come next.
Its `kind` selects one of the `_TEMPLATES`, and its other fields are the parts of that sentence. Here bob's
put is the `subject`, ann's the `other` call, key k the `cell`, and "exists" the `field`:

    bob's put (line 2) succeeded, but its condition is false: key k exists since ann's put (line 1)
"""

from collections.abc import Iterator, Mapping, Sequence
from itertools import islice
from typing import Any, Final, NamedTuple

import numpy as np

from dscheck._engine import StoreConflict
from dscheck.common.formatting import plural, shorten
from dscheck.common.option_names import format_option
from dscheck.consistency.level_result import Anomaly, Witness
from dscheck.consistency.operation_formatting import format_location, format_process, format_value
from dscheck.histories.history import FAIL, OK, History, Operation

_MAX_CONFLICTS: Final = 3
_MAX_CONCURRENT_WRITES: Final = 4
_MAX_VALUE_CHARS: Final = 40


class _Explanation(NamedTuple):
    anomaly: str
    """The informal name, such as "stale read"."""
    sentence: str


class _Renewal(NamedTuple):
    rows: tuple[int, int]
    """The put that attached a key to a lease, and the latest grant or renewal of that lease."""
    sentence: str


def build_anomaly(
    history: History, conflicts: Sequence[StoreConflict], *, expiry_rule: str, is_initial_unknown: bool
) -> Anomaly:
    """Explain the first conflict, and those on its key that rule out the other orders.

    Args:
        expiry_rule: a clause on how early or late an expiry may be; empty if nothing has a ttl.
        is_initial_unknown: whether the check already allowed for keys from before the log.
    """
    first = conflicts[0]
    # A call that is out of turn may be correct, and only waiting for an earlier revision. Its conflict
    # explains nothing.
    related = [
        conflict
        for conflict in conflicts[1:]
        if first.cell and conflict.cell == first.cell and not conflict.is_out_of_turn
    ]
    shown = [first, *related][:_MAX_CONFLICTS]
    main, *others = dict.fromkeys(_Wording(history, conflict).explain() for conflict in shown)
    details = [f"in another order, {other.sentence}" for other in others]
    origins = [
        origin
        for conflict in shown
        for origin in (conflict.subject, conflict.other, conflict.writer)
        if origin
    ]
    key = history.values.value(first.cell[1]) if first.cell and first.cell[0] == "key" else None
    rows = {row for row, _ in origins}
    if first.kind in _DEPENDS_ON_ORDER and (concurrent := _find_concurrent_calls(history, rows)):
        writes = (row for row in concurrent if key is not None and _may_write(history.operation(row), key))
        rows.update(islice((row for row in writes if row not in rows), _MAX_CONCURRENT_WRITES))
        details.append("no other order of the concurrent calls fits either; calls not listed may matter too")
    renewal = _find_unexpired_renewal(history, first, key) if expiry_rule else None
    if renewal:
        rows.update(renewal.rows)
        details.append(renewal.sentence)
    if expiry_rule and (renewal or first.field == "exists" or any(is_expiry for _, is_expiry in origins)):
        details.append(
            f"{expiry_rule}; {format_option('model', 'versioned-kv:tolerance=SECONDS')} changes that"
        )
    if first.other is None and first.kind in _FROM_INITIAL_STATE and not is_initial_unknown:
        details.append(f"if the log begins in mid-run, use {format_option('initial', 'unknown')}")
    return Anomaly(
        name="not linearizable",
        everyday=main.anomaly,
        key=key,
        witness=Witness(
            operations=tuple(sorted(rows)),
            sentence=main.sentence,
            details=tuple(details),
        ),
    )


def _find_unexpired_renewal(history: History, conflict: StoreConflict, key: object) -> _Renewal | None:
    """Explain why a revision that no write made is not the expiry of the key's lease either.

    The expiry of a lease makes a revision without any call. That is ruled out if the lease was granted or
    renewed less than its ttl before the subject returned. Return None if the history does not show this.
    """
    if conflict.kind != "MissingRevision" or key is None or not conflict.subject:
        return None
    subject, _ = conflict.subject
    assert history.invoke_time is not None
    assert history.return_time is not None
    is_earlier = (history.outcome == OK) & (history.returned < history.returned[subject])

    def list_latest_first(*functions: str) -> Iterator[Operation]:
        return map(history.operation, np.flatnonzero(is_earlier & history.calls(*functions))[::-1].tolist())

    put = next((call for call in list_latest_first("put") if _may_write(call, key)), None)
    if put is None or (lease := _get_field(put.argument, "lease")) is None:
        return None
    calls = [
        call for call in list_latest_first("grant", "renew") if _get_field(call.argument, "lease") == lease
    ]
    ttl = next(filter(None, (_get_field(call.argument, "ttl") for call in calls)), None)
    if ttl is None or history.outcome[subject] != OK:
        return None
    latest = calls[0]
    seconds = (history.return_time[subject] - history.invoke_time[latest.row]) / 1e9
    was_refused = False in (latest.result, _get_field(latest.result, "succeeded"))
    if seconds >= ttl or was_refused:
        return None
    return _Renewal(
        (put.row, latest.row),
        f"the key's lease {lease} cannot have expired: its ttl is {ttl:g} s, and the {latest.function} "
        f"({format_location(history, latest.row)}) began only {seconds:.3g} s earlier",
    )


def _get_field(value: Any, name: str) -> Any:
    return value.get(name) if isinstance(value, Mapping) else None


def _find_concurrent_calls(history: History, rows: set[int]) -> list[int]:
    """Return the calls that overlap one of these and have not failed, the most relevant first.

    The answered ones come first. An unanswered call overlaps everything after it, so of those the latest come
    first.
    """
    overlaps = np.zeros(len(history), dtype=bool)
    for row in rows:
        with_row = (history.invoked < history.returned[row]) & (history.returned > history.invoked[row])
        with_row[row] = False
        overlaps |= with_row
    concurrent = np.flatnonzero(overlaps & (history.outcome != FAIL))
    is_answered = history.outcome[concurrent] == OK
    return [*map(int, concurrent[is_answered]), *map(int, concurrent[~is_answered][::-1])]


def _may_write(call: Operation, key: object) -> bool:
    argument = call.argument if isinstance(call.argument, Mapping) else {}
    succeeded = call.result.get("succeeded") if isinstance(call.result, Mapping) else call.result
    is_write = call.function in ("put", "cas", "delete", "expire")
    return is_write and key in (call.key, argument.get("key")) and succeeded is not False


_DEPENDS_ON_ORDER: Final = ("WrongEntry", "WrongSuccess", "WrongRefusal", "WrongCount", "Stale")
"""The kinds of conflict that another order of concurrent calls might have avoided."""
_FROM_INITIAL_STATE: Final = ("WrongEntry", "WrongSuccess", "WrongRefusal", "MissingRevision")
"""The kinds of conflict that keys from before the log could explain."""
_TEMPLATES: Final = {
    "WrongEntry": ("wrong read", "{subject} {finding}, but {state}"),
    "WrongSuccess": ("condition ignored", "{subject} succeeded, but its condition is false: {state}"),
    "WrongRefusal": ("wrong refusal", "{subject} was refused, but its condition is true: {state}"),
    "LeaseAccepted": ("wrong success", "{subject} succeeded, but {state}"),
    "LeaseRefused": ("wrong refusal", "{subject} was refused, but {state}"),
    "WrongCount": ("wrong count", "{subject} counts another number of keys than the {count} in its range"),
    "Stale": (
        "stale read",
        "{subject} finds {cell} with the {field} {code} from {writer}, after {other} has replaced it",
    ),
    "Expired": ("late expiry", "{subject} finds {cell} with the {field} {code}, after {other}"),
    "ReusedTag": (
        "reused version",
        "{subject} and {other} have different values of {cell} under the same version {code}",
    ),
    "ReplacedTag": (
        "stale version",
        "{subject} finds the version {code} of {cell} from {other}, after {writer} has replaced it",
    ),
    "OldRevision": (
        "revision goes back",
        "{subject} has too small a revision, since it follows {other} at revision {code}",
    ),
    "SharedRevision": ("revision used twice", "{other} and {subject} both made revision {code}"),
    "MissingRevision": (
        "revision without a write",
        "{subject} shows that revision {code} exists, but no write{of_cell} can have made it after {other}",
    ),
    "WrongChange": (
        "wrong revision",
        "{subject} shows a change of {cell} at revision {code}, but {other} made that revision without it",
    ),
    "MissingEvent": (
        "lost event",
        "{subject} passes revision {code} without an event for {cell}, which {other} changed then",
    ),
    "OldEvent": (
        "event repeated or out of order",
        "{subject} delivers an event for {cell} at revision {code}, which {other} has already passed",
    ),
    "EarlyEvent": (
        "event before the start",
        "{subject} delivers an event for {cell} at revision {code}, before the revision that it requested",
    ),
    "OldProgress": (
        "progress goes back",
        "{subject} reports progress up to revision {code}, which {other} has already passed",
    ),
    "UnselectedKey": ("key out of range", "{subject} returns {cell}, which it did not request"),
    "RepeatedKey": ("duplicate", "{subject} returns {cell} twice"),
    "Inconsistent": (
        "impossible result",
        "the result of {subject} is impossible in any state: its parts contradict each other or its argument",
    ),
    "ReadsCompacted": (
        "compaction ignored",
        "{subject} succeeded, but {other} has compacted the store at revision {code}",
    ),
    "NotCompacted": (
        "wrong refusal",
        "{subject} was refused as compacted, but its revision is still kept after {other}",
    ),
}
"""The informal name and the sentence for each kind of conflict, and for some special cases of them."""


class _Wording:
    def __init__(self, history: History, conflict: StoreConflict) -> None:
        self._history, self._conflict = history, conflict

    def explain(self) -> _Explanation:
        conflict = self._conflict
        cell = f"{conflict.cell[0]} {self._format(conflict.cell[1])}" if conflict.cell else ""
        code = "unknown" if conflict.code is None else self._format(conflict.code)
        other = "it" if conflict.other == conflict.subject else self._cite(conflict.other)
        field = {"created": "creation revision", "writes": "write count"}.get(conflict.field, conflict.field)
        # `finding` is what the subject observed, and `state` is what the store really had.
        if conflict.field == "exists":
            finding = f"does not find {cell}" if conflict.code else f"finds {cell}"
            state = f"{cell} exists" if conflict.code else f"{cell} is absent"
        else:
            finding = f"shows another {field}"
            state = f"{cell} has the {field} {code}"
            if conflict.code is None:
                state = f"the {field} of {cell} does not allow that"
        anomaly, template = _TEMPLATES[self._choose_template()]
        sentence = template.format(
            subject=self._cite(conflict.subject),
            other=other,
            writer=self._cite(conflict.writer),
            cell=cell,
            of_cell=f" of {cell}" if cell else "",
            field=field,
            code=code,
            count=plural(conflict.code or 0, "key"),
            finding=finding,
            state=f"{state} since {self._cite(conflict.other)}",
        )
        return _Explanation(anomaly, sentence)

    def _choose_template(self) -> str:
        conflict = self._conflict
        cell_kind = conflict.cell[0] if conflict.cell else None
        if cell_kind == "compaction":
            return "ReadsCompacted" if conflict.kind == "WrongSuccess" else "NotCompacted"
        if cell_kind == "lease" and conflict.kind == "WrongEntry":
            assert conflict.subject
            is_grant = self._history.operation(conflict.subject[0]).function == "grant"
            # `code` says whether the lease exists. A grant should fail if it does, and any other call if it
            # does not. The result was wrong, so a call that should have failed was accepted, and the reverse.
            return "LeaseAccepted" if is_grant == bool(conflict.code) else "LeaseRefused"
        _, is_other_an_expiry = conflict.other or (None, False)
        if conflict.kind == "Stale" and is_other_an_expiry:
            return "Expired"
        # With a `writer`, the subject shows an old tag after that call has changed the value.
        if conflict.kind == "ReusedTag" and conflict.writer:
            return "ReplacedTag"
        return conflict.kind

    def _format(self, code: int) -> str:
        return shorten(format_value(self._history.values.value(code)), _MAX_VALUE_CHARS)

    def _cite(self, origin: tuple[int, bool] | None) -> str:
        """Name a call briefly; the report lists the witness's calls in full."""
        if origin is None:
            return "the beginning"
        history, (row, is_expiry) = self._history, origin
        process = format_process(history.values.value(int(history.process[row])))
        unanswered = "" if history.outcome[row] == OK else "unanswered "
        function = history.functions[history.function[row]]
        call = f"{process}'s {unanswered}{function} ({format_location(history, row)})"
        return f"the expiry set by {call}" if is_expiry else call
