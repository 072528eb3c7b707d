"""For each data type, the few operations from which small histories are generated."""

from __future__ import annotations

from typing import Any

MENUS: dict[str, list[tuple[str, Any, Any]]] = {
    "register": [("write", 1, None), ("write", 2, None), ("read", None, 1), ("read", None, None)],
    "cas-register": [
        ("write", 1, None),
        ("read", None, 2),
        ("cas", (1, 2), True),
        ("cas", (1, 2), False),
        ("cas", (2, 1), None),
    ],
    "multi-register": [
        ("txn", (("w", "x", 1),), ()),
        ("txn", (("w", "x", 2), ("w", "y", 1)), ()),
        ("txn", (("r", "x", None), ("r", "y", None)), (2, None)),
        ("txn", (("r", "x", None), ("w", "y", 2)), (1,)),
    ],
    "counter": [("add", 2, None), ("dec", None, None), ("read", None, 1), ("inc", None, 2)],
    "mutex": [("acquire", None, None), ("acquire", None, False), ("release", None, None)],
    "lock": [
        ("acquire", None, 1),
        ("acquire", None, 2),
        ("release", 1, None),
        ("release", None, None),
        ("acquire", None, False),
    ],
    "owned-lock": [
        ("acquire", None, None),
        ("acquire", None, 2),
        ("acquire", None, False),
        ("release", None, None),
        ("release", 1, None),
    ],
    "reentrant-lock": [
        ("acquire", None, None),
        ("acquire", None, 2),
        ("acquire", None, False),
        ("release", None, None),
        ("release", None, False),
    ],
    "queue": [
        ("enqueue", 1, None),
        ("enqueue", 2, None),
        ("dequeue", None, 1),
        ("dequeue", None, 2),
        ("dequeue", None, None),
    ],
    "unordered-queue": [
        ("enqueue", 1, None),
        ("enqueue", 2, None),
        ("dequeue", None, 1),
        ("dequeue", None, 2),
        ("dequeue", None, None),
    ],
    "total-queue": [
        ("enqueue", 1, None),
        ("enqueue", 2, None),
        ("dequeue", None, 1),
        ("dequeue", None, 2),
        ("dequeue", None, None),
    ],
    "priority-queue": [
        ("insert", 1, None),
        ("insert", 2, None),
        ("poll", None, 1),
        ("poll", None, 2),
        ("peek", None, 2),
    ],
    "stack": [("push", 1, None), ("push", 2, None), ("pop", None, 1), ("pop", None, 2), ("pop", None, None)],
    "deque": [
        ("push_front", 1, None),
        ("push_back", 2, None),
        ("pop_front", None, 2),
        ("pop_back", None, 2),
        ("peek_back", None, 1),
    ],
    "set": [
        ("add", 1, True),
        ("add", 2, None),
        ("remove", 1, False),
        ("contains", 1, True),
        ("read", None, (2, 1)),
    ],
    "sorted-set": [
        ("zadd", ("a", 1), 1),
        ("zincrby", ("b", 2), 2),
        ("zrange", (0, -1), ("a", "b")),
        ("zrank", "b", 0),
        ("zrem", "a", 1),
    ],
    "append-list": [
        ("append", 1, None),
        ("append", 2, None),
        ("read", None, (1, 2)),
        ("read", None, (2,)),
        ("read", None, ()),
    ],
    "kv": [("put", "a", None), ("append", "b", None), ("get", None, "ab"), ("delete", None, None)],
    "bank": [
        ("transfer", ("a", "b", 2), True),
        ("transfer", ("b", "a", 1), None),
        ("transfer", ("b", "a", 1), False),
        ("read", None, {"a": 0, "b": 2}),
        ("read", None, {"a": 1, "b": 1}),
    ],
    "payments": [
        ("pay", ("a", 2), None),
        ("pay", ("a", 2), "first"),
        ("pay", ("a", 2), "second"),
        ("pay", ("b", 1), False),
        ("read", None, 2),
        ("read", None, 4),
    ],
    "rate-limiter": [
        ("allow", 0, True),
        ("allow", 0, False),
        ("allow", 500_000_000, False),
        ("allow", 1_000_000_000, True),
    ],
    "log": [
        ("send", "a", 0),
        ("send", "b", None),
        ("poll", None, ((0, "a"),)),
        ("poll", None, ((0, "a"), (1, "b"))),
        ("poll", None, ()),
    ],
    "unique-ids": [("generate", None, 1), ("generate", None, 2), ("generate", None, "2")],
    "sequence": [("next", None, 1), ("next", None, 2), ("read", None, 1), ("read", None, 2)],
    "versioned-kv": [
        ("put", {"key": "a", "value": 1, "if_absent": True}, True),
        ("cas", {"key": "a", "value": 2, "if_value": 1}, False),
        ("txn", {"then": ({"f": "delete", "key": "a"}, {"f": "put", "key": "b", "value": 2})}, True),
        ("get", {"key": "a"}, 1),
        ("range", {"prefix": ""}, ("b",)),
    ],
}
OPTIONS: dict[str, dict[str, Any]] = {"bank": {"initial": {"a": 2, "b": 0}}}
"""The options that the specifications need for these operations."""
CallTuple = tuple[str, Any, Any]
INITIAL_VALUES: dict[str, tuple[Any, list[CallTuple]]] = {
    "register": (2, [("write", 2, None)]),
    "cas-register": (1, [("write", 1, None)]),
    "multi-register": (2, [("txn", (("w", "x", 2), ("w", "y", 2)), ())]),
    "counter": (1, [("add", 1, None)]),
    "mutex": (True, [("acquire", None, None)]),
    "lock": (True, [("acquire", None, None)]),
    "queue": ((2, 1), [("enqueue", 2, None), ("enqueue", 1, None)]),
    "unordered-queue": ((2, 1), [("enqueue", 1, None), ("enqueue", 2, None)]),
    "total-queue": ((2, 1), [("enqueue", 1, None), ("enqueue", 2, None)]),
    "priority-queue": ((1, 3), [("insert", 3, None), ("insert", 1, None)]),
    "stack": ((2, 1), [("push", 2, None), ("push", 1, None)]),
    "deque": ((2, 1), [("push_back", 2, None), ("push_back", 1, None)]),
    "set": (frozenset({1}), [("add", 1, None)]),
    "sorted-set": ({"a": 1, "b": 3}, [("zadd", ("b", 3), None), ("zadd", ("a", 1), None)]),
    "append-list": ((2,), [("append", 2, None)]),
    "kv": ("a", [("put", "a", None)]),
    "bank": ({"a": 2, "b": 0}, []),
    "sequence": (1, [("next", None, 1)]),
}
"""By data type: an initial value, and operations that produce the same state."""
