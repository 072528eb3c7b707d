"""Small correct histories of every data type, random damage to them, and their text in each format."""

from __future__ import annotations

import csv
import io
import json
import math
from collections.abc import Iterator
from copy import deepcopy
from random import Random
from typing import Any

from dscheck.consistency.levels import NAMES, Family

Operation = dict[str, Any]


def call(function: str, argument: Any = None, result: Any = None, key: Any = None) -> Operation:
    return {"f": function, "key": key, "argument": argument, "result": result}


def txn(*steps: list[Any]) -> Operation:
    return {"f": "txn", "txn": list(steps)}


def container(put: str, take: str, *taken: int) -> list[Operation]:
    return [call(put, 1), call(put, 2), *(call(take, None, value) for value in (*taken, None))]


_REGISTER = [call("write", 1, key="x"), call("read", None, 1, "x"), call("write", 2, key="x")]
_LOCK = [call("acquire", None, 1), call("release", 1, True), call("acquire", None, 2), call("release")]
_WRITES = [txn(["w", "x", 1], ["w", "y", 1]), txn(["r", "x", 1], ["w", "x", 2]), txn(["r", "x", 2])]
_TRANSFER = {"from": "a", "to": "b", "amount": 3}
_SEND, _POLLED = ["send", 0, "a"], ["poll", {"0": [[1, "b"]]}]

HISTORIES: dict[str, list[Operation]] = {
    "register": [*_REGISTER, call("read", None, 2, "x"), call("read", None, None, "y")],
    "cas-register": [*_REGISTER, call("cas", [2, 3], True, "x"), call("read", None, 3, "x")],
    "multi-register": [*_WRITES, txn(["inc", "x", 1], ["r", "x", 3])],
    "counter": [call("add", 2), call("inc"), call("read", None, 3), call("dec", 1), call("read", None, 2)],
    "counter/results": [call("add_and_get", 2, 2), call("get_and_add", 1, 2), call("read", None, 3)],
    "mutex": [call("acquire", None, True), call("release"), call("acquire"), call("release", None, True)],
    "lock": _LOCK,
    "owned-lock": _LOCK,
    "reentrant-lock": _LOCK,
    "queue": [*container("enqueue", "dequeue", 1, 2), call("peek")],
    "unordered-queue": container("enqueue", "dequeue", 2, 1),
    "total-queue": container("enqueue", "dequeue", 2, 1),
    "priority-queue": container("insert", "poll", 2, 1),
    "stack": container("push", "pop", 2, 1),
    "deque": container("push_back", "pop_front", 1, 2),
    "set": [call("add", 1), call("add", 2, True), call("read", None, [1, 2]), call("read", None, [1, 2])],
    "set/remove": [call("add", 1), call("contains", 1, True), call("remove", 1), call("read", None, [])],
    "sorted-set": [
        call("zadd", ["a", 1], 1),
        call("zincrby", ["a", 2], 3),
        call("zscore", "a", 3),
        call("zrank", "a", 0),
        call("zrange", [0, -1], ["a"]),
        call("zrem", "a", 1),
        call("zcard", None, 0),
    ],
    "append-list": [
        call("append", 1),
        call("read", None, [1]),
        call("append", 2),
        call("read", None, [1, 2]),
    ],
    "log": [
        call("assign", [0]),
        call("send", "a", 0, 0),
        call("send", "b", 1, 0),
        call("poll", None, [[0, "a"], [1, "b"]], 0),
        call("commit", {"0": 1}),
        call("poll", None, {"0": []}),
    ],
    "log/steps": [
        call("assign", [0]),
        call("send", [_SEND], [["send", 0, [0, "a"]]]),
        call("txn", [["send", 0, "b"], ["poll"]], [["send", 0, [1, "b"]], ["poll", {"0": [[0, "a"]]}]]),
        call("poll", [["poll"]], [_POLLED]),
    ],
    "kv": [
        call("put", "a", key="x"),
        call("append", "b", key="x"),
        call("get", None, "ab", "x"),
        call("delete", None, True, "x"),
        call("get", key="x"),
    ],
    "bank": [
        call("read", None, {"a": 5, "b": 5}),
        call("transfer", _TRANSFER, True),
        call("transfer", ["b", "a", 1]),
        call("read", None, {"a": 3, "b": 7}),
        call("total", None, 10),
    ],
    "payments": [call("pay", ["a", 5], "r1"), call("pay", ["b", 1], "r2"), call("read", None, 6)],
    "rate-limiter": [call("allow", 10, True), call("allow", 20, True), call("take", 30, False)],
    "unique-ids": [call("generate", None, number) for number in (7, 3, 5)],
    "sequence": [call("next", None, 1), call("next", None, 4), call("read", None, 4)],
    "versioned-kv": [
        call("grant", {"lease": 1}),
        call("put", {"key": "x", "value": "a", "if_absent": True, "lease": 1}, {"version": 1}),
        call("cas", ["a", "b"], {"version": 2, "previous": "a"}, "x"),
        call("get", {"key": "x", "at": 1}, {"value": "a", "writes": 1, "revision": 2}),
        call("range", {"prefix": "x", "limit": 1}, {"entries": [{"key": "x", "value": "b"}], "more": False}),
        call(
            "txn",
            {"if": [{"key": "x", "version": 1, "is": ">"}], "then": [{"f": "delete", "key": "x"}]},
            {"succeeded": True, "results": [1]},
        ),
    ],
    "versioned-kv/watch": [
        call("put", {"key": "x", "value": "a", "ttl": 2}, {"version": 1}),
        call("get", {"key": "x"}, "a"),
        call("watch", {"prefix": "x", "from": 1}, [{"key": "x", "value": "a", "version": 1}]),
    ],
    "rw-register": [*_WRITES, txn(["delete", "y"]), txn(["r", "y", None])],
    "rw-register/scan": [*_WRITES, txn(["scan", "*", {"x": 2, "y": 1}])],
    "list-append": [
        txn(["append", "x", 1], ["r", "y", []]),
        txn(["r", "x", [1]], ["append", "x", 2]),
        txn(["r", "x", [1, 2]], ["append", "y", 3]),
    ],
    "mixed-objects": [
        txn(["inc", "x", 1], ["add", "y", 1], ["w", "z", 1]),
        txn(["r", "x", 1], ["r", "y", [1]], ["inc", "x", 2]),
        txn(["r", "x", 3], ["r", "z", 1]),
    ],
}
"""By data type; a variant's name follows a slash."""
DRAINED = [call("enqueue", 1), call("enqueue", 2), call("drain", None, [1, 2])]
"""Only Jepsen's formats have `drain`."""

