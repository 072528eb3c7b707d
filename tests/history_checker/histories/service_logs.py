"""Seeded logs of a key-value service, with harmless columns or with one that the semantics depends on."""

from __future__ import annotations

import csv
import hashlib
from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import UTC, datetime
from pathlib import Path
from random import Random
from typing import Any

EPOCH_MS = 1_767_607_200_000
ROLES = ("client", "op", "key", "value", "start_ms", "end_ms")


@dataclass
class Call:
    client: str
    op: str
    key: str
    value: Any
    start_ms: int
    end_ms: int
    extras: dict[str, Any] = field(default_factory=dict)

    @property
    def is_write(self) -> bool:
        return self.op != "get"


def schedule(random: Random, count: int) -> list[Call]:
    """Return overlapping calls in the order in which they take effect. Gets have no value yet."""
    keys = [f"k{number}" for number in range(random.choice([1, 2, 1 + count // 10]))]
    as_text = random.random() < 0.5
    free, now, calls = dict.fromkeys(("c1", "c2", "c3"), 0), EPOCH_MS, []
    for number in range(1, count + 1):
        now += random.randint(5, 30)
        client = random.choice([client for client, since in free.items() if since < now])
        start = max(free[client] + 1, now - random.randint(1, 9))
        free[client] = end = now + random.randint(1, 9)
        is_write = number == 1 or (number < count and random.random() < 0.5)
        value = f"{'v' * random.randint(1, 6)}{number}" if as_text else number
        key = keys[0] if number in (1, count) else random.choice(keys)
        calls.append(Call(client, "put" if is_write else "get", key, value if is_write else None, start, end))
    return calls


def append(calls: list[Call], op: str, value: Any, **extras: Any) -> None:
    """Add a call on the first key that begins after all others have ended."""
    start = max(call.end_ms for call in calls) + 10
    calls.append(Call("c1" if op != "get" else "c2", op, calls[0].key, value, start, start + 4, extras))


def run_store(random: Random, count: int, *, is_buggy: bool = False) -> list[Call]:
    """Return the log of a plain store. The bug is a stale read."""
    calls, state = schedule(random, count - 2 if is_buggy else count), {}
    for call in calls:
        if call.is_write:
            state[call.key] = call.value
        call.value = state.get(call.key)
    if is_buggy:
        append(calls, "put", 10**6)
        append(calls, "get", state[calls[0].key])
    return calls


def format_date(milliseconds: int, pattern: str = "%Y-%m-%dT%H:%M:%S.%fZ") -> str:
    return datetime.fromtimestamp(milliseconds / 1000, UTC).strftime(pattern)


def _size(call: Call) -> int:
    return len(str(call.value or ""))


Extra = Callable[[Random, Call, int], Any]
HARMLESS: dict[str, Extra] = {
    "level": lambda random, call, row: random.choice(["INFO"] * 5 + ["DEBUG", "WARN"]),
    "logger": lambda random, call, row: f"store.{'writer' if call.is_write else 'reader'}",
    "msg": lambda random, call, row: "stored" if call.is_write else "served" if call.value else "no entry",
    "message": lambda random, call, row: (
        f"{call.op} {call.key}={call.value} in {call.end_ms - call.start_ms}ms"
    ),
    "summary": lambda random, call, row: f"{call.client} did {call.op} {call.key} {call.value}",
    "caller": lambda random, call, row: f"store/client.go:{88 if call.is_write else 41}",
    "host": lambda random, call, row: random.choice(["web-1", "web-2"]),
    "node": lambda random, call, row: f"n{call.client[1]}",
    "k8s.pod.name": lambda random, call, row: random.choice(["api-7f9c-abcde", "api-7f9c-zzk2p"]),
    "region": lambda random, call, row: random.choice(["eu-west-1", "us-east-1"]),
    "pid": lambda random, call, row: 4000 + int(call.client[1]),
    "threadName": lambda random, call, row: f"pool-1-thread-{random.randint(1, 4)}",
    "trace_id": lambda random, call, row: f"{random.getrandbits(128):032x}",
    "x-amzn": lambda random, call, row: f"{random.getrandbits(64):016x}",
    "#": lambda random, call, row: row,
    "logged_at": lambda random, call, row: format_date(call.end_ms + 1),
    "@t": lambda random, call, row: format_date(call.end_ms, "%H:%M:%S"),
    "server_latency_us": lambda random, call, row: random.randint(100, 900),
    "bytes": lambda random, call, row: _size(call),
    "bytes_sent": lambda random, call, row: _size(call) + 40 if call.is_write else 0,
    "responseSize": lambda random, call, row: None if call.is_write else random.randint(100, 120),
    "retries": lambda random, call, row: random.choice([0, 0, 0, 1, 2]),
    "attempt": lambda random, call, row: random.choice([1, 1, 2]) if call.is_write else None,
    "user_agent": lambda random, call, row: random.choice(["curl/8.5.0", "okhttp/4.12"]),
    "verb": lambda random, call, row: "POST" if call.is_write else "GET",
    "href": lambda random, call, row: f"/v1/kv/{call.key}",
    "proto": lambda random, call, row: random.choice(["HTTP/1.1", "HTTP/2.0"]),
    "sampled": lambda random, call, row: random.choice(["true", "false"]),
    "tls": lambda random, call, row: random.choice([0, 1]),
    "cache_hit": lambda random, call, row: None if call.is_write else random.choice(["true", "false"]),
    "consistentRead": lambda random, call, row: None if call.is_write else "true",
    "schema": lambda random, call, row: 3,
}


def add_columns(random: Random, calls: list[Call], extras: dict[str, Extra]) -> list[Call]:
    for row, call in enumerate(calls):
        call.extras |= {header: make(random, call, row) for header, make in extras.items()}
    return calls


def run_with_condition(random: Random, count: int, is_buggy: bool) -> list[Call]:
    """Some puts only create, and the log does not say if they did. With the bug they overwrite."""
    unset, mark = random.choice([(None, "*"), ("false", "true"), (0, 1), ("-", "NX"), ("plain", "create")])
    count = max(count, 30) if unset == "plain" else count
    calls, state = schedule(random, count - 2), {}
    append(calls, "put", 10**6)
    append(calls, "get", None)
    for call in calls:
        only_creates = call.is_write and (call is calls[-2] or random.random() < 0.3)
        call.extras["extra"] = mark if only_creates else unset
        if not call.is_write:
            call.value = state.get(call.key)
        elif is_buggy or not only_creates or call.key not in state:
            state[call.key] = call.value
    return calls


def run_with_flag(random: Random, count: int, is_buggy: bool) -> list[Call]:
    """Some puts fail. With the bug they take effect all the same."""
    success, failure = random.choice([("Y", "N"), (1, 0), (0, 1), ("t", "f")])
    calls, state = schedule(random, count - 2), {}
    append(calls, "put", 10**6)
    append(calls, "get", None)
    for call in calls:
        fails = call.is_write and call is not calls[0] and (call is calls[-2] or random.random() < 0.2)
        call.extras["extra"] = failure if fails else success
        if not call.is_write:
            call.value = state.get(call.key)
        elif is_buggy or not fails:
            state[call.key] = call.value
    return calls


def run_with_version(random: Random, count: int, is_buggy: bool) -> list[Call]:
    """Values repeat, and versions distinguish them. The bug is a read of an old version of the same value."""
    render = random.choice([lambda n: 100 + n, lambda n: hashlib.sha256(bytes(n)).hexdigest()[:12]])
    calls, state = schedule(random, count - 2), {}
    append(calls, "put", None)
    append(calls, "put", None)
    append(calls, "get", None)
    for number, call in enumerate(calls):
        if call.is_write:
            value = "on" if call is calls[0] or call is calls[-2] else random.choice(["on", "off"])
            state[call.key] = value, render(number)
        call.value, call.extras["extra"] = state.get(call.key, (None, None))
    if is_buggy:
        calls[-1].extras = dict(calls[0].extras)
    return calls


def run_with_previous_value(random: Random, count: int, is_buggy: bool) -> list[Call]:
    """Each call reports the value before it. With the bug two puts report the same."""
    calls, state = run_store(random, count - 2), {}
    append(calls, "put", 10**6)
    append(calls, "put", 10**6 + 1)
    for call in calls:
        call.extras["extra"] = state.get(call.key) if call.is_write else None
        state[call.key] = call.value
    if is_buggy:
        calls[-1].extras = dict(calls[-2].extras)
    return calls


def run_with_lifetime(random: Random, count: int, is_buggy: bool) -> list[Call]:
    """Keys expire after 100 ms. With the bug they do not."""
    unset, calls, state = random.choice([None, 0]), schedule(random, count - 1), {}
    append(calls, "get", None)
    calls[-1].start_ms += 500
    calls[-1].end_ms += 500
    for call in calls:
        call.extras["extra"] = 100 if call.is_write else unset
        if call.is_write:
            state[call.key] = call
        elif (last := state.get(call.key)) and (is_buggy or call.start_ms < last.end_ms + 100):
            call.value = last.value
    return calls


def run_with_amount(random: Random, count: int, is_buggy: bool) -> list[Call]:
    """Counters grow by an amount. With the bug they grow by 1."""
    calls, state = schedule(random, count), {}
    for call in calls:
        if call.is_write:
            call.op, call.value, call.extras["extra"] = "inc", None, random.randint(2, 9)
            state[call.key] = state.get(call.key, 0) + (1 if is_buggy else call.extras["extra"])
        else:
            call.value, call.extras["extra"] = state.get(call.key, 0), None
    return calls


def run_with_tenants(random: Random, count: int) -> list[Call]:
    """Each tenant has its own keys."""
    calls, state = schedule(random, count - 2), {}
    append(calls, "put", 10**6, extra="globex")
    append(calls, "get", None, extra="acme")
    calls[0].extras["extra"] = "acme"
    for call in calls:
        key = call.extras.setdefault("extra", random.choice(["acme", "globex"])), call.key
        if call.is_write:
            state[key] = call.value
        call.value = state.get(key)
    return calls


CORRELATED: dict[str, Callable[[Random, int, bool], list[Call]]] = {
    "condition": run_with_condition,
    "flag": run_with_flag,
    "version": run_with_version,
    "previous value": run_with_previous_value,
    "lifetime": run_with_lifetime,
    "amount": run_with_amount,
}


def write_table(path: Path, calls: list[Call], roles: tuple[str, ...] = ROLES) -> Path:
    with path.open("w", newline="") as file:
        writer = csv.writer(file)
        writer.writerow([*roles, *calls[0].extras])
        writer.writerows([*(getattr(call, role) for role in roles), *call.extras.values()] for call in calls)
    return path
