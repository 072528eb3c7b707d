"""Short runs of each of Jepsen's workloads: a correct one, and one for each kind of fault."""

import json
from typing import Any, NamedTuple

from dscheck.histories.encoding import format_edn

FORMS = ("edn", "txt", "json")


class Call(NamedTuple):
    function: str
    argument: Any = None
    result: Any = ...
    """By default the argument, which Jepsen repeats in the completion."""
    type: str = "ok"
    process: int = 0
    fields: dict | None = None


def format_event(event, form):
    if form == "json":
        return json.dumps(event)
    texts = {name: format_edn(value) for name, value in event.items()}
    texts |= {name: f":{event[name]}" for name in ("type", "f")}
    if form == "txt":
        return "\t".join(texts[name] for name in ("process", "type", "f", "value"))
    return "{" + ", ".join(f":{name} {text}" for name, text in texts.items()) + "}"


def save(folder, calls, form="edn"):
    """Write calls that follow each other."""
    lines = []
    for call in calls:
        event = {"process": call.process, "type": "invoke", "f": call.function, "value": call.argument}
        completion = {"type": call.type, "value": call.argument if call.result is ... else call.result}
        lines += [format_event(event, form), format_event(event | completion | (call.fields or {}), form)]
    path = folder / f"history.{form}"
    path.write_text(f"[{','.join(lines)}]" if form == "json" else "\n".join(lines) + "\n")
    return path


def under_key(key, calls):
    return [
        call._replace(argument=[key, call.argument], result=... if call.result is ... else [key, call.result])
        for call in calls
    ]


def read(result, argument=None):
    return Call("read", argument, result)


def txn(*steps, function="txn"):
    invoked = [[kind, key, None if kind in ("r", "read") else value] for kind, key, value in steps]
    return Call(function, invoked, steps)


def read_both(first, second):
    return txn(("r", 0, first), ("r", 1, second), function="read")


def send(offset):
    return Call("send", [["send", 1, offset]], [["send", 1, [offset, offset]]])


def poll(*batches, process=1):
    """Each batch has the offsets that one poll returns."""
    steps = [["poll", {1: [[offset, offset] for offset in batch]}] for batch in batches]
    return Call("poll", [["poll"]] * len(batches), steps, process=process)


def assign(*keys, process=1):
    return Call("assign", keys, process=process)


def rows(*pairs):
    return [{"val": value, "sts": stamp} for value, stamp in pairs]


ADDS = [Call("add", 1), Call("add", 2), Call("add", 4, type="fail"), Call("add", 8, type="info", process=9)]
FINAL_ASSIGN = [Call("debug-topic-partitions", [1], process=2), assign(1, process=2)]

