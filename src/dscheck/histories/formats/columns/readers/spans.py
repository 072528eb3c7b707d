"""Read OpenTelemetry spans in JSON as a table, with one row for each span that is an operation.

    {"name": "put", "start_time": ..., "end_time": ..., "attributes": {"app.key": "x", "app.value": 1}, ...}

This span is the operation `put(x, 1)`. A span is an operation if it has an attribute for a key, a value, an
argument or a result. Such roles are recognised by the attribute's name, or named with the option `columns`.
The function defaults to the span's name.

* A span nested in an operation is ignored, because only the client's view counts.
* A span with an error status, or without an end, is indeterminate.
* If spans were sampled, the history is partial, and its verdict cannot be "holds".
* Threads are not processes, because they may run several operations at once. Without an attribute such as
  `client.id`, each operation has its own process.

`History.line` is the number of the span in the file, from 1.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

from dscheck.common.account import Omission
from dscheck.common.formatting import plural
from dscheck.histories.accounting import count_omission, with_account
from dscheck.histories.column_roles import assign_roles, parse_mapping
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.reading import read_table
from dscheck.histories.formats.columns.table import Table
from dscheck.histories.formats.detection import CONSOLE_SPAN_FIELDS
from dscheck.histories.history import PARTIAL, History
from dscheck.histories.sources.column import MISSING
from dscheck.histories.sources.json_objects import Object, read_objects

NAME: Final = "otel"
SUMMARY: Final = "OpenTelemetry spans in JSON (OTLP): an operation is a span with a key, a value or a result"

_SpanId = tuple[Any, Any]
"""(trace id, span id)."""
_OPERATION_ROLES: Final = {"key", "argument", "result", "value", "micro", "transaction"}
"""A span with an attribute of one of these roles is an operation."""
_LINKS: Final = ("trace", "span", "parent", "sampled")
"""The columns for the ids of a span's trace, of the span and of its parent, and for `_is_sampled`."""
_THRESHOLD: Final = re.compile(r"\b(th:0{0,13}[1-9a-f]|p:[1-9])")
"""Matches a span's trace state if it shows sampling.

`th:8` is the threshold below which a sampler drops traces. `p:1` is an older form, for the probability 2**-1
of keeping one. In both forms, 0 means that all are kept.
"""
_SAMPLE_RATES: Final = ("SampleRate", "sampleRate", "sampler.param", "sampling.probability", "_sample_rate")
"""The attributes in which tracing libraries record a sampling rate."""
_UNSAMPLED_RATES: Final = ("1", "1.0", "True", "true")
"""The rates which mean that every span was kept."""
_SPAN_COLUMNS: Final = ("name", "start_ns", "end_ns", "status", *_LINKS)
_FAILURES: Final = ("2", "ERROR", "STATUS_CODE_ERROR")
_IGNORED_PREFIXES: Final = (
    "thread.",
    "service.",
    "telemetry.",
    "host.",
    "process.",
    "os.",
    "container.",
    "k8s.",
)
"""Such attributes describe the program or the machine, and not the operation."""
_HOSTS: Final = ("service.instance.id", "host.id", "host.name")
"""The attributes that identify the machine, and so the clock, of a span."""
_HIDDEN: Final = {*_LINKS, *_HOSTS}
"""These columns are dropped unless the user maps them, for example to the process or the transaction."""
_FIX: Final = (
    "give spans attributes such as key, value and result, or name them: {columns=key=...,result=...}"
)


