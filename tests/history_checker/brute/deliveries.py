"""Oracle for delivery guarantees, by counting and by transitive closure."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from itertools import combinations, pairwise, permutations, product

from dscheck.histories.history import History, Operation


def check_guarantees(history: History) -> dict[str, bool]:
    """Check at-least-once and at-most-once delivery of a queue that was drained at the end."""
    operations = [history.operation(row) for row in range(len(history))]
    sent = Counter(
        operation.argument
        for operation in operations
        if operation.function == "enqueue" and operation.outcome != "fail"
    )
    certain = Counter(
        operation.argument
        for operation in operations
        if operation.function == "enqueue" and operation.outcome == "ok"
    )
    taken = Counter(
        operation.result
        for operation in operations
        if operation.function == "dequeue" and operation.outcome == "ok"
    )
    del taken[None]
    return {"at-least-once": not certain - taken, "at-most-once": not taken - sent}


def find_dirty_reads(history: History) -> set[str]:
    """Find G1a (polling an aborted send) and precommitted-read (polling one's own send) in a log."""
    senders, anomalies = dict[tuple[int, int], tuple[int, str]](), set()
    operations = [history.operation(row) for row in range(len(history))]
    for operation in operations:
        senders |= {
            (key, value): (operation.row, operation.outcome)
            for step, *(key, value) in _select_sends(operation.argument)
        }
    for operation in operations:
        polls = [step[1] for step in operation.result or () if step[0] == "poll"]
        for sender, outcome in (
            senders[key, value] for poll in polls for key in poll for _, value in poll[key]
        ):
            if outcome == "fail":
                anomalies.add("G1a")
            elif sender == operation.row:
                anomalies.add("precommitted-read")
    return anomalies


def find_cycles(history: History, *, ww: bool) -> set[str]:
    """Find the classes of cycles among a log's transactions, by transitive closure.

    Without `ww`: cycles of wr edges (G1c), or else of wr and real-time edges. With `ww`: cycles of ww edges
    alone (G0), and of both kinds (G1c).
    """
    operations = [history.operation(row) for row in range(len(history))]
    senders = {
        (key, value): operation.row
        for operation in operations
        if operation.outcome != "fail"
        for _, key, value in _select_sends(operation.argument)
    }
    polled = [(operation.row, *record) for operation in operations for record in _list_polled(operation)]
    reads = {
        (senders[key, value], row) for row, key, _, value in polled if senders.get((key, value), row) != row
    }
    if not ww:
        if any(operation == other for operation, other in _compute_closure(reads)):
            return {"G1c"}
        is_late = any(
            operations[last].returned < operations[first].invoked for first, last in _compute_closure(reads)
        )
        return {"G1c-realtime"} if is_late else set()
    offsets = {(key, offset, senders[key, value]) for _, key, offset, value in polled}
    offsets |= {
        (key, offset, operation.row)
        for operation in operations
        for _, key, (offset, _) in _select_sends(operation.result or ())
    }
    writes = {
        (a[2], b[2]) for a, b in product(offsets, offsets) if a[0] == b[0] and a[1] < b[1] and a[2] != b[2]
    }
    both = _compute_closure(reads | writes)
    anomalies = {
        "G0": any(operation == other for operation, other in _compute_closure(writes)),
        "G1c": any((reader, writer) in both for writer, reader in reads),
    }
    return {name for name, is_present in anomalies.items() if is_present}


def is_torn(history: History) -> bool:
    """Whether an indeterminate transaction was partly seen, and no offset is left for one of its records."""
    operations = [history.operation(row) for row in range(len(history))]
    polled = [(operation, *record) for operation in operations for record in _list_polled(operation)]
    acknowledged = [
        (operation, key, *offsets)
        for operation in operations
        for _, key, offsets in _select_sends(operation.result or ())
    ]
    passed = {(key, offset) for _, key, offset, _ in polled}
    for operation in operations:
        steps = pairwise(_list_polled(operation))
        passed |= {(a[0], offset) for a, b in steps if a[0] == b[0] for offset in range(a[1], b[1])}
    for writer in (operation for operation in operations if operation.outcome == "info"):
        sends = [step[1:] for step in _select_sends(writer.argument)]
        seen = {(key, value): offset for _, key, offset, value in polled if (key, value) in sends}
        committed = min(
            (operation.returned for operation, key, _, value in polled if (key, value) in seen), default=None
        )
        for index, (key, value) in enumerate(sends):
            if committed is None or (key, value) in seen:
                continue
            below = [
                offset
                for operation, other_key, offset, _ in polled + acknowledged
                if other_key == key and operation.returned < writer.invoked
            ]
            below += [
                seen[operation] for operation in sends[:index] if operation in seen and operation[0] == key
            ]
            above = [
                offset
                for operation, other_key, offset, _ in acknowledged
                if other_key == key and operation.invoked > committed
            ]
            above += [
                seen[operation] for operation in sends[index:] if operation in seen and operation[0] == key
            ]
            if all(
                (key, offset) in passed
                for offset in range(max(below, default=-1) + 1, min(above, default=99))
            ):
                return True
    return False


def can_order_sends(history: History, *, per_process: bool) -> bool:
    """Whether the records of a log with one partition can be given to its sends in their order.

    A send gets at most one record: the one whose offset it returned, if any. An earlier send that timed out
    and has no record may have stored that for it. Of each value, as many sends get one as there are records.
    No record precedes one whose send completed before all sends of its value began.
    """
    operations = [history.operation(row) for row in range(len(history))]
    sends = [one for one in operations if one.function == "send" and one.outcome != "fail"]
    records = {record for one in operations if one.function == "poll" for record in one.result or ()}

    def precedes(first: Operation, second: Operation) -> bool:
        is_comparable = first.process == second.process or not per_process
        return is_comparable and first.outcome == "ok" and first.returned < second.invoked

    choices, earliest = [], []
    for value in {send.argument for send in sends}:
        own = [send for send in sends if send.argument == value]
        offsets = {offset for offset, other in records if other == value}
        free = offsets - {send.result for send in own}
        choices.append(list(_assign_records(own, free)))
        earliest += [(own, offset) for offset in free]
    for choice in product(*choices):
        placed = [entry for entries in choice for entry in entries]
        later = [([storing], offset) for _, storing, offset in placed] + earliest
        if not any(
            offset >= later_offset and all(precedes(first, second) for second in seconds)
            for (first, _, offset), (seconds, later_offset) in product(placed, later)
        ):
            return True
    return False


def _assign_records(
    sends: list[Operation], free: set[int]
) -> Iterator[list[tuple[Operation, Operation, int]]]:
    """Yield each way to give the sends of one value offsets, as (send, the send that stored it, offset)."""
    fixed = [send for send in sends if send.result is not None]
    others = [send for send in sends if send.result is None]
    size = min(len(others), len(free))
    for chosen, offsets in product(permutations(others, size), combinations(free, size)):
        unused = [send for send in others if send not in chosen and send.outcome == "info"]
        options = ([send, *(one for one in unused if one.row < send.row)] for send in fixed)
        for storing in product(*options):
            if len({send.row for send in storing}) == len(storing):
                placed = [(send, other, send.result) for send, other in zip(fixed, storing, strict=True)]
                yield [*placed, *zip(chosen, chosen, offsets, strict=True)]


def _compute_closure(edges: set[tuple[int, int]]) -> set[tuple[int, int]]:
    while new_edges := {(a, d) for (a, b), (c, d) in product(edges, edges) if b == c} - edges:
        edges = edges | new_edges
    return edges


def _list_polled(operation: Operation) -> list[tuple[int, int, int]]:
    """List the partition, offset and value of each record that an operation polled."""
    polls = [step[1] for step in operation.result or () if step[0] == "poll"]
    return [(key, *record) for poll in polls for key in poll for record in poll[key]]


def _select_sends(steps: tuple[tuple[str, int, int], ...]) -> list[tuple[str, int, int]]:
    return [step for step in steps if step[0] == "send"]
