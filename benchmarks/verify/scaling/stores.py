"""Correct stores, the calls that their clients make, and their probes. They do not import dscheck."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import defaultdict
from collections.abc import Callable, Iterator
from itertools import count
from random import Random
from typing import Any, ClassVar, Final, NamedTuple

from benchmarks.verify.general.runs import Call

KEYS: Final = 8
OLD: Final = 10**7
NEW: Final = OLD + 1
"""Only a probe writes these two values."""


class Request(NamedTuple):
    function: str
    argument: Any = None
    key: int | None = None


type Send = Callable[..., Any]
"""Takes the fields of a `Request`, makes the call, and returns its result."""


class AbortedError(Exception):
    """The call has failed, without an effect."""


class Store(ABC):
    def __init__(self, rng: Random, calls: int, *, repeats: bool) -> None:
        self.rng, self.calls, self.repeats = rng, calls, repeats
        self.serials = count(1)
        self.reset()

    def draw_value(self) -> int:
        return self.rng.randrange(5) if self.repeats else next(self.serials)

    @abstractmethod
    def reset(self) -> None:
        """Create the initial state."""

    @abstractmethod
    def draw(self, call: Call) -> Request:
        """Choose a client's next request."""

    @abstractmethod
    def apply(self, request: Request, call: Call) -> Any:
        """Change the state, and return the result."""

    @abstractmethod
    def probe(self, send: Send) -> Any:
        """Make a few calls. Return a result that the last one cannot have, whatever the other clients do."""

    def list_final_reads(self) -> Iterator[Request]:
        return iter(())


class Register(Store):
    def reset(self) -> None:
        self.values: dict[int | None, Any] = {}

    def draw(self, call: Call) -> Request:
        key = self.rng.randrange(KEYS)
        return self.rng.choice([Request("read", None, key), Request("write", self.draw_value(), key)])

    def apply(self, request: Request, call: Call) -> Any:
        match request:
            case ("write" | "put", value, key):
                self.values[key] = value
            case ("append", text, key):
                self.values[key] = self.values.get(key, "") + text
            case ("cas", (old, new), key):
                if self.values.get(key) != old:
                    raise AbortedError
                self.values[key] = new
                return True
            case _:
                return self.values.get(request.key)
        return None

    def probe(self, send: Send) -> Any:
        send("write", OLD, 0)
        send("write", NEW, 0)
        send("read", None, 0)
        return OLD

    def list_final_reads(self) -> Iterator[Request]:
        return (Request("read", None, key) for key in self.values)


class CasRegister(Register):
    """One key. As in Jepsen, a comparison that is false is recorded as a failure."""

    def draw(self, call: Call) -> Request:
        old, new = self.draw_value() if self.repeats else self.values.get(0), self.draw_value()
        return Request(*self.rng.choice([("read", None), ("write", new), ("cas", (old, new))]), 0)


class KeyValue(Register):
    def draw(self, call: Call) -> Request:
        function = self.rng.choice(["get", "get", "put", "append"])
        return Request(
            function, None if function == "get" else f"{self.draw_value()};", self.rng.randrange(KEYS)
        )

    def probe(self, send: Send) -> Any:
        send("put", "old", 0)
        send("put", "new", 0)
        send("get", None, 0)
        return "old"

    def list_final_reads(self) -> Iterator[Request]:
        return (Request("get", None, key) for key in self.values)


class VersionedKeyValue(Store):
    def reset(self) -> None:
        self.revision = 1
        self.entries: dict[int | None, dict[str, Any]] = {}

    def draw(self, call: Call) -> Request:
        key, put = self.rng.randrange(KEYS), {"value": self.draw_value()}
        if key in self.entries and self.rng.random() < 0.5:
            put["if_version"] = self.entries[key]["version"] - self.rng.randrange(2)
        return self.rng.choice([Request("get", None, key), Request("put", put, key)])

    def apply(self, request: Request, call: Call) -> Any:
        entry = self.entries.get(request.key, {"value": None})
        if request.function == "get":
            return entry
        if request.argument.get("if_version") not in (None, entry.get("version")):
            return {"succeeded": False}
        self.revision += 1
        self.entries[request.key] = {"value": request.argument["value"], "version": self.revision}
        return {"succeeded": True, "version": self.revision}

    def probe(self, send: Send) -> Any:
        version = send("put", {"value": OLD}, 0)["version"]
        send("put", {"value": NEW}, 0)
        send("get", None, 0)
        return {"value": OLD, "version": version}


