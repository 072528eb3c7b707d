"""Construction of register histories from operations with explicit times."""

from __future__ import annotations

from dataclasses import dataclass

from dscheck import Verdict
from dscheck.consistency.sessions.registers.check import check
from dscheck.histories.building import Builder
from dscheck.histories.history import OK, History


@dataclass(frozen=True, slots=True)
class Op:
    """An operation; `end` is None if it never completed."""

    process: int
    function: str
    argument: object
    result: object
    begin: int
    end: int | None
    key: object = "x"
    outcome: int = OK


def build_history(*operations: Op) -> History:
    """Build a history with the initial value nil."""
    builder = Builder(hints={"initial": None})
    events = [(op.begin, 0, index) for index, op in enumerate(operations)]
    events += [(op.end, 1, index) for index, op in enumerate(operations) if op.end is not None]
    numbers: dict[int, int] = {}
    for time, returns, index in sorted(events):
        op = operations[index]
        if not returns:
            numbers[index] = builder.invoke(op.process, op.function, op.argument, key=op.key, at=time)
        else:
            builder.respond(numbers[index], op.result, outcome=op.outcome, at=time)
    return builder.build()


def check_verdicts(history: History, *levels: str) -> dict[str, Verdict]:
    return {result.level: result.verdict for result in check(history, levels)}
