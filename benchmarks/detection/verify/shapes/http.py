"""Access logs and load generators. Where a format has no bodies, the value is in a logged header."""

from __future__ import annotations

from base64 import b64encode
from typing import Final

from benchmarks.detection.verify.files import (
    Record,
    as_strings,
    as_text,
    delimited,
    json_document,
    json_lines,
    json_lines_with_nulls,
    lines,
    logfmt,
    pairs,
)
from benchmarks.detection.verify.rows import Row
from benchmarks.detection.verify.shape import Event, camel_case, pascal_case, shape

METHODS: Final = {
    "get": "GET",
    "read": "GET",
    "put": "PUT",
    "write": "PUT",
    "cas": "PUT",
    "delete": "DELETE",
    "acquire": "POST",
    "release": "DELETE",
    "generate": "POST",
    "add": "PUT",
    "remove": "DELETE",
    "contains": "HEAD",
}
_REASONS: Final = {200: "OK", 404: "Not Found", 429: "Too Many Requests", 504: "Gateway Timeout"}
_COMMON_DATE: Final = "%d/%b/%Y:%H:%M:%S"


def _address(r: Row) -> str:
    return f"10.0.3.{10 + r.client}"


def _body_size(r: Row) -> int:
    return len(as_text(r.result)) if r.http_status == 200 else 153


def _common_log(r: Row) -> str:
    request = f"{r.f} /kv/{r.key} HTTP/1.1"
    return (
        f'{_address(r)} - - [{r.end.format(_COMMON_DATE)} +0000] "{request}" {r.http_status} {_body_size(r)}'
    )


@shape("kv deletes", ".log", lines, functions=METHODS)
def nginx(r: Row) -> str:
    own = f'msec={r.end.seconds(3)} rt={r.took.seconds(3)} value="{as_text(r.value, "-")}"'
    return f'{_common_log(r)} "-" "curl/8.5.0" {own} {pairs(r.extras)}'


@shape("kv deletes", ".log", json_lines, functions=METHODS)
def nginx_json(r: Row) -> Record:
    request = {
        "msec": r.end.seconds(3),
        "remote_addr": _address(r),
        "request_method": r.f,
        "uri": f"/kv/{r.key}",
    }
    reply = {
        "status": r.http_status,
        "request_time": r.took.seconds(3),
        "sent_http_x_value": as_text(r.result),
    }
    return as_strings(request | {"request_body": as_text(r.argument)} | reply | r.extras)


@shape("kv deletes", ".log", lines, functions=METHODS)
def apache(r: Row) -> str:
    """The common log format, followed by `%{usec}t %D "%{X-Value}i" "%{X-Value}o"`."""
    values = f'"{as_text(r.argument, "-")}" "{as_text(r.result, "-")}"'
    return f"{_common_log(r)} {r.start.us} {r.took.us} {values} {pairs(r.extras)}"


@shape("kv versions", ".log", json_lines_with_nulls, functions=METHODS)
def envoy(r: Row) -> Record:
    request = {"start_time": r.start.iso(), "method": r.f, "path": f"/v1/keys/{r.key}", "protocol": "HTTP/2"}
    reply = {
        "response_code": r.http_status,
        "response_flags": r.by_outcome("-", "RL", "UT"),
        "duration": r.took.ms,
    }
    peers = {
        "downstream_remote_address": f"{_address(r)}:{40100 + r.client}",
        "upstream_host": "10.0.9.2:8080",
    }
    return (
        request
        | reply
        | peers
        | {"x_value": as_text(r.value) or None}
        | r.store_fields("x_generation", "x_ttl")
        | r.extras
    )


@shape("kv", ".log", lines, functions=METHODS)
def haproxy(r: Row) -> str:
    """`option httplog`, with one captured header of the request and one of the response."""
    head = f"{r.end.format('%b %d %H:%M:%S')} lb haproxy[912]: {_address(r)}:{40100 + r.client}"
    accepted = f"[{r.start.format(_COMMON_DATE)}.{r.start.fraction(3)}]"
    timers = f"0/0/1/{r.took.ms - 1}/{r.took.ms} {r.http_status} {_body_size(r)} - - ---- 3/3/1/1/0 0/0"
    captured = f"{{{as_text(r.argument)}}} {{{as_text(r.result)}}}"
    return f'{head} {accepted} web kv/s1 {timers} {captured} "{r.f} /kv/{r.key} HTTP/1.1" {pairs(r.extras)}'


