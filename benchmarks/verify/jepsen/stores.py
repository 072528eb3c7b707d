"""Linearizable stores with the calls of Jepsen's workloads. Each can be made to give one wrong result."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import defaultdict
from itertools import count
from random import Random
from typing import Any, Final, NamedTuple

from benchmarks.verify.general.runs import Call

_CALLS_PER_KEY: Final = 200


class Reply(NamedTuple):
    function: str
    argument: Any
    result: Any = ...
    """By default the argument, which Jepsen repeats."""
    type: str = "ok"

    def under(self, key: int) -> Reply:
        result = ... if self.result is ... else [key, self.result]
        return self._replace(argument=[key, self.argument], result=result)


class Store(ABC):
    def __init__(self, rng: Random) -> None:
        self.rng, self.serials = rng, count(1)
        self.values: dict[Any, Any] = {}
        self.lists: defaultdict[Any, list[Any]] = defaultdict(list)
        self.is_fault_due = self.has_failed = False

    def fails(self) -> bool:
        """Return True once, at the first chance after the fault is due."""
        is_now = self.is_fault_due and not self.has_failed
        self.has_failed |= is_now
        return is_now

    @abstractmethod
    def serve(self, call: Call, number: int) -> Reply:
        """Choose the request of the call with this number, and apply it if the call has an `effect`."""

    def finish(self) -> list[Reply]:
        return []


class Bank(Store):
    def serve(self, call: Call, number: int) -> Reply:
        balances = self.values = self.values or dict.fromkeys(range(8), 12)
        if self.rng.random() < 0.5:
            return Reply("read", None, balances | {0: balances[0] + self.fails()})
        (source, target), amount = self.rng.sample(range(8), 2), self.rng.randint(1, 5)
        reply = Reply("transfer", {"from": source, "to": target, "amount": amount})
        if balances[source] < amount:
            return reply._replace(type="fail")
        if call.effect:
            balances[source] -= amount
            balances[target] += amount
        return reply


class Set(Store):
    def serve(self, call: Call, number: int) -> Reply:
        if call.effect and not self.fails():
            self.lists[0].append(number)
        return Reply("add", number)

    def finish(self) -> list[Reply]:
        return [Reply("read", None, self.lists[0])]


class SetFull(Store):
    """It has independent keys, since the reads of a single set grow with the square of the run."""

    function = "add"

    def serve(self, call: Call, number: int) -> Reply:
        key, age = divmod(number, _CALLS_PER_KEY)
        if age % 2:
            return Reply("read", None, list(self.lists[key])).under(key)
        if call.effect and not (age == 0 and self.fails()):
            self.lists[key].append(age)
        return Reply(self.function, age).under(key)


class CausalReverse(SetFull):
    function = "write"


class Counter(Store):
    total = 0

    def serve(self, call: Call, number: int) -> Reply:
        if self.rng.random() < 0.1:
            return Reply("read", None, 0 if self.fails() else self.total)
        self.total += bool(call.effect)
        return Reply("add", 1)


class Queue(Store):
    def serve(self, call: Call, number: int) -> Reply:
        queue = self.lists[0]
        if self.rng.random() < 0.5:
            if call.effect and not self.fails():
                queue.append(number)
            return Reply("enqueue", number)
        if queue and call.end:  # without an ack, the broker keeps the message
            return Reply("dequeue", None, queue.pop(0))
        return Reply("dequeue", None, type="fail")

    def finish(self) -> list[Reply]:
        return [Reply("drain", None, self.lists[0])]


class UniqueIds(Store):
    def serve(self, call: Call, number: int) -> Reply:
        return Reply("generate", None, 0 if self.fails() else number)


class Lock(Store):
    is_held = False

    def serve(self, call: Call, number: int) -> Reply:
        function = "release" if self.is_held and call.end else "acquire"
        if self.has_failed or self.fails():  # from now on, every acquire succeeds
            return Reply("acquire", None)
        if call.effect:
            self.is_held = function == "acquire"
        return Reply(function, None)


class Monotonic(Store):
    def serve(self, call: Call, number: int) -> Reply:
        counters = self.values = self.values or dict.fromkeys(range(8), -1)
        if self.rng.random() < 0.5:
            return Reply("read", dict.fromkeys(counters), counters | {0: 0 if self.fails() else counters[0]})
        key = self.rng.randrange(8)
        counters[key] += bool(call.effect)
        return Reply("inc", key, {key: counters[key]})


class Sequential(Store):
    def serve(self, call: Call, number: int) -> Reply:
        key, is_read = divmod(number, 2)
        if not is_read:
            self.values[key] = bool(call.effect)
            return Reply("write", key)
        subkeys = [f"{key}_{index}" if self.values[key] else None for index in reversed(range(5))]
        if self.values[key] and self.fails():
            subkeys[-1] = None
        return Reply("read", key, [key, subkeys])


class Causal(Store):
    def serve(self, call: Call, number: int) -> Reply:
        calls = self.lists[call.process]  # each process makes five calls on one key after another
        step = len(calls) % 5
        key = calls[-1] if step else next(self.serials)
        calls.append(key)
        if step % 2:
            self.values[key] = step // 2 + 1
            return Reply("write", self.values[key]).under(key)
        value = self.values[key] if step and not self.fails() else 0
        return Reply("read" if step else "read-init", None, value).under(key)


class G2(Store):
    def serve(self, call: Call, number: int) -> Reply:
        key = number // 2
        earlier = self.values.get(key)
        if earlier and not (earlier.end and self.fails()):
            return self.request(number)._replace(type="fail").under(key)
        if call.effect:
            self.values[key] = call
        return self.request(number).under(key)

    def request(self, number: int) -> Reply:
        return Reply("insert", [number, None] if number % 2 else [None, number])


class Upsert(G2):
    def request(self, number: int) -> Reply:
        return Reply("upsert", None, hex(number))


class Register(Store):
    def serve(self, call: Call, number: int) -> Reply:
        key, age = divmod(number, _CALLS_PER_KEY)
        value, old, new = self.values.get(key), self.rng.randrange(5), self.rng.randrange(5)
        if self.rng.random() < 0.5:
            return Reply("read", None, None if age > 100 and self.fails() else value).under(key)
        reply = self.rng.choice([Reply("write", new), Reply("cas", [old, new])])
        if reply.function == "cas" and value != old:
            return reply._replace(type="fail").under(key)
        if call.effect:
            self.values[key] = new
        return reply.under(key)


def _transact(function: str, steps: list[list[Any]]) -> Reply:
    return Reply(function, [[kind, key, None if kind == "r" else value] for kind, key, value in steps], steps)


class MultiRegister(Store):
    def serve(self, call: Call, number: int) -> Reply:
        group, age = divmod(number, _CALLS_PER_KEY)
        keys, registers = self.rng.sample(range(3), self.rng.randint(1, 3)), self.values.setdefault(group, {})
        if self.rng.random() < 0.5:
            seen = {} if age > 100 and self.fails() else registers
            return _transact("read", [["r", key, seen.get(key)] for key in keys]).under(group)
        writes = {key: self.rng.randrange(5) for key in keys}
        if call.effect:
            registers.update(writes)
        return _transact("write", [["w", key, value] for key, value in writes.items()]).under(group)


class LongFork(Store):
    def serve(self, call: Call, number: int) -> Reply:
        key, is_read = divmod(number, 2)
        if not is_read:
            self.values[key] = 1 if call.effect else None
            return _transact("write", [["w", key, 1]])
        first = key - key % 2
        seen = [self.values.get(first), self.values.get(first + 1)]
        if seen == [1, 1] and [1, None] in self.lists[first] and self.fails():
            seen[0] = None
        if call.end:
            self.lists[first].append(seen)
        return _transact("read", [["r", first, seen[0]], ["r", first + 1, seen[1]]])


class Append(Store):
    update = "append"

    def serve(self, call: Call, number: int) -> Reply:
        steps = []
        for _ in range(self.rng.randint(1, 4)):
            key = number // 25 + self.rng.randrange(10)
            versions = self.lists[key]
            if self.rng.random() < 0.5:
                seen = versions[:1] if len(versions) > 25 and self.fails() else list(versions)
                steps.append(["r", key, self.show(seen) if seen else None])
                continue
            value = next(self.serials)
            steps.append([self.update, key, value])
            if call.effect:
                versions.append(value)
        return _transact("txn", steps)

    def show(self, versions: list[int]) -> Any:
        return versions


class Wr(Append):
    update = "w"

    def show(self, versions: list[int]) -> Any:
        return versions[-1]


class Kafka(Store):
    """Each transaction polls one partition, and sends two records. A new process begins at the end."""

    def serve(self, call: Call, number: int) -> Reply:
        key = call.client % 4
        start = self.values.get(call.process, len(self.lists[key]))
        self.values[call.process] = len(self.lists[key])
        invoked: list[Any] = [["poll"]]
        completed: list[Any] = [["poll", {key: self._list_records(key, start)}]]
        for key in self.rng.sample(range(4), 2):
            invoked.append(["send", key, number])
            completed.append(["send", key, [len(self.lists[key]), number]])
            if call.effect:
                self.lists[key].append(None if self.fails() else number)
        return Reply("txn", invoked, completed)

    def _list_records(self, key: int, start: int) -> list[tuple[int, int]]:
        return [
            (offset, value)
            for offset, value in enumerate(self.lists[key][start:], start)
            if value is not None
        ]

    def finish(self) -> list[Reply]:
        records = {key: self._list_records(key, 0) for key in self.lists}
        return [Reply("assign", list(records)), Reply("poll", [["poll"]], [["poll", records]])]


STORES: Final[dict[str, type[Store]]] = {
    "bank": Bank,
    "set": Set,
    "set-full": SetFull,
    "causal-reverse": CausalReverse,
    "counter": Counter,
    "queue": Queue,
    "unique-ids": UniqueIds,
    "lock": Lock,
    "monotonic": Monotonic,
    "sequential": Sequential,
    "causal": Causal,
    "g2": G2,
    "upsert": Upsert,
    "register": Register,
    "multi-register": MultiRegister,
    "long-fork": LongFork,
    "append": Append,
    "wr": Wr,
    "kafka": Kafka,
}
