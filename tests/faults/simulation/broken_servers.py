"""Servers that each break one promise of a workload. A *flaw* turns a correct `Server` into such a one."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable
from copy import deepcopy
from itertools import count
from typing import Any

from dscheck.simulation.execution.rpc import Body
from faults.simulation.servers import Server

Deferred = Callable[[], Body]
"""The rest of a handler. The node runs it later, after other requests that have arrived."""
Flaw = Callable[[Server], Callable[[str, Body], Body | Deferred | None]]

LAST_NODE = "n2"


def is_update(body: Body) -> bool:
    if body["type"] == "txn":
        return any(function != "r" for function, _, _ in body["txn"])
    return body["type"] in ("broadcast", "add", "write", "cas", "send") and body.get("delta") != 0


def change_reply(request: str, change: Callable[[Body, Body], Body], node: str = "") -> Flaw:
    """`change(request, reply)` returns other fields for the replies to one type of request, on a node."""

    def flaw(server: Server):
        def handle(own: str, body: Body) -> Body:
            reply = deepcopy(server(own, body))
            is_changed = body["type"] == request and node in ("", own)
            return reply | change(body, reply) if is_changed else reply

        return handle

    return flaw


def change_request(request: str, change: Callable[[Body], Body]) -> Flaw:
    """`change` returns other fields for one type of request."""
    return lambda server: (
        lambda node, body: server(node, body | change(body) if body["type"] == request else body)
    )


def change_code(request: str, right: int, wrong: int) -> Flaw:
    return change_reply(request, lambda _, reply: {"code": wrong} if reply.get("code") == right else {})


def at_update(number: int, misbehave: Callable[[Server, str, Body], Body | None]) -> Flaw:
    """Handle one update wrongly, and all other requests correctly."""

    def flaw(server: Server):
        updates = count(1)

        def handle(node: str, body: Body) -> Body | None:
            is_hit = is_update(body) and next(updates) == number
            return misbehave(server, node, body) if is_hit else server(node, body)

        return handle

    return flaw


def only_acknowledge(server: Server, node: str, body: Body) -> Body:
    return server.copy()(node, body)


def apply_twice(server: Server, node: str, body: Body) -> Body:
    server(node, body)
    return server(node, body)


def apply_but_refuse(server: Server, node: str, body: Body) -> Body:
    server(node, body)
    return {"type": "error", "code": 14}


def lose_record(server: Server, node: str, body: Body) -> Body:
    """Acknowledge a send, whose offset stays empty."""
    reply = server(node, body)
    server.logs[body["key"]].pop()
    return reply


def unreplicated(server: Server):
    copies = defaultdict(server.copy)
    return lambda node, body: copies[node](node, body)


def stale_reads(server: Server):
    """Until its next request, the last node misses the newest update."""
    before = []

    def handle(node: str, body: Body) -> Body:
        if is_update(body):
            before[:] = [server.copy()]
        elif node == LAST_NODE and before:
            return before.pop()(node, body)
        return server(node, body)

    return handle


def forgets_old_keys(server: Server):
    """The last node has lost every key that no client has updated in the last 30 requests."""
    times, updated = count(), {}

    def handle(node: str, body: Body) -> Body:
        now, keys = next(times), [key for _, key, _ in body["txn"]] if "txn" in body else [body["key"]]
        if is_update(body):
            updated.update(dict.fromkeys(keys, now))
        is_lost = node == LAST_NODE and all(updated.get(key, now) < now - 30 for key in keys)
        return (Server("lin-kv") if is_lost else server)(node, body)

    return handle


def forgets_a_read_element(server: Server):
    """The first update gets no reply. One read shows it, and then it is gone."""
    unacknowledged, updates = [], count()

    def handle(node: str, body: Body) -> Body | None:
        reply = deepcopy(server(node, body))
        if is_update(body) and next(updates) == 0:
            unacknowledged.append(server.added[0])
            return None
        if body["type"] == "read" and unacknowledged:
            server.added.remove(unacknowledged.pop())
        return reply

    return handle


def wrong_first_read(value: Any) -> Flaw:
    def flaw(server: Server):
        reads = count()
        return change_reply("read", lambda *_: {} if next(reads) else {"value": value, "messages": value})(
            server
        )

    return flaw


def racing_cas(server: Server):
    """Compare, and write only later."""

    def handle(node: str, body: Body) -> Body | Deferred:
        if body["type"] != "cas" or server.copy()(node, body)["type"] == "error":
            return server(node, body)
        write = {"type": "write", "key": body["key"], "value": body["to"]}
        return lambda: server(node, write) | {"type": "cas_ok"}

    return handle


def refuses_overwrites(server: Server):
    def handle(node: str, body: Body) -> Body:
        exists = "value" in server(node, {"type": "read", "key": body["key"]})
        return {"type": "error", "code": 20} if exists and body["type"] == "write" else server(node, body)

    return handle


def cas_creates(server: Server):
    return change_request("cas", lambda _: {"create_if_not_exists": True})(server)


def cas_ignores_from(server: Server):
    def expect_current(body: Body) -> Body:
        return {"from": server("n0", {"type": "read", "key": body["key"]}).get("value")}

    return change_request("cas", expect_current)(server)


def snapshots(*, detects_conflicts: bool) -> Flaw:
    """Read a snapshot, and commit later. With `detects_conflicts`, the first committer wins."""

    def flaw(server: Server):
        def handle(node: str, body: Body) -> Deferred:
            before, reply = dict(server.values), server.copy()(node, body)
            writes = [step for step in body["txn"] if step[0] != "r"]

            def commit() -> Body:
                if detects_conflicts and any(
                    server.values.get(key) != before.get(key) for _, key, _ in writes
                ):
                    return {"type": "error", "code": 30}
                server(node, body | {"txn": writes})
                return reply

            return commit

        return handle

    return flaw


def commits_in_two_parts(server: Server):
    """Transactions that only read can see the first half of another."""
    halves: list[Server] = []

    def handle(node: str, body: Body) -> Body | Deferred:
        if not is_update(body):
            return (halves[0] if halves else server)(node, body)
        half = server.copy()
        half(node, body | {"txn": body["txn"][: len(body["txn"]) // 2]})
        halves.append(half)
        reply = server(node, body)
        return lambda: halves.remove(half) or reply

    return handle


def misses_own_writes(server: Server):
    def handle(node: str, body: Body) -> Body:
        steps = [server.apply(*step) if step[0] == "r" else step for step in body["txn"]]
        return server(node, body) | {"txn": steps}

    return handle


def drops_fourth_step(server: Server):
    def handle(node: str, body: Body) -> Body:
        reply = server.copy()(node, body)
        server(node, body | {"txn": body["txn"][:3]})
        return reply

    return handle


def change_polls(change: Callable[[list[list[int]], int], list[list[int]]]) -> Flaw:
    """`change(log, start)` returns the records for a poll of one key."""

    def flaw(server: Server):
        server.poll = lambda key, start: change(server.logs[key], start)
        return server

    return flaw


def since(log: list[list[int]], start: int) -> list[list[int]]:
    return [record for record in log if record[0] >= start]