class Counter(Store):
    """It only grows, and its probe goes back by one."""

    amounts: ClassVar[range] = range(1, 6)

    def reset(self) -> None:
        self.total = 0

    def draw(self, call: Call) -> Request:
        return self.rng.choice([Request("read"), Request("add", self.rng.choice(self.amounts))])

    def apply(self, request: Request, call: Call) -> Any:
        self.total += request.argument or 0
        return self.total if request.function == "read" else None

    def probe(self, send: Send) -> Any:
        send("read")
        return send("read") - 1


class SignedCounter(Counter):
    """Its probe misses an update that is larger than all timeouts together."""

    amounts = range(-5, 6)

    def probe(self, send: Send) -> Any:
        send("add", OLD)
        return send("read") - OLD


class UniqueIds(Store):
    function: ClassVar[str] = "generate"

    def reset(self) -> None:
        self.ids = count(1)

    def draw(self, call: Call) -> Request:
        return Request(self.function)

    def apply(self, request: Request, call: Call) -> Any:
        return next(self.ids)

    def probe(self, send: Send) -> Any:
        first = send(self.function)
        send(self.function)
        return first


class Sequence(UniqueIds):
    function = "next"


class Set(Store):
    """With unique values it only grows, and a run of any length reads it about 20 times."""

    def reset(self) -> None:
        self.elements: set[int] = set()

    def draw(self, call: Call) -> Request:
        if self.rng.random() < (0.2 if self.repeats else 20 / self.calls):
            return Request("read")
        return Request(self.rng.choice(["add", "remove"]) if self.repeats else "add", self.draw_value())

    def apply(self, request: Request, call: Call) -> Any:
        if request.function == "read":
            return sorted(self.elements)
        change = self.elements.add if request.function == "add" else self.elements.discard
        return change(request.argument)

    def probe(self, send: Send) -> Any:
        send("add", NEW)
        return send("read")[:-1]


class SortedSet(Store):
    def reset(self) -> None:
        self.scores: dict[str, int] = {}

    def draw(self, call: Call) -> Request:
        member = self.rng.choice("abcde")
        add = Request("zadd", (member, self.draw_value()))
        return self.rng.choice([add, add, Request("zscore", member), Request("zrange", (0, -1))])

    def apply(self, request: Request, call: Call) -> Any:
        match request:
            case ("zadd", (member, score), _):
                is_new = member not in self.scores
                self.scores[member] = score
                return int(is_new)
            case ("zscore", member, _):
                return self.scores.get(member)
        return sorted(self.scores, key=lambda member: (self.scores[member], member))

    def probe(self, send: Send) -> Any:
        send("zadd", ("a", OLD))
        send("zadd", ("a", NEW))
        send("zscore", "a")
        return OLD


class Queue(Store):
    """Its clients keep it at about five elements. Its probe takes one element twice."""

    puts: ClassVar[tuple[str, ...]] = ("enqueue",)
    takes: ClassVar[tuple[str, ...]] = ("dequeue",)

    def reset(self) -> None:
        self.elements: list[int] = []

    def draw(self, call: Call) -> Request:
        if self.rng.randrange(10) >= len(self.elements):
            return Request(self.rng.choice(self.puts), self.draw_value())
        return Request(self.rng.choice(self.takes))

    def apply(self, request: Request, call: Call) -> Any:
        if request.function in self.puts:
            self.elements.insert(
                0 if request.function == "push_front" else len(self.elements), request.argument
            )
            return None
        if request.function == "poll":
            self.elements.sort()
        index = 0 if request.function in ("dequeue", "pop_front") else -1
        return self.elements.pop(index) if self.elements else None

    def probe(self, send: Send) -> Any:
        send(self.puts[0], NEW)
        while send(self.takes[0]) != NEW:
            pass
        send(self.takes[0])
        return NEW


class Stack(Queue):
    puts, takes = ("push",), ("pop",)


class PriorityQueue(Queue):
    puts, takes = ("insert",), ("poll",)


class Deque(Queue):
    puts, takes = ("push_front", "push_back"), ("pop_front", "pop_back")


class DrainedQueue(Queue):
    def apply(self, request: Request, call: Call) -> Any:
        is_unacknowledged = request.function in self.takes and call.end is None
        return None if is_unacknowledged else super().apply(request, call)

    def list_final_reads(self) -> Iterator[Request]:
        return iter([Request("dequeue")] * (len(self.elements) + 1))