@shape("cas", ".log", json_lines, functions=METHODS)
def caddy(r: Row) -> Record:
    sent = as_strings({"User-Agent": "Go-http-client/2.0", "If-Match": r.expected, "X-Value": r.written})
    received = as_strings({"Server": "Caddy", "X-Value": None if r.is_cas else r.result})
    request = {
        "remote_ip": _address(r),
        "proto": "HTTP/2.0",
        "method": r.f,
        "host": "kv.example.com",
        "uri": f"/{r.key}",
    }
    request["headers"] = {name: [text] for name, text in sent.items()}
    head = {"level": "info", "ts": r.end.float_s, "logger": "http.log.access", "msg": "handled request"}
    reply = {
        "duration": r.took.float_s,
        "status": r.http_status,
        "resp_headers": {name: [text] for name, text in received.items()},
    }
    return head | {"request": request} | reply | r.extras


@shape("lock", ".log", lines, functions=METHODS)
def aws_alb(r: Row) -> str:
    head = f"https {r.end.iso(6)} app/locks/50dc6c495c0c9188 {_address(r)}:{40100 + r.client} 10.0.0.1:80"
    reply = f"0.000 {r.took.seconds(3)} 0.000 {r.http_status} {r.http_status} 134 257"
    request = f'"{r.f} https://example.com:443/locks/{r.key} HTTP/1.1" "okhttp/4.12" - - -'
    trace = f'"Root=1-{r.hex(8)}-{r.hex(24)}" "example.com" "-" 0 {r.start.iso(6)} "forward"'
    return f"{head} {reply} {request} {trace} {pairs(r.extras)}"


@shape("set", ".log", lines, functions=METHODS, slowdown=1_000)
def s3_access(r: Row) -> str:
    """The objects of a bucket are the set. The time is the request's start, in whole seconds."""
    time = f"[{r.start.format(_COMMON_DATE)} +0000]"
    head = f"79a59df900b949e5 {r.key} {time} {_address(r)} svc {r.hex(16).upper()}"
    request = f'REST.{r.f}.OBJECT {r.argument} "{r.f} /{r.key}/{r.argument} HTTP/1.1"'
    code = {200: "-", 404: "NoSuchKey", 429: "SlowDown", 504: "GatewayTimeout"}[r.http_status]
    return (
        f'{head} {request} {r.http_status} {code} - - {r.took.ms} 12 "-" "aws-cli/2.15" - {pairs(r.extras)}'
    )


@shape(
    "nx",
    ".log",
    json_lines,
    functions={"read": "GetObject", "write": "PutObject", "cas": "PutObject"},
    field_case=camel_case,
)
def minio_audit(r: Row) -> Record:
    """An object's ETag stands for its content."""
    api = {
        "name": r.f,
        "bucket": "state",
        "object": r.key,
        "statusCode": r.http_status,
        "timeToResponse": f"{r.took.ns}ns",
    }
    head = {
        "version": "1",
        "time": r.end.iso(9),
        "api": api,
        "remotehost": _address(r),
        "requestID": r.hex(16).upper(),
    }
    sent = as_strings({"If-None-Match": "*" if r.is_cas else None, "Content-Md5": r.written})
    received = as_strings({"Server": "MinIO", "ETag": r.value if r.http_status == 200 else None})
    return head | {"requestHeader": sent, "responseHeader": received} | r.extras


@shape(
    "kv deletes",
    ".har",
    json_document(lambda entries: {"log": {"version": "1.2", "entries": entries}}, 2),
    functions=METHODS,
    order="start",
    field_case=lambda name: f"_{camel_case(name)}",
)
def har(r: Row) -> Record:
    request = {
        "method": r.f,
        "url": f"https://example.com/kv/{r.key}",
        "httpVersion": "HTTP/1.1",
        "headers": [],
    }
    if r.argument is not None:
        request["postData"] = {"mimeType": "text/plain", "text": str(r.argument)}
    content = {"mimeType": "text/plain", "text": as_text(r.result)}
    response = {"status": r.http_status, "statusText": _REASONS[r.http_status], "content": content}
    entry = {
        "startedDateTime": r.start.iso(),
        "time": r.took.float_ms,
        "request": request,
        "response": response,
    }
    return entry | {"cache": {}, "connection": str(5000 + r.client)} | r.extras


@shape("kv deletes", ".jtl", delimited(), field_case=camel_case)
def jmeter(r: Row) -> Record:
    """The default columns, with `sample_variables=key,value`. The time stamp is the start."""
    status = r.http_status
    head = {
        "timeStamp": r.start.ms,
        "elapsed": r.took.ms,
        "label": r.f,
        "responseCode": status,
        "responseMessage": _REASONS[status],
    }
    thread = {
        "threadName": f"Thread Group 1-{r.client}",
        "dataType": "text",
        "success": status == 200,
        "failureMessage": None,
    }
    sizes = {
        "bytes": 120 + _body_size(r),
        "sentBytes": 160 + len(as_text(r.argument)),
        "grpThreads": 6,
        "allThreads": 6,
    }
    tail = {
        "URL": f"http://kv/{r.key}",
        "Latency": r.took.ms - 1,
        "IdleTime": 0,
        "Connect": r.random.randint(0, 1),
    }
    return head | thread | sizes | tail | {"key": r.key, "value": r.value} | r.extras


