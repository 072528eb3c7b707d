"""Correct objects, and the calls that their clients make.

They share no code with the specifications that check them, and do not import dscheck.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from random import Random
from typing import Any, ClassVar, NamedTuple


class Caller(NamedTuple):
    """What a client knows when it chooses a call."""

    client: int
    serial: int
    """A number that no other call has."""
    seen: Any
    """The state when the call begins, which may have changed when it takes effect."""


class Request(NamedTuple):
    function: str
    argument: Any = None


class SharedObject(ABC):
    initial: ClassVar[Any]

    @abstractmethod
    def draw(self, rng: Random, caller: Caller) -> Request:
        """Choose a client's next call."""

    @abstractmethod
    def apply(self, state: Any, request: Request) -> tuple[Any, Any]:
        """Return the result and the next state."""


def _replace(items: tuple[int, ...], changes: dict[int, int]) -> tuple[int, ...]:
    return tuple(changes.get(index, item) for index, item in enumerate(items))


class Cas(SharedObject):
    """Jepsen's register, with five values."""

    initial = None

    def draw(self, rng: Random, caller: Caller) -> Request:
        choice = rng.random()
        if choice < 0.34:
            return Request("read")
        if choice < 0.67:
            return Request("write", rng.randint(0, 4))
        return Request("cas", (rng.randint(0, 4), rng.randint(0, 4)))

    def apply(self, state: Any, request: Request) -> tuple[Any, Any]:
        match request:
            case ("write", value):
                return None, value
            case ("cas", (old, new)):
                return (True, new) if state == old else (False, state)
        return state, state


class Register(Cas):
    def draw(self, rng: Random, caller: Caller) -> Request:
        return Request("read") if rng.random() < 0.6 else Request("write", rng.randrange(10))


class Bank(SharedObject):
    initial = (100,) * 5

    def draw(self, rng: Random, caller: Caller) -> Request:
        if rng.random() < 0.5:
            return Request("read")
        source, target = rng.sample(range(5), 2)
        return Request("transfer", {"from": source, "to": target, "amount": rng.randint(1, 20)})

    def apply(self, state: Any, request: Request) -> tuple[Any, Any]:
        match request.argument:
            case {"from": source, "to": target, "amount": amount}:
                if state[source] < amount:
                    return False, state
                return True, _replace(state, {source: state[source] - amount, target: state[target] + amount})
        return state, state


class Append(SharedObject):
    initial = ""

    def draw(self, rng: Random, caller: Caller) -> Request:
        choice = rng.random()
        if choice < 0.45:
            return Request("get")
        if choice < 0.5:
            return Request("put", f"p{caller.serial};")
        return Request("append", f"a{caller.serial};")

    def apply(self, state: Any, request: Request) -> tuple[Any, Any]:
        match request:
            case ("put", text):
                return None, text
            case ("append", text):
                return None, state + text
        return state, state


class Queue(SharedObject):
    initial = ()

    def draw(self, rng: Random, caller: Caller) -> Request:
        return Request("enqueue", caller.serial) if rng.random() < 0.5 else Request("dequeue")

    def apply(self, state: Any, request: Request) -> tuple[Any, Any]:
        if request.function == "enqueue":
            return None, (*state, request.argument)
        return (state[0] if state else None), state[1:]


class Stream(SharedObject):
    """A log, of which clients see the length and a checksum."""

    initial = (0, 0)

    def draw(self, rng: Random, caller: Caller) -> Request:
        return Request("tail") if rng.random() < 0.4 else Request("push", caller.serial + 1)

    def apply(self, state: Any, request: Request) -> tuple[Any, Any]:
        if request.function == "tail":
            return state, state
        length, checksum = state
        return length + 1, (length + 1, (checksum * 31 + request.argument) % 1000003)


class Counter(SharedObject):
    initial = 0

    def draw(self, rng: Random, caller: Caller) -> Request:
        return Request("read") if rng.random() < 0.5 else Request("add", rng.randint(1, 5))

    def apply(self, state: Any, request: Request) -> tuple[Any, Any]:
        return (state, state) if request.function == "read" else (None, state + request.argument)


class Versioned(SharedObject):
    """A value with a version. A put succeeds only if it names the current version."""

    initial = (0, 0)

    def draw(self, rng: Random, caller: Caller) -> Request:
        _, version = caller.seen
        return Request("get") if rng.random() < 0.5 else Request("put", (caller.serial, version))

    def apply(self, state: Any, request: Request) -> tuple[Any, Any]:
        if request.function == "get":
            return state, state
        value, version = request.argument
        return (True, (value, version + 1)) if version == state[1] else (False, state)


class AtomicLong(SharedObject):
    initial = 0

    def draw(self, rng: Random, caller: Caller) -> Request:
        value = rng.randrange(100)
        requests = [
            Request("get"),
            Request("set", value),
            Request("get_and_set", value),
            Request("get_and_add", rng.randint(1, 3)),
            Request("compare_and_set", (caller.seen, value)),
        ]
        return rng.choices(requests, weights=(3, 1, 1, 3, 2))[0]

    def apply(self, state: Any, request: Request) -> tuple[Any, Any]:
        match request:
            case ("set", value):
                return None, value
            case ("get_and_set", value):
                return state, value
            case ("get_and_add", amount):
                return state, state + amount
            case ("compare_and_set", (old, new)):
                return (True, new) if state == old else (False, state)
        return state, state


class Snapshot(SharedObject):
    """Four registers, of which a call writes two or reads all."""

    initial = (0,) * 4

    def draw(self, rng: Random, caller: Caller) -> Request:
        if rng.random() < 0.5:
            return Request("scan")
        return Request("update", tuple((index, rng.randrange(5)) for index in rng.sample(range(4), 2)))

    def apply(self, state: Any, request: Request) -> tuple[Any, Any]:
        if request.function == "scan":
            return state, state
        return None, _replace(state, dict(request.argument))


