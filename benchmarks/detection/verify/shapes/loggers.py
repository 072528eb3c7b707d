"""Logging libraries, with the fields that an application would add for each call."""

from __future__ import annotations

from benchmarks.detection.verify.files import (
    Record,
    as_strings,
    as_text,
    compact,
    json_lines,
    json_lines_with_nulls,
    lines,
    logfmt,
    pairs,
    without_nulls,
)
from benchmarks.detection.verify.rows import Row
from benchmarks.detection.verify.shape import camel_case, pascal_case, shape


def _go_error(r: Row) -> str | None:
    return r.by_outcome(None, "connection refused", "context deadline exceeded")


@shape("kv deletes versions", ".log", json_lines)
def slog_json(r: Row) -> Record:
    head = {
        "time": r.end.iso(9, hours=1),
        "level": r.by_outcome("INFO", "ERROR", "ERROR"),
        "msg": "request done",
    }
    call = {"client": r.client, "op": r.f, "key": r.key, "value": r.value, "duration": r.took.ns}
    return head | call | r.store_fields("revision", "ttl") | {"err": _go_error(r)} | r.extras


@shape(
    "kv queue",
    ".log",
    logfmt,
    functions={"get": "Get", "put": "Put", "enqueue": "Enqueue", "dequeue": "Dequeue"},
)
def slog_text(r: Row) -> Record:
    head = {"time": r.end.iso(), "level": "INFO", "msg": "call finished", "worker": r.client}
    return (
        head
        | {"method": r.f, "name": r.key, "val": r.value, "took": f"{r.took.float_ms}ms", "err": _go_error(r)}
        | r.extras
    )


@shape("register cas", ".log", json_lines)
def zap_json(r: Row) -> Record:
    head = {
        "level": r.by_outcome("info", "error", "error"),
        "ts": r.end.float_s,
        "caller": "store/client.go:88",
    }
    call = {"msg": "rpc", "worker": r.client, "op": r.f, "key": r.key, "old": r.expected, "value": r.value}
    swapped = r.result if r.is_cas else None
    return head | call | {"swapped": swapped, "elapsed": r.took.float_s, "error": _go_error(r)} | r.extras


@shape("queue stack", ".log", lines)
def zap_console(r: Row) -> str:
    call = {
        "goroutine": r.client,
        "op": r.f,
        "item": r.value,
        "latency": f"{r.took.float_ms}ms",
        "error": _go_error(r),
    }
    return f"{r.end.iso()}\tINFO\tjobs/client.go:41\tcompleted\t{compact(without_nulls(call | r.extras))}"


@shape("set", ".log", json_lines, functions={"add": "SADD", "remove": "SREM", "contains": "SISMEMBER"})
def zerolog(r: Row) -> Record:
    reply = r.by_outcome(0 if r.result is False else 1, None, None)
    call = {
        "conn": r.client,
        "cmd": r.f,
        "key": r.key,
        "member": r.argument,
        "reply": reply,
        "dur": r.took.float_ms,
    }
    return (
        {"level": "debug", "error": _go_error(r)} | call | r.extras | {"time": r.end.ms, "message": "redis"}
    )


@shape("lock", ".log", logfmt, functions={"acquire": "TryLock", "release": "Unlock"})
def logrus_text(r: Row) -> Record:
    call = {
        "acquired": r.result,
        "duration_ms": r.took.ms,
        "error": _go_error(r),
        "lock": r.key,
        "owner": f"pod-{r.client}",
    }
    return {"time": r.end.iso(6), "level": "info", "msg": r.f} | dict(sorted((call | r.extras).items()))


@shape("nx", ".log", json_lines, functions={"read": "get", "write": "set", "cas": "set"})
def logrus_json(r: Row) -> Record:
    call = {"client": r.client, "command": r.f, "key": r.key, "value": r.value, "nx": r.is_cas or None}
    reply = {"stored": r.result if r.is_cas else None, "error": _go_error(r), "duration_us": r.took.us}
    return dict(
        sorted((call | reply | r.extras | {"level": "info", "msg": "cache", "time": r.end.iso(9)}).items())
    )


