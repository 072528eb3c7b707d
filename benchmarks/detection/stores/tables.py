"""Histories of the simulated store as the tables of test harnesses, with names from the stores' own APIs."""

from __future__ import annotations

import csv
import json
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any, Final

from benchmarks.versioned_kv.store import REVISIONS, Map

_START: Final = datetime(2026, 3, 2, 9, tzinfo=UTC)


def _iso(nanoseconds: int) -> str:
    return (_START + timedelta(microseconds=nanoseconds // 1000)).isoformat(timespec="microseconds")


def _epoch_ms(nanoseconds: int) -> int:
    return int(_START.timestamp()) * 1000 + nanoseconds // 10**6


def _names(text: str) -> dict[str, str]:
    """Parse words of the form `ours=theirs`, or `name` for one that stays."""
    return {word.split("=")[0]: word.split("=")[-1] for word in text.split()}


def _flatten(operation: Map) -> Map:
    """Return one cell for each field. The `status` is ok, missing, refused, timeout or the store's error."""
    argument, result = operation["argument"], operation.get("result", {})
    row = operation | argument | result | {"status": result.get("error", "ok")}
    if "result" not in operation:
        row["status"] = "timeout"
    elif result.get("succeeded") is False:
        row["status"] = "refused"
    elif result.get("value", "") is None:
        row["status"] = "missing"
    if argument.get("if_value", "") is None:
        row["if_absent"] = True
    if "entries" in result:
        row["entries"] = [entry["key"] for entry in result["entries"]]
        row["count"] = None
    return row | {"previous": (result.get("previous") or {}).get("value")}


def _http_cells(row: Map) -> Map:
    success = 204 if row["f"] == "delete" else 200
    return {
        "status": {"ok": success, "missing": 404, "refused": 412, "timeout": 504}[row["status"]],
        "if_absent": "*" if row.get("if_absent") else None,
        "if_version": "*" if row.get("if_present") else row.get("if_version"),
    }


def _redis_cells(row: Map) -> Map:
    if row["status"] == "timeout":
        return {"error": "timeout"}
    succeeded = row["status"] == "ok"
    if row["f"] == "get":
        return {"reply": row["value"], "value": None}
    if row["f"] == "put":
        return {"reply": "OK" if succeeded else None}
    if row["f"] == "expire":
        return {"reply": int(succeeded), "f": "expire" if "ttl" in row else "persist"}
    return {"reply": row["count"]}


def _grpc_cells(row: Map) -> Map:
    errors = {
        "timeout": "context deadline exceeded",
        "compacted": "required revision has been compacted",
        "future": "required revision is a future revision",
        "no-lease": "requested lease not found",
    }
    return {"error": errors.get(row["status"])}


def _word_cells(row: Map) -> Map:
    refusal = "not_found" if row["f"] in ("expire", "renew", "revoke") else "conflict"
    return {"status": {"missing": "not_found", "refused": refusal}.get(row["status"], row["status"])}


def _flag_cells(row: Map) -> Map:
    status = "TIMEOUT" if row["status"] == "timeout" else "SUCCESS"
    return {"status": status, "ttl": row["ttl"] * 1000 if "ttl" in row else None}


@dataclass(frozen=True)
class Table:
    suffix: str
    versions: tuple[str, ...]
    parts: tuple[str, ...]
    columns: dict[str, str]
    functions: dict[str, str]
    format_time: Callable[[int], Any]
    own_cells: Callable[[Map], Map]
    lacks: tuple[str, ...] = ()
    """Fields of arguments that this store does not have."""
    always: tuple[str, ...] = ()
    """Parts that every run has."""

    def write(self, operations: list[Map], path: Path) -> None:
        """Write the columns that some row uses."""
        rows = []
        for row in map(_flatten, operations):
            row |= self.own_cells(row)
            row["f"] = self.functions.get(row["f"], row["f"])
            row["return"] = self.format_time(row.get("return", row["call"] + 10**6))
            row["call"] = self.format_time(row["call"])
            rows.append(
                {column: row[name] for name, column in self.columns.items() if row.get(name) is not None}
            )
        head = [column for column in self.columns.values() if any(column in row for row in rows)]
        with path.open("w", encoding="utf-8", newline="") as file:
            if self.suffix == ".csv":
                writer = csv.DictWriter(file, head)
                writer.writeheader()
                for row in rows:
                    writer.writerow(
                        {n: it if isinstance(it, str) else json.dumps(it) for n, it in row.items()}
                    )
            else:
                file.writelines(json.dumps(dict.fromkeys(head) | row) + "\n" for row in rows)


TABLES: Final = {
    "s3": Table(
        ".csv",
        ("tags",),
        ("conditions", "listings"),
        _names("""process=worker f=operation key value=body if_version=if_match if_absent=if_none_match prefix
            limit=max_keys status=http_status version=etag entries=contents more=is_truncated call=start_time
            return=end_time"""),
        _names("get=GetObject put=PutObject delete=DeleteObject range=ListObjectsV2"),
        _iso,
        _http_cells,
        lacks=("if_value", "keys", "start"),
    ),
    "rest": Table(
        ".jsonl",
        ("tags", "reusable"),
        ("conditions",),
        _names("""call=startedAt return=finishedAt process=clientId f=method key value if_version=If-Match
            if_absent=If-None-Match status=statusCode version=ETag"""),
        _names("get=GET put=PUT delete=DELETE"),
        _iso,
        _http_cells,
        lacks=("if_value",),
    ),
    "redis": Table(
        ".csv",
        ("none",),
        ("conditions", "previous", "expiry"),
        _names("""process=conn f=command key value if_absent=nx if_present=xx ttl=ex reply previous=old_value
            error call=start_ms return=end_ms"""),
        _names("get=GET put=SET delete=DEL expire=EXPIRE persist=PERSIST"),
        _epoch_ms,
        _redis_cells,
        lacks=("if_value",),
        always=("previous",),
    ),
    "etcd": Table(
        ".jsonl",
        REVISIONS,
        ("conditions", "previous", "metadata", "ranges", "range-deletes", "past", "leases"),
        _names("""process=client_id f=op key value prefix start=range_start end=range_end limit at=at_revision
            if_version=expected_mod_revision if_value=expected_value if_absent=create_only lease=lease_id ttl
            succeeded revision=header_revision version=mod_revision created=create_revision writes=version
            previous=prev_value count=deleted entries=keys more error call=start_ns return=end_ns"""),
        _names("grant=lease_grant renew=lease_keepalive revoke=lease_revoke"),
        int,
        _grpc_cells,
        lacks=("if_present", "keys"),
    ),
    "harness": Table(
        ".csv",
        ("none", "reusable", "tags"),
        ("conditions", "previous", "ranges", "expiry", "leases"),
        _names("""process=client f=op key value if_absent=if_not_exists if_present=if_exists if_value=expected
            if_version=expected_version ttl=ttl_seconds lease prefix limit status version
            previous=previous_value count=deleted_count entries=result call=start_ms return=end_ms"""),
        _names("range=scan"),
        _epoch_ms,
        _word_cells,
        lacks=("keys", "start"),
    ),
    "java": Table(
        ".jsonl",
        ("none", *REVISIONS),
        ("conditions", "previous", "expiry"),
        _names("""process=thread f=operation key value if_absent=onlyIfAbsent if_present=onlyIfPresent
            if_value=expectedValue if_version=expectedRevision ttl=ttlMillis status=outcome succeeded=applied
            version=modRevision revision=storeRevision previous=previousValue count=rowsAffected
            call=startTime return=endTime"""),
        _names("get=READ put=WRITE delete=REMOVE expire=TOUCH"),
        _iso,
        _flag_cells,
    ),
}
