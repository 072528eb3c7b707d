"""Extract the facts of register transactions: which keys each one wrote, and whose writes it read.

    ann: w(x, 5)     transaction 1 writes key 0
    bob: r(x) = 5    transaction 2 reads key 0 from transaction 1

The isolation checks work on these facts, and need no values. While the engine extracts them, it finds the
reads that no committed write explains. This module turns those findings into anomalies.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Final, NamedTuple

import numpy as np
import numpy.typing as npt

from dscheck._engine import Facts, Registers
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import plural
from dscheck.consistency.isolation.transactions import count_reads
from dscheck.consistency.level_result import Anomaly, Witness
from dscheck.consistency.operation_formatting import (
    explain_look_alike,
    format_initial_option,
    format_transaction,
    format_value,
)
from dscheck.histories.history import INFERRED_INITIAL, MICRO_KINDS, OK, READ, WRITE, History
from dscheck.histories.values import NIL

_FINDINGS: Final = {
    "internal": ("internal", "own write not seen", "although its own last write was {own_write}"),
    "future": (
        "future read",
        "read before its write",
        "but wrote that value only later in the same transaction",
    ),
    "aborted": ("G1a", "aborted read", "but that value was written by {writer}, which aborted"),
    "intermediate": ("G1b", "intermediate read", "but {writer} overwrote that value before committing"),
    "garbage": ("garbage read", "value that was never written", "which no transaction wrote"),
}
"""By the engine's kind of finding: its formal name, its common name, and the end of its explanation."""
_SET_TEMPLATES: Final = {
    "internal": "did not find {element} in set {set}, although it had added it",
    "future": "found {element} in set {set}, but added it only later in the same transaction",
    "aborted": "found {element} in set {set}, but it was added by {writer}, which aborted",
    "garbage": "found {element} in set {set}, but no transaction added it",
}


class _Finding(NamedTuple):
    kind: str
    """A key of `_FINDINGS`."""
    row: int
    micro_index: int
    """The index of the read in `history.micro`."""
    writer_row: int
    """-1 if there is no writer."""


@dataclass(frozen=True, slots=True)
class TransactionFacts:
    history: History
    facts: Facts
    keys: Sequence[int]
    """The code of each key, by key number."""
    read_count: int
    findings: tuple[Anomaly, ...] = ()
    """They violate read committed and all stronger levels."""
    unmatched_reads: frozenset[tuple[int, int]] = frozenset()
    """The history row and key code of each."""
    gaps: tuple[str, ...] = ()
    rows: Sequence[int] = field(default=())
    """The history row of each transaction; -1 for the initial one."""
    is_set: bool = False
    """Whether each key is a pair of a set and an element."""
    has_ambiguous_reads: bool = False
    shows_write_order: bool = False
    """Whether the dependency graph could test G0."""

    @property
    def covered(self) -> str:
        count, keys = len(self.rows) - 1, len(self.keys)
        return f"{plural(count, 'transaction')}, {plural(self.read_count, 'read')}, {plural(keys, 'key')}"


def extract_facts(
    history: History, positions: npt.NDArray[np.int64] | None = None, *, is_set: bool = False
) -> TransactionFacts:
    """Extract the facts of register transactions. Raise DscheckError for any other history.

    Args:
        positions: for each micro-operation, the index of the recorded one that it was derived from. Those
            with equal indices, such as the reads of one scan, are unordered. By default all differ.
        is_set: whether each register represents one element of a set.
    """
    micro = history.micro
    if micro is None:
        raise DscheckError(f"{history.name} has no transactions: its operations have no micro-operations")
    unsupported = {MICRO_KINDS[kind] for kind in micro.kinds - {READ, WRITE}}
    if unsupported:
        raise DscheckError(
            "register transactions may only read and write, but the history also has "
            f"{', '.join(unsupported)}"
        )
    if positions is None:
        positions = np.arange(len(micro.kind))
    registers = Registers(
        (history.process, history.outcome, history.invoked, history.returned),
        (micro.offsets, micro.kind, micro.key, micro.value),
        positions,
        initial=history.values.code(history.metadata.initial),
        timed=history.ordered_in_time,
        # A partial history lacks some writers, so a value that it never writes is no anomaly.
        partial=history.metadata.is_partial,
    )
    facts = registers.facts
    counts = dict(registers.counts)
    return TransactionFacts(
        history=history,
        facts=facts,
        keys=registers.keys,
        read_count=count_reads(history),
        findings=tuple(_build_direct_anomalies(history, registers, counts, is_set)),
        gaps=tuple(_describe_gaps(registers)),
        rows=facts.rows,
        is_set=is_set,
        has_ambiguous_reads=bool(facts.repeated),
    )


