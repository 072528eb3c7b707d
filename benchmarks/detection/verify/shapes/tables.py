"""Tables of calls, as databases and data tools export them."""

from __future__ import annotations

from benchmarks.detection.verify.files import (
    Record,
    as_strings,
    as_text,
    delimited,
    json_document,
    json_lines,
    mysql_table,
    psql_table,
    sqlite_database,
)
from benchmarks.detection.verify.rows import Row
from benchmarks.detection.verify.shape import Event, camel_case, pascal_case, shape


@shape("kv queue", ".txt", psql_table, order="start")
def psql_aligned(r: Row) -> Record:
    call = {"id": r.number, "session_id": r.client, "operation": r.f, "key": r.key, "value": r.value}
    times = {"started_at": f"{r.start.sql()}+00", "finished_at": f"{r.end.sql()}+00"}
    return call | {"status": r.by_outcome("ok", "failed", "timeout")} | times | r.extras


@shape("register kv counter", ".csv", delimited(), order="start")
def psql_csv(r: Row) -> Record:
    call = {
        "backend_pid": 7000 + r.client,
        "op": r.f,
        "k": r.key,
        "v": r.value,
        "success": r.by_outcome("t", "f", None),
    }
    return call | {"began": f"{r.start.sql()}+00", "ended": f"{r.end.sql()}+00"} | r.extras


@shape("txn", ".csv", delimited(), order="start")
def psql_statements(r: Row) -> list[Event]:
    """A row for each statement, joined with its transaction."""
    head = {
        "txid": 88_000 + r.number,
        "pid": 7000 + r.client,
        "xact_start": f"{r.start.sql()}+00",
        "xact_end": f"{r.end.sql()}+00",
    }
    tail = {"state": r.by_outcome("committed", "aborted", "unknown")} | r.extras
    return [
        Event(
            r.start,
            head | {"command": "SELECT" if kind == "r" else "UPDATE", "row_id": key, "val": value} | tail,
        )
        for kind, key, value in r.result or r.argument
    ]


@shape(
    "cas",
    ".tsv",
    delimited("\t", null="NULL"),
    functions={"read": "SELECT", "write": "UPDATE", "cas": "UPDATE"},
)
def mysql_batch(r: Row) -> Record:
    """An update with a condition on the old value changes one row or none."""
    rows = None if r.f == "SELECT" else r.by_outcome(0 if r.result is False else 1, None, None)
    call = {
        "conn_id": r.client,
        "stmt": r.f,
        "pk": r.key,
        "val": r.value,
        "where_val": r.expected,
        "rows_affected": rows,
    }
    return (
        call
        | {"errno": r.by_outcome(0, 1213, 2013), "start_time": r.start.sql(), "end_time": r.end.sql()}
        | r.extras
    )


@shape("bank", ".txt", mysql_table, order="start")
def mysql_boxed(r: Row) -> Record:
    transfer = r.argument or {}
    call = {
        "teller": r.client,
        "action": r.f,
        "from_account": transfer.get("from"),
        "to_account": transfer.get("to"),
    }
    reply = {
        "amount": transfer.get("amount"),
        "balances": r.result,
        "status": r.by_outcome("committed", "rolled back", "timeout"),
    }
    return call | reply | {"started": r.start.sql(), "finished": r.end.sql()} | r.extras


@shape("kv stack", ".tsv", delimited("\t", null="\\N"))
def clickhouse_tsv(r: Row) -> Record:
    head = {"event_time_microseconds": r.end.sql(), "duration_ms": r.took.ms, "thread_id": 700 + r.client}
    call = {"op_name": r.f.title(), "path": f"/{r.key}", "data": r.value}
    return head | call | {"error": r.by_outcome("", "CONNECTION_REFUSED", "TIMEOUT_EXCEEDED")} | r.extras


@shape(
    "set register",
    ".json",
    json_document(
        lambda rows: {"meta": [{"name": name} for name in rows[0]], "data": rows, "rows": len(rows)}, 1
    ),
    order="start",
)
def clickhouse_json(r: Row) -> Record:
    """`FORMAT JSON`, which quotes 64-bit integers."""
    call = {
        "client": r.client,
        "op": r.f,
        "input": r.argument,
        "output": r.result,
        "status": r.by_outcome("ok", "fail", "unknown"),
    }
    return call | {"start_ns": str(r.start.ns), "end_ns": str(r.end.ns)} | r.extras


@shape(
    "kv deletes versions",
    ".csv",
    delimited(),
    functions={"get": "READ", "put": "WRITE", "delete": "DELETE"},
    order="newest",
)
def bigquery_csv(r: Row) -> Record:
    call = {"caller": f"svc-{r.client}", "operation": r.f, "row_key": r.key, "cell_value": r.value}
    times = {"started_at": f"{r.start.sql()} UTC", "finished_at": f"{r.end.sql()} UTC"}
    status = {"status": r.by_outcome("OK", "RESOURCE_EXHAUSTED", "DEADLINE_EXCEEDED")}
    return call | times | status | r.store_fields("generation", "ttl") | r.extras


@shape("ids", ".json", json_lines, functions={"generate": "allocate"})
def bigquery_json(r: Row) -> Record:
    call = {
        "instance": f"i-{r.client}",
        "method": r.f,
        "id": r.result,
        "status": r.by_outcome("OK", "RESOURCE_EXHAUSTED", "DEADLINE_EXCEEDED"),
    }
    return as_strings(
        call | {"start_time": f"{r.start.sql()} UTC", "end_time": f"{r.end.sql()} UTC"} | r.extras
    )


