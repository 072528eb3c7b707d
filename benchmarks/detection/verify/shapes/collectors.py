"""What log collectors and tracing systems return. The application's record is nested in theirs."""

from __future__ import annotations

import csv

from benchmarks.detection.verify.files import (
    Record,
    as_strings,
    compact,
    delimited,
    json_document,
    json_lines,
    lines,
    pairs,
    without_nulls,
)
from benchmarks.detection.verify.rows import Row, Time
from benchmarks.detection.verify.shape import camel_case, pascal_case, shape


def _call(r: Row) -> Record:
    """Return the fields that the application logs."""
    call = {"client": f"client-{r.client}", "op": r.f, "key": r.key, "value": r.value}
    return without_nulls(
        call | {"status": r.by_outcome("ok", "failed", "timeout"), "duration_ms": r.took.float_ms} | r.extras
    )


@shape("kv queue", ".log", json_lines)
def docker(r: Row) -> Record:
    return {"log": compact({"ts": r.end.iso(6)} | _call(r)) + "\n", "stream": "stdout", "time": r.end.iso(9)}


@shape("register ids", ".log", lines)
def kubernetes(r: Row) -> str:
    """The container runtime's prefix before each line."""
    return f"{r.end.iso(9)} stdout F {compact({'time': r.end.iso(6)} | _call(r))}"


@shape("kv stack", ".json", json_lines, field_case=str.upper)
def journald(r: Row) -> Record:
    head = {
        "__CURSOR": f"s=739ad463;i={r.number:x}",
        "__REALTIME_TIMESTAMP": r.end.us,
        "__MONOTONIC_TIMESTAMP": r.end.us % 10**11,
    }
    unit = {
        "PRIORITY": 6,
        "_PID": 900 + r.client,
        "_SYSTEMD_UNIT": "store.service",
        "MESSAGE": "call finished",
    }
    call = {
        "OP": r.f,
        "KEY": r.key,
        "VALUE": r.value,
        "DURATION_USEC": r.took.us,
        "ERRNO": r.by_outcome(None, 111, 110),
    }
    return as_strings(head | unit | call | r.extras)


@shape(
    "kv counter",
    ".json",
    json_document(
        lambda hits: {
            "took": 4,
            "timed_out": False,
            "hits": {"total": {"value": len(hits), "relation": "eq"}, "hits": hits},
        },
        2,
    ),
    order="newest",
)
def elasticsearch(r: Row) -> Record:
    """The Elastic Common Schema, whose durations are nanoseconds."""
    event = {
        "action": r.f,
        "start": r.start.iso(),
        "duration": r.took.ns,
        "outcome": r.by_outcome("success", "failure", "unknown"),
    }
    source = {
        "@timestamp": r.end.iso(),
        "event": event,
        "client": {"id": r.client},
        "labels": {"key": r.key, "value": r.value},
    }
    return {
        "_index": "logs-store",
        "_id": r.hex(20),
        "_score": 1.0,
        "_source": without_nulls(source | r.extras),
    }


@shape(
    "kv queue",
    ".json",
    json_document(
        lambda values: {
            "status": "success",
            "data": {"resultType": "streams", "result": [{"stream": {"app": "store"}, "values": values}]},
        }
    ),
    order="newest",
)
def loki(r: Row) -> tuple[str, str]:
    return str(r.end.ns), pairs(_call(r))


@shape("kv stack", ".csv", delimited(quoting=csv.QUOTE_ALL), order="newest")
def splunk(r: Row) -> Record:
    fields = _call(r)
    head = {"_raw": f"{r.end.iso()} {pairs(fields)}", "_time": r.end.iso().replace("Z", "+0000")}
    return head | fields | {"index": "main", "source": "/var/log/store.log", "sourcetype": "store"}


@shape(
    "deletes ids",
    ".json",
    json_document(lambda events: {"events": events, "searchedLogStreams": []}, 4),
    field_case=camel_case,
)
def cloudwatch(r: Row) -> Record:
    head = {"logStreamName": f"store/{r.client}", "timestamp": r.end.ms, "message": compact(_call(r))}
    return head | {
        "ingestionTime": r.end.ms + r.random.randint(200, 5_000),
        "eventId": str(r.random.getrandbits(180)),
    }


@shape("kv queue", ".json", json_document(indent=2), order="newest", field_case=camel_case)
def gcp_logging(r: Row) -> Record:
    call = {
        "worker": r.client,
        "method": r.f,
        "key": r.key,
        "value": r.value,
        "latency": f"{r.took.seconds(6)}s",
    }
    payload = without_nulls(
        call | {"code": r.by_outcome("OK", "RESOURCE_EXHAUSTED", "DEADLINE_EXCEEDED")} | r.extras
    )
    head = {"insertId": r.hex(14), "jsonPayload": payload, "logName": "projects/shop/logs/store"}
    received = Time(r.end.ns + r.random.randint(10**8, 10**9))
    tail = {
        "resource": {"type": "k8s_container"},
        "severity": r.by_outcome("INFO", "ERROR", "ERROR"),
        "timestamp": r.end.iso(6),
    }
    return head | {"receiveTimestamp": received.iso(9)} | tail