def read(path: Path, *, columns: str | Mapping[str, str] | None = None) -> History:
    mapping = parse_mapping(columns)
    batches = read_objects(path).objects
    try:  # exporters may resend spans
        exported = [span for batch in batches for span in _iter_span_rows(batch)]
        spans = {(span["trace"], span["span"]): span for span in exported}
    except (AttributeError, KeyError, TypeError, ValueError) as error:
        problem = f"invalid OpenTelemetry spans: {type(error).__name__} {error}"
        raise HistoryError(problem, file=path, fix="export them as OTLP in JSON") from None
    names = list(dict.fromkeys(name for span in spans.values() for name in span))
    roles = assign_roles(names, mapping).columns
    operation_fields = {names[index] for role, index in roles.items() if role in _OPERATION_ROLES}
    operation_fields.update(mapping.values())
    operations = {span_id: span for span_id, span in spans.items() if operation_fields & span.keys()}
    if not operations:
        raise HistoryError(f"none of {plural(len(spans), 'span')} is an operation", file=path, fix=_FIX)
    outermost = {
        span_id: span
        for span_id, span in operations.items()
        if operations.keys().isdisjoint(_iter_ancestors(span_id, spans))
    }
    lines = [line for line, span_id in enumerate(spans, 1) if span_id in outermost]
    table = _build_table(path, list(outermost.values()), names, lines, mapping)
    history = read_table(table)
    missing = list(_detect_missing_operations(spans, outermost, table))
    if any(omission.count for omission in missing):
        history.hints[PARTIAL] = True
    hosts = {next((span[name] for name in _HOSTS if name in span), None) for span in outermost.values()}
    if len(hosts) > 1:
        clocks = f"times of {len(hosts)} hosts are compared as if they had one clock"
        history = with_account(history, assumptions=[clocks])
    left_out = [
        count_omission(len(exported) - len(spans), "span", "exported twice", ignored=True),
        count_omission(
            len(spans) - len(operations), "span", "without a key or a value", name="spans-without-data"
        ),
        count_omission(
            len(operations) - len(outermost), "span", "nested in another operation", name="nested-spans"
        ),
    ]
    return with_account(history, left_out=[*left_out, *missing])


def _build_table(
    path: Path, spans: list[Object], names: list[str], lines: list[int], named: Mapping[str, str]
) -> Table:
    headers = [name for name in names if any(name in span for span in spans)]
    # The user may name other columns for these three roles. An empty name, which declares that no column has
    # a role, is ignored for them.
    defaults = {"invoked": "start_ns", "returned": "end_ns", "outcome": "status"}
    mapping = {**named, **defaults, **{role: name for role, name in named.items() if name}}
    if "function" not in assign_roles(headers, mapping).columns:
        mapping = {**mapping, "function": "name"}
    headers = [name for name in headers if name not in _HIDDEN or name in mapping.values()]
    cells = [[span.get(name, MISSING) for span in spans] for name in headers]
    return replace(Table.from_columns(path, NAME, headers, cells, lines, mapping), named=named)


def _detect_missing_operations(
    spans: Mapping[_SpanId, Object], operations: Mapping[_SpanId, Object], table: Table
) -> Iterator[Omission]:
    """Yield omissions for any evidence that the spans do not cover all operations.

    `operations` are the spans that became rows of the `table`. One sign is sampling. The other is a span that
    is no row, but has the same function as some row, such as a `put` without attributes. It may be a write
    that the history lacks. Such a span is harmless in two cases, in which it describes a known operation: if
    it encloses an operation, or if it is nested in one and does not name another key.
    """
    sampled = sum(bool(span["sampled"]) for span in operations.values())
    if sampled:
        reason = f"sampling was on for {plural(sampled, 'span')}"
        remedy = "record again with OTEL_TRACES_SAMPLER=always_on"
        yield Omission(
            "spans that were not exported", 1, reason, remedy, may_hide_violation=True, name="sampled-spans"
        )
    function, key = table.roles.header("function"), table.headers("key").get("key", "")
    functions = {str(span.get(function)) for span in operations.values()}
    enclosing = {outer for span_id in operations for outer in _iter_ancestors(span_id, spans)}
    similar = 0
    for span_id, span in spans.items():
        if span_id not in operations and span_id not in enclosing and str(span.get(function)) in functions:
            ancestors = _iter_ancestors(span_id, spans)
            outer = next((operations[ancestor] for ancestor in ancestors if ancestor in operations), None)
            if outer is None or (key in span and span[key] != outer.get(key)):
                similar += 1
    remedy = "give each operation a span of its own, with a key and a value"
    reason = "among those spans, named like an operation but not nested in one"
    yield count_omission(similar, "call", reason, remedy=remedy, may_hide=True, name="incomplete-spans")