_DAMAGE: list[Any] = [
    *(None, True, False, 0, -1, 1, 2, 1.5, 2**63, -(2**63), 10**400, 1e308, math.nan, math.inf),
    *("", "a", "1", "x" * 5000, "<b>\x1b[2J", "send", "poll", "r"),
    *([], [None], [1], [1, 1], ["a", None], [1, "a"], [1, 2, 3], [1, 2, 3, 4], [[]], [[1]], [[1, 2]]),
    *([[None, None]], [["a", "b"]], [[1, 2, 3]], [["poll"]], [["send"]], [["r", "x", 1]], [[[[[[1]]]]]]),
    *({}, {"a": None}, {"a": 1}, {"a": "b"}, {"a": [1]}, {"a": {"b": [{}]}}, [{}], [{"a": 1}, 1]),
]


def damage(operations: list[Operation], random: Random) -> list[Operation]:
    """Return the operations with processes, times and outcomes, and with up to three damaged values."""
    damaged, overlap = deepcopy(operations), random.choice([5, 5, 15])
    if random.random() < 0.4:  # the same strange key or value throughout gets further into the checkers
        damaged = _substitute(damaged, random.choice(["x", "x", "a", 0, 1, 1, 2]), random.choice(_DAMAGE))
    for _ in range(random.choice([1, 1, 2, 3])):
        operation = random.choice(damaged)
        fields = ["txn"] if "txn" in operation else ["key", "argument", "argument", "result", "result"]
        field = random.choice(fields)
        operation[field] = _damage_value(operation[field], random)
    for number, operation in enumerate(damaged):
        outcome = random.choice(["ok"] * 10 + ["info", "fail"])
        operation |= {"process": number % 3, "type": outcome, "call": 10 * number}
        operation["return"] = 10 * number + overlap
    return damaged


