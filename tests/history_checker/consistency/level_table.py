"""For each data type, the histories with which test_level_table.py tests each consistency level.

A history is a list of calls that follow each other 10 ms apart. A level that a row has no fault for is not
supported for that type.
"""

from __future__ import annotations

from typing import Any, NamedTuple

from dscheck.consistency.definitions.isolation_levels import LEVELS as ISOLATION_LEVELS
from dscheck.consistency.definitions.isolation_levels import Order
from dscheck.consistency.definitions.timestamped_levels import LEVELS as TIMESTAMPED_LEVELS

BOUNDED = {
    "bounded-staleness": ("bounded-staleness:k=2", "bounded-staleness:t=15ms"),
    "cosmos-bounded-staleness": ("cosmos-bounded-staleness:k=1,t=15ms",),
    "eventual": ("eventual", "eventual:t=1ms"),
}
"""The forms in which the table has the levels that take bounds."""
CRASH = {"event": "kill"}


class Row(NamedTuple):
    correct: list[dict]
    """Satisfies and tests every supported level."""
    blind: list[dict]
    """Cannot show a fault at any level."""
    faults: dict[str, list[dict]]
    """By level, a history that violates it."""
    almost: dict[str, list[dict]] = {}  # noqa: RUF012
    """By level, a history that tests other levels, but cannot show a fault at this one."""
    lost: list[dict] | None = None
    """Has a write that a crash loses. None if the type has no read of all its data."""
    initial: Any = None
    irrefutable: tuple[str, ...] = ()
    """The levels that hold only if a stronger one does, and are otherwise undecided."""
    tested: dict[str, list[dict]] = {}  # noqa: RUF012
    """By level, a correct history that replaces `correct`, which lacks the calls that test this level."""


def call(process, function, argument=None, result=None, **fields):
    return {"process": process, "f": function, "argument": argument, "result": result, **fields}


def final(one):
    return one | {"final": True}


def each(levels, history):
    return dict.fromkeys(levels.split(), history)


# Registers and lists. The histories are written for lists, and a register holds a list's last element.


def w(key, value):
    return ["append", key, value]


def r(key, *values):
    return ["r", key, list(values)]


def txn(process, *steps, **fields):
    return {"process": process, "txn": list(steps), **fields}


def stamped(history):
    """Let each transaction begin after the commit of the one before it, unless it has its own stamps."""
    return [
        {"begin_stamp": 10 * index + 1, "commit_stamp": 10 * index + 2} | one
        for index, one in enumerate(history)
    ]