@shape(
    "deletes counter",
    ".json",
    json_document(lambda logs: {"data": logs, "meta": {"status": "done"}}),
    order="newest",
)
def datadog(r: Row) -> Record:
    call = {"usr": {"id": r.client}, "operation": r.f, "key": r.key, "value": r.value, "duration": r.took.ns}
    error = {"error": r.by_outcome(None, {"kind": "ConnectionRefused"}, {"kind": "Timeout"})}
    log = {
        "service": "store",
        "status": r.by_outcome("info", "error", "error"),
        "timestamp": r.end.iso(),
        "tags": ["env:prod"],
    }
    return {
        "id": r.hex(24),
        "type": "log",
        "attributes": log | {"attributes": without_nulls(call | error | r.extras)},
    }


def _span_tags(r: Row) -> Record:
    tags = {"thread.id": r.client, "db.key": r.key, "db.value": r.value}
    return without_nulls(
        tags | {"error.type": r.by_outcome(None, "connection_refused", "timeout")} | r.extras
    )


@shape(
    "kv queue",
    ".json",
    json_document(lambda traces: {"data": traces, "total": 0, "errors": None}),
    order="start",
)
def jaeger(r: Row) -> Record:
    types = {str: "string", int: "int64", bool: "bool", float: "float64"}
    tags = [
        {"key": name, "type": types[type(value)], "value": value} for name, value in _span_tags(r).items()
    ]
    trace = {"traceID": r.hex(32)}
    span = {
        "spanID": r.hex(16),
        "operationName": r.f,
        "references": [],
        "startTime": r.start.us,
        "duration": r.took.us,
    }
    spans = [trace | span | {"tags": tags, "logs": [], "processID": "p1"}]
    return trace | {"spans": spans, "processes": {"p1": {"serviceName": "store", "tags": []}}}


@shape("deletes stack", ".json", json_document(), order="start")
def zipkin(r: Row) -> Record:
    span = {
        "traceId": r.hex(32),
        "id": r.hex(16),
        "kind": "CLIENT",
        "name": r.f,
        "timestamp": r.start.us,
        "duration": r.took.us,
    }
    return span | {"localEndpoint": {"serviceName": "store"}, "tags": as_strings(_span_tags(r))}


@shape(
    "kv queue",
    ".json",
    json_document(
        lambda spans: {
            "resourceSpans": [
                {"resource": {"attributes": []}, "scopeSpans": [{"scope": {"name": "store"}, "spans": spans}]}
            ]
        }
    ),
)
def otlp(r: Row) -> Record:
    attributes = [
        {"key": name, "value": {"stringValue": text}} for name, text in as_strings(_span_tags(r)).items()
    ]
    span = {"traceId": r.hex(32), "spanId": r.hex(16), "name": r.f, "kind": 3}
    times = {"startTimeUnixNano": str(r.start.ns), "endTimeUnixNano": str(r.end.ns)}
    return span | times | {"attributes": attributes, "status": r.by_outcome({}, {"code": 2}, {"code": 2})}


@shape("kv ids", ".json", json_lines)
def gelf(r: Row) -> Record:
    head = {
        "version": "1.1",
        "host": "app",
        "short_message": "call finished",
        "timestamp": r.end.ms / 1_000,
        "level": 6,
    }
    return head | {f"_{name}": value for name, value in _call(r).items()}


@shape("deletes queue", ".csv", delimited(), order="newest", field_case=pascal_case)
def application_insights(r: Row) -> Record:
    """The table `dependencies`, whose time stamp is the start."""
    call = {
        "timestamp": r.start.iso(7),
        "id": r.hex(16),
        "name": r.f.title(),
        "target": r.key,
        "duration": r.took.float_ms,
    }
    status = {"success": r.by_outcome("True", "False", "False"), "resultCode": r.by_outcome(200, 429, 408)}
    own = {"customDimensions": compact(as_strings({"Value": r.value} | r.extras))}
    return call | status | own | {"cloud_RoleInstance": f"vm-{r.client}"}


@shape("kv stack", ".json", json_document(lambda events: {"traceEvents": events, "displayTimeUnit": "ms"}))
def chrome_trace(r: Row) -> Record:
    """Complete events, in microseconds since the machine started."""
    event = {
        "name": r.f,
        "cat": "store",
        "ph": "X",
        "ts": r.start.us % 10**10,
        "dur": r.took.us,
        "pid": 1,
        "tid": r.client,
    }
    return event | {
        "args": {"key": r.key, "value": r.value, "status": r.by_outcome("ok", "failed", "timeout")} | r.extras
    }