class AckedQueue(DrainedQueue):
    """It redelivers an element whose consumer has crashed before its ack."""

    def reset(self) -> None:
        super().reset()
        self.held: dict[int, int] = {}
        """By process."""

    def draw(self, call: Call) -> Request:
        if call.process not in self.held:
            return super().draw(call)
        element = self.held.pop(call.process)
        if call.effect is None:
            self.elements.append(element)
        return Request("ack", element)

    def apply(self, request: Request, call: Call) -> Any:
        if request.function == "ack":
            return None
        element = super().apply(request, call)
        if element is not None and call.end is None:
            self.elements.append(element)
        elif element is not None:
            self.held[call.process] = element
        return element

    def probe(self, send: Send) -> Any:
        send("enqueue", NEW)
        while self.elements:
            send("ack", send("dequeue"))
        send("dequeue")
        return NEW


class AppendList(Store):
    """A key is replaced after 32 appends."""

    def reset(self) -> None:
        self.lists: dict[int | None, list[int]] = defaultdict(list)
        self.keys = list(range(KEYS))

    def draw(self, call: Call) -> Request:
        slot = self.rng.randrange(KEYS)
        if len(self.lists[self.keys[slot]]) >= 32:
            self.keys[slot] += KEYS
        return Request(*self.rng.choice([("read", None), ("append", self.draw_value())]), self.keys[slot])

    def apply(self, request: Request, call: Call) -> Any:
        elements = self.lists[request.key]
        return list(elements) if request.function == "read" else elements.append(request.argument)

    def probe(self, send: Send) -> Any:
        send("append", NEW, self.keys[0])
        return send("read", None, self.keys[0])[:-1]


class Log(Store):
    """Each client consumes one partition. Its probe gets one offset for two records."""

    def reset(self) -> None:
        self.partitions: dict[int | None, list[int]] = defaultdict(list)
        self.positions: dict[tuple[int, int | None], int] = defaultdict(int)

    def draw(self, call: Call) -> Request:
        send = Request("send", self.draw_value(), self.rng.randrange(KEYS))
        return self.rng.choice([send, Request("poll", None, call.client % KEYS)])

    def apply(self, request: Request, call: Call) -> Any:
        records = self.partitions[request.key]
        if request.function == "send":
            records.append(request.argument)
            return len(records) - 1
        start = self.positions[call.client, request.key]
        if call.end is not None:
            self.positions[call.client, request.key] = len(records)
        return list(enumerate(records[start:], start))

    def probe(self, send: Send) -> Any:
        offset = send("send", OLD, 0)
        send("send", NEW, 0)
        return offset

    def list_final_reads(self) -> Iterator[Request]:
        return (Request("poll", None, key) for key in self.partitions)


class Lock(Store):
    """Its probe gets one fencing token twice. As in Jepsen, a refusal is recorded as a failure."""

    def reset(self) -> None:
        self.key = self.token = 0
        self.holder: Call | None = None

    def draw(self, call: Call) -> Request:
        holds = self.holder is not None and self.holder.client == call.client
        return Request("release" if holds else "acquire", None, self.key)

    def apply(self, request: Request, call: Call) -> Any:
        if request.function == "release":
            self.holder = None
            return True
        if self.holder:
            raise AbortedError
        self.holder = call
        self.token += 1
        return self.token

    def free(self, send: Send) -> None:
        if self.holder:
            send("release", None, self.key)

    def replace_key(self) -> None:
        self.key, self.holder = self.key + 1, None

    def probe(self, send: Send) -> Any:
        self.free(send)
        token = send("acquire", None, self.key)
        send("release", None, self.key)
        send("acquire", None, self.key)
        self.replace_key()
        return token


class OwnedLock(Lock):
    """A crashed holder keeps it forever, so the clients then use another key."""

    def draw(self, call: Call) -> Request:
        if self.holder and self.holder.client == call.client and self.holder.process != call.process:
            self.replace_key()
        return super().draw(call)

    def free(self, send: Send) -> None:
        self.replace_key()


class Mutex(Lock):
    """A call that timed out could explain any one result, so its probe has a key of its own."""

    def apply(self, request: Request, call: Call) -> Any:
        return bool(super().apply(request, call))

    def probe(self, send: Send) -> Any:
        self.replace_key()
        send("acquire", None, self.key)
        send("release", None, self.key)
        self.replace_key()
        return False