STALE = [txn("a", w("x", 1)), txn("b", r("x")), txn("c", r("x", 1))]
VERY_STALE = [txn("a", w("x", 1)), txn("a", w("x", 2)), txn("a", r("x", 1, 2)), txn("b", r("x"))]
MISSES_OWN_WRITE = [txn("a", w("x", 1)), txn("a", r("x")), txn("c", r("x", 1))]
READS_OWN_FUTURE = [txn("a", r("x", 1)), txn("a", w("x", 1))]
REORDERS_OWN_WRITES = [txn("a", w("x", 1)), txn("a", w("x", 2)), txn("b", r("x", 2, 1))]
DIVERGES = [txn("a", w("x", 1)), final(txn("b", r("x"))), final(txn("c", r("x", 1)))]
SKIPS_A_WRITE = [txn("a", w("x", 1)), txn("a", w("y", 1)), txn("b", r("x"), r("y", 1))]
SINGLE_CALLS = [
    txn("a", w("x", 1)),
    txn("b", r("x", 1)),
    txn("b", w("x", 2)),
    txn("b", w("x", 3)),
    txn("b", r("x", 1, 2, 3)),
    final(txn("a", r("x", 1, 2, 3))),
]
ONLY_WRITES = [txn("a", w("x", 1)), txn("b", w("x", 2))]
LOSES_A_WRITE = [txn("a", w("x", 1)), txn("a", w("x", 2)), CRASH, final(txn("b", r("x", 1)))]
ONE_READ = [txn("a", w("x", 1)), txn("b", r("x", 1))]
CAUSAL = "pram causal-consistency causal-convergence causal-memory"
PREFIX = "consistent-prefix cosmos-consistent-prefix"
ORDER_FAULTS = {"linearizable": STALE, **each("sequentially-consistent coherent", MISSES_OWN_WRITE)}
SESSION_FAULTS = {
    **each(f"read-your-writes cosmos-session {CAUSAL}", MISSES_OWN_WRITE),
    "monotonic-reads": [txn("a", w("x", 1)), txn("b", r("x", 1)), txn("b", r("x"))],
    "writes-follow-reads": READS_OWN_FUTURE,
    "cosmos-strong": STALE,
    **each("bounded-staleness:k=2 bounded-staleness:t=15ms cosmos-bounded-staleness:k=1,t=15ms", VERY_STALE),
    **each("eventual eventual:t=1ms cosmos-eventual", DIVERGES),
}
SESSION_ALMOST = {
    **each(f"read-your-writes monotonic-reads writes-follow-reads cosmos-session {CAUSAL}", ONE_READ),
    **each("bounded-staleness:k=2 bounded-staleness:t=15ms cosmos-bounded-staleness:k=1,t=15ms", ONE_READ),
    "eventual:t=1ms": [*ONE_READ, txn("a", w("x", 2))],
}
ANOMALIES = {
    "read-uncommitted": [txn("a", w("x", 1)), txn("b", r("x", 7))],
    "read-committed": [txn("a", w("x", 1), type="fail"), txn("b", r("x", 1))],
    "monotonic-atomic-view": [txn("a", w("x", 1), w("y", 1)), txn("b", r("x", 1), r("y"))],
    "read-atomic": [txn("a", w("x", 1), w("y", 1)), txn("b", r("y"), r("x", 1))],
    "causal": [txn("a", w("x", 1)), txn("b", r("x", 1), w("y", 1)), txn("c", r("y", 1), r("x"))],
    "prefix": [
        txn("a", w("x", 1)),
        txn("b", w("y", 1)),
        txn("c", r("x", 1), r("y")),
        txn("d", r("x"), r("y", 1)),
    ],
    **each(
        "parallel-snapshot snapshot-isolation",
        [txn("a", r("x"), w("x", 1)), txn("b", r("x"), w("x", 2)), txn("c", r("x", 1, 2))],
    ),
    **each("repeatable-read serializable", [txn("a", r("y"), w("x", 1)), txn("b", r("x"), w("y", 1))]),
}
"""By isolation level, the anomaly that the next weaker level allows."""


def choose_isolation_fault(level):
    """Return a history that only the order of a level forbids, or else the anomaly of its base."""
    if level.order is Order.NONE or level.base in ("read-uncommitted", "read-committed"):
        return ANOMALIES[level.base]
    if level.base == "monotonic-atomic-view":
        return READS_OWN_FUTURE
    return STALE if level.order is Order.REAL_TIME else MISSES_OWN_WRITE


TRANSACTION_FAULTS = {
    **{name: choose_isolation_fault(level) for name, level in ISOLATION_LEVELS.items()},
    **dict.fromkeys(TIMESTAMPED_LEVELS, stamped(STALE)),
    **each(PREFIX, SKIPS_A_WRITE),
}
TRANSACTIONS = stamped([txn("a", w("y", 1)), *SINGLE_CALLS, final(txn("c", r("x", 1, 2, 3), r("y", 1)))])
LISTS = Row(
    TRANSACTIONS,
    stamped(ONLY_WRITES[:1]),
    ORDER_FAULTS | SESSION_FAULTS | TRANSACTION_FAULTS | {"monotonic-writes": REORDERS_OWN_WRITES},
    SESSION_ALMOST
    | each("monotonic-writes consistent-prefix", ONE_READ)
    | dict.fromkeys((*ISOLATION_LEVELS, "timestamped-serializable"), stamped(ONLY_WRITES)),
    LOSES_A_WRITE,
)
SINGLE_LIST = Row(SINGLE_CALLS, ONLY_WRITES, ORDER_FAULTS | SESSION_FAULTS, SESSION_ALMOST, LOSES_A_WRITE)


