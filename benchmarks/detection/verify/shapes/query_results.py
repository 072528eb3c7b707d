"""A table of calls, as the shells and command lines of databases print it."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

from benchmarks.detection.verify.files import Record, as_text, json_document, lines, without_nulls
from benchmarks.detection.verify.rows import Row, Time
from benchmarks.detection.verify.shape import camel_case, pascal_case, shape


def _pad(cells: list[list[str]], align: Callable[[str, int], str]) -> list[list[str]]:
    widths = [max(map(len, column)) for column in zip(*cells, strict=True)]
    return [list(map(align, row, widths)) for row in cells]


def _cells(records: list[Record], null: str) -> list[list[str]]:
    return [list(records[0]), *([as_text(cell, null) for cell in record.values()] for record in records)]


def _athena_result(records: list[Record]) -> Record:
    rows = [[{"VarCharValue": cell} if cell else {} for cell in row] for row in _cells(records, "")]
    columns = [{"Name": name, "Label": name, "Type": "varchar"} for name in records[0]]
    result = {"Rows": [{"Data": row} for row in rows], "ResultSetMetadata": {"ColumnInfo": columns}}
    return {"ResultSet": result, "UpdateCount": 0}


_OBJECTS: Final = {"get": "GetObject", "put": "PutObject"}


@shape("kv rejections", ".json", json_document(_athena_result, indent=4), functions=_OBJECTS, order="start")
def athena(r: Row) -> Record:
    """`aws athena get-query-results`, whose first row is the header."""
    return {
        "request_time": r.start.sql(3),
        "caller": f"task-{r.client}",
        "api": r.f,
        "object_key": r.key,
        "checksum": r.value,
        "http_status": r.http_status,
        "total_time_ms": r.took.ms,
        **r.extras,
    }


def _spark_table(records: list[Record]) -> str:
    header, *rows = _pad(_cells(records, "NULL"), str.ljust)
    rule = f"+{'+'.join('-' * len(cell) for cell in header)}+"
    return lines([rule, f"|{'|'.join(header)}|", rule, *(f"|{'|'.join(row)}|" for row in rows), rule, ""])


@shape("txn", ".txt", _spark_table, order="start")
def spark_show(r: Row) -> Record:
    """`show(n, truncate=False)`, with the reads and the writes of a transaction as maps."""
    steps = r.result or r.argument

    def as_map(kind: str) -> str:
        entries = (f"{key} -> {as_text(value, 'NULL')}" for f, key, value in steps if f == kind)
        return f"{{{', '.join(entries)}}}"

    return {
        "txn_id": 7000 + r.number,
        "session_id": r.client,
        "begin_ts": r.start.sql(6).rstrip("0").rstrip("."),
        "end_ts": r.end.sql(6).rstrip("0").rstrip("."),
        "read_set": as_map("r") if r.result else None,
        "write_set": as_map("w"),
        "state": r.by_outcome("COMMITTED", "ABORTED", "UNKNOWN"),
        **r.extras,
    }


def _duckdb_type(name: str, values: list[Any]) -> str:
    kinds = {type(value) for value in values if value is not None}
    if name.endswith("_at"):
        return "timestamp"
    return {bool: "boolean", int: "int64", float: "double"}.get(kinds.pop() if kinds else str, "varchar")


def _duckdb_table(records: list[Record]) -> str:
    header, *rows = _cells(records, "NULL")
    types = [_duckdb_type(name, [record[name] for record in records]) for name in header]
    widths = [max(map(len, column)) for column in zip(header, types, *rows, strict=True)]
    aligns = [str.rjust if kind in ("int64", "double") else str.ljust for kind in types]
    head = [list(map(str.center, row, widths)) for row in (header, types)]
    body = [[align(c, width) for align, c, width in zip(aligns, row, widths, strict=True)] for row in rows]
    top, middle, bottom = (a + b.join("─" * (w + 2) for w in widths) + c for a, b, c in ("┌┬┐", "├┼┤", "└┴┘"))
    text = [f"│ {' │ '.join(row)} │" for row in head + body]
    return lines([top, *text[:2], middle, *text[2:], bottom])


@shape("set kv", ".txt", _duckdb_table, order="start")
def duckdb_box(r: Row) -> Record:
    """The shell's default mode, which prints the types under the names."""
    return {
        "client_id": r.client,
        "op": r.f,
        "key": r.key,
        "input": r.argument,
        "output": r.result,
        "error": r.by_outcome(None, "rejected", "timeout"),
        "started_at": r.start.sql(6),
        "finished_at": r.end.sql(6),
        **r.extras,
    }


