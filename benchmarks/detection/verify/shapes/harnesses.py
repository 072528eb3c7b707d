"""What test harnesses write: a record for each call, or one for its start and one for its end."""

from __future__ import annotations

from benchmarks.detection.verify.files import (
    Record,
    as_text,
    delimited,
    json_document,
    json_lines,
    json_lines_with_nulls,
    lines,
    pairs,
)
from benchmarks.detection.verify.rows import Row
from benchmarks.detection.verify.shape import Event, camel_case, pascal_case, shape


@shape("register kv deletes queue stack expiry", ".csv", delimited(), order="start")
def harness_csv(r: Row) -> Record:
    call = {
        "client": r.client,
        "op": r.f,
        "key": r.key,
        "value": r.value,
        "start": r.start.us,
        "end": r.end.us,
    }
    return (
        call
        | {"status": r.by_outcome("ok", "fail", "timeout")}
        | r.store_fields("version", "ttl_ms")
        | r.extras
    )


@shape("cas set lock ids deltas", ".jsonl", json_lines_with_nulls)
def harness_json(r: Row) -> Record:
    call = {"thread": r.client, "operation": r.f, "object": r.key, "input": r.argument, "output": r.result}
    return (
        call
        | {"start_ns": r.start.ns, "end_ns": r.end.ns, "outcome": r.by_outcome("ok", "failed", "unknown")}
        | r.extras
    )


@shape("deltas", ".csv", delimited(), functions={"add": "inc", "read": "get"})
def harness_deltas(r: Row) -> Record:
    call = {"client": r.client, "op": r.f, "key": r.key, "by": r.argument, "value": r.result}
    return (
        call
        | {"start_ms": r.start.ms, "end_ms": r.end.ms, "status": r.by_outcome("ok", "fail", "timeout")}
        | r.extras
    )


@shape("nx", ".csv", delimited(), functions={"read": "get", "write": "put", "cas": "put"})
def harness_conditions(r: Row) -> Record:
    call = {
        "client": r.client,
        "op": r.f,
        "key": r.key,
        "value": r.value,
        "mode": "create" if r.is_cas else None,
    }
    status = "fail" if r.result is False else r.by_outcome("ok", "fail", "timeout")
    return call | {"start_ms": r.start.ms, "end_ms": r.end.ms, "status": status} | r.extras


@shape("rejections", ".jsonl", json_lines_with_nulls)
def harness_flags(r: Row) -> Record:
    call = {
        "client": r.client,
        "op": r.f,
        "key": r.key,
        "value": r.value,
        "start": r.start.ns,
        "end": r.end.ns,
    }
    return call | {"b": r.by_outcome(1, 0, None)} | r.extras


@shape(
    "txn lists",
    ".json",
    json_document(lambda calls: {"test": "isolation", "history": calls}),
    field_case=camel_case,
)
def harness_transactions(r: Row) -> Record:
    names = {"r": "read", "w": "write", "append": "append"}
    steps = [{"type": names[kind], "key": key, "value": value} for kind, key, value in r.result or r.argument]
    head = {"session": r.client, "begin": r.start.us, "end": r.end.us, "ops": steps}
    return head | {"status": r.by_outcome("committed", "aborted", "unknown")} | r.extras


@shape("bank", ".jsonl", json_lines)
def harness_bank(r: Row) -> Record:
    call = {"client": r.client, "op": r.f} | (r.argument or {}) | {"balances": r.result}
    return (
        call
        | {"start": r.start.iso(6), "end": r.end.iso(6), "status": r.by_outcome("ok", "aborted", "timeout")}
        | r.extras
    )


@shape("log", ".jsonl", json_lines, functions={"send": "produce", "poll": "consume"}, field_case=camel_case)
def kafka_client(r: Row) -> Record:
    head = {"clientId": f"app-{r.client}", "op": r.f, "topic": "orders", "partition": 0}
    if r.f == "produce":
        call = {"value": r.argument, "offset": r.result}
    else:
        call = {"records": [{"offset": offset, "value": value} for offset, value in r.result or ()]}
    error = r.by_outcome(None, "TOPIC_AUTHORIZATION_FAILED", "REQUEST_TIMED_OUT")
    return head | call | {"startMs": r.start.ms, "endMs": r.end.ms, "error": error} | r.extras


@shape("kv queue", ".json", json_document(), order="start", field_case=pascal_case)
def porcupine_operations(r: Row) -> Record:
    call = {
        "ClientId": r.client - 1,
        "Input": {"Op": r.f, "Key": r.key, "Value": r.argument},
        "Call": r.start.ns,
    }
    output = {"Value": r.result, "Err": r.by_outcome("", "refused", "timeout")}
    return call | {"Output": output, "Return": r.end.ns} | r.extras


@shape("register kv", ".json", json_document(), field_case=pascal_case)
def porcupine_events(r: Row) -> list[Event]:
    """`Kind` is false for a call and true for a return. There are no times, only the order."""
    call = {"Kind": False, "Value": {"Op": r.f, "Key": r.key, "Value": r.argument}}
    reply = {"Kind": True, "Value": {"Value": r.result, "Err": r.by_outcome("", "refused", "timeout")}}
    return [
        Event(time, {"ClientId": r.client - 1} | event | {"Id": r.number} | r.extras)
        for time, event in ((r.start, call), (r.end, reply))
    ]


@shape("deletes queue lock", ".jsonl", json_lines, order="start")
def events_json(r: Row) -> list[Event]:
    ids = {"request_id": r.hex(8), "client": r.client}
    call = {"ts": r.start.iso(6), "event": "request"} | ids | {"op": r.f, "key": r.key, "value": r.argument}
    reply = (
        {"ts": r.end.iso(6), "event": "response"}
        | ids
        | {"status": r.by_outcome("ok", "rejected", "timeout"), "value": r.result}
    )
    return [Event(r.start, call | r.extras), Event(r.end, reply | r.extras)]


@shape("kv stack", ".csv", delimited(), order="start")
def events_csv(r: Row) -> list[Event]:
    call = {"thread": f"T{r.client}", "method": r.f, "key": r.key}
    end = r.by_outcome("return", "fail", "timeout")
    return [
        Event(time, {"time_us": time.us, "phase": phase} | call | {"value": value} | r.extras)
        for time, phase, value in ((r.start, "call", r.argument), (r.end, end, r.result))
    ]


@shape("register queue", ".log", lines, order="start")
def events_text(r: Row) -> list[Event]:
    """Go's standard logger, with microseconds."""
    reply = r.by_outcome(as_text(r.result, "nil"), "error: refused", "error: timeout")
    return [
        Event(time, f"{time.sql().replace('-', '/')} client {r.client} {text} {pairs(r.extras)}")
        for time, text in ((r.start, f"--> {r.f}({as_text(r.argument)})"), (r.end, f"<-- {reply}"))
    ]
