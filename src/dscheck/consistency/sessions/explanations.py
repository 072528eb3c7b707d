"""Describe accesses for the explanations of anomalies, as in "process 3 wrote 1 to key x (line 5)"."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Final

import numpy as np

from dscheck.common.formatting import join_with_and
from dscheck.consistency.level_result import Edge, Witness
from dscheck.consistency.operation_formatting import abridge, format_location, format_value
from dscheck.consistency.sessions.accesses import CHAINED, DIFFERS, PENDING, SessionAccesses
from dscheck.consistency.sessions.session_order import NO_ACCESS
from dscheck.histories.history import History

_MAX_VALUE_CHARS: Final = 100
_MAX_LINES_LISTED: Final = 4


def describe_cycle_of_rows(history: History, rows: Iterable[int]) -> str:
    locations = [format_location(history, row) for row in dict.fromkeys(rows)]
    if len(locations) == 1:
        return f"the operation at {locations[0]} would have to precede itself"
    if len(locations) > _MAX_LINES_LISTED:
        return f"{len(locations):,} operations form a cycle of ordering constraints"
    return f"the operations at {join_with_and(locations)} form a cycle of ordering constraints"


@dataclass(frozen=True, slots=True)
class AccessExplainer:
    accesses: SessionAccesses
    seen_by: Mapping[int, int] = field(default_factory=dict)
    """By the row of an indeterminate operation, a read (an access) that shows that it took effect."""

    def get_row(self, access: int) -> int:
        return int(self.accesses.columns["row"][access])

    def is_write(self, access: int) -> bool:
        return bool(self.accesses.columns["write"][access])

    def get_key(self, access: int) -> object:
        """Return the key; None if the history has a single register."""
        return self.accesses.history.values.value(int(self.accesses.columns["key"][access]))

    def format_key(self, access: int) -> str:
        key = self.get_key(access)
        return "the register" if key is None else f"key {format_value(key)}"

    def format_value(self, access: int) -> str:
        return format_value(self.accesses.history.values.value(int(self.accesses.columns["value"][access])))

    def format_process(self, access: int) -> str:
        session = int(self.accesses.columns["session"][access])
        return self.format_session(session)

    def format_session(self, session: int) -> str:
        name = format_value(self.accesses.history.values.value(int(self.accesses.processes[session])))
        return f"process {name}" if name.isdigit() else name

    def format_action(self, access: int) -> str:
        line = f"({format_location(self.accesses.history, self.get_row(access))})"
        value = abridge(self.format_value(access), _MAX_VALUE_CHARS)
        flags = int(self.accesses.columns["flags"][access])
        if flags & DIFFERS:
            return f"found that {self.format_key(access)} was not {value} {line}"
        if not self.is_write(access):
            is_list = self.accesses.columns["list"][access] >= 0
            # A read that found nothing appended has the initial value, and no last element to name.
            if is_list and self.accesses.columns["value"][access] != self.accesses.initial:
                value = f"a list ending in {value}"
            return f"read {value} from {self.format_key(access)} {line}"
        verb = "appended" if self.accesses.has_lists else "wrote"
        method = " by compare-and-set" if flags & CHAINED else ""
        outcome = " with unknown outcome" if flags & PENDING else ""
        return f"{verb} {value} to {self.format_key(access)}{method}{outcome} {line}"

    def describe(self, access: int) -> str:
        return f"{self.format_process(access)} {self.format_action(access)}"

    def describe_cycle(self, accesses: Iterable[int]) -> str:
        return describe_cycle_of_rows(self.accesses.history, map(self.get_row, accesses))

    def build_witness(
        self,
        accesses: Iterable[int],
        sentence: str,
        *,
        edges: tuple[Edge, ...] = (),
        details: tuple[str, ...] = (),
        minimal: bool = False,
    ) -> Witness:
        """Build a witness from these accesses.

        An indeterminate write proves nothing by itself, so the read that saw it is added. That read may be
        part of another indeterminate operation, so this repeats.
        """
        rows = {self.get_row(access) for access in accesses}
        stack = list(rows)
        while stack:
            if (access := self.seen_by.get(stack.pop())) is not None and self.get_row(access) not in rows:
                rows.add(self.get_row(access))
                stack.append(self.get_row(access))
        return Witness(
            operations=tuple(sorted(rows)), sentence=sentence, edges=edges, details=details, minimal=minimal
        )

    def is_session_ordered(self, earlier: int, later: int) -> bool:
        session, before = self.accesses.columns["session"], self.accesses.columns["before"]
        if session[earlier] == session[later]:
            return earlier < later
        # Find the first access of the session of `later`. It has a predecessor only if the session is that of
        # an indeterminate operation.
        predecessor = int(before[np.searchsorted(session, session[later])])
        return (
            predecessor < NO_ACCESS
            and bool(session[predecessor] == session[earlier])
            and earlier <= predecessor
        )

    def explain_order(self, source: int, target: int) -> tuple[str, str]:
        """Return the kind of a known edge from `source` to `target`, and the recorded evidence for it.

        "session" is session order, "wr" leads from a write to a read that saw it, and "version" orders two
        writes of a key. A version edge comes from a list, a compare-and-set or commit timestamps, so the last
        case needs no test.
        """
        if self.is_session_ordered(source, target):
            return "session", "session order"
        if not self.is_write(target):
            in_list = self.accesses.has_lists and self.format_value(source) != self.format_value(target)
            return "wr", "the list contains it" if in_list else "the read returned that write"
        if self.accesses.has_lists:
            return "version", "list reads show them in this order"
        if int(self.accesses.columns["flags"][target]) & CHAINED:
            return "version", "the compare-and-set replaced that value"
        return "version", "the order of commit timestamps"

    def build_edge(self, source: int, target: int, kind: str, reason: str) -> Edge:
        sentence = f"{self.describe(source)} before {self.describe(target)}: {reason}"
        return Edge(self.get_row(source), self.get_row(target), kind, sentence, self.get_key(target))