@shape("counter ids", ".csv", delimited(), functions={"inc": "increment", "generate": "new_id"})
def locust(r: Row) -> Record:
    """What a listener of the `request` event receives."""
    head = {
        "start_time": r.start.float_s,
        "request_type": "grpc",
        "name": r.f,
        "response_time": r.took.float_ms,
    }
    exception = r.by_outcome(None, "ConnectionRefusedError(111)", "ReadTimeout()")
    return head | {"response": r.result, "exception": exception, "user": r.client} | r.extras


@shape("kv", ".json", json_lines, functions=METHODS)
def k6_json(r: Row) -> list[Event]:
    tags = {"method": r.f, "name": "kv", "scenario": "default", "status": r.http_status, "vu": r.client}
    tags = as_strings(tags | {"key": r.key, "val": r.value} | r.extras)
    return [
        Event(
            r.end,
            {
                "metric": metric,
                "type": "Point",
                "data": {"time": r.end.iso(9, hours=2), "value": value, "tags": tags},
            },
        )
        for metric, value in (("http_reqs", 1), ("http_req_duration", r.took.float_ms))
    ]


@shape("lock", ".csv", delimited(), functions=METHODS)
def k6_csv(r: Row) -> list[Event]:
    """With `timeFormat=unix_milli`."""
    tags = {
        "method": r.f,
        "name": r.call.function,
        "status": r.http_status,
        "url": f"http://app/locks/{r.key}",
    }
    tags["extra_tags"] = "&".join(
        f"{name}={text}" for name, text in as_strings({"vu": r.client} | r.extras).items()
    )
    return [
        Event(r.end, {"metric_name": metric, "timestamp": r.end.ms, "metric_value": f"{value:.6f}"} | tags)
        for metric, value in (("http_reqs", 1), ("http_req_duration", r.took.float_ms))
    ]


@shape("lock", ".log", lambda records: lines(["RUN\tLocks\tlocks\t1741944413000\t \t3.3.1", *records]))
def gatling(r: Row) -> str:
    """The text form of `simulation.log`, with user ids."""
    status = (
        "OK\t" if r.http_status == 200 else f"KO\tstatus.find.is(200), but actually found {r.http_status}"
    )
    return f"REQUEST\t{r.client}\t\t{r.f}\t{r.start.ms}\t{r.end.ms}\t{status} {pairs(r.extras)}"


@shape("ids", ".json", json_lines, functions=METHODS)
def vegeta(r: Row) -> Record:
    """There are no clients, and the body is in base64."""
    head = {
        "attack": "",
        "seq": r.number - 1,
        "code": r.http_status,
        "timestamp": r.start.iso(9),
        "latency": r.took.ns,
    }
    error = "" if r.http_status == 200 else f"{r.http_status} {_REASONS[r.http_status]}"
    body = b64encode(as_text(r.result).encode()).decode()
    return head | {"error": error, "body": body, "method": r.f, "url": "http://app/ids"} | r.extras


@shape("kv deletes", ".log", json_lines, functions=METHODS, field_case=pascal_case)
def traefik(r: Row) -> Record:
    request = {
        "ClientHost": _address(r),
        "DownstreamContentSize": _body_size(r),
        "DownstreamStatus": r.http_status,
    }
    request |= {
        "Duration": r.took.ns,
        "RequestCount": r.number,
        "RequestMethod": r.f,
        "RequestPath": f"/kv/{r.key}",
    }
    headers = as_strings({"downstream_X-Value": r.result, "request_X-Value": r.argument})
    return (
        request
        | {"StartUTC": r.start.iso(9)}
        | headers
        | {"level": "info", "time": r.end.format("%Y-%m-%dT%H:%M:%SZ")}
        | r.extras
    )


@shape("kv deletes", ".log", logfmt, functions=METHODS)
def lograge(r: Row) -> Record:
    action = {"GET": "show", "PUT": "update", "DELETE": "destroy"}[r.f]
    request = {
        "method": r.f,
        "path": f"/settings/{r.key}",
        "format": "json",
        "controller": "SettingsController",
    }
    reply = {
        "action": action,
        "status": r.http_status,
        "duration": round(r.took.float_ms, 2),
        "db": round(r.took.float_ms / 3, 2),
    }
    return request | reply | {"time": r.end.iso(), "user_id": r.client, "value": r.value} | r.extras
