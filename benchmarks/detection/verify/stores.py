"""The stores other than registers, each with its bugs. Every written value is unique."""

from __future__ import annotations

from random import Random
from typing import Any

from benchmarks.detection.verify.simulation import Request, Simulation, Store


class Counter(Store):
    bugs = ("lost_increment",)
    may_time_out = ("inc", "add", "read")
    key = "visits"
    total = 0

    def choose(self, client: int) -> Request:
        return Request("read", self.key) if self.random.random() < 0.5 else self.choose_update()

    def choose_update(self) -> Request:
        return Request("inc", self.key)

    def apply(self, client: int, request: Request) -> Any:
        if request.function == "read":
            return self.total
        self.total += request.argument or 1
        return None

    def lost_increment(self, run: Simulation) -> None:
        before = run.call("read", self.key)
        run.call(*self.choose_update())
        run.call("read", self.key)
        run.corrupt(result=before)


class Deltas(Counter):
    bugs = ("lost_increment", "delta_ignored")

    def choose_update(self) -> Request:
        return Request("add", self.key, self.random.randint(1, 9))

    def delta_ignored(self, run: Simulation) -> None:
        before = run.call("read", self.key)
        run.call("add", self.key, 7)
        run.call("read", self.key)
        run.corrupt(result=before + 1)


class Set(Store):
    bugs = ("lost_element", "removed_element_returns")
    may_time_out = ("add", "contains")
    key = "members"

    def __init__(self, random: Random) -> None:
        super().__init__(random)
        self.known = [self.new_value()]
        self.elements: list[Any] = []

    def choose(self, client: int) -> Request:
        function = self.random.choices(["add", "remove", "contains"], [3, 1, 4])[0]
        if function == "remove" and self.elements:
            return Request("remove", self.key, self.random.choice(self.elements))
        if function == "add":
            self.known.append(self.new_value())
            return Request("add", self.key, self.known[-1])
        return Request("contains", self.key, self.random.choice(self.known[-6:]))

    def apply(self, client: int, request: Request) -> Any:
        if request.function == "contains":
            return request.argument in self.elements
        if request.function == "add":
            self.elements.append(request.argument)
        else:
            self.elements.remove(request.argument)
        return None

    def lost_element(self, run: Simulation) -> None:
        element = self.new_value()
        run.call("add", self.key, element)
        run.call("contains", self.key, element)
        run.corrupt(result=False)

    def removed_element_returns(self, run: Simulation) -> None:
        element = self.new_value()
        for function in ("add", "remove", "contains"):
            run.call(function, self.key, element)
        run.corrupt(result=True)


class Queue(Store):
    bugs = ("duplicate", "reordering", "lost_element")
    may_time_out = ("enqueue", "push")
    key, put, take, taken_index = "jobs", "enqueue", "dequeue", 0

    def __init__(self, random: Random) -> None:
        super().__init__(random)
        self.elements: list[Any] = []

    def choose(self, client: int) -> Request:
        if self.random.random() < 0.7 - 0.1 * len(self.elements):
            return Request(self.put, self.key, self.new_value())
        return Request(self.take, self.key)

    def apply(self, client: int, request: Request) -> Any:
        if request.function == self.put:
            self.elements.append(request.argument)
            return None
        return self.elements.pop(self.taken_index) if self.elements else None

    def refill(self, run: Simulation, count: int) -> None:
        while self.elements:
            run.call(self.take, self.key)
        for _ in range(count):
            run.call(self.put, self.key, self.new_value())

    def duplicate(self, run: Simulation) -> None:
        self.refill(run, 1)
        element = run.call(self.take, self.key)
        run.call(self.take, self.key, overlapping=True)
        run.corrupt(result=element)

    def reordering(self, run: Simulation) -> None:
        self.refill(run, 2)
        first = run.call(self.take, self.key)
        run.corrupt(result=self.elements[0])
        run.call(self.take, self.key)
        run.corrupt(result=first)

    def lost_element(self, run: Simulation) -> None:
        self.refill(run, 1)
        run.call(self.take, self.key)
        run.corrupt(result=None)


class Stack(Queue):
    key, put, take, taken_index = "undo", "push", "pop", -1
    model = "stack"  # a short history with `push` and `pop` may also be that of a faulty queue


class Lock(Store):
    """A try-lock: `acquire` returns whether it got the lock."""

    bugs = ("two_holders",)
    key = "billing"
    holder: int | None = None

    def choose(self, client: int) -> Request:
        return Request("release" if client == self.holder else "acquire", self.key)

    def apply(self, client: int, request: Request) -> Any:
        if request.function == "release":
            self.holder = None
            return None
        self.holder = self.holder or client
        return self.holder == client

    def two_holders(self, run: Simulation) -> None:
        if self.holder:
            run.call("release", self.key, client=self.holder)
        run.call("acquire", self.key, client=1)
        run.call("acquire", self.key, client=2)
        run.corrupt(result=True)
        run.call("release", self.key, client=1)


