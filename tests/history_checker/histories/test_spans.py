"""The reader for OpenTelemetry spans."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from dscheck.histories.errors import HistoryError
from dscheck.histories.history import History
from dscheck.histories.reading import read
from history_checker.rows import join_rows

KINDS = {int: "intValue", str: "stringValue", bool: "boolValue"}


def encode_attributes(values: dict[str, Any]) -> list[dict[str, Any]]:
    """Encode attributes as an exporter does, with integers as strings."""
    return [{"key": name, "value": {KINDS[type(value)]: str(value)}} for name, value in values.items()]


def span(span_id: str, parent: str, times: tuple[int, int], code: int = 0, **fields: Any) -> dict[str, Any]:
    named = {name.replace("__", "."): value for name, value in fields.items()}
    start, end = (str(1_700_000_000_000_000_000 + time) for time in times)
    return {
        "traceId": "t",
        "spanId": span_id,
        "parentSpanId": parent,
        "name": "SPAN",
        "startTimeUnixNano": start,
        "endTimeUnixNano": end,
        "attributes": encode_attributes(named),
        **({"status": {"code": code}} if code else {}),
    }


def export(folder: Path, *spans: dict[str, Any], host: str = "h1", **options: Any) -> History:
    """Export each span in its own batch, and read the file."""
    resource = {"attributes": encode_attributes({"service.name": "cart", "host.name": host})}
    batches = [
        {"resourceSpans": [{"resource": resource, "scopeSpans": [{"scope": {}, "spans": [entry]}]}]}
        for entry in spans
    ]
    with (folder / "spans").open("a") as file:
        file.writelines(json.dumps(batch) + "\n" for batch in batches)
    return read(folder / "spans", **options)


PUT = {"db__operation__name": "put", "app__key": "x", "app__value": 1, "thread__id": 7}
GET = {"db__operation__name": "get", "app__key": "x", "thread__id": 7, "db__response__status_code": "0"}


def test_only_outermost_spans_with_data_are_operations(tmp_path: Path) -> None:
    """The enclosing request, the nested server span and the duplicate are all skipped."""
    put = span("b", "a", (10, 20), **PUT)
    history = export(
        tmp_path,
        span("a", "", (0, 100), http__request__method="POST"),
        put,
        span("c", "b", (12, 18), **PUT),
        put,
        span("d", "a", (15, 30), **GET, app__value=1),
    )
    operations = [history.operation(row) for row in range(len(history))]
    assert [op[1:9] for op in operations] == [
        (0, "put", "ok", "x", 1, None, 0, 2),
        (1, "get", "ok", "x", None, 1, 1, 3),
    ]
    assert history.line.tolist() == [2, 4]
    assert list(map(str, history.account.left_out[1:])) == [
        "1 span (exported twice)",
        "1 span (without a key or a value)",
        "1 span (nested in another operation)",
    ]


def test_span_without_a_result_or_with_an_error_is_indeterminate(tmp_path: Path) -> None:
    history = export(
        tmp_path,
        span("a", "", (0, 1), **PUT),
        span("b", "", (2, 3), **GET),
        span("c", "", (4, 5), code=2, **PUT),
    )
    assert [history.operation(row).outcome for row in range(3)] == ["ok", "info", "info"]
    assert "1 outcome (get without a result" in join_rows(history)


def test_spans_of_several_hosts_assume_one_clock(tmp_path: Path) -> None:
    export(tmp_path, span("a", "", (0, 1), **PUT))
    history = export(tmp_path, span("b", "", (2, 3), **PUT), host="h2")
    assert history.account.assumptions[-1] == "times of 2 hosts are compared as if they had one clock"


def test_columns_option_maps_custom_attributes(tmp_path: Path) -> None:
    custom = span("a", "", (0, 1), shop__item="x", shop__stock=5)
    with pytest.raises(HistoryError, match="none of 1 span is an operation; give spans attributes"):
        export(tmp_path, custom)
    history = export(tmp_path, custom, columns="key=shop.item,result=shop.stock")
    assert history.operation(0)[1:7] == (0, "span", "ok", "x", None, 5)


def test_malformed_spans_are_rejected(tmp_path: Path) -> None:
    (tmp_path / "spans").write_text('{"resourceSpans": [{"scopeSpans": [{"spans": [{"name": "x"}]}]}]}')
    with pytest.raises(HistoryError, match="invalid OpenTelemetry spans: KeyError 'startTimeUnixNano'"):
        read(tmp_path / "spans")


def test_reads_console_exporter_output(tmp_path: Path) -> None:
    spans = [
        {
            "name": "redis",
            "context": {"trace_id": "t", "span_id": number},
            "parent_id": parent,
            "start_time": "2026-02-03T10:00:00.000001Z",
            "end_time": "2026-02-03T10:00:00.000009Z",
            "status": {"status_code": "UNSET"},
            "attributes": {"op": "get", "key": "x", "value": 1},
            "resource": {"attributes": {"service.name": "cart"}},
        }
        for number, parent in (("a", None), ("b", "a"))
    ]
    (tmp_path / "spans").write_text("\n".join(json.dumps(entry, indent=4) for entry in spans))
    history = read(tmp_path / "spans")
    assert (history.format, len(history)) == ("otel", 1)
    assert history.operation(0)[1:7] == (0, "get", "ok", "x", None, 1)