class FencedLock(SharedObject):
    """A try-lock that returns the next fencing token, or 0 if it is held. The state is (holder, token)."""

    initial = (None, 0)

    def draw(self, rng: Random, caller: Caller) -> Request:
        holder, _ = caller.seen
        return Request("unlock" if holder == caller.client else "try_lock", caller.client)

    def apply(self, state: Any, request: Request) -> tuple[Any, Any]:
        holder, token = state
        if request.function == "unlock":
            return (True, (None, token)) if holder == request.argument else (False, state)
        return (token + 1, (request.argument, token + 1)) if holder is None else (0, state)


class Semaphore(SharedObject):
    initial = 8

    def draw(self, rng: Random, caller: Caller) -> Request:
        if rng.random() < 0.2:
            return Request("available")
        return Request(rng.choice(("acquire", "release")), rng.randint(1, 3))

    def apply(self, state: Any, request: Request) -> tuple[Any, Any]:
        if request.function == "available":
            return state, state
        after = state - request.argument if request.function == "acquire" else state + request.argument
        return (True, after) if 0 <= after <= self.initial else (False, state)


class Channel(SharedObject):
    """A queue with room for four elements."""

    initial = ()

    def draw(self, rng: Random, caller: Caller) -> Request:
        requests = [Request("offer", caller.serial), Request("poll"), Request("size")]
        return rng.choices(requests, weights=(4, 5, 1))[0]

    def apply(self, state: Any, request: Request) -> tuple[Any, Any]:
        match request:
            case ("offer", element):
                return (True, (*state, element)) if len(state) < 4 else (False, state)
            case ("poll", _):
                return (state[0] if state else None), state[1:]
        return len(state), state


class Stack(SharedObject):
    """Its clients keep it at a depth of about five."""

    initial = ()

    def draw(self, rng: Random, caller: Caller) -> Request:
        if rng.random() < 0.1:
            return Request("peek")
        return Request("push", rng.randrange(4)) if rng.randrange(10) >= len(caller.seen) else Request("pop")

    def apply(self, state: Any, request: Request) -> tuple[Any, Any]:
        if request.function == "push":
            return None, (*state, request.argument)
        return (state[-1] if state else None), (state[:-1] if request.function == "pop" else state)


class PriorityQueue(SharedObject):
    """Its clients keep it at about ten elements. The least comes first."""

    initial = ()

    def draw(self, rng: Random, caller: Caller) -> Request:
        if rng.randrange(20) >= len(caller.seen):
            return Request("insert", rng.randrange(10))
        return Request("poll")

    def apply(self, state: Any, request: Request) -> tuple[Any, Any]:
        if request.function == "insert":
            return None, tuple(sorted((*state, request.argument)))
        return (state[0] if state else None), state[1:]


class Set(SharedObject):
    initial: ClassVar[frozenset[int]] = frozenset()

    def draw(self, rng: Random, caller: Caller) -> Request:
        if rng.random() < 0.1:
            return Request("read")
        return Request(rng.choice(("add", "remove", "contains")), rng.randrange(8))

    def apply(self, state: Any, request: Request) -> tuple[Any, Any]:
        match request:
            case ("add", element):
                return element not in state, state | {element}
            case ("remove", element):
                return element in state, state - {element}
            case ("contains", element):
                return element in state, state
        return tuple(sorted(state)), state


class Pool(Set):
    """A set whose `pop` removes an arbitrary element, like SPOP in Redis."""

    def draw(self, rng: Random, caller: Caller) -> Request:
        requests = [Request("add", rng.randrange(8)), Request("pop"), Request("size")]
        return rng.choices(requests, weights=(5, 3, 2))[0]

    def apply(self, state: Any, request: Request) -> tuple[Any, Any]:
        if request.function == "add":
            return super().apply(state, request)
        if request.function == "size":
            return len(state), state
        if not state:
            return None, state
        element = sorted(state)[sum(state) % len(state)]
        return element, state - {element}


class Directory(SharedObject):
    """Six file names. The state has the inode of each, or 0 if there is no such file."""

    initial = (0,) * 6

    def draw(self, rng: Random, caller: Caller) -> Request:
        name, other = rng.sample(range(6), 2)
        requests = [
            Request("lookup", name),
            Request("create", (name, caller.serial + 1)),
            Request("rename", (name, other)),
            Request("unlink", name),
        ]
        return rng.choices(requests, weights=(4, 3, 2, 1))[0]

    def apply(self, state: Any, request: Request) -> tuple[Any, Any]:
        match request:
            case ("lookup", name):
                return state[name], state
            case ("create", (name, inode)) if not state[name]:
                return True, _replace(state, {name: inode})
            case ("rename", (old, new)) if state[old]:
                return True, _replace(state, {old: 0, new: state[old]})
            case ("unlink", name) if state[name]:
                return True, _replace(state, {name: 0})
        return False, state


class Cache(SharedObject):
    """The three most recently used of five keys. The state has (key, value) pairs, the most recent last."""

    initial = ()

    def draw(self, rng: Random, caller: Caller) -> Request:
        key = rng.randrange(5)
        return Request("load", key) if rng.random() < 0.65 else Request("store", (key, rng.randrange(4)))

    def apply(self, state: Any, request: Request) -> tuple[Any, Any]:
        entries = dict(state)
        if request.function == "store":
            key, value = request.argument
            entries.pop(key, None)
            return None, (*entries.items(), (key, value))[-3:]
        if request.argument not in entries:
            return None, state
        value = entries.pop(request.argument)
        return value, (*entries.items(), (request.argument, value))
