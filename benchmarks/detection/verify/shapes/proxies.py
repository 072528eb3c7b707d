"""Gateways, caches and servers that log the requests which pass through them."""

from __future__ import annotations

from typing import Final
from urllib.parse import quote, urlencode

from benchmarks.detection.verify.files import Record, as_strings, as_text, json_lines, lines, pairs
from benchmarks.detection.verify.rows import Row
from benchmarks.detection.verify.shape import camel_case, shape
from benchmarks.detection.verify.shapes.http import METHODS


def _address(r: Row) -> str:
    return f"172.18.0.{20 + r.client}"


@shape("kv deletes cas", ".log", json_lines, functions=METHODS)
def kong(r: Row) -> Record:
    """The file-log plugin, with both bodies added as custom fields."""
    path = f"/v1/settings/{r.key}"
    condition = f'"{r.expected}"' if r.is_cas else None
    return {
        "client_ip": _address(r),
        "started_at": r.start.ms,
        "latencies": {"kong": 1, "proxy": r.took.ms - 1, "request": r.took.ms},
        "request": {
            "id": r.hex(32),
            "method": r.f,
            "uri": path,
            "url": f"http://gateway:8000{path}",
            "querystring": {},
            "size": r.random.randint(130, 260),
            "headers": {"host": "gateway:8000", "user-agent": "okhttp/4.12.0", "if-match": condition},
            "body": as_text(r.written) or None,
        },
        "response": {
            "status": r.http_status,
            "size": r.random.randint(280, 420),
            "headers": {"content-type": "text/plain", "via": "1.1 kong/3.8.0"},
            "body": as_text(r.result) if r.f == "GET" and r.http_status == 200 else None,
        },
        "service": {"name": "settings", "port": 8080, "read_timeout": 60000},
        "consumer": {"username": f"tester{r.client}"},
        **r.extras,
    }


def _w3c(preamble: list[str], separator: str, records: list[Record]) -> str:
    rows = [separator.join(as_text(cell, "-").replace(" ", "+") for cell in r.values()) for r in records]
    return lines([*preamble, f"#Fields: {' '.join(records[0])}", *rows])


def _iis_file(records: list[Record]) -> str:
    date = f"#Date: {records[0]['date']} {records[0]['time']}"
    preamble = ["#Software: Microsoft Internet Information Services 10.0", "#Version: 1.0", date]
    return _w3c(preamble, " ", records).replace("\n", "\r\n")


@shape("kv deletes", ".log", _iis_file, functions=METHODS, slowdown=1_000)
def iis(r: Row) -> Record:
    """The W3C format, with a response header as a custom field."""
    return {
        "date": r.end.format("%Y-%m-%d"),
        "time": r.end.format("%H:%M:%S"),
        "s-ip": "172.18.0.4",
        "cs-method": r.f,
        "cs-uri-stem": f"/api/state/{r.key}",
        "cs-uri-query": None if r.written is None else f"value={r.written}",
        "s-port": 443,
        "cs-username": None,
        "c-ip": _address(r),
        "cs(User-Agent)": "RestSharp/110.2.0.0",
        "cs(Referer)": None,
        "sc-status": r.http_status,
        "sc-substatus": 0,
        "sc-win32-status": 0,
        "time-taken": r.took.ms,
        "X-State": r.result,
        **r.extras,
    }


def _cloudfront_file(records: list[Record]) -> str:
    return _w3c(["#Version: 1.0"], "\t", records)


@shape("set", ".log", _cloudfront_file, functions=METHODS, slowdown=1_000)
def cloudfront(r: Row) -> Record:
    """A standard log with selected fields. It has no bodies, so only the existence of objects shows."""
    result_type = "Miss" if r.http_status == 200 else "Error"
    return {
        "date": r.end.format("%Y-%m-%d"),
        "time": r.end.format("%H:%M:%S"),
        "x-edge-location": "DUB56-P1",
        "sc-bytes": r.random.randint(380, 520),
        "c-ip": f"198.51.100.{r.client}",
        "cs-method": r.f,
        "cs(Host)": "files.example.com",
        "cs-uri-stem": f"/{r.key}/{r.argument}",
        "sc-status": r.http_status,
        "cs(Referer)": None,
        "cs(User-Agent)": quote("Wget/1.21.4 (linux-gnu)", safe="/()"),
        "cs-uri-query": urlencode(as_strings(r.extras)) or None,
        "x-edge-result-type": result_type,
        "x-edge-request-id": r.hex(40),
        "cs-protocol": "https",
        "cs-bytes": r.random.randint(90, 240),
        "time-taken": r.took.seconds(3),
        "x-edge-response-result-type": result_type,
    }


