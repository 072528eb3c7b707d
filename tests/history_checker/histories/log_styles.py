"""Generate small histories with known verdicts, in the many styles in which other tools log them."""

import csv
import json
import sqlite3
from contextlib import closing
from dataclasses import dataclass


@dataclass(frozen=True)
class Call:
    function: str
    key: object = None
    argument: object = None
    result: object = None
    ending: str = "ok"  # ok, missing (not found), timeout, rejected (no effect)
    transaction: object = None


def make_store_histories(write, read, x, y):
    """Return valid and violating histories of registers, which differ only in their last calls."""
    start = [Call(write, x, 11), Call(write, y, 21), Call(read, x, None, 11), Call(write, x, 12)]
    start += [Call(read, y, None, 21)]
    good = [
        [Call(read, x, None, 12)],
        [Call(write, x, 13, ending="timeout"), Call(read, x, None, 13)],
        [Call(write, x, 13, ending="timeout"), Call(read, x, None, 12)],
        [Call(write, x, 13, ending="rejected"), Call(read, x, None, 12)],
        [Call(read, x, ending="timeout"), Call(read, x, None, 12)],
        [Call(read, "z", ending="missing"), Call(read, x, None, 12)],
    ]
    bad = [
        [Call(read, x, None, 11)],
        [Call(read, x, None, 21)],
        [Call(read, x, ending="missing")],
        [Call(write, x, 13, ending="rejected"), Call(read, x, None, 13)],
        [Call(write, y, 22, ending="timeout"), Call(read, x, None, 11)],
    ]
    return [start + end for end in good], [start + end for end in bad]


def make_queue_histories(put, take):
    start = [Call(put, None, 11), Call(put, None, 12), Call(take, None, None, 11)]
    good = [
        [Call(take, None, None, 12), Call(take, ending="missing")],
        [Call(put, None, 13, ending="timeout"), Call(take, None, None, 12), Call(take, ending="missing")],
    ]
    bad = [
        [Call(take, None, None, 11)],
        [Call(take, ending="missing")],
        [Call(put, None, 13, ending="rejected"), Call(take, None, None, 12), Call(take, None, None, 13)],
    ]
    return [start + end for end in good], [start + end for end in bad]


def make_set_histories(add, read):
    start = [Call(add, None, 11), Call(add, None, 12)]
    good = [
        [Call(read, None, None, [11, 12])],
        [Call(add, None, 13, ending="timeout"), Call(read, None, None, [11, 12])],
    ]
    bad = [
        [Call(read, None, None, [11])],
        [Call(read, None, None, [])],
        [Call(add, None, 13, ending="rejected"), Call(read, None, None, [11, 12, 13])],
    ]
    return [start + end for end in good], [start + end for end in bad]


def make_transaction_histories(write, read):
    def reads(x, y):
        return [Call(read, "x", None, x, transaction=903), Call(read, "y", None, y, transaction=903)]

    def writes(number, value, ending="ok"):
        return [Call(write, key, value, None, ending, number) for key in "xy"]

    start = writes(901, 11)
    good = [writes(902, 12) + reads(12, 12), writes(902, 12, "rejected") + reads(11, 11)]
    bad = [writes(902, 12) + reads(11, 12), writes(902, 12) + reads(11, 11)]
    bad += [writes(902, 12, "rejected") + reads(12, 12)]
    return [start + end for end in good], [start + end for end in bad]


