"""The logs of hosting platforms, web frameworks and monitors, and of the services that run on them."""

from __future__ import annotations

import json
from typing import Final
from urllib.parse import urlencode

from benchmarks.detection.verify.files import (
    Record,
    as_strings,
    as_text,
    json_lines,
    lines,
    pairs,
    without_nulls,
)
from benchmarks.detection.verify.rows import Row
from benchmarks.detection.verify.shape import camel_case, pascal_case, shape
from benchmarks.detection.verify.shapes.http import METHODS


def _address(r: Row) -> str:
    return f"203.0.113.{40 + r.client}"


def _query(r: Row) -> str:
    return f"?{urlencode(as_strings(r.extras))}" if r.extras else ""


@shape("set", ".log", lines, functions=METHODS)
def squid(r: Row) -> str:
    """The native format: the end, then the milliseconds that the request took."""
    reply = f"TCP_MISS/{r.http_status} {r.random.randint(280, 460)}"
    request = f"{r.f} http://groups.internal/{r.key}/{r.argument}{_query(r)}"
    return (
        f"{r.end.seconds(3)} {r.took.ms:6} {_address(r)} {reply} {request} - HIER_DIRECT/10.2.0.8 text/plain"
    )


@shape("set lock", ".log", lines, functions=METHODS)
def heroku_router(r: Row) -> str:
    path = "/".join(str(part) for part in ("", "api", r.key, r.argument) if part is not None)
    timeout = 'at=error code=H12 desc="Request timeout"'
    head = f"{r.end.iso(6)[:-1]}+00:00 heroku[router]: {r.by_outcome('at=info', 'at=info', timeout)}"
    request = f'method={r.f} path="{path}" host=demo.herokuapp.com request_id={r.hex(32)} fwd="{_address(r)}"'
    status = 503 if r.call.outcome == "unknown" else r.http_status
    reply = f"connect=0ms service={r.took.ms}ms status={status} bytes={r.random.randint(140, 420)}"
    return f"{head} {request} dyno=web.{r.random.randint(1, 2)} {reply} protocol=https {pairs(r.extras)}"


@shape("set", ".log", lines, functions=METHODS, slowdown=1_000)
def gin(r: Row) -> str:
    """The default logger, whose time is the end in whole seconds."""
    head = f"[GIN] {r.end.format('%Y/%m/%d - %H:%M:%S')} | {r.http_status} | {r.took.seconds(9) + 's':>13}"
    return f'{head} | {_address(r):>15} | {r.f:<8} "/{r.key}/{r.argument}{_query(r)}"'


@shape("kv deletes", ".log", json_lines, functions=METHODS, field_case=pascal_case)
def cloudflare(r: Row) -> Record:
    """Logpush with times in nanoseconds, and one custom header of the request and of the response."""
    return {
        "ClientIP": _address(r),
        "ClientRequestHost": "kv.example.com",
        "ClientRequestMethod": r.f,
        "ClientRequestURI": f"/values/{r.key}",
        "EdgeEndTimestamp": r.end.ns,
        "EdgeResponseBytes": r.random.randint(600, 900),
        "EdgeResponseStatus": r.http_status,
        "EdgeStartTimestamp": r.start.ns,
        "RayID": r.hex(16),
        "RequestHeaders": as_strings({"x-value": r.argument}),
        "ResponseHeaders": as_strings({"x-value": r.result}),
        **r.extras,
    }