class UniqueIds(Store):
    bugs = ("duplicate",)
    may_time_out = ("generate",)

    def choose(self, client: int) -> Request:
        return Request("generate")

    def apply(self, client: int, request: Request) -> Any:
        return self.new_value()

    def duplicate(self, run: Simulation) -> None:
        first = run.call("generate")
        run.call("generate", overlapping=True)
        run.corrupt(result=first)


class Transactions(Store):
    """The argument is the micro-operations, and the result is the same with the values that were read."""

    bugs = ("lost_update", "write_skew", "read_skew")
    may_time_out = ("txn",)
    write = "w"
    empty: Any = None

    def __init__(self, random: Random) -> None:
        super().__init__(random)
        self.values = dict.fromkeys("xyzuv", self.empty)

    def plan(self, reads: str, writes: str) -> Request:
        steps = [("r", key, None) for key in reads] + [(self.write, key, self.new_value()) for key in writes]
        return Request("txn", None, tuple(steps))

    def choose(self, client: int) -> Request:
        keys = "".join(self.random.sample(list(self.values), 2))
        return self.plan(keys, keys[: self.random.randint(0, 2)])

    def apply(self, client: int, request: Request) -> Any:
        steps = []
        for kind, key, value in request.argument:
            if kind != "r":
                self.values[key] = value if kind == "w" else (*self.values[key], value)
            steps.append((kind, key, self.values[key] if kind == "r" else value))
        return tuple(steps)

    def miss_write(self, run: Simulation, first: Request, second: Request) -> None:
        """Run two overlapping transactions, of which the second misses the first's write of x."""
        run.call(*self.plan("xy", "xy"))
        old = self.values["x"]
        run.call(*first)
        steps = run.call(*second, overlapping=True)
        run.corrupt(result=(("r", "x", old), *steps[1:]))

    def lost_update(self, run: Simulation) -> None:
        self.miss_write(run, self.plan("x", "x"), self.plan("x", "x"))

    def write_skew(self, run: Simulation) -> None:
        self.miss_write(run, self.plan("xy", "x"), self.plan("xy", "y"))

    def read_skew(self, run: Simulation) -> None:
        self.miss_write(run, self.plan("xy", "xy"), self.plan("xy", ""))


class ListTransactions(Transactions):
    write = "append"
    empty = ()


class Bank(Store):
    bugs = ("money_vanishes",)
    may_time_out = ("transfer",)

    def __init__(self, random: Random) -> None:
        super().__init__(random)
        self.balances = dict.fromkeys(["alice", "bob", "carol"], 1_000)

    def choose(self, client: int) -> Request:
        if self.random.random() < 0.5:
            return Request("read")
        source, target = self.random.sample(list(self.balances), 2)
        return Request("transfer", None, {"from": source, "to": target, "amount": self.random.randint(1, 9)})

    def apply(self, client: int, request: Request) -> Any:
        if request.function == "read":
            return dict(self.balances)
        self.balances[request.argument["from"]] -= request.argument["amount"]
        self.balances[request.argument["to"]] += request.argument["amount"]
        return None

    def money_vanishes(self, run: Simulation) -> None:
        before = run.call("read")
        run.call("transfer", None, {"from": "alice", "to": "bob", "amount": 5})
        after = run.call("read")
        run.corrupt(result=after | {"bob": before["bob"]})


class Log(Store):
    """One partition. `send` returns the offset, and `poll` the client's next records as (offset, value)."""

    bugs = ("offset_given_twice", "record_skipped")
    may_time_out = ("send",)
    key = "orders-0"

    def __init__(self, random: Random) -> None:
        super().__init__(random)
        self.records: list[tuple[int, Any]] = []
        self.positions: dict[int, int] = {}

    def choose(self, client: int) -> Request:
        if self.random.random() < 0.5:
            return Request("send", self.key, self.new_value())
        return Request("poll", self.key)

    def apply(self, client: int, request: Request) -> Any:
        if request.function == "send":
            self.records.append((len(self.records), request.argument))
            return len(self.records) - 1
        position = self.positions.get(client, 0)
        self.positions[client] = len(self.records)
        return tuple(self.records[position:])

    def list_final_requests(self) -> list[Request]:
        return [Request("poll", self.key)]

    def offset_given_twice(self, run: Simulation) -> None:
        offset = run.call("send", self.key, self.new_value())
        run.call("send", self.key, self.new_value(), overlapping=True)
        run.corrupt(result=offset)

    def record_skipped(self, run: Simulation) -> None:
        for _ in range(3):
            run.call("send", self.key, self.new_value())
        records = run.call("poll", self.key)
        run.corrupt(result=(*records[:-2], records[-1]))
