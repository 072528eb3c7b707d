"""Correct in-process servers for each workload, and a small event loop that runs clients against them."""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Callable, Iterable
from contextlib import closing
from copy import deepcopy
from functools import partial
from heapq import heappop, heappush
from itertools import count
from random import Random
from types import SimpleNamespace
from typing import Any, cast

from dscheck.common.account import Account
from dscheck.harness.account import count_outcomes
from dscheck.recording.workloads.workload import Workload
from dscheck.simulation.execution.clients import Clients
from dscheck.simulation.execution.rpc import Body
from dscheck.simulation.execution.services import Services
from dscheck.simulation.execution.workloads import find_workload
from dscheck.simulation.trace import Run
from dscheck.simulation.verdict.checking import RunCheck, check_run
from faults.simulation.fake_machines import Echo, Json

NODES = ("n0", "n1")
Handler = Callable[[str, Body], Body | None]
"""Returns a node's reply to a request, if any."""


class Server:
    """One copy of the data, which all nodes share."""

    def __init__(self, workload: str) -> None:
        self.is_counter = "counter" in workload
        self.added: list[int] = []
        self.last_id, self.services = 0, Services(0)
        self.values: dict[Any, Any] = {}
        self.logs = defaultdict[str, list[list[int]]](list)
        self.ends = defaultdict[str, int](lambda: 5)
        """The next offset of each log."""

    def copy(self) -> Server:
        return deepcopy(self)

    def __call__(self, node: str, body: Body) -> Body:
        fields: Body = {}
        match body:
            case {"type": "echo", "echo": text}:
                fields = {"echo": text}
            case {"type": "generate"}:
                self.last_id += 1
                fields = {"id": self.last_id}
            case {"type": "topology"}:
                pass
            case {"message": int(value)} | {"element": int(value)} | {"delta": int(value)}:
                self.added.append(value)
            case {"key": int()}:
                fields = self.services.handle("lin-kv", node, body, 0) or {}
            case {"type": "read"}:
                fields = {"value": sum(self.added) if self.is_counter else self.added, "messages": self.added}
            case {"txn": operations}:
                fields = {"txn": [self.apply(*operation) for operation in operations]}
            case {"type": "send", "key": str(key), "msg": int(value)}:
                fields = {"offset": self.ends[key]}
                self.ends[key] += 1 + len(self.logs[key]) % 2  # offsets may be sparse
                self.logs[key].append([fields["offset"], value])
            case {"type": "poll", "offsets": offsets}:
                fields = {"msgs": {key: self.poll(key, start) for key, start in offsets.items()}}
            case {"type": "commit_offsets", "offsets": offsets}:
                self.values |= offsets
            case {"type": "list_committed_offsets", "keys": keys}:
                fields = {"offsets": {key: self.values[key] for key in keys if key in self.values}}
            case _:
                raise AssertionError(body)
        return {"type": f"{body['type']}_ok", **fields}

    def poll(self, key: str, start: int) -> list[list[int]]:
        return [[offset, value] for offset, value in self.logs[key] if offset >= start][:3]

    def apply(self, function: str, key: int, value: Any) -> list[Any]:
        if function == "r":
            return [function, key, self.values.get(key)]
        self.values[key] = value if function == "w" else [*self.values.get(key, ()), value]
        return [function, key, value]


def create_program(handle: Callable[[str, Body], Any]) -> type[Echo]:
    """Return a node that replies what `handle` returns. If that is a function, the node calls it later."""

    class Node(Echo):
        def handle(self, message: Json) -> None:
            body = message["body"]
            if body["type"] == "init":
                self.deferred: dict[int, tuple[Json, Callable[[], Body]]] = {}
                return super().handle(message)
            if body["type"] == "resume":
                message, finish = self.deferred.pop(body["number"])
                reply = finish()
            else:
                reply = handle(self.name, body)
            if callable(reply):
                number = max(self.deferred, default=0) + 1
                self.deferred[number] = message, reply
                self.send(self.name, "resume", number=number)
            elif reply:
                fields = reply | {"in_reply_to": message["body"]["msg_id"]}
                self.send(message["src"], fields.pop("type"), **fields)
            return None

    return Node


class Exchange:
    """Runs steps and then the final reads. Calls overlap, and each reply arrives twice."""

    def __init__(
        self, workload: str | type[Workload], handle: Handler, steps: Iterable[int] = range(40), seed: int = 0
    ) -> None:
        self.factory, self.handle, self.random = find_workload(workload), handle, Random(seed)
        self.now, self.order = 0, count()
        self.events: list[tuple[int, int, Callable[[], None]]] = []
        self.requests: list[tuple[str, Body]] = []
        self.clients = Clients(self.factory, NODES, seed, lambda: self.now, self.send, self.schedule, 100)
        with closing(self.clients):
            for number in steps:
                self.schedule(10 * number, partial(self.clients.start_step, NODES[number % 2], number))
            self.drain()
            for node in NODES * 100:
                if node not in self.clients.final_reads.completed:
                    self.clients.start_final_read(node)
                    self.drain()

    def schedule(self, time: int, action: Callable[[], None]) -> None:
        heappush(self.events, (time, next(self.order), action))

    def drain(self) -> None:
        while self.events:
            self.now, _, action = heappop(self.events)
            action()

    def send(self, client: str, node: str, body: Body) -> None:
        self.requests.append((client, body))
        self.schedule(self.now + self.random.randint(1, 15), partial(self.reply, client, node, body))

    def reply(self, client: str, node: str, body: Body) -> None:
        if reply := self.handle(node, body):
            copy = json.loads(json.dumps({"in_reply_to": body["msg_id"], **reply}))
            for delay in (self.random.randint(1, 15), self.random.randint(1, 200)):
                self.schedule(self.now + delay, partial(self.clients.deliver, {"dest": client, "body": copy}))

    def check(self, *consistency: str, seconds: float | None = None) -> RunCheck:
        history, outcomes = self.clients.recorder.to_bytes(), count_outcomes(self.clients.recorder.lines)
        run = SimpleNamespace(
            history=history,
            outcomes=outcomes,
            failure=None,
            has_failed_assertion=False,
            limit=None,
            account=Account(),
            faults=(),
            settings=self.factory.settings,
        )
        return check_run(cast("Run", run), self.factory, consistency, seconds)


def make_unreliable(handle: Handler, seed: int) -> Handler:
    """Add definite errors, and indefinite errors and lost replies with and without an effect."""
    random = Random(seed)

    def handle_unreliably(node: str, body: Body) -> Body | None:
        if random.random() < 0.8:
            return handle(node, body)
        code = random.choice([None, 0, 13, 1000, 11, 30])
        if code not in (11, 30) and random.random() < 0.5:
            handle(node, body)
        return None if code is None else {"type": "error", "code": code}

    return handle_unreliably


def make_unreplicated(workload: str) -> Handler:
    """Give each node its own data."""
    servers = {node: Server(workload) for node in NODES}
    return lambda node, body: servers[node](node, body)