def _attribute(value: Any) -> Record:
    if isinstance(value, bool):
        return {"BOOL": value}
    return {"S": value} if isinstance(value, str) else {"N": str(value)}


def _scan_result(records: list[Record]) -> Record:
    ordered = sorted(records, key=lambda record: record["requestId"])
    items = [{name: _attribute(value) for name, value in without_nulls(r).items()} for r in ordered]
    return {"Items": items, "Count": len(items), "ScannedCount": len(items), "ConsumedCapacity": None}


_ITEMS: Final = {"read": "GetItem", "write": "PutItem", "cas": "PutItem"}


@shape("cas nx", ".json", json_document(_scan_result, indent=4), functions=_ITEMS, field_case=camel_case)
def dynamodb_scan(r: Row) -> Record:
    """`aws dynamodb scan` of an audit table: typed attributes, in no order of time."""
    condition = "attribute_not_exists(pk)" if r.expected is None else "payload = :expected"
    refused = "ConditionalCheckFailedException" if r.result is False else None
    return {
        "requestId": r.hex(24),
        "workerId": f"lambda-{r.client}",
        "operation": r.f,
        "itemKey": r.key,
        "payload": r.value,
        "conditionExpression": condition if r.is_cas else None,
        "expectedPayload": r.expected,
        "errorCode": r.by_outcome(refused, "ProvisionedThroughputExceededException", "TimeoutError"),
        "sentAt": r.start.ms,
        "receivedAt": r.end.ms,
        **r.extras,
    }


def _sqlcmd_table(records: list[Record]) -> str:
    header, *rows = _pad(_cells(records, "NULL"), lambda c, w: c.rjust(w) if c.isdigit() else c.ljust(w))
    table = [" ".join(row) for row in (header, ["-" * len(cell) for cell in header], *rows)]
    return "".join(f"{line}\r\n" for line in [*table, "", f"({len(rows)} rows affected)"])


_PROCEDURES: Final = {"read": "usp_GetBalances", "transfer": "usp_Transfer"}


@shape("bank", ".txt", _sqlcmd_table, functions=_PROCEDURES, field_case=pascal_case, order="start")
def sqlcmd(r: Row) -> Record:
    """Columns of fixed width. The error 1205 is a deadlock, and -2 a timeout."""
    transfer = r.argument or {}
    return {
        "SessionId": 50 + r.client,
        "ProcName": r.f,
        "FromAccount": transfer.get("from"),
        "ToAccount": transfer.get("to"),
        "Amount": transfer.get("amount"),
        "Balances": r.result,
        "ErrorNumber": r.by_outcome(None, 1205, -2),
        "StartTime": r.start.sql(7),
        "EndTime": r.end.sql(7),
        **r.extras,
    }


def _cqlsh_table(records: list[Record]) -> str:
    ordered = sorted(records, key=lambda record: record["client"] * 5 % 7)
    header, *rows = _pad(_cells(ordered, "null"), str.rjust)
    rule = "+".join("-" * (len(cell) + 2) for cell in header)
    names = " | ".join(cell.strip().ljust(len(cell)) for cell in header)
    return lines(["", f" {names}", rule, *(f" {' | '.join(r)}" for r in rows), "", f"({len(rows)} rows)"])


def _cql_time(time: Time) -> str:
    return f"{time.sql(3)}000+0000"


_STATEMENTS: Final = {"read": "SELECT", "write": "UPDATE", "cas": "UPDATE_IF"}


@shape("register cas", ".txt", _cqlsh_table, functions=_STATEMENTS, order="start")
def cqlsh(r: Row) -> Record:
    """A table with a partition for each client, and `[applied]` of lightweight transactions as a column."""
    timeout = "ReadTimeout" if r.f == "SELECT" else "WriteTimeout"
    return {
        "client": r.client,
        "started": _cql_time(r.start),
        "applied": str(r.result) if isinstance(r.result, bool) else None,
        "exception": r.by_outcome(None, "Unavailable", timeout),
        "finished": _cql_time(r.end),
        "if_val": r.expected,
        "pk": r.key or "config",
        "statement": r.f,
        "val": r.value,
        **r.extras,
    }
