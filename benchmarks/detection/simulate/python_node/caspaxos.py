"""CASPaxos for `lin-kv`: each key is a register, and each node is a proposer and an acceptor."""

import asyncio
import random

from node_runtime import (
    CONFLICT,
    TIMEOUT,
    UNAVAILABLE,
    Body,
    Node,
    apply_to_register,
    is_ok,
    load,
    make_error,
    save,
)

ATTEMPTS = 3


class CasPaxos(Node):
    """A ballot is `[round, node]`. Acceptors promise it only once, so the round need not be durable."""

    def __init__(self, bug: str) -> None:
        super().__init__(bug)
        self.round = 0
        self.registers: dict[int, Body] = {}

    def load_register(self, key: int) -> Body:
        if key not in self.registers:
            empty = {"promised": [0, ""], "accepted": [0, ""], "value": None}
            self.registers[key] = load(f"register-{key}", empty)
        return self.registers[key]

    async def on_prepare(self, request: Body) -> Body:
        register = self.load_register(request["key"])
        if request["ballot"] <= register["promised"]:
            return {**make_error(CONFLICT), "round": register["promised"][0]}
        register["promised"] = request["ballot"]
        if self.bug != "promise_not_persisted":
            save(f"register-{request['key']}", register)
        return register

    async def on_accept(self, request: Body) -> Body:
        register = self.load_register(request["key"])
        if request["ballot"] < register["promised"]:
            return {**make_error(CONFLICT), "round": register["promised"][0]}
        if self.bug != "accept_keeps_old_promise":
            register["promised"] = request["ballot"]
        register.update(accepted=request["ballot"], value=request["value"])
        save(f"register-{request['key']}", register)
        return {}

    async def call_majority(self, request: Body) -> list[Body]:
        """Returns the successful replies of a majority, or none."""
        replies = []
        for call in asyncio.as_completed([self.call(node, request) for node in self.nodes]):
            reply = await call
            self.round = max(self.round, reply.get("round", 0))
            if is_ok(reply):
                replies.append(reply)
            if len(replies) > len(self.nodes) // 2:
                return replies
        return []

    async def propose(self, request: Body) -> Body:
        for attempt in range(ATTEMPTS):
            await asyncio.sleep(random.uniform(0, 0.2 * attempt))
            self.round = max(self.round, self.load_register(request["key"])["promised"][0]) + 1
            proposal = {"key": request["key"], "ballot": [self.round, self.name]}
            promises = await self.call_majority({"type": "prepare", **proposal})
            if not promises:
                continue
            current = max(promises, key=lambda promise: promise["accepted"])["value"]
            value, reply = apply_to_register(current, request)
            if self.bug == "read_skips_accept" and request["type"] == "read":
                return reply
            if await self.call_majority({"type": "accept", "value": value, **proposal}):
                return reply
            if value != current:  # a minority may have the change, so a retry could apply it twice
                return make_error(TIMEOUT)
        return make_error(UNAVAILABLE)

    on_read = on_write = on_cas = propose