WORKLOADS = [
    ("register", make_store_histories("write", "read", "x", "y")),
    ("kv", make_store_histories("PUT", "GET", "user:1", "user:2")),
    ("kv", make_store_histories("SET", "GET", "a", "b")),
    ("register", make_store_histories("store", "load", 1, 2)),
    ("kv", make_store_histories("upsert", "fetch", "x", "y")),
    ("queue", make_queue_histories("enqueue", "dequeue")),
    ("queue", make_queue_histories("publish", "consume")),
    ("queue", make_queue_histories("offer", "poll")),
    ("set", make_set_histories("add", "read")),
    ("set", make_set_histories("insert", "members")),
    ("rw-register", make_transaction_histories("write", "read")),
    ("rw-register", make_transaction_histories("w", "r")),
]
HEADERS = {
    "process": ["client", "thread", "worker", "session_id", "clientId", "conn"],
    "function": ["op", "method", "command", "Operation"],
    "key": ["key", "key", "Key", "k", "object", "path", "item_id", "account"],
    "transaction": ["txn", "txn_id", "transaction_id", "tid", "xid", "tx"],
    "values": [("value",) * 2] * 3 + [("input", "output"), ("arg", "result"), ("value", "response_body")],
    "times": [("start", "end"), ("start_ms", "end_ms"), ("startTime", "endTime")] * 2
    + [("t0", "t1"), ("sent_at", "received_at")],
}
STATUSES = [  # headers; the words for ok, missing, timeout, rejected
    (["status", "status_code", "http_code", "sc-status"], [200, 404, 504, 409]),
    (["status", "httpStatus"], [200, 404, 503, 412]),
    (["status", "grpc_code", "code"], ["OK", "NOT_FOUND", "DEADLINE_EXCEEDED", "FAILED_PRECONDITION"]),
    (["status", "grpc_status", "code"], [0, 5, 4, 9]),
    (["sqlstate", "state"], ["00000", "02000", "08006", "40001"]),
    (["outcome", "state", "how"], ["success", "success", "timeout", "aborted"]),
    (["ok", "success", "acked"], [True, True, False, False]),
    (["ok", "succeeded", "status"], [1, 1, 0, 0]),
    (["status", "rc", "exit_code", "failed"], [0, 0, 1, 1]),
    (["error", "err", "exception", "last_error"], [None, "key not found", "i/o timeout", "write conflict"]),
    (["error", "msg"], [None, None, "context deadline exceeded", "transaction aborted"]),
    (["errno"], [0, 2, 110, 16]),
    (["rc", "return_code"], [0, 0, -1, -2]),
    (["acked", "applied"], ["yes", "yes", "no", "no"]),
    (["status"], ["STORED", "NOT_FOUND", "TIMEOUT", "FAILURE"]),
]
DETAILS = [  # columns that explain a plain "failed" status
    (["error", "message", "reason"], [None, "key not found", "timeout waiting for ack", "write conflict"]),
    (["http_code"], [200, 404, 504, 409]),
    (["errno"], [0, 2, 110, 16]),
]
ENDINGS = ("ok", "missing", "timeout", "rejected")
IRRELEVANT = {
    "node": [0, 1],
    "cached": [True, False],
    "region": ["eu", "us", "ap"],
    "bytes": [200, 204, 404, 512, 1024],
    "size": [200, 404, 500],
    "retcode": [0],
    "errored": [0],
    "cpu": [0.25, 0.5, 1.0],
    "level": ["INFO", "DEBUG"],
    "attempt": [1, 2],
    "health": ["ok", "error"],
    "zip_code": [10115, 94103],
    "request_id": None,
    "Unnamed: 0": None,
    "note": [None, "warm-up"],
}


def build_rows(calls, random):
    """Return the calls as table rows, sequential in time."""
    names = {role: random.choice(options) for role, options in HEADERS.items()}
    statuses = [random.choice(STATUSES)]
    if random.random() < 0.2:
        statuses = [
            (["status"], ["ok", *[random.choice(["failed", "fail", "error"])] * 3]),
            random.choice(DETAILS),
        ]
    statuses = {random.choice(headers): dict(zip(ENDINGS, words, strict=True)) for headers, words in statuses}
    extra = random.sample(sorted(IRRELEVANT), random.randrange(3))
    as_float, since = random.random() < 0.1, random.choice([100, 1_700_000_000_000])
    rows = []
    for index, call in enumerate(calls):
        row = {names["process"]: f"c{call.transaction or index}", names["function"]: call.function}
        row |= {names["key"]: call.key} if call.key is not None else {}
        row |= {names["transaction"]: call.transaction} if call.transaction else {}
        result = float(call.result) if as_float and isinstance(call.result, int) else call.result
        argument_name, result_name = names["values"]
        row |= {argument_name: call.argument, result_name: result}
        row |= {argument_name: call.argument} if call.argument is not None else {}
        row |= dict(zip(names["times"], (since + 10 * index, since + 10 * index + 5), strict=True))
        row |= {header: words[call.ending] for header, words in statuses.items()}
        rows.append(row | {name: random.choice(IRRELEVANT[name] or [index]) for name in extra})
    order = random.sample(list(rows[0]), len(rows[0]))
    return [{name: row[name] for name in order} for row in rows]


def encode_cell(cell):
    return json.dumps(cell) if isinstance(cell, list) else cell


def write_csv(path, calls, random):
    rows = build_rows(calls, random)
    with path.open("w", newline="") as file:
        writer = csv.writer(file, delimiter=random.choice(",;\t"))
        writer.writerows([list(rows[0]), *(map(encode_cell, row.values()) for row in rows)])


