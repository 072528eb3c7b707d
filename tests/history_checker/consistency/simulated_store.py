"""Small runs of a simulated store, whose truth is known, to compare `durable` with its definition.

Two to four clients call at once. A call may fail, or time out with no effect, an effect, or a late one. The
store keeps a log of its updates and usually crashes once. A minute later one or two clients read all data.
"""

from __future__ import annotations

import json
from dataclasses import dataclass
from pathlib import Path
from random import Random
from typing import Any, NamedTuple

from dscheck import Verdict, verify
from history_checker.brute.durability import decide

DATA_TYPES = {
    "counter": "counter",
    "signed counter": "counter",
    "counter with results": "counter",
    "bank": "bank",
    "payments": "payments",
    "register": "register",
    "cas-register": "cas-register",
    "kv": "kv",
    "kv appends": "kv",
    "set": "set",
    "list": "append-list",
    "register transactions": "rw-register",
    "list transactions": "list-append",
}
"""The data type of each workload."""
_FAULTS = ("loses a suffix", "loses one write", "loses all", "applies twice", "applies a failed call")
_RACING = ("counter", "signed counter", "bank")
"""The workloads whose updates a store may run as a read and a later write."""
_OVERWRITING = ("register", "kv", "set", "register transactions")
_KEYS = ("x", "y")
_BALANCES = dict.fromkeys("abcd", 100)
_MILLISECOND = 1_000_000
_FINAL_TIME = 60_000 * _MILLISECOND


@dataclass
class Run:
    header: dict[str, Any]
    calls: list[dict[str, Any]]
    events: list[dict[str, Any]]
    is_correct: bool
    """Whether the store did only what its level permits."""
    has_lost: bool
    """Whether it discarded or overwrote an acknowledged update, although its level forbids that."""

    def save(self, path: Path) -> Path:
        lines = [self.header, *self.calls, *self.events]
        path.write_text("".join(f"{json.dumps(line)}\n" for line in lines))
        return path


class Comparison(NamedTuple):
    run: Run
    expected: bool | None
    """Whether the run is durable, by the brute-force check."""
    verdict: Verdict

    @property
    def is_wrong(self) -> bool:
        """The checker also uses earlier reads, so it may find a real loss that the definition overlooks."""
        if self.verdict is Verdict.VIOLATED:
            return self.run.is_correct or (self.expected is True and not self.run.has_lost)
        return self.verdict is Verdict.HOLDS and self.expected is False

    @property
    def is_needlessly_undecided(self) -> bool:
        return self.verdict is Verdict.UNDECIDED and self.expected is not None


def compare(workload: str, seed: int, path: Path) -> Comparison:
    run = simulate(workload, seed)
    level = run.header["hints"].get("promised_level")
    expected = decide(
        DATA_TYPES[workload], _BALANCES, run.calls, permits_lost_updates=level == "read-committed"
    )
    if level == "eventual":  # any write may win, so the definition does not apply, and the store is correct
        expected = True
    return Comparison(
        run, expected, verify(run.save(path), consistency=["durable"], allow_vacuous=True).verdict
    )


def simulate(workload: str, seed: int, *, calls: int = 7) -> Run:
    return _Simulation(workload, Random(f"{workload} {seed}"), calls).run()


class _Entry(NamedTuple):
    """An update in the store's log."""

    call: dict[str, Any]
    read_state: dict[Any, Any] | None = None
    """What it had read, if it is not atomic."""


