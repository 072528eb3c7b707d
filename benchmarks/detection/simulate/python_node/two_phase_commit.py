"""Two-phase commit with presumed abort for `txn-list-append`. Messages must not be duplicated.

Each node owns a shard of the keys, and coordinates the transactions of its clients. A participant locks
its keys from its vote to the decision, and votes no if one of them is already locked.
"""

import asyncio
import random

from node_runtime import CONFLICT, Body, Node, Operations, apply_to_lists, is_ok, load, make_error, save

ATTEMPTS = 3
INQUIRY_SECONDS = 0.3


class TwoPhaseCommit(Node):
    def __init__(self, bug: str) -> None:
        super().__init__(bug)
        self.voting: set[str] = set()
        self.committed: list[str] = load("committed", [])
        shard = load("shard", {"lists": {}, "prepared": {}})
        self.lists: dict[str, list[int]] = shard["lists"]
        self.prepared: dict[str, Body] = shard["prepared"]
        self.locks: dict[int, str] = {}
        if self.bug != "locks_not_restored":
            for request in self.prepared.values():
                self.lock_keys(request)

    def find_owner(self, key: int) -> str:
        return self.nodes[key % len(self.nodes)]

    async def on_txn(self, request: Body) -> Body:
        for attempt in range(ATTEMPTS):
            await asyncio.sleep(random.uniform(0, 0.2 * attempt))
            if is_ok(reply := await self.coordinate(request["txn"])):
                break
        return reply

    async def coordinate(self, operations: Operations) -> Body:
        txn_id = f"{self.name}-{next(self.ids)}"
        parts: dict[str, Operations] = {}
        for function, key, value in operations:
            parts.setdefault(self.find_owner(key), []).append([function, key, value])
        self.voting.add(txn_id)
        prepare = {"type": "prepare", "id": txn_id, "coordinator": self.name}
        calls = {node: self.call(node, {**prepare, "txn": part}) for node, part in parts.items()}
        votes = {node: await call for node, call in calls.items()}
        commit = all(is_ok(vote) for vote in votes.values())
        if commit:
            self.committed.append(txn_id)
            save("committed", self.committed)
        self.voting.remove(txn_id)
        for node in parts:
            self.call(node, {"type": "decide", "id": txn_id, "commit": commit})
        if not commit:
            return make_error(CONFLICT)
        return {"txn": [votes[self.find_owner(key)]["txn"].pop(0) for _, key, _ in operations]}

    async def on_inquire(self, request: Body) -> Body:
        if request["id"] in self.voting and self.bug != "presumes_abort_while_voting":
            return make_error(CONFLICT)
        return {"id": request["id"], "commit": request["id"] in self.committed}

    def lock_keys(self, request: Body) -> None:
        for function, key, _ in request["txn"]:
            if function == "append" or self.bug != "no_read_locks":
                self.locks[key] = request["id"]

    def save_shard(self) -> None:
        save("shard", {"lists": self.lists, "prepared": self.prepared})

    async def on_prepare(self, request: Body) -> Body:
        if any(key in self.locks for _, key, _ in request["txn"]):
            return make_error(CONFLICT)
        self.lock_keys(request)
        self.prepared[request["id"]] = request
        self.save_shard()
        return {"txn": apply_to_lists(dict(self.lists), request["txn"])}

    async def on_decide(self, decision: Body) -> Body:
        if request := self.prepared.pop(decision["id"], None):
            if decision["commit"]:
                apply_to_lists(self.lists, request["txn"])
            self.save_shard()
            self.locks = {key: holder for key, holder in self.locks.items() if holder != decision["id"]}
        return {}

    async def inquire(self, coordinator: str, txn_id: str) -> None:
        if is_ok(decision := await self.call(coordinator, {"type": "inquire", "id": txn_id})):
            await self.on_decide(decision)

    async def maintain(self) -> None:
        """Requests the decision for each transaction that stays prepared for a whole period."""
        while True:
            earlier = dict(self.prepared)
            await asyncio.sleep(INQUIRY_SECONDS)
            for txn_id, request in earlier.items():
                if txn_id in self.prepared:
                    self.tasks.create_task(self.inquire(request["coordinator"], txn_id))