@shape("kv rejections", ".log", lines, functions=METHODS)
def varnish(r: Row) -> str:
    """`varnishncsa` with the start in microseconds, `%D`, the handling and two headers after the default."""
    date = r.start.format("%d/%b/%Y:%H:%M:%S +0000")
    request = f'"{r.f} http://shop.example.com/objects/{r.key} HTTP/1.1" {r.http_status}'
    handling = "pass" if r.f == "PUT" else r.random.choice(["hit", "miss"])
    headers = f'"{as_text(r.written, "-")}" "{as_text(r.result, "-")}"'
    default = f'{_address(r)} - - [{date}] {request} {r.random.randint(20, 90)} "-" "python-httpx/0.27.0"'
    return f"{default} {r.start.us} {r.took.us} {handling} {headers} {pairs(r.extras)}"


_RPCS: Final = {"get": "GetEntry", "put": "PutEntry", "delete": "DeleteEntry", "generate": "NextId"}


@shape("deletes ids versions", ".log", json_lines, functions=_RPCS)
def grpc_middleware(r: Row) -> Record:
    """The zap interceptor of go-grpc-middleware, with tags from the request and the response."""
    code = r.by_outcome("OK", "ResourceExhausted", "DeadlineExceeded")
    code = "NotFound" if r.http_status == 404 else code
    return {
        "level": r.by_outcome("info", "warn", "warn"),
        "ts": r.end.float_s,
        "caller": "zap/options.go:212",
        "msg": f"finished unary call with code {code}",
        "grpc.start_time": r.start.format("%Y-%m-%dT%H:%M:%SZ"),
        "system": "grpc",
        "span.kind": "server",
        "grpc.service": "registry.v1.Registry",
        "grpc.method": r.f,
        "peer.address": f"{_address(r)}:{41000 + 17 * r.client}",
        "grpc.request.name": r.key,
        "grpc.request.data": r.written,
        "grpc.response.id" if r.f == "NextId" else "grpc.response.data": r.result,
        **r.store_fields("grpc.response.generation", "grpc.request.ttl_ms"),
        **r.extras,
        "error": None if code == "OK" else f"rpc error: code = {code} desc = request not served",
        "grpc.code": code,
        "grpc.time_ms": r.took.float_ms,
    }


@shape("lock", ".log", json_lines, field_case=camel_case)
def mongod(r: Row) -> Record:
    """The server's log with `slowms: 0`. A lock is a document with a unique id."""
    document = {"_id": r.key, "owner": f"worker-{r.client}"}
    if r.f == "acquire":
        command = {"insert": "locks", "documents": [document], "ordered": True}
        counts = {"ninserted": int(r.result is True)}
    else:
        command = {"delete": "locks", "deletes": [{"q": document, "limit": 1}], "ordered": True}
        counts = {"ndeleted": 1}
    refusal = {"ok": 0, "errMsg": "not primary", "errName": "NotWritablePrimary", "errCode": 10107}
    return {
        "t": {"$date": r.end.iso(3).replace("Z", "+00:00")},
        "s": "I",
        "c": "COMMAND",
        "id": 51803,
        "ctx": f"conn{30 + r.client}",
        "msg": "Slow query",
        "attr": {
            "type": "command",
            "ns": "app.locks",
            "command": {**command, "comment": r.extras or None, "$db": "app"},
            **r.by_outcome(counts, refusal, {}),
            "numYields": 0,
            "protocol": "op_msg",
            "durationMillis": r.took.ms,
        },
    }