class _Simulation:
    def __init__(self, workload: str, random: Random, calls: int) -> None:
        self.workload, self.random, self.count = workload, random, random.randint(calls // 2, calls)
        self.fault = random.choice(_FAULTS[:2] * 2 + _FAULTS[2:]) if random.random() < 0.65 else ""
        self.is_racing = workload in _RACING and random.random() < 0.4
        self.has_skewed_clocks = workload in _OVERWRITING and not self.fault and random.random() < 0.2
        self.level = "eventual" if self.has_skewed_clocks else ""
        if self.is_racing and random.random() < 0.6:
            self.level = "read-committed"
        self.values = random.choice([(1,), (1, 2, 3), range(1, 10)])
        """The amounts; also the values, unless each is written only once."""
        self.unique = iter(range(1, 10**9)) if random.random() < 0.5 else None
        self.log: list[_Entry] = []
        self.has_struck = self.has_lost = self.has_raced = False

    def run(self) -> Run:
        random, calls, steps = self.random, [], []
        clocks = [0] * random.randint(2, 4)
        for number in range(self.count):
            client = clocks.index(min(clocks))
            begin = clocks[client] + random.randrange(1, 30 * _MILLISECOND)
            clocks[client] = end = begin + random.randrange(3, 30 * _MILLISECOND)
            outcome = random.choices(["ok", "info", "fail"], [7, 2, 1])[0]
            call = {"process": number, "type": outcome, "call": begin, "return": end, "result": None}
            calls.append(call | self.draw_call(is_read=random.random() < 0.15))
        crash = random.randrange(max(clocks) // 3, max(clocks) * 4 // 3)
        for call in calls:
            if call["call"] < crash < call["return"] and random.random() < 0.5:
                call["type"] = "info"
            reads_at, writes_at = sorted(random.sample(range(call["call"] + 1, call["return"]), 2))
            if call["type"] == "info" and random.random() < 0.3:
                writes_at += random.randrange(100 * _MILLISECOND)
            if call["type"] != "info" or random.random() < 0.6:
                steps += [(reads_at, "read", call), (writes_at, "write", call)]
        seen = {}
        for _, step, call in sorted([*steps, (crash, "crash", {})], key=lambda step: step[0]):
            if step == "crash":
                self.crash()
            elif step == "read":
                seen[call["process"]] = self.compute_state() if self.is_racing else None
            else:
                self.execute(_Entry(call, seen[call["process"]]))
        calls += self.read_all()
        header = {"dscheck": 1, "datatype": DATA_TYPES[self.workload], "hints": {"whole_final_reads": True}}
        if self.workload == "bank":
            header["initial"] = _BALANCES
        if self.level:
            header["hints"]["promised_level"] = self.level
        events = [
            {"type": "begin", "event": "crash", "time": crash},
            {"type": "end", "event": "crash", "time": crash + 1},
        ]
        return Run(
            header,
            calls,
            events if random.random() < 0.8 else [],
            is_correct=not (self.has_struck or self.has_raced),
            has_lost=self.has_lost or self.has_raced,
        )

    def draw_value(self) -> int:
        return next(self.unique) if self.unique else self.random.choice(self.values)

    def draw_call(self, *, is_read: bool) -> dict[str, Any]:
        random, key = self.random, self.random.choice(_KEYS)
        if is_read:
            return self.build_read(key)
        amount, argument = random.choice(self.values), None
        match self.workload:
            case "counter":
                function, argument = "add", amount
            case "signed counter":
                function, argument = "add", random.choice([amount, -amount])
            case "counter with results":
                function = random.choice(["add_and_get", "get_and_add"])
                argument = -amount if self.unique and random.random() < 0.3 else amount
            case "bank":
                source, target = random.sample(sorted(_BALANCES), 2)
                function, argument = "transfer", {"from": source, "to": target, "amount": amount}
            case "payments":
                function, argument = (
                    "pay",
                    [payment := random.randrange(5), self.values[payment % len(self.values)]],
                )
            case "cas-register" if random.random() < 0.6:
                function, argument = "cas", [None, self.draw_value()]
            case "register" | "cas-register":
                function, argument = "write", self.draw_value()
            case "kv" if random.random() < 0.25:
                function = "delete"
            case "kv":
                function, argument = "put", self.draw_value()
            case "kv appends":
                function, argument = "append", str(self.draw_value() * random.choice([1, 6]))
            case "set":
                function, argument = random.choice(["add", "add", "remove"]), random.choice(self.values)
            case "list":
                function, argument = "append", self.draw_value()
            case _:
                kind = "w" if self.workload == "register transactions" else "append"
                keys = random.choices(_KEYS, k=random.randint(1, 3))
                function, argument = "txn", [[kind, key, self.draw_value()] for key in keys]
        return {"f": function, "argument": argument} | ({"key": key} if "kv" in self.workload else {})

    def build_read(self, key: str) -> dict[str, Any]:
        if "transactions" in self.workload:
            return {"f": "txn", "argument": [["r", key, None] for key in _KEYS]}
        return (
            {"f": "get", "argument": None, "key": key}
            if "kv" in self.workload
            else {"f": "read", "argument": None}
        )

    def read_all(self) -> list[dict[str, Any]]:
        reads = []
        for reader in range(self.random.randint(1, 2)):
            for key in _KEYS if "kv" in self.workload else _KEYS[:1]:
                begin = _FINAL_TIME + 2 * len(reads) * _MILLISECOND
                call = {
                    "process": f"reader {reader}",
                    "type": "ok",
                    "call": begin,
                    "return": begin + _MILLISECOND,
                }
                reads.append(call | self.build_read(key) | {"final": True})
                self.execute(_Entry(reads[-1]))
        return reads

    def crash(self) -> None:
        if self.fault in ("loses a suffix", "loses all"):
            kept = 0 if self.fault == "loses all" else max(0, len(self.log) - self.random.randint(1, 3))
            for entry in self.log[kept:]:
                self.discard(entry)
            del self.log[kept:]

    def discard(self, entry: _Entry) -> None:
        self.has_struck = True
        self.has_lost |= entry.call["type"] == "ok"

    def strikes(self, fault: str) -> bool:
        does_strike = self.fault == fault and not self.has_struck and self.random.random() < 0.5
        self.has_struck |= does_strike
        return does_strike

    def execute(self, entry: _Entry) -> None:
        call, state = entry.call, self.compute_state()
        if call["f"] == "cas":
            is_current = self.random.random() < 0.8
            call["argument"][0] = state.get(None) if is_current else -1
        is_update, result = self.apply(state, entry)
        if call["type"] == "ok":
            call["result"] = result
        if not is_update or (call["type"] == "fail" and not self.strikes("applies a failed call")):
            return
        if self.strikes("loses one write"):
            self.discard(entry)
            return
        self.has_raced |= self.is_racing and not self.level and state != self.compute_atomic_state(call)
        is_reordered = self.has_skewed_clocks and self.random.random() < 0.3
        # Replicas with skewed clocks keep the write with the greatest timestamp, which may be an earlier one.
        self.log.insert(len(self.log) - is_reordered, entry)
        if self.strikes("applies twice"):
            self.log.append(_Entry(call))

    def compute_state(self) -> dict[Any, Any]:
        state: dict[Any, Any] = dict(_BALANCES) if self.workload == "bank" else {}
        for entry in self.log:
            self.apply(state, entry, is_replay=True)
        return state

    def compute_atomic_state(self, call: dict[str, Any]) -> dict[Any, Any]:
        self.apply(state := self.compute_state(), _Entry(call))
        return state

    def apply(self, state: dict[Any, Any], entry: _Entry, *, is_replay: bool = False) -> tuple[bool, Any]:
        """Change the state. Return whether the call is an update, and its result."""
        function, argument, key = entry.call["f"], entry.call["argument"], entry.call.get("key")
        seen = state if entry.read_state is None else entry.read_state
        match function:
            case "read" | "get":
                return False, self.read(state, key)
            case "txn" if argument[0][0] == "r":
                return False, [["r", key, self.read(state, key)] for key in _KEYS]
            case "txn":
                for kind, key, value in argument:
                    state[key] = value if kind == "w" else [*state.get(key, []), value]
                return True, argument
            case "add" | "remove" if self.workload == "set":
                state[argument] = function == "add"
            case "add" | "add_and_get" | "get_and_add":
                state[key] = seen.get(key, 0) + argument
                return True, {"add_and_get": state[key], "get_and_add": state[key] - argument}.get(function)
            case "transfer":
                state[argument["from"]] = seen[argument["from"]] - argument["amount"]
                state[argument["to"]] = seen[argument["to"]] + argument["amount"]
            case "pay":
                state[argument[0]] = argument[1]
            case "cas":
                if not is_replay and state.get(key) != argument[0]:
                    return False, False
                state[key] = argument[1]
                return True, True
            case "append":
                state[key] = state.get(key, "") + argument if key else [*state.get(key, []), argument]
            case _:
                state[key] = argument
        return True, None

    def read(self, state: dict[Any, Any], key: Any) -> Any:
        match DATA_TYPES[self.workload]:
            case "bank":
                return dict(state)
            case "counter" | "payments":
                return sum(state.values())
            case "set":
                return sorted(element for element, is_present in state.items() if is_present)
            case "append-list" | "list-append":
                return state.get(key, [])
        return state.get(key)