def convert(row, convert_call):
    def convert_all(history):
        return [one if one is CRASH else convert_call(one) for one in history]

    faults, almost = ({name: convert_all(one) for name, one in part.items()} for part in row[2:4])
    return Row(convert_all(row.correct), convert_all(row.blind), faults, almost, convert_all(row.lost))


def on_registers(one):
    steps = [
        ["r", key, value[-1] if value else None] if kind == "r" else ["w", key, value]
        for kind, key, value in one["txn"]
    ]
    return one | {"txn": steps}


def as_calls(write, read):
    def convert_call(one):
        fields = dict(one)
        [(kind, key, value)] = fields.pop("txn")
        return (
            fields
            | {"key": key}
            | ({"f": read, "result": value} if kind == "r" else {"f": write, "argument": value})
        )

    return convert_call


SINGLE_REGISTER = convert(SINGLE_LIST, on_registers)
REGISTER = convert(SINGLE_REGISTER, as_calls("write", "read"))
STORE = convert(SINGLE_REGISTER, as_calls("put", "get"))
REGISTERS = convert(LISTS, on_registers)
REGISTERS.faults["monotonic-writes"] = [
    txn("a", ["w", "x", 1], begin_stamp=5, commit_stamp=6),
    txn("a", ["w", "x", 2], begin_stamp=1, commit_stamp=2),
    txn("b", ["r", "x", 1], begin_stamp=7, commit_stamp=8),
]


def with_cas(row):
    """A compare-and-set shows the order of writes, which monotonic-writes needs."""
    [write, *_, read] = row.correct
    correct = [*row.correct[:3], call("b", "cas", [2, 3], key="x"), *row.correct[4:]]
    reordered = [call("a", "cas", [2, 1], key="x"), write | {"argument": 2}, read | {"result": 1}]
    return row._replace(correct=correct, faults=row.faults | {"monotonic-writes": reordered})


# Other objects


def add(process, element):
    return call(process, "add", element)


def read(process, result):
    return call(process, "read", None, result)


def ordered(correct, blind, misses_own_update, **fields):
    """Return the row of a type that has only the levels of order."""
    *earlier, last = misses_own_update
    faults = each("sequentially-consistent coherent", misses_own_update)
    return Row(correct, blind, faults | {"linearizable": [*earlier, last | {"process": "z"}]}, **fields)


def extend(row, faults, almost=None):
    return row._replace(faults=row.faults | faults, almost=row.almost | (almost or {}))


def without(row, levels):
    faults, almost = ({name: one for name, one in part.items() if name not in levels} for part in row[2:4])
    return row._replace(faults=faults, almost=almost)


SET_LOSES = [add("a", 1), add("a", 2), final(read("b", [1]))]
SET_SKIPS = [add("a", 1), add("a", 2), read("b", [2])]
SET = extend(
    ordered(
        [
            add("a", 1),
            read("b", [1]),
            add("b", 2),
            add("b", 3),
            read("b", [1, 2, 3]),
            final(read("a", [1, 2, 3])),
        ],
        [add("a", 1), add("b", 2)],
        [add("a", 1), read("a", [])],
        lost=[*SET_LOSES[:2], CRASH, SET_LOSES[2]],
    ),
    {
        **each(f"read-your-writes {CAUSAL}", [add("a", 1), read("a", [])]),
        "monotonic-reads": [add("a", 1), read("b", [1]), read("b", [])],
        **each("monotonic-writes consistent-prefix prefix-closed", SET_SKIPS),
        "writes-follow-reads": [add("a", 1), read("b", [1]), add("b", 2), read("c", [2])],
        "bounded-staleness:t=15ms": [add("a", 1), add("a", 2), add("a", 3), read("b", [])],
        **each("eventual eventual:t=1ms convergent lossless", SET_LOSES),
    },
    {
        **each(
            "read-your-writes monotonic-reads monotonic-writes writes-follow-reads consistent-prefix "
            f"prefix-closed bounded-staleness:t=15ms {CAUSAL}",
            [add("a", 1), read("b", [1])],
        ),
        **each("eventual:t=1ms convergent lossless", [read("b", []), add("a", 1)]),
    },
)
COUNTER = extend(
    ordered(
        [add("a", 2), add("b", 3), final(read("b", 5))],
        [add("a", 2), add("b", 3)],
        [add("a", 2), read("a", 0)],
        lost=[add("a", 2), add("a", 3), CRASH, final(read("b", 2))],
    ),
    {"convergent": [add("a", 2), add("a", 3), final(read("b", 2))]},
    {"convergent": [read("b", 0), add("a", 2)]},
)


