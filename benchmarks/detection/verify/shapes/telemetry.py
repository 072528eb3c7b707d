"""What log shippers and hosted telemetry services export."""

from __future__ import annotations

from base64 import b64encode
from hashlib import md5
from typing import Final

from benchmarks.detection.verify.files import (
    Record,
    as_strings,
    as_text,
    compact,
    delimited,
    json_document,
    lines,
    without_nulls,
)
from benchmarks.detection.verify.rows import Row
from benchmarks.detection.verify.shape import camel_case, pascal_case, shape


@shape("log queue", ".log", lines, functions={"send": "produce", "poll": "fetch"})
def fluent_bit(r: Row) -> str:
    """The file output: the tag, then the time and the record in an array."""
    record = {"instance": f"worker-{r.client}", "action": r.f, "topic": r.key, "payload": r.argument}
    if r.f == "fetch" and r.result is not None:
        record["messages"] = [{"offset": offset, "payload": value} for offset, value in r.result]
    elif r.result is not None:
        record["offset" if r.f == "produce" else "payload"] = r.result
    record |= {"status": r.by_outcome("ok", "rejected", "timeout"), "elapsed_ms": r.took.float_ms, **r.extras}
    return f"app.broker: [{r.end.seconds(9)}, {compact(without_nulls(record))}]"


_SPANS: Final = {"read": "cache.get", "write": "cache.set", "cas": "cache.cas"}


@shape("register cas", ".csv", delimited(), functions=_SPANS, order="newest")
def honeycomb(r: Row) -> Record:
    """The events of a query as CSV. The time stamp of a span is its start."""
    fields = {
        "app.cache.key": r.key,
        "app.cache.value": r.written if r.is_cas else r.value,
        "app.cache.previous": r.expected,
        "app.cache.swapped": r.result if r.is_cas else None,
        "duration_ms": r.took.ns / 1e6,
        "error": r.by_outcome(None, True, True),
        "name": r.f,
        "service.name": "checkout",
        "span.kind": "client",
        "status_code": r.by_outcome(0, 2, 2),
        "status_message": r.by_outcome(None, "connection refused", "i/o timeout"),
        "trace.span_id": r.hex(16),
        "trace.trace_id": r.hex(32),
        **r.extras,
    }
    return {"Timestamp": r.start.iso(9), **dict(sorted(fields.items()))}


def _nerdgraph(records: list[Record]) -> Record:
    return {"data": {"actor": {"account": {"nrql": {"results": [without_nulls(r) for r in records]}}}}}


_ACTIONS: Final = {"enqueue": "enqueue", "dequeue": "claim", "inc": "increment", "read": "show"}


@shape(
    "queue counter",
    ".json",
    json_document(_nerdgraph, indent=2),
    functions=_ACTIONS,
    field_case=camel_case,
    order="newest",
)
def new_relic(r: Row) -> Record:
    """`SELECT * FROM Transaction` through NerdGraph, with custom attributes. The time stamp is the start."""
    is_queue = r.key == "jobs"
    fields = {
        "appName": "backoffice",
        "duration": r.took.float_s,
        "error": r.call.outcome != "ok",
        "guid": r.hex(16),
        "http.statusCode": r.http_status,
        "name": f"Controller/{r.key}/{r.f}",
        "jobId" if is_queue else "count": r.value,
        "timestamp": r.start.ms,
        "transactionType": "Web",
        **r.extras,
    }
    return dict(sorted(fields.items()))


_BLOBS: Final = {"get": "GetBlob", "read": "GetBlob", "delete": "DeleteBlob"} | dict.fromkeys(
    ["put", "write", "cas"], "PutBlob"
)
_PORTAL_CSV: Final = delimited(start="\ufeff", lineterminator="\r\n")


@shape("deletes nx", ".csv", _PORTAL_CSV, functions=_BLOBS, field_case=pascal_case, order="newest")
def azure_monitor(r: Row) -> Record:
    """The table StorageBlobLogs, exported from the portal. A value shows as the hash of the content."""
    success = {"GetBlob": 200, "PutBlob": 201, "DeleteBlob": 202}[r.f]
    status, text = {
        200: (success, "Success"),
        404: (404, "BlobNotFound"),
        412: (409, "BlobAlreadyExists"),
        429: (503, "ServerBusy"),
        504: (500, "OperationTimedOut"),
    }[r.http_status]
    time = f"{r.end.format('%-m/%-d/%Y, %-I:%M:%S')}.{r.end.fraction(3)} {r.end.format('%p')}"
    return {
        "TimeGenerated [UTC]": time,
        "AccountName": "ordersprod",
        "OperationName": r.f,
        "StatusCode": status,
        "StatusText": text,
        "DurationMs": r.took.ms,
        "ServerLatencyMs": r.took.ms - 2,
        "ObjectKey": f"/ordersprod/state/{r.key}",
        "CallerIpAddress": f"10.240.0.{r.client}:{r.random.randint(40000, 60000)}",
        "ConditionsUsed": "If-None-Match=*" if r.is_cas else None,
        "RequestMd5": _content_hash(r.written),
        "ResponseMd5": _content_hash(r.result) if r.f == "GetBlob" else None,
        "Category": {"GetBlob": "StorageRead", "PutBlob": "StorageWrite"}.get(r.f, "StorageDelete"),
        **r.extras,
    }


def _content_hash(value: object) -> str | None:
    if value is None:
        return None
    return b64encode(md5(str(value).encode(), usedforsecurity=False).digest()).decode()


def _annotated_csv(records: list[Record]) -> str:
    names = list(records[0])
    types = {"table": "long", "latency_ns": "long"} | dict.fromkeys(names[2:5], "dateTime:RFC3339")
    rows = [
        ["#group", *(as_text(name in ("_start", "_stop", "_measurement")) for name in names)],
        ["#datatype", *(types.get(name, "string") for name in names)],
        ["#default", "_result", *[""] * (len(names) - 1)],
        ["", *names],
        *(["", *map(as_text, record.values())] for record in records),
    ]
    return "".join(f"{','.join(row)}\r\n" for row in rows) + "\r\n"


@shape("kv deltas", ".csv", _annotated_csv, order="start")
def influxdb(r: Row) -> Record:
    """The annotated CSV of a Flux query that pivots the fields into columns."""
    return {
        "result": None,
        "table": 0,
        "_start": "2025-03-14T09:00:00Z",
        "_stop": "2025-03-14T10:00:00Z",
        "_time": r.start.iso(9),
        "_measurement": "probe",
        "agent": f"probe-{r.client}",
        "operation": r.f,
        "key": r.key,
        "status": r.by_outcome("ok", "refused", "timeout"),
        "latency_ns": r.took.ns,
        "value": r.value,
        **as_strings(r.extras),
    }