def find_non_repeatable_reads(history: History) -> tuple[Anomaly, ...]:
    """Find a transaction that read two values from a key, without a write of its own in between."""
    micro = history.micro
    assert micro is not None
    by_key = np.argsort(micro.key, kind="stable")
    rows = np.repeat(np.arange(len(history)), np.diff(micro.offsets))[by_key]
    keys, values = micro.key[by_key], micro.value[by_key]
    is_read = (micro.kind[by_key] == READ) & (history.outcome[rows] == OK)
    is_reread = is_read[:-1] & is_read[1:] & (rows[:-1] == rows[1:]) & (keys[:-1] == keys[1:])
    if not len(changes := np.flatnonzero(is_reread & (values[:-1] != values[1:]))):
        return ()
    index = changes[0]
    row, key = int(rows[index]), history.values.value(int(keys[index]))
    first, second = (format_value(history.values.value(int(code))) for code in values[index : index + 2])
    sentence = f"{format_transaction(history, row)} read {first} from key {format_value(key)}, then {second}."
    witness = Witness(operations=(row,), sentence=sentence, minimal=True)
    name, everyday = "non-repeatable read", "two versions of one key in one transaction"
    return (Anomaly(name=name, everyday=everyday, witness=witness, key=key, count=len(changes)),)


def _describe_gaps(registers: Registers) -> list[str]:
    gaps = []
    if registers.unknown:
        reads = plural(registers.unknown, "read")
        gaps.append(
            f"{reads} of {registers.external_reads:,} may have returned values written outside the history"
        )
    return gaps


def _build_direct_anomalies(
    history: History, registers: Registers, counts: dict[str, int], is_set: bool
) -> list[Anomaly]:
    first: dict[str, _Finding] = {}
    for finding in map(_Finding._make, registers.findings):
        first.setdefault(finding.kind, finding)
    assert history.micro is not None
    anomalies = []
    for kind, row, index, writer in first.values():
        name, everyday, explanation = _FINDINGS[kind]
        key = history.values.value(int(history.micro.key[index]))
        value = history.values.value(int(history.micro.value[index]))
        rows = (row,) if writer < 0 else tuple(sorted((row, writer)))
        writer_name = "a transaction" if writer < 0 else format_transaction(history, writer)
        own_write = _format_previous_write(history, row, index) if kind == "internal" else ""
        explanation = explanation.format(writer=writer_name, own_write=own_write)
        description = f"read {format_value(value)} from key {format_value(key)}, {explanation}"
        if is_set:
            key, element = key
            description = _SET_TEMPLATES[kind].format(
                element=format_value(element), set=format_value(key), writer=writer_name
            )
        hint = explain_look_alike(history, value) if kind == "garbage" and not is_set else ""
        sentence = f"{format_transaction(history, row)} {description}{f': {hint}' if hint else ''}."
        # These reads would be correct if the key had started with the value. The suggestion is not made for
        # sets, or if there is a hint.
        may_be_initial = kind in ("garbage", "aborted", "future") and not (is_set or hint)
        details = _suggest_initial_value(history, value) if may_be_initial else ()
        witness = Witness(operations=rows, sentence=sentence, details=details, minimal=True)
        anomalies.append(Anomaly(name=name, everyday=everyday, witness=witness, key=key, count=counts[kind]))
    return anomalies


def _format_previous_write(history: History, row: int, index: int) -> str:
    micro = history.micro
    assert micro is not None
    for earlier in reversed(range(int(micro.offsets[row]), index)):
        if micro.kind[earlier] == WRITE and micro.key[earlier] == micro.key[index]:
            return format_value(history.values.value(int(micro.value[earlier])))
    return "another value"


def _suggest_initial_value(history: History, value: object) -> tuple[str, ...]:
    """Suggest nothing if the initial value is known, or if a read of nil shows that keys start empty."""
    micro = history.micro
    assert micro is not None
    is_read = (micro.kind == READ) & np.repeat(history.outcome == OK, np.diff(micro.offsets))
    is_settled = history.metadata.initial is not None or INFERRED_INITIAL in history.hints
    if is_settled or (micro.value[is_read] == NIL).any():
        return ()
    option = format_initial_option("rw-register", value)
    return (f"if {format_value(value)} is the initial value, pass {option}",)