def collection(put, take, *, delivers=True):
    def puts(*elements):
        return [call("a", put, element) for element in elements]

    def takes(*elements):
        return [call("a", take, None, element) for element in elements]

    row = ordered([*puts(1), *takes(1), final(*takes(None))], puts(1, 2), [*puts(1), *takes(None)])
    if not delivers:
        return row
    loses = [*puts(1), *takes(1), *puts(2), *takes(None)]
    acked = [*puts(1), *takes(1), call("a", "ack", 1)]
    return extend(
        row._replace(lost=[*loses[:3], CRASH, final(loses[3])], tested={"durable-acks": acked + takes(None)}),
        {
            **each("at-least-once exactly-once", loses),
            "at-most-once": [*puts(1), *takes(1, 1)],
            "durable-acks": acked + takes(1),
        },
        each("at-least-once exactly-once", [*puts(1), *takes(1, None), *puts(2, 3)])
        | {"durable-acks": acked},
    )


def lock(*tokens):
    first, second = (call("a", "acquire", None, token) for token in tokens)
    correct = [first, call("a", "release"), second | {"process": "b"}]
    held_twice = [first, second | {"process": "b"}]
    return Row(correct, [first], each("linearizable sequentially-consistent coherent", held_twice))


def send(process, value, offset):
    return call(process, "send", value, offset, key="t")


def poll(process, *records):
    return call(process, "poll", None, [list(record) for record in records], key="t")


SENDS = [send("a", "m0", 0), send("a", "m1", 1)]
LOG_LOSES = [*SENDS, send("a", "m2", 2), poll("b", (0, "m0"), (2, "m2"))]
COMMITTED = [*SENDS, call("b", "subscribe"), poll("b", (0, "m0")), call("b", "commit", 1, key="t")]
LOG = Row(
    [*SENDS, final(poll("b", (0, "m0"))), final(poll("b", (1, "m1")))],
    [send("a", "m0", None)],
    {
        **each("linearizable sequentially-consistent coherent", [*SENDS, poll("b", (0, "m1"))]),
        **each("exactly-once at-least-once lossless", LOG_LOSES),
        "at-most-once": [*SENDS, poll("b", (0, "m0"), (1, "m1"), (2, "m1"))],
        "durable-acks": [*COMMITTED, poll("b", (0, "m0"))],
        "in-order": [*SENDS, poll("b", (1, "m1"), (0, "m0"))],
        "session-ordered": [send("a", "m0", 1), send("a", "m1", 0), poll("b", (0, "m1"), (1, "m0"))],
        "read-committed": [send("a", "m0", None) | {"type": "fail"}, poll("b", (0, "m0"))],
        "read-uncommitted": [
            txn("a", ["send", "t", [0, "m0"]], ["send", "u", [1, "m1"]]),
            txn("b", ["send", "t", [1, "m2"]], ["send", "u", [0, "m3"]]),
            poll("c", (0, "m0"), (1, "m2")),
        ],
    },
    each("exactly-once at-least-once lossless", [*SENDS, poll("b")])
    | {"in-order": [SENDS[0], poll("b", (0, "m0"))], "durable-acks": [*COMMITTED, poll("b", (1, "m1"))]},
    [*LOG_LOSES[:3], CRASH, final(LOG_LOSES[3])],
    tested={"durable-acks": [*COMMITTED, call("c", "subscribe"), poll("c", (1, "m1"))]},
)