@shape(
    "kv deletes expiry", ".log", json_lines, functions={"put": "set", "delete": "del"}, field_case=camel_case
)
def pino(r: Row) -> Record:
    head = {"level": r.by_outcome(30, 50, 50), "time": r.end.ms, "pid": 4182, "hostname": "api-7d9f"}
    call = {"clientId": f"c{r.client}", "cmd": r.f, "key": r.key, "value": r.value} | r.store_fields(
        "rev", "px"
    )
    error = r.by_outcome(
        None, {"type": "Error", "code": "ECONNREFUSED"}, {"type": "Error", "code": "ETIMEDOUT"}
    )
    return head | call | r.extras | {"err": error, "responseTime": r.took.ms, "msg": "request completed"}


@shape("queue stack", ".log", json_lines, field_case=camel_case)
def bunyan(r: Row) -> Record:
    head = {"name": "worker", "hostname": "box", "pid": 3100 + r.client, "level": 30}
    call = {
        "action": r.f,
        "job": r.value,
        "status": r.by_outcome("ok", "rejected", "timeout"),
        "latencyMs": r.took.ms,
    }
    return head | call | r.extras | {"msg": "", "time": r.end.iso(), "v": 0}


@shape("deltas", ".log", json_lines, functions={"add": "increment", "read": "get"}, field_case=camel_case)
def winston(r: Row) -> Record:
    call = {
        "counter": r.key,
        "delta": r.argument,
        "durationMs": r.took.ms,
        "level": "info",
        "message": "counter call",
    }
    rest = {
        "operation": r.f,
        "outcome": r.by_outcome("success", "failure", "timeout"),
        "sessionId": f"s-{r.client}",
    }
    return call | rest | {"timestamp": r.end.iso(), "value": r.result} | r.extras


@shape(
    "kv ids versions",
    ".clef",
    json_lines_with_nulls,
    functions={"get": "Get", "put": "Set", "generate": "NextId"},
    field_case=pascal_case,
)
def serilog(r: Row) -> Record:
    head = {"@t": r.end.iso(7), "@mt": "{Operation} {Key} gave {Value} in {Elapsed:0.0} ms"}
    error = r.by_outcome(
        {},
        {"@l": "Error", "@x": "System.Net.Sockets.SocketException (111): Connection refused"},
        {"@l": "Error", "@x": "System.TimeoutException: The operation has timed out."},
    )
    call = {
        "Operation": r.f,
        "Key": r.key,
        "Value": r.value,
        "Elapsed": r.took.float_ms,
        "ThreadId": r.client,
    }
    return head | error | call | r.store_fields("RowVersion", "Ttl") | r.extras