class Bank(Store):
    def reset(self) -> None:
        self.balances = [100] * 5

    def draw(self, call: Call) -> Request:
        source, target = self.rng.sample(range(5), 2)
        transfer = {"from": source, "to": target, "amount": self.rng.randint(1, 5)}
        return self.rng.choice([Request("read"), Request("transfer", transfer)])

    def apply(self, request: Request, call: Call) -> Any:
        match request.argument:
            case {"from": source, "to": target, "amount": amount}:
                if self.balances[source] < amount:
                    raise AbortedError
                self.balances[source] -= amount
                self.balances[target] += amount
                return None
        return list(self.balances)

    def probe(self, send: Send) -> Any:
        first, *others = send("read")
        return [first + 1, *others]


class Payments(Store):
    """With repeated values, about half of the payments are retries."""

    def reset(self) -> None:
        self.receipts: dict[int, str] = {}
        self.total = 0

    def draw(self, call: Call) -> Request:
        serial = next(self.serials)
        payment = serial // 2 + self.draw_value() if self.repeats else serial
        return Request("pay", (payment, 1 + payment % 5))

    def apply(self, request: Request, call: Call) -> Any:
        if request.function == "read":
            return self.total
        payment, amount = request.argument
        if payment not in self.receipts:
            self.total += amount
        return self.receipts.setdefault(payment, f"r{len(self.receipts)}")

    def probe(self, send: Send) -> Any:
        send("pay", (NEW, 1))
        send("pay", (NEW, 1))
        return "another"

    def list_final_reads(self) -> Iterator[Request]:
        yield Request("read")


class RateLimiter(Store):
    """It holds five tokens, and gains one in a second. Its probe gets six."""

    def reset(self) -> None:
        self.tokens, self.second = 5, 0

    def draw(self, call: Call) -> Request:
        return Request("allow", next(self.serials) // 2 * 10**9)

    def apply(self, request: Request, call: Call) -> Any:
        time, wanted = request.argument if request.function == "take" else (request.argument, 1)
        self.tokens, self.second = min(5, self.tokens + time // 10**9 - self.second), time // 10**9
        if self.tokens < wanted:
            return False
        self.tokens -= wanted
        return True

    def probe(self, send: Send) -> Any:
        send("take", (self.second * 10**9, 6))
        return True


class Version(NamedTuple):
    time: float
    value: Any


class RegisterTransactions(Store):
    """Strictly serializable. As in Elle, a key is replaced after 32 writes. Its probe is a fractured read."""

    write: ClassVar[str] = "w"
    has_snapshots: ClassVar[bool] = False
    """Whether it has snapshot isolation: reads see the start of the call, and the first committer wins."""

    def reset(self) -> None:
        self.versions: dict[int, list[Version]] = defaultdict(lambda: [Version(-1, None)])
        self.keys = list(range(KEYS))

    def draw(self, call: Call) -> Request:
        steps = []
        for _ in range(self.rng.randint(1, 4)):
            slot = min(int(self.rng.expovariate(0.4)), KEYS - 1)
            if len(self.versions[self.keys[slot]]) > 32:
                self.keys[slot] += KEYS
            key = self.keys[slot]
            steps.append(self.rng.choice([("r", key, None), (self.write, key, self.draw_value())]))
        return Request("txn", steps)

    def apply(self, request: Request, call: Call) -> Any:
        assert call.effect is not None
        snapshot = call.start if self.has_snapshots else call.effect
        written: dict[int, Any] = {}
        steps = []
        for kind, key, value in request.argument:
            stored = next(each.value for each in reversed(self.versions[key]) if each.time <= snapshot)
            current = written.get(key, stored)
            steps.append((kind, key, current if kind == "r" else value))
            if kind != "r":
                written[key] = value if kind == "w" else [*(current or ()), value]
        if any(self.versions[key][-1].time > snapshot for key in written):
            raise AbortedError
        for key, value in written.items():
            self.versions[key].append(Version(call.effect, value))
        return steps

    def probe(self, send: Send) -> Any:
        reads = [("r", key, None) for key in self.keys[:2]]
        send("txn", [(self.write, key, OLD) for key in self.keys[:2]])
        before = send("txn", [reads[1], *((self.write, key, NEW) for key in self.keys[:2])])
        return [send("txn", reads)[0], before[0]]


class ListTransactions(RegisterTransactions):
    write = "append"


class RegisterSnapshots(RegisterTransactions):
    has_snapshots = True


class ListSnapshots(ListTransactions):
    has_snapshots = True
