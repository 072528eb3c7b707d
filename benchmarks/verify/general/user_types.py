"""The objects of objects.py, as a user would specify them: `--model user_types.py:Cas`."""

from __future__ import annotations

from typing import Any

from dscheck.specifications import (
    REFUSED,
    UNKNOWN,
    ArgumentKind,
    Call,
    OneOf,
    ResultKind,
    Specification,
    reader,
    taker,
    writer,
)


class Cas(Specification):
    name = "my-cas"
    none_is_a_state = True
    declarations = (
        reader("read"),
        writer("write", blind=True),
        writer("cas", argument=ArgumentKind.OLD_AND_NEW, result=ResultKind.BOOLEAN),
    )

    def initial(self) -> None:
        return None

    def step(self, state: Any, call: Call) -> Any:
        if call.function == "read":
            return state if call.returned(state) else REFUSED
        if call.function == "write":
            return call.argument
        matches = state == call.argument[0]
        if not call.returned(matches):
            return REFUSED
        return call.argument[1] if matches else state


class Bank(Specification):
    name = "my-bank"
    declarations = (reader("read"), writer("transfer", result=ResultKind.BOOLEAN))

    def initial(self) -> tuple[int, ...]:
        return (100,) * 5

    def step(self, state: Any, call: Call) -> Any:
        if call.function == "read":
            return state if call.returned(state) else REFUSED
        source, target, amount = call.argument["from"], call.argument["to"], call.argument["amount"]
        if not call.returned(state[source] >= amount):
            return REFUSED
        after = list(state)
        if state[source] >= amount:
            after[source] -= amount
            after[target] += amount
        return tuple(after)


class Append(Specification):
    name = "my-append"
    declarations = (reader("get"), writer("put", blind=True), writer("append"))

    def initial(self) -> str:
        return ""

    def step(self, state: Any, call: Call) -> Any:
        if call.function == "get":
            return state if call.returned(state) else REFUSED
        return call.argument if call.function == "put" else state + call.argument


class Queue(Specification):
    name = "my-queue"
    declarations = (writer("enqueue"), taker("dequeue"))

    def initial(self) -> tuple[int, ...]:
        return ()

    def step(self, state: Any, call: Call) -> Any:
        if call.function == "enqueue":
            return (*state, call.argument)
        return state[1:] if call.returned(state[0] if state else None) else REFUSED


class Stream(Specification):
    name = "my-stream"
    declarations = (reader("tail"), writer("push", result=ResultKind.VALUE))

    def initial(self) -> tuple[int, int]:
        return (0, 0)

    def step(self, state: Any, call: Call) -> Any:
        if call.function == "tail":
            return state if call.returned(state) else REFUSED
        length, checksum = state
        if not call.returned(length + 1):
            return REFUSED
        return (length + 1, (checksum * 31 + call.argument) % 1000003)


class Counter(Specification):
    name = "my-counter"
    declarations = (reader("read"), writer("add"))

    def initial(self) -> int:
        return 0

    def step(self, state: Any, call: Call) -> Any:
        if call.function == "read":
            return state if call.returned(state) else REFUSED
        return state + call.argument


class Versioned(Specification):
    name = "my-versioned"
    declarations = (reader("get"), writer("put", result=ResultKind.BOOLEAN))

    def initial(self) -> tuple[int, int]:
        return (0, 0)

    def step(self, state: Any, call: Call) -> Any:
        if call.function == "get":
            return state if call.returned(state) else REFUSED
        value, version = call.argument
        if not call.returned(version == state[1]):
            return REFUSED
        return (value, version + 1) if version == state[1] else state


class AtomicLong(Specification):
    name = "my-atomic-long"
    functions = ("get", "set", "get_and_set", "get_and_add", "compare_and_set")

    def initial(self) -> int:
        return 0

    def step(self, state: Any, call: Call) -> Any:
        if call.function == "set":
            return call.argument
        if call.function == "compare_and_set":
            old, new = call.argument
            if not call.returned(state == old):
                return REFUSED
            return new if state == old else state
        if not call.returned(state):
            return REFUSED
        if call.function == "get":
            return state
        return call.argument if call.function == "get_and_set" else state + call.argument