def _substitute(value: Any, old: Any, new: Any) -> Any:
    if isinstance(value, list):
        return [_substitute(item, old, new) for item in value]
    if isinstance(value, dict):
        return {name: _substitute(item, old, new) for name, item in value.items()}
    return deepcopy(new) if type(value) is type(old) and value == old else value


def _damage_value(value: Any, random: Random) -> Any:
    if not (value and isinstance(value, list | dict)) or random.random() < 0.2:
        return deepcopy(random.choice(_DAMAGE))
    place = random.choice(list(value) if isinstance(value, dict) else range(len(value)))
    if random.random() < 0.15:
        del value[place]
    elif random.random() < 0.15 and isinstance(value, list):
        value.insert(place, deepcopy(random.choice([value[place], *_DAMAGE])))
    else:
        value[place] = _damage_value(value[place], random)
    return value


def choose_checks(name: str, random: Random) -> Iterator[dict[str, Any]]:
    """Yield options of `verify`: the default levels, and one level of each family."""
    datatype = name.partition("/")[0]
    for levels in ([], *([random.choice(NAMES[family])] for family in Family)):
        is_named = datatype != "mixed-objects" and random.random() < 0.6
        yield {"model": datatype if is_named else None, "consistency": levels}


def _list_events(operations: list[Operation]) -> list[Operation]:
    """Return Jepsen's events, in the order of time."""
    events = []
    for operation in operations:
        argument, result = (operation.get(name, operation.get("txn")) for name in ("argument", "result"))
        if "txn" not in operation and (result is None or isinstance(result, bool)):
            result = argument
        for kind, time, value in (("invoke", "call", argument), (operation["type"], "return", result)):
            keyed = value if operation.get("key") is None else [operation["key"], value]
            event = {"type": kind, "process": operation["process"], "f": operation["f"], "value": keyed}
            events.append({**event, "time": operation[time]})
    return sorted(events, key=lambda event: event["time"])


def _to_edn(value: Any) -> str:
    if isinstance(value, list):
        return f"[{' '.join(map(_to_edn, value))}]"
    if isinstance(value, dict):
        return "{" + ", ".join(f"{_to_edn(key)} {_to_edn(item)}" for key, item in value.items()) + "}"
    if isinstance(value, str) and value.isidentifier():
        return f":{value}"
    text = json.dumps(value)
    return {"null": "nil", "NaN": "##NaN", "Infinity": "##Inf"}.get(text, text)


def _to_rows(operations: list[Operation]) -> list[Operation]:
    """Return the rows of a table: one for each operation, or for each step of a transaction."""
    rows = []
    for number, one in enumerate(operations):
        common = {"client": one["process"], "status": one["type"], "start": one["call"], "end": one["return"]}
        if "txn" not in one:
            fields = {name: one[name] for name in ("key", "argument", "result")}
            rows.append({**common, "op": one["f"], **fields})
            continue
        for step in one["txn"] if isinstance(one["txn"], list) else [one["txn"]]:
            function, key, value, *_ = [*(step if isinstance(step, list) else [step]), None, None, None]
            rows.append({**common, "txn": number, "op": function, "key": key, "value": value})
    return rows


def _to_csv(operations: list[Operation]) -> str:
    rows, text = _to_rows(operations), io.StringIO()
    writer = csv.DictWriter(text, list(dict.fromkeys(name for row in rows for name in row)))
    writer.writeheader()
    for row in rows:
        writer.writerow({k: v if isinstance(v, str | None) else json.dumps(v) for k, v in row.items()})
    return text.getvalue()


def _to_jepsen_log(operations: list[Operation]) -> str:
    fields = ("process", "type", "f", "value")
    return "".join(
        "\t".join(_to_edn(one[name]) for name in fields) + "\n" for one in _list_events(operations)
    )


FORMATS = {
    "own.jsonl": lambda operations: "".join(f"{json.dumps(one)}\n" for one in operations),
    "jepsen.edn": lambda operations: "".join(f"{_to_edn(one)}\n" for one in _list_events(operations)),
    "jepsen.json": lambda operations: json.dumps(_list_events(operations)),
    "history.txt": _to_jepsen_log,
    "table.csv": _to_csv,
    "log.json": lambda operations: "".join(f"{json.dumps(row)}\n" for row in _to_rows(operations)),
}
"""By the name of the file: the formats that can hold values of any shape."""
