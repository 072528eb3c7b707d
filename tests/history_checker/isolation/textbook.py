"""A compact notation for histories of transactions."""

from __future__ import annotations

from collections.abc import Sequence

from dscheck.histories.building import Builder
from dscheck.histories.history import FAIL, INFO, OK, History

Micro = tuple[str, object, object]
OUTCOMES = {"": OK, "?": INFO, "!": FAIL}


def parse_transaction(text: str) -> list[Micro]:
    """Parse `x1 y=2 z=`: write 1 to x, read 2 from y, read nil from z.

    `x+1` appends; `x=[1,2]` reads a list.
    """
    operations: list[Micro] = []
    for word in text.split():
        key, rest = word[0], word[1:]
        if rest.startswith("=["):
            operations.append(("r", key, tuple(int(item) for item in rest[2:-1].split(",") if item)))
        elif rest.startswith("="):
            operations.append(("r", key, int(rest[1:]) if rest[1:] else None))
        elif rest.startswith("+"):
            operations.append(("append", key, int(rest[1:])))
        else:
            operations.append(("w", key, int(rest)))
    return operations


def overlapping(*sessions: Sequence[str]) -> History:
    """Build sessions whose n-th transactions are concurrent. A final `?` marks info, and `!` an abort."""
    builder = Builder()
    for step in range(max(map(len, sessions))):
        pending = []
        for process, session in enumerate(sessions):
            if step < len(session):
                text = session[step].rstrip("?!")
                suffix = session[step][len(text) :]
                pending.append(
                    (builder.invoke(process, "txn", micro=parse_transaction(text)), OUTCOMES[suffix])
                )
        for operation, outcome in pending:
            builder.respond(operation, outcome=outcome)
    return builder.build()


def one_by_one(*steps: tuple[int, str]) -> History:
    """Build a history from (session, text) pairs, each of which completes before the next begins."""
    builder = Builder()
    for process, text in steps:
        builder.respond(builder.invoke(process, "txn", micro=parse_transaction(text)))
    return builder.build()