def transfer(amount):
    return call("a", "transfer", {"from": "x", "to": "y", "amount": amount})


def balances(x, y):
    return read("a", {"x": x, "y": y})


WITH_CONSTANT_TOTAL = [
    name
    for name, level in ISOLATION_LEVELS.items()
    if level.base in ("serializable", "repeatable-read", "snapshot-isolation", "parallel-snapshot")
]
WRONG_TOTAL = [transfer(1), balances(9, 10)]
BANK = extend(
    ordered(
        [transfer(1), final(balances(9, 11))],
        [transfer(1) | {"type": "info"}],
        [transfer(1), balances(10, 10)],
        lost=[transfer(1), CRASH, final(balances(10, 10) | {"process": "b"})],
        initial={"x": 10, "y": 10},
        irrefutable=tuple(name for name in ISOLATION_LEVELS if name not in WITH_CONSTANT_TOTAL),
    ),
    {
        **dict.fromkeys(("constant-total", *ISOLATION_LEVELS), WRONG_TOTAL),
        "non-negative-balances": [transfer(11), balances(-1, 21)],
    },
    {name: [transfer(1)] for name in ("constant-total", "non-negative-balances", *ISOLATION_LEVELS)},
)
PAY = call("a", "pay", ["order", 5])
ZADD = call("a", "zadd", ["ann", 1])
ROWS = {
    "register": REGISTER,
    "cas-register": with_cas(REGISTER),
    "kv": with_cas(STORE),
    "versioned-kv": without(STORE, ("coherent", *SESSION_FAULTS)),
    "rw-register": REGISTERS,
    "multi-register": without(REGISTERS, (*ISOLATION_LEVELS, *TIMESTAMPED_LEVELS)),
    "list-append": without(LISTS, ORDER_FAULTS),
    "append-list": convert(
        extend(SINGLE_LIST, each(f"monotonic-writes {PREFIX}", REORDERS_OWN_WRITES)),
        as_calls("append", "read"),
    ),
    "counter": COUNTER,
    "set": SET,
    "sorted-set": ordered(
        [ZADD, final(call("b", "zrange", [0, -1], ["ann"]))],
        [ZADD],
        [ZADD, call("a", "zcard", None, 0)],
        lost=[ZADD, CRASH, final(call("b", "zrange", [0, -1], []))],
    ),
    **dict.fromkeys(("queue", "unordered-queue"), collection("enqueue", "dequeue")),
    "total-queue": collection("enqueue", "dequeue")._replace(almost={}),  # it counts as drained
    "priority-queue": collection("insert", "poll"),
    "stack": collection("push", "pop"),
    "deque": collection("push_back", "pop_front", delivers=False),
    "log": LOG,
    **dict.fromkeys(("mutex", "owned-lock", "reentrant-lock"), lock(None, None)),
    "lock": lock(1, 2),
    "bank": BANK,
    "payments": ordered(
        [PAY, PAY, final(read("b", 5))], [PAY], [PAY, read("a", 0)], lost=[PAY, CRASH, final(read("b", 0))]
    ),
    "rate-limiter": ordered(
        [call("a", "take", [0, 1], True), call("a", "take", [0, 1000], False)],
        [call("a", "take", [0, 1], type="info")],
        [call("a", "take", [0, 1], True), call("a", "take", [0, 1000], True)],
    ),
    "unique-ids": ordered(
        [call("a", "generate", None, 1), call("b", "generate", None, 2)],
        [call("a", "generate", None, 1)],
        [call("a", "generate", None, 1), call("a", "generate", None, 1)],
    ),
    "sequence": ordered(
        [call("a", "next", None, 1), call("b", "next", None, 2)],
        [call("a", "next", None, 1)],
        [call("a", "next", None, 2), call("a", "next", None, 1)],
    ),
}