@shape("kv counter", ".json", json_lines, functions={"inc": "increment"}, field_case=camel_case)
def log4j2_json(r: Row) -> Record:
    instant = {"epochSecond": r.end.ns // 10**9, "nanoOfSecond": r.end.us % 10**6 * 1_000}
    head = {
        "instant": instant,
        "thread": f"pool-1-thread-{r.client}",
        "level": "INFO",
        "loggerName": "com.acme.Store",
    }
    call = {
        "op": r.f,
        "key": r.key,
        "value": r.value,
        "elapsedMs": r.took.ms,
        "status": r.by_outcome("OK", "FAILED", "TIMEOUT"),
    }
    tail = {"contextMap": as_strings(call | r.extras), "threadId": 20 + r.client, "threadPriority": 5}
    return head | {"message": "call", "endOfBatch": False} | tail


@shape(
    "lock ids",
    ".log",
    json_lines,
    functions={"acquire": "tryLock", "release": "unlock", "generate": "generateId"},
)
def logback_json(r: Row) -> Record:
    head = {
        "@timestamp": r.end.iso(3, hours=-5),
        "@version": "1",
        "message": "call returned",
        "logger_name": "c.a.Coordinator",
    }
    thread = {"thread_name": f"exec-{r.client}", "level": "INFO", "level_value": 20000}
    call = {"method": r.f, "resource": r.key, "result": r.result, "elapsed_ms": r.took.ms}
    return (
        head
        | thread
        | call
        | {"exception": r.by_outcome(None, "ConnectException", "TimeoutException")}
        | r.extras
    )


@shape("kv queue", ".log", lines, functions={"enqueue": "offer", "dequeue": "poll"}, field_case=camel_case)
def logback_pattern(r: Row) -> str:
    arguments = ", ".join(str(part) for part in (r.key, r.argument) if part is not None)
    reply = r.by_outcome(
        f"returned {as_text(r.result, 'null')}", "threw ConnectException", "threw TimeoutException"
    )
    head = f"{r.end.sql(3)} [worker-{r.client}] INFO  com.acme.Client"
    return f"{head} - {r.f}({arguments}) {reply} in {r.took.ms} ms {pairs(r.extras)}"


@shape("register stack", ".log", lines)
def python_logging(r: Row) -> str:
    call = {
        "op": r.f,
        "value": as_text(r.value, "None"),
        "status": r.by_outcome("ok", "refused", "timeout"),
        "elapsed": r.took.seconds(4),
    }
    return f"{r.end.sql(3).replace('.', ',')} INFO [Thread-{r.client}] app.client: {pairs(call | r.extras)}"


@shape("kv counter expiry", ".log", json_lines_with_nulls, functions={"inc": "incr", "read": "get"})
def python_json_logger(r: Row) -> Record:
    head = {
        "asctime": r.end.sql(3).replace(".", ","),
        "levelname": "INFO",
        "name": "cache",
        "message": "done",
    }
    call = {
        "threadName": f"Thread-{r.client}",
        "operation": r.f,
        "key": r.key,
        "value": r.value,
        "elapsed_ms": r.took.float_ms,
    }
    error = r.by_outcome(None, "ConnectionRefusedError", "TimeoutError")
    return head | call | r.store_fields("version", "max_age_ms") | {"error": error} | r.extras


@shape("set deletes", ".jsonl", json_lines_with_nulls)
def structlog(r: Row) -> Record:
    call = {
        "worker_id": r.client,
        "key": r.key,
        "arg": r.argument,
        "result": r.result,
        "duration_s": r.took.float_s,
    }
    outcome = {"outcome": r.by_outcome("ok", "failed", "timed_out")}
    return call | outcome | r.extras | {"event": r.f, "level": "info", "timestamp": r.end.iso(6)}


@shape("kv queue", ".log", json_lines, functions={"put": "insert", "enqueue": "send", "dequeue": "try_recv"})
def rust_tracing(r: Row) -> Record:
    call = {"message": "finished", "op": r.f, "key": r.key, "value": r.value, "elapsed_us": r.took.us}
    fields = call | {"error": r.by_outcome(None, "ConnectionRefused", "TimedOut")} | r.extras
    return {
        "timestamp": r.end.iso(6),
        "level": "INFO",
        "fields": fields,
        "target": "app::store",
        "threadId": f"ThreadId({r.client})",
    }


@shape("kv stack", ".log", json_lines_with_nulls)
def loguru(r: Row) -> Record:
    """With `serialize=True`. `elapsed` is the time since the program started."""
    call = {"call": r.f, "key": r.key, "value": r.value, "took_ms": r.took.float_ms}
    extra = call | {"error": r.by_outcome(None, "ConnectionRefusedError", "TimeoutError")} | r.extras
    record = {
        "elapsed": {"seconds": r.end.us % 10**8 / 10**6},
        "extra": extra,
        "level": {"name": "INFO", "no": 20},
    }
    thread = {"id": 139_800 + r.client, "name": f"Thread-{r.client}"}
    time = {"repr": f"{r.end.sql()}+00:00", "timestamp": r.end.float_s}
    return {
        "text": f"{r.end.sql(3)} | INFO | done\n",
        "record": record | {"message": "done", "thread": thread, "time": time},
    }


@shape("deletes counter", ".log", json_lines_with_nulls, functions={"put": "set", "inc": "incr"})
def monolog(r: Row) -> Record:
    call = {"command": r.f, "key": r.key, "value": r.value, "time_ms": r.took.float_ms}
    context = call | {"result": r.by_outcome("success", "failed", "timeout")} | r.extras
    tail = {"channel": "cache", "datetime": r.end.iso(6, hours=1), "extra": {"process_id": 2200 + r.client}}
    return {"message": "Cache call", "context": context, "level": 200, "level_name": "INFO"} | tail


@shape("register queue", ".log", lines, field_case=camel_case)
def klog(r: Row) -> str:
    """The date has no year."""
    call = {
        "worker": r.client,
        "verb": r.f,
        "item": r.value,
        "latency": f"{r.took.float_ms}ms",
        "err": _go_error(r),
    }
    time = f"{r.end.format('%m%d %H:%M:%S')}.{r.end.fraction(6)}"
    head = f"{r.by_outcome('I', 'E', 'E')}{time}       1 client.go:57]"
    return f'{head} "Finished call" {pairs(call | r.extras)}'