@shape("queue counter kv", ".csv", delimited(), order="start")
def pandas_csv(r: Row) -> Record:
    """The index has no header, and integers in a column with gaps become floats."""
    value = float(r.value) if isinstance(r.value, int) else r.value
    call = {
        "": r.number - 1,
        "worker": r.client,
        "op": r.f,
        "key": r.key,
        "value": value,
        "t_start": r.start.sql(),
        "t_end": r.end.sql(),
    }
    return call | {"ok": r.by_outcome("True", "False", None)} | r.extras


@shape("stack deletes", ".json", json_document(), order="start")
def pandas_records(r: Row) -> Record:
    call = {"thread": r.client, "func": r.f, "key": r.key, "arg": r.argument, "ret": r.result}
    return (
        call
        | {
            "start": r.start.ms,
            "end": r.end.ms,
            "exc": r.by_outcome(None, "ConnectionRefusedError", "TimeoutError"),
        }
        | r.extras
    )


@shape(
    "kv queue",
    ".csv",
    delimited(";", start="\ufeff", lineterminator="\r\n"),
    order="start",
    field_case=lambda name: name.replace("_", " ").title(),
)
def excel_semicolons(r: Row) -> Record:
    """A European locale, with decimal commas."""
    start = f"{r.start.format('%d.%m.%Y %H:%M:%S')},{r.start.fraction(3)}"
    call = {"Client": r.client, "Operation": r.f.title(), "Key": r.key, "Value": r.value, "Start": start}
    return (
        call
        | {
            "Duration (ms)": str(r.took.float_ms).replace(".", ","),
            "Status": r.by_outcome("OK", "Failed", "Timeout"),
        }
        | r.extras
    )


@shape(
    "lock",
    ".csv",
    delimited(start="\ufeff", lineterminator="\r\n"),
    order="start",
    slowdown=1_000,
    field_case=pascal_case,
)
def excel_us(r: Row) -> Record:
    """Batch jobs, with American dates in whole seconds."""
    call = {
        "Job": f"Job {r.client}",
        "Action": r.f.title(),
        "Resource": r.key,
        "Granted": as_text(r.result).upper(),
    }
    times = {
        "Start Time": r.start.format("%m/%d/%Y %I:%M:%S %p"),
        "End Time": r.end.format("%m/%d/%Y %I:%M:%S %p"),
    }
    return call | times | {"Status": r.by_outcome("Completed", "Failed", "Timed out")} | r.extras


@shape("kv set queue", ".db", sqlite_database, order="start")
def sqlite(r: Row) -> Record:
    call = {
        "id": r.number,
        "client": r.client,
        "op": r.f,
        "key": r.key,
        "arg": r.argument,
        "result": r.result,
    }
    return (
        call
        | {"status": r.by_outcome("ok", "fail", "timeout"), "t0": r.start.float_s, "t1": r.end.float_s}
        | r.extras
    )


@shape("rejections", ".csv", delimited(), functions={"get": "READ", "put": "WRITE"}, field_case=str.upper)
def oracle_csv(r: Row) -> Record:
    """The outcome is a flag whose name says nothing."""
    call = {
        "SID": r.client,
        "OPERATION": r.f,
        "ITEM_KEY": r.key,
        "ITEM_VALUE": r.value,
        "ATTR1": r.by_outcome("Y", "N", None),
    }
    return call | {"START_TS": r.start.sql(), "END_TS": r.end.sql()} | r.extras


@shape(
    "kv deletes",
    ".json",
    json_lines,
    functions={"get": "findOne", "put": "replaceOne", "delete": "deleteOne"},
    field_case=camel_case,
)
def mongoexport(r: Row) -> Record:
    call = {
        "_id": {"$oid": r.hex(24)},
        "client": f"conn{r.client}",
        "op": r.f,
        "docId": r.key,
        "value": r.value,
    }
    times = {"startedAt": {"$date": r.start.iso()}, "endedAt": {"$date": r.end.iso()}}
    return call | times | {"error": r.by_outcome(None, "NotWritablePrimary", "NetworkTimeout")} | r.extras


@shape("kv queue", ".csv", delimited(), order="start", field_case=str.upper)
def snowflake(r: Row) -> Record:
    start, end = (f"{t.format('%Y-%m-%d %H:%M:%S', -7)}.{t.fraction(3)} -0700" for t in (r.start, r.end))
    call = {
        "SESSION_ID": 9_100_000 + r.client,
        "OPERATION_TYPE": r.f.upper(),
        "OBJECT_NAME": r.key,
        "PAYLOAD": r.value,
    }
    status = {"EXECUTION_STATUS": r.by_outcome("SUCCESS", "FAIL", "TIMEOUT")}
    return call | status | {"START_TIME": start, "END_TIME": end, "TOTAL_ELAPSED_TIME": r.took.ms} | r.extras


@shape(
    "register counter",
    ".csv",
    delimited(null="NA"),
    order="start",
    field_case=lambda name: name.replace("_", "."),
)
def r_csv(r: Row) -> Record:
    call = {"": r.number, "worker.id": r.client, "op.type": r.f, "value": r.value}
    return (
        call
        | {
            "start.time": r.start.sql(),
            "elapsed.sec": r.took.float_s,
            "ok": r.by_outcome("TRUE", "FALSE", None),
        }
        | r.extras
    )