def write_json(path, calls, random):
    """Write JSON lines. Some loggers omit null fields, as Go's `omitempty` does."""
    rows = build_rows(calls, random)
    if random.random() < 0.5:
        rows = [{name: cell for name, cell in row.items() if cell is not None} for row in rows]
    path.write_text("".join(json.dumps(row) + "\n" for row in rows))


def write_sqlite(path, calls, random):
    rows = build_rows(calls, random)
    with closing(sqlite3.connect(path)) as database:
        database.execute("PRAGMA synchronous = OFF")
        database.execute(f"CREATE TABLE log ({', '.join(map(json.dumps, rows[0]))})")
        marks = ", ".join("?" * len(rows[0]))
        database.executemany(
            f"INSERT INTO log VALUES ({marks})", [list(map(encode_cell, r.values())) for r in rows]
        )
        database.commit()


def encode_any_value(cell):
    if isinstance(cell, list):
        return {"arrayValue": {"values": list(map(encode_any_value, cell))} if cell else {}}
    return {"intValue": str(cell)} if isinstance(cell, int) else {"stringValue": cell}


def write_spans(path, calls, random):
    """Write OTLP spans. A client span with an HTTP status other than 2xx has the status error."""
    codes, spans = {"ok": 200, "missing": 404, "timeout": 504, "rejected": 409}, []
    for index, call in enumerate(calls):
        value = call.result if call.argument is None else call.argument
        fields = {"app.key": call.key, "app.value": value, "app.txn_id": call.transaction}
        fields |= {"client.id": call.transaction or index, "http.response.status_code": codes[call.ending]}
        fields |= {"server.port": random.choice([8080, 8081])}
        span = {"traceId": f"{index}", "spanId": "1", "name": call.function}
        span["status"] = {"code": 0 if call.ending == "ok" else 2}
        span["startTimeUnixNano"], span["endTimeUnixNano"] = (
            str(17 * 10**17 + 10 * index + n) for n in (0, 5)
        )
        span["attributes"] = [
            {"key": k, "value": encode_any_value(v)} for k, v in fields.items() if v is not None
        ]
        spans.append(span)
    path.write_text(json.dumps({"resourceSpans": [{"scopeSpans": [{"spans": spans}]}]}))


def write_jepsen(path, calls, random):
    """Write EDN, JSON or a log with `[key value]` pairs.

    A read of a missing key may be logged as an error.
    """
    types, events = {"ok": "ok", "missing": "ok", "timeout": "info", "rejected": "fail"}, []
    types["missing"] = random.choice(["ok", "fail", "fail", "info"])
    missing = random.choice(["not-found", ["key-does-not-exist", "no such key"]])
    by_process = {}
    for index, call in enumerate(calls):
        by_process.setdefault(call.transaction or index, []).append(call)
    for process, (call, *others) in by_process.items():
        function, values = call.function.lower(), [call.argument, call.argument or call.result]
        if call.transaction:
            steps = [call, *others]
            function = "txn"
            values = [
                [[c.function[0], c.key, c.argument or (done and c.result)] for c in steps]
                for done in (None, 1)
            ]
        elif call.key is not None:
            values = [[call.key, value] for value in values]
        errors = {"missing": missing, "timeout": "timeout"}
        events += [(process, "invoke", function, values[0], None)]
        events += [(process, types[call.ending], function, values[1], errors.get(call.ending))]

    def edn(value):
        return json.dumps(value).replace("null", "nil").replace('"r"', ":r").replace('"w"', ":w")

    forms = [
        lambda p, t, f, v, e: (
            f"{{:process {p}, :type :{t}, :f :{f}, :value {edn(v)}, :error {edn(e)}, :node 1}}"
        ),
        lambda p, t, f, v, e: (
            f"INFO [worker {p}] jepsen.util: {p}\t:{t}\t:{f}\t{edn(v)}\t{edn(e) if e else ''}"
        ),
        lambda p, t, f, v, e: json.dumps(
            {"type": t, "f": f, "value": v, "process": p, "error": e, "op-index": 0}
        ),
    ]
    form = random.choice(forms)
    path.write_text("".join(form(*event) + "\n" for event in events))


WRITERS = [write_csv, write_csv, write_csv, write_json, write_json, write_sqlite, write_spans, write_jepsen]


def write_random_log(path, random, *, is_good):
    """Write a random history in a random style. Return the model that a user would pass, or None."""
    model, (good, bad) = random.choice(WORKLOADS)
    calls = list(random.choice(good if is_good else bad))
    if calls[0].transaction is None and random.random() < 0.1:
        calls.insert(random.randrange(len(calls)), Call(random.choice(["ping", "ack"]), calls[0].key))
    random.choice(WRITERS)(path, calls, random)
    return model if random.random() < 0.7 else None