class Snapshot(Specification):
    name = "my-snapshot"
    declarations = (reader("scan"), writer("update"))

    def initial(self) -> tuple[int, ...]:
        return (0,) * 4

    def step(self, state: Any, call: Call) -> Any:
        if call.function == "scan":
            return state if call.returned(state) else REFUSED
        registers = list(state)
        for index, value in call.argument:
            registers[index] = value
        return tuple(registers)


class FencedLock(Specification):
    name = "my-fenced-lock"
    declarations = (writer("try_lock", result=ResultKind.VALUE), writer("unlock", result=ResultKind.BOOLEAN))

    def initial(self) -> tuple[int | None, int]:
        return (None, 0)

    def step(self, state: Any, call: Call) -> Any:
        holder, token = state
        if call.function == "unlock":
            if not call.returned(holder == call.argument):
                return REFUSED
            return (None, token) if holder == call.argument else state
        if holder is not None:
            return state if call.returned(0) else REFUSED
        return (call.argument, token + 1) if call.returned(token + 1) else REFUSED


class Semaphore(Specification):
    name = "my-semaphore"
    functions = ("acquire", "release", "available")

    def initial(self) -> int:
        return 8

    def step(self, state: Any, call: Call) -> Any:
        if call.function == "available":
            return state if call.returned(state) else REFUSED
        permits = state + (call.argument if call.function == "release" else -call.argument)
        if 0 <= permits <= 8:
            return permits if call.returned(True) else REFUSED
        return state if call.returned(False) else REFUSED


class Channel(Specification):
    name = "my-channel"
    declarations = (writer("offer", result=ResultKind.BOOLEAN), taker("poll"), reader("size"))

    def initial(self) -> tuple[int, ...]:
        return ()

    def step(self, state: Any, call: Call) -> Any:
        if call.function == "size":
            return state if call.returned(len(state)) else REFUSED
        if call.function == "poll":
            return state[1:] if call.returned(state[0] if state else None) else REFUSED
        if len(state) == 4:
            return state if call.returned(False) else REFUSED
        return (*state, call.argument) if call.returned(True) else REFUSED


class Pool(Specification):
    name = "my-pool"
    declarations = (writer("add", result=ResultKind.BOOLEAN), taker("pop"), reader("size"))

    def initial(self) -> frozenset[int]:
        return frozenset()

    def step(self, state: Any, call: Call) -> Any:
        if call.function == "size":
            return state if call.returned(len(state)) else REFUSED
        if call.function == "add":
            return state | {call.argument} if call.returned(call.argument not in state) else REFUSED
        if not state:
            return state if call.returned(None) else REFUSED
        if call.result is UNKNOWN:
            return OneOf.of(state - {element} for element in state)
        return state - {call.result} if call.result in state else REFUSED


class Directory(Specification):
    name = "my-directory"
    declarations = (
        reader("lookup", argument=ArgumentKind.VALUE),
        writer("create", result=ResultKind.BOOLEAN),
        writer("rename", result=ResultKind.BOOLEAN),
        writer("unlink", result=ResultKind.BOOLEAN),
    )

    def initial(self) -> frozenset[tuple[int, int]]:
        return frozenset()

    def step(self, state: Any, call: Call) -> Any:
        files = dict(state)
        if call.function == "lookup":
            return state if call.returned(files.get(call.argument, 0)) else REFUSED
        if call.function == "create":
            name, inode = call.argument
            succeeds = name not in files
            files.setdefault(name, inode)
        elif call.function == "rename":
            old, new = call.argument
            succeeds = old in files
            if succeeds:
                files[new] = files.pop(old)
        else:
            succeeds = files.pop(call.argument, None) is not None
        return frozenset(files.items()) if call.returned(succeeds) else REFUSED


class Cache(Specification):
    name = "my-cache"
    functions = ("load", "store")

    def initial(self) -> tuple[tuple[int, int], ...]:
        return ()

    def step(self, state: Any, call: Call) -> Any:
        if call.function == "store":
            key, value = call.argument
        else:
            key, value = call.argument, dict(state).get(call.argument)
            if not call.returned(value):
                return REFUSED
            if value is None:
                return state
        others = [entry for entry in state if entry[0] != key]
        return (*others[-2:], (key, value))
