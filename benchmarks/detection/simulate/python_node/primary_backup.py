"""Primary-backup replication with epochs for `lin-kv`. Messages must not be duplicated.

The service `lin-kv` stores the view: its epoch, its primary and its members. Before each reply, the primary
copies its state to all members, and removes from the view those that fail. So any member can take over.
"""

import asyncio
import random
import time

from node_runtime import TIMEOUT, UNAVAILABLE, Body, Node, apply_to_register, is_ok, load, make_error, save

HEARTBEAT_SECONDS = 0.4
FAILOVER_SECONDS = 1


class PrimaryBackup(Node):
    def __init__(self, bug: str) -> None:
        super().__init__(bug)
        self.state: Body = load("state", {"epoch": 0, "sequence": 0, "primary": None, "values": {}})
        self.view: Body = {}  # the last one that this process installed
        self.failover_time = 0.0
        self.lock = asyncio.Lock()

    def is_primary(self) -> bool:
        return bool(self.view) and self.view["epoch"] == self.state["epoch"]

    def update_state(self, **fields: object) -> None:
        self.state = {**self.state, **fields}
        save("state", self.state)

    async def change_view(self, old: Body, members: list[str]) -> bool:
        """Makes this node the primary of the next epoch. If that is not confirmed, it steps down."""
        new = {"epoch": old["epoch"] + 1, "primary": self.name, "members": members}
        request = {"type": "cas", "key": "view", "from": old, "to": new, "create_if_not_exists": True}
        if not is_ok(await self.call("lin-kv", request)) or new["epoch"] < self.state["epoch"]:
            self.view = {}
            return False
        self.view = new
        self.update_state(epoch=new["epoch"], primary=self.name)
        return True

    def copy_state(self, backup: str) -> asyncio.Future[Body]:
        return self.call(backup, {"type": "copy", "state": self.state}, seconds=0.5)

    async def on_copy(self, request: Body) -> Body:
        state = request["state"]
        if state["epoch"] < self.state["epoch"]:
            return make_error(UNAVAILABLE)
        self.failover_time = time.monotonic() + FAILOVER_SECONDS
        if (state["epoch"], state["sequence"]) > (self.state["epoch"], self.state["sequence"]):
            if self.bug == "keeps_divergent_state" and state["sequence"] <= self.state["sequence"]:
                self.update_state(epoch=state["epoch"], primary=state["primary"])
            else:
                self.update_state(**state)
        return {}

    async def replicate(self) -> bool:
        """The caller is the primary, and holds the lock."""
        calls = {node: self.copy_state(node) for node in self.view["members"] if node != self.name}
        backups = [node for node, call in calls.items() if is_ok(await call)]
        if len(backups) == len(calls):
            return True
        is_changed = await self.change_view(self.view, [self.name, *backups])
        return is_changed or self.bug == "failed_view_change_ignored"

    async def execute(self, request: Body) -> Body:
        if self.state["primary"] not in (None, self.name) and "forwarded" not in request:
            return await self.call(self.state["primary"], {**request, "forwarded": True}, seconds=2)
        async with self.lock:
            if not self.is_primary():
                return make_error(UNAVAILABLE)
            key, values = str(request["key"]), self.state["values"]
            value, reply = apply_to_register(values.get(key), request)
            if value != values.get(key):
                self.update_state(sequence=self.state["sequence"] + 1, values={**values, key: value})
            return reply if await self.replicate() else make_error(TIMEOUT)

    on_read = on_write = on_cas = execute

    async def on_join(self, request: Body) -> Body:
        node = request["node"]
        async with self.lock:
            if not self.is_primary() or node in self.view["members"]:
                return make_error(UNAVAILABLE)
            if self.bug == "joins_before_catch_up" or is_ok(await self.copy_state(node)):
                await self.change_view(self.view, [*self.view["members"], node])
        return {}

    async def take_over_or_join(self) -> None:
        reply = await self.call("lin-kv", {"type": "read", "key": "view"})
        view: Body = reply["value"] if is_ok(reply) else {"epoch": 0, "members": self.nodes}
        if self.name not in view["members"]:
            self.call(view["primary"], {"type": "join", "node": self.name})
        elif await self.change_view(view, view["members"]):
            await self.replicate()
        self.failover_time = time.monotonic() + FAILOVER_SECONDS

    async def maintain(self) -> None:
        while True:
            await asyncio.sleep(random.uniform(0.5, 1) * HEARTBEAT_SECONDS)
            async with self.lock:
                if self.is_primary():
                    await self.replicate()
                elif time.monotonic() >= self.failover_time:
                    await self.take_over_or_join()