@shape("kv deletes", ".log", json_lines, functions={"put": "update"}, field_case=camel_case)
def kubernetes_audit(r: Row) -> Record:
    """The API server's audit log of config maps, with both bodies."""
    body = {"kind": "ConfigMap", "apiVersion": "v1", "data": {"setting": as_text(r.value)}}
    reason = {404: "NotFound", 429: "TooManyRequests", 504: "Timeout"}.get(r.http_status)
    return {
        "kind": "Event",
        "apiVersion": "audit.k8s.io/v1",
        "level": "RequestResponse",
        "auditID": r.hex(32),
        "stage": "ResponseComplete",
        "requestURI": f"/api/v1/namespaces/default/configmaps/{r.key}",
        "verb": r.f,
        "user": {"username": f"system:serviceaccount:default:agent-{r.client}"},
        "sourceIPs": [_address(r)],
        "objectRef": {"resource": "configmaps", "namespace": "default", "name": r.key},
        "responseStatus": {"status": reason and "Failure", "reason": reason, "code": r.http_status},
        "requestObject": body if r.f == "update" else None,
        "responseObject": body if r.value is not None and not reason else None,
        "requestReceivedTimestamp": r.start.iso(6),
        "stageTimestamp": r.end.iso(6),
        "annotations": as_strings({"authorization.k8s.io/decision": "allow"} | r.extras),
    }


@shape("kv queue", ".log", lambda spans: lines([json.dumps(span, indent=4) for span in spans]))
def otel_console(r: Row) -> Record:
    """The `ConsoleSpanExporter` of OpenTelemetry for Python."""
    error = r.by_outcome(
        None, "ConnectionRefusedError: [Errno 111] Connection refused", "TimeoutError: timed out"
    )
    attributes = {"thread.name": f"worker_{r.client}", "app.name": r.key, "app.item": r.value}
    return {
        "name": r.f,
        "context": {"trace_id": f"0x{r.hex(32)}", "span_id": f"0x{r.hex(16)}", "trace_state": "[]"},
        "kind": "SpanKind.CLIENT",
        "parent_id": None,
        "start_time": r.start.iso(6),
        "end_time": r.end.iso(6),
        "status": without_nulls({"status_code": "ERROR" if error else "UNSET", "description": error}),
        "attributes": without_nulls(attributes | r.extras),
        "events": [],
        "links": [],
        "resource": {"attributes": {"service.name": "soak"}, "schema_url": ""},
    }


@shape("kv counter", ".json", json_lines, functions={"inc": "increment"})
def xray(r: Row) -> Record:
    """Segment documents of AWS X-Ray. `error` marks a status of 4xx, and `fault` one of 5xx."""
    return {
        "name": "state-service",
        "id": r.hex(16),
        "trace_id": f"1-67d3f65d-{r.hex(24)}",
        "start_time": r.start.float_s,
        "end_time": r.end.float_s,
        "error": 400 <= r.http_status < 500,
        "throttle": r.http_status == 429,
        "fault": r.http_status >= 500,
        "user": f"tester-{r.client}",
        "http": {"response": {"status": r.http_status}},
        "annotations": {"operation": r.f, "item": r.key, "content": r.value},
        "metadata": {"default": r.extras} if r.extras else None,
    }


_DOTNET: Final = {
    "read": "ReadAsync",
    "write": "WriteAsync",
    "cas": "CompareExchangeAsync",
    "add": "AddAsync",
}


@shape("cas deltas", ".log", json_lines, functions=_DOTNET, field_case=pascal_case)
def dotnet_json(r: Row) -> Record:
    """`AddJsonConsole` of Microsoft.Extensions.Logging, with the other properties in a scope."""
    template = "{Operation} of {Key} took {ElapsedMs} ms"
    state = {"Operation": r.f, "Key": r.key, "ElapsedMs": r.took.float_ms}
    scope = {"Worker": r.client, "Comparand": r.expected, "Value": r.written, "Result": r.result}
    refused = "System.Net.Sockets.SocketException (111): Connection refused"
    return {
        "Timestamp": r.end.iso(7),
        "EventId": r.by_outcome(100, 400, 400),
        "LogLevel": r.by_outcome("Information", "Error", "Error"),
        "Category": "Soak.StoreClient",
        "Message": template.format(**state),
        "Exception": r.by_outcome(None, refused, "System.TimeoutException: The operation has timed out."),
        "State": state | {"{OriginalFormat}": template},
        "Scopes": [without_nulls(scope | r.extras)],
    }