RUNS = {
    "bank": (
        [read({0: 5, 1: 5}), Call("transfer", {"from": 0, "to": 1, "amount": 2}), read({0: 3, 1: 7})],
        {
            "": [],
            "wrong total": [read({0: 3, 1: 5})],
            "nil balance": [read({0: None, 1: 7})],
            "negative balance": [read({0: -1, 1: 11})],
            "unexpected account": [read({0: 3, 1: 7, 9: 0})],
        },
    ),
    "sequential": (
        [Call("write", 7), read([7, [None, "7_0"]], 7), read([None, [None, None]])],
        {"": [read([7, ["7_1", "7_0"]], 7)], "out-of-order": [read([7, ["7_1", None]], 7)]},
    ),
    "causal-reverse": (
        [Call("write", 1), Call("write", 2), read([1])],
        {"": [read([1, 2])], "causal reverse": [read([2]), read([1, 2])]},
    ),
    "monotonic-rows": (
        [Call("add", None, row) for row in rows((1, 10), (2, 20))],
        {
            "": [read(rows((1, 10), (2, 20)))],
            "lost": [read(rows((2, 20)))],
            "duplicated": [read(rows((1, 10), (2, 20), (2, 30)))],
            "reordered": [read(rows((2, 20), (1, 10)))],
        },
    ),
    "set": (
        ADDS,
        {
            "": [read([1, 2, 8])],
            "lost": [read([2, 8])],
            "duplicated": [read([1, 2, 2])],
            "unexpected": [read([1, 2, 4])],
        },
    ),
    "set-full": (
        [read([]), *ADDS, read([1, 2, 8])],
        {
            "": [],
            "lost": [read([1, 2])],
            "duplicated": [read([1, 1, 2, 8]), read([1, 2, 8])],
            "unexpected": [read([1, 2, 3, 8]), read([1, 2, 8])],
        },
    ),
    "counter": (ADDS, {"": [read(3), read(11)], "out-of-bounds": [read(12), read(3)]}),
    "queue": (
        [
            Call("dequeue", type="info", process=9),
            Call("enqueue", 1),
            Call("enqueue", 2),
            Call("drain", type="fail"),
        ],
        {
            "": [Call("drain", None, [1, 2])],
            "lost": [Call("drain", None, [])],
            "unexpected": [Call("drain", None, [1, 2, 3])],
        },
    ),
    "unique-ids": (
        [Call("generate", None, 5), Call("generate", None, 3)],
        {"": [], "not linearizable": [Call("generate", None, 5)]},
    ),
    "lock": (
        [Call("acquire"), Call("release"), Call("acquire", process=1)],
        {"": [], "not linearizable": [Call("acquire")]},
    ),
    "monotonic": (
        [Call("inc", 0, {0: 0}), Call("inc", 0, {0: 1}), Call("inc", 1, {})],
        {
            "": [read({0: 1, 1: 0}, {0: None, 1: None})],
            "cycle": [read({0: 0, 1: 0}, {0: None, 1: None})],
            "repeated value": [Call("inc", 0, {0: 1})],
        },
    ),
    "causal": (
        [Call("read-init", None, 0), Call("write", 1), Call("write", 2, type="info", process=9)],
        {"": [read(1), read(2)], "wrong read": [read(2), read(1)]},
    ),
    "g2": (
        [Call("insert", [None, 1])],
        {"": [Call("insert", [2, None], type="fail")], "inserted-twice": [Call("insert", [2, None])]},
    ),
    "upsert": (
        [Call("upsert", None, "0x1"), Call("upsert", type="fail")],
        {
            "": [read(["0x1"])],
            "inserted-twice": [Call("upsert", None, "0x2")],
            "duplicate record": [read(["0x1", "0x2"])],
        },
    ),
    "versioned-register": (
        [Call("write", [None, 4], [1, 4]), Call("cas", [None, [4, 4]], [2, [4, 4]])],
        {"": [read([2, 4], [None, None])], "not linearizable": [read([1, 4], [None, None])]},
    ),
    "register": ([Call("write", 1), Call("cas", [1, 2])], {"": [read(2)], "not linearizable": [read(1)]}),
    "long-fork": (
        [txn(("w", 0, 1), function="write"), read_both(1, None), txn(("w", 1, 1), function="write")],
        {"": [read_both(1, 1)], "forked": [read_both(None, 1)]},
    ),
    "append": (
        [txn(("append", 0, 1), ("append", 0, 2))],
        {"": [txn(("r", 0, [1, 2]))], "G1b": [txn(("r", 0, [1]))]},
    ),
    "wr": ([txn(("w", 0, 1), ("w", 0, 2))], {"": [txn(("r", 0, 2))], "G1b": [txn(("r", 0, 1))]}),
    "multi-register": (
        [txn(("w", 0, 1), ("w", 1, 2), function="write"), txn(("w", 0, 1), function="write")],
        {"": [read_both(1, 2)], "G-single-session": [read_both(1, None)]},
    ),
    "kafka": (
        [send(0), send(1), send(2), assign(1), poll([0])],
        {
            "": [poll([1, 2])],
            "lost-write": [poll([2])],
            "unseen": [*FINAL_ASSIGN, poll([0, 1], process=2)],
            "poll-skip": [assign(1, 2), poll([2]), *FINAL_ASSIGN, poll([0, 1, 2], process=2)],
            "nonmonotonic-poll": [assign(1, 2), poll([0, 1, 2])],
        },
    ),
}
"""For each workload, its first calls, and the further ones by the name of the anomaly that they show."""


def list_calls(workload, anomaly=""):
    beginning, endings = RUNS[workload]
    return [*beginning, *endings[anomaly]]
