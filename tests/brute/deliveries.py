"""Delivery guarantees by counting, element by element."""

from __future__ import annotations

from collections import Counter
from itertools import pairwise, product

from dscheck.histories.history import History, Operation


def kept(history: History) -> dict[str, bool]:
    """For a queue that was emptied in the end: whether its dequeues may have delivered everything, and
    whether they delivered nothing too often."""
    done = [history.operation(row) for row in range(len(history))]
    sent = Counter(one.argument for one in done if one.function == "enqueue" and one.outcome != "fail")
    certain = Counter(one.argument for one in done if one.function == "enqueue" and one.outcome == "ok")
    taken = Counter(one.result for one in done if one.function == "dequeue" and one.outcome == "ok")
    del taken[None]
    unseen = sum(one.function == "dequeue" and one.outcome == "info" for one in done)
    return {"at-least-once": (certain - taken).total() <= unseen, "at-most-once": not taken - sent}


def dirty_reads(history: History) -> set[str]:
    """Of a log that was written in transactions: G1a if one polled what another one had sent and aborted,
    precommitted-read if one polled what it had sent itself."""
    senders, found = dict[tuple[int, int], tuple[int, str]](), set()
    done = [history.operation(row) for row in range(len(history))]
    for one in done:
        senders |= {(key, value): (one.row, one.outcome) for step, *(key, value) in _sends(one.argument)}
    for one in done:
        polls = [step[1] for step in one.result or () if step[0] == "poll"]
        for sender, outcome in (
            senders[key, value] for poll in polls for key in poll for _, value in poll[key]
        ):
            if outcome == "fail":
                found.add("G1a")
            elif sender == one.row:
                found.add("precommitted-read")
    return found


def cycles(history: History, *, ww: bool) -> set[str]:
    """The cycles among transactions on a log, by transitive closure: of wr dependencies (G1c), or else of
    these and real time; with `ww`, of ww dependencies alone (G0) and of both kinds (G1c)."""
    done = [history.operation(row) for row in range(len(history))]
    senders = {
        (key, value): one.row
        for one in done
        if one.outcome != "fail"
        for _, key, value in _sends(one.argument)
    }
    polled = [(one.row, *record) for one in done for record in _polled(one)]
    reads = {
        (senders[key, value], row) for row, key, _, value in polled if senders.get((key, value), row) != row
    }
    if not ww:
        if any(one == other for one, other in _closure(reads)):
            return {"G1c"}
        is_late = any(done[last].returned < done[first].invoked for first, last in _closure(reads))
        return {"G1c-realtime"} if is_late else set()
    placed = {(key, at, senders[key, value]) for _, key, at, value in polled}
    placed |= {(key, at, one.row) for one in done for _, key, (at, _) in _sends(one.result or ())}
    writes = {
        (a[2], b[2]) for a, b in product(placed, placed) if a[0] == b[0] and a[1] < b[1] and a[2] != b[2]
    }
    both = _closure(reads | writes)
    found = {
        "G0": any(one == other for one, other in _closure(writes)),
        "G1c": any((reader, writer) in both for writer, reader in reads),
    }
    return {name for name, is_there in found.items() if is_there}


def is_torn(history: History) -> bool:
    """Whether a transaction that timed out was seen in part, and a record of it fits at no offset."""
    done = [history.operation(row) for row in range(len(history))]
    polled = [(one, *record) for one in done for record in _polled(one)]
    acknowledged = [(one, key, *placed) for one in done for _, key, placed in _sends(one.result or ())]
    passed = {(key, at) for _, key, at, _ in polled}
    for one in done:
        steps = pairwise(_polled(one))
        passed |= {(a[0], at) for a, b in steps if a[0] == b[0] for at in range(a[1], b[1])}
    for writer in (one for one in done if one.outcome == "info"):
        sends = [step[1:] for step in _sends(writer.argument)]
        seen = {(key, value): at for _, key, at, value in polled if (key, value) in sends}
        committed = min((one.returned for one, key, _, value in polled if (key, value) in seen), default=None)
        for place, (key, value) in enumerate(sends):
            if committed is None or (key, value) in seen:
                continue
            below = [
                at for one, of, at, _ in polled + acknowledged if of == key and one.returned < writer.invoked
            ]
            below += [seen[one] for one in sends[:place] if one in seen and one[0] == key]
            above = [at for one, of, at, _ in acknowledged if of == key and one.invoked > committed]
            above += [seen[one] for one in sends[place:] if one in seen and one[0] == key]
            if all((key, at) in passed for at in range(max(below, default=-1) + 1, min(above, default=99))):
                return True
    return False


def _closure(edges: set[tuple[int, int]]) -> set[tuple[int, int]]:
    while more := {(a, d) for (a, b), (c, d) in product(edges, edges) if b == c} - edges:
        edges = edges | more
    return edges


def _polled(operation: Operation) -> list[tuple[int, int, int]]:
    """Partition, offset and value of each record that it polled."""
    polls = [step[1] for step in operation.result or () if step[0] == "poll"]
    return [(key, *record) for poll in polls for key in poll for record in poll[key]]


def _sends(steps: tuple[tuple[str, int, int], ...]) -> list[tuple[str, int, int]]:
    return [step for step in steps if step[0] == "send"]