@shape("deletes lock", ".log", json_lines)
def hclog(r: Row) -> Record:
    """HashiCorp's logger in its JSON format, where a `time.Duration` is a number of nanoseconds."""
    head = {
        "@level": r.by_outcome("debug", "error", "error"),
        "@message": r.by_outcome("request complete", "request failed", "request failed"),
        "@module": "kv.client",
        "@timestamp": r.end.iso(6, hours=1),
    }
    error = r.by_outcome(None, "rate limit exceeded", "i/o timeout")
    fields = {"session": f"s{r.client}", "verb": r.f, "path": r.key, "data": r.argument, "reply": r.result}
    return head | dict(sorted((fields | {"latency": r.took.ns, "error": error} | r.extras).items()))


@shape("stack deltas", ".log", lines)
def structlog_console(r: Row) -> str:
    """`ConsoleRenderer` without colours: the event, then the pairs in the order of their names."""
    fields = {"target": r.key, "args": r.argument, "result": r.result, "worker": r.client}
    fields |= {"seconds": round(r.took.float_s, 6), "exc": r.by_outcome(None, "Rejected()", "TimeoutError()")}
    text = " ".join(
        f"{name}={value!r}" if " " in str(value) else f"{name}={value}"
        for name, value in sorted((fields | r.extras).items())
    )
    return f"{r.end.iso(6)} [{r.by_outcome('info', 'error', 'error'):<9}] {r.f:<30} {text}"


def _expanded_table(records: list[Record]) -> str:
    width = max(map(len, records[0]))
    rows = []
    for number, record in enumerate(records, 1):
        rows.append(f"-[ RECORD {number} ]".ljust(width + 32, "-"))
        rows += [f"{name:<{width}} | {as_text(cell)}" for name, cell in record.items()]
    return lines([*rows, ""])


@shape("register kv", ".txt", _expanded_table, order="start")
def psql_expanded(r: Row) -> Record:
    """The display of `\\x`, with a line for each cell. 40001 is a serialization failure."""
    return {
        "backend_pid": 2200 + r.client,
        "action": r.f,
        "row_key": r.key or "config",
        "row_value": r.value,
        "sqlstate": r.by_outcome("00000", "40001", "08006"),
        "began": f"{r.start.sql(6)}+00",
        "ended": f"{r.end.sql(6)}+00",
        **r.extras,
    }


def _zeek_file(records: list[Record]) -> str:
    names = list(records[0])
    types = [
        {"ts": "time", "id.orig_h": "addr", "duration": "interval"}.get(name, "string") for name in names
    ]
    head = [
        "#separator \\x09",
        "#set_separator\t,",
        "#empty_field\t(empty)",
        "#unset_field\t-",
        "#path\tredis",
    ]
    head += ["#open\t2025-03-14-09-26-53", "\t".join(["#fields", *names]), "\t".join(["#types", *types])]
    rows = ["\t".join(as_text(cell, "-") for cell in record.values()) for record in records]
    return lines([*head, *rows, "#close\t2025-03-14-09-27-30"])


@shape("kv deletes", ".log", _zeek_file, functions={"get": "GET", "put": "SET", "delete": "DEL"})
def zeek(r: Row) -> Record:
    """A script's log of Redis commands. `ts` is the start, and the line is written at the end."""
    reply = {"SET": "OK", "DEL": 1}.get(r.f, r.result)
    return {
        "ts": r.start.seconds(6),
        "uid": f"CHhAvVGS1DHFjwGM{r.client}",
        "id.orig_h": _address(r),
        "id.resp_p": 6379,
        "cmd.name": r.f,
        "cmd.key": r.key,
        "cmd.value": r.argument,
        "success": r.by_outcome("T", "F", None),
        "reply.value": r.by_outcome(reply, "READONLY You can't write against a read only replica.", None),
        "duration": r.took.seconds(6),
        **r.extras,
    }