def _iter_ancestors(span_id: _SpanId, spans: Mapping[_SpanId, Object]) -> Iterator[_SpanId]:
    """Yield the ids of a span's ancestors, innermost first."""
    seen = set()
    while span_id in spans and span_id not in seen:
        seen.add(span_id)
        span_id = span_id[0], spans[span_id]["parent"]
        yield span_id


def _iter_span_rows(batch: Object) -> Iterator[Object]:
    # a console exporter prints one span; OTLP has a batch of them, grouped by resource and scope
    if batch.keys() >= CONSOLE_SPAN_FIELDS:
        context, code = batch["context"], (batch.get("status") or {}).get("status_code")
        fields = batch["name"], batch["start_time"], batch.get("end_time"), code
        attributes = {**(batch.get("resource") or {}).get("attributes", {}), **batch["attributes"]}
        attributes |= _extract_message(batch, "description")
        links = context["trace_id"], context["span_id"], batch.get("parent_id")
        yield _build_row(attributes, *fields, *links, _is_sampled(context.get("trace_state"), attributes))
        return
    for resource in batch.get("resourceSpans") or batch["resource_spans"]:
        host = _parse_attributes(resource.get("resource") or {})
        scopes = (
            resource.get("scopeSpans")
            or resource.get("scope_spans")
            or resource.get("instrumentationLibrarySpans")
            or ()
        )
        for span in (span for scope in scopes for span in scope.get("spans") or ()):
            end, code = span.get("endTimeUnixNano"), (span.get("status") or {}).get("code")
            fields = span.get("name"), span["startTimeUnixNano"], None if str(end) == "0" else end, code
            links = span.get("traceId"), span["spanId"], span.get("parentSpanId")
            attributes = {**host, **_parse_attributes(span), **_extract_message(span, "message")}
            yield _build_row(attributes, *fields, *links, _is_sampled(span.get("traceState"), attributes))


def _extract_message(span: Object, field: str) -> Object:
    """Return a span's status message as an attribute, since it may be a "not found" error."""
    text = (span.get("status") or {}).get(field)
    return {"status.message": text} if text else {}


def _is_sampled(trace_state: Any, attributes: Object) -> bool:
    """Return whether a sampler may have dropped other spans like this one."""
    rates = (attributes[name] for name in _SAMPLE_RATES if name in attributes)
    return bool(_THRESHOLD.search(str(trace_state))) or any(
        str(rate) not in _UNSAMPLED_RATES for rate in rates
    )


def _build_row(attributes: Object, name: Any, start: Any, end: Any, code: Any, *links: Any) -> Object:
    own = {
        key: value
        for key, value in attributes.items()
        if not key.startswith(_IGNORED_PREFIXES) or key in _HOSTS
    }
    # A call that ended with an error may still have taken effect.
    outcome = "info" if str(code) in _FAILURES else None
    return {**own, **dict(zip(_SPAN_COLUMNS, (name, start, end, outcome, *links), strict=True))}


def _parse_attributes(owner: Object) -> dict[str, Any]:
    return {pair["key"]: _parse_any_value(pair.get("value") or {}) for pair in owner.get("attributes") or ()}


def _parse_any_value(encoded: Object) -> Any:
    """Decode an OTLP AnyValue such as `{"intValue": "5"}`. An empty one is None."""
    match encoded:
        case {"intValue": digits}:
            return int(digits)
        case {"arrayValue": array}:  # protobuf's JSON omits empty lists
            return tuple(map(_parse_any_value, array.get("values") or ()))
        case {"kvlistValue": pairs}:
            return {
                pair["key"]: _parse_any_value(pair.get("value") or {}) for pair in pairs.get("values") or ()
            }
    return next(iter(encoded.values()), None)
