import json

from dscheck import Op, mapping

ARGUMENT = {
    "if_absent": "if_not_exists",
    "if_present": "if_exists",
    "if_value": "expected",
    "if_version": "expected_version",
    "ttl": "ttl_seconds",
    "lease": "lease",
    "prefix": "prefix",
    "limit": "limit",
}
RESULT = {"version": "version", "previous": "previous_value", "count": "deleted_count", "entries": "result"}


def parse(cell):
    try:
        return json.loads(cell)
    except ValueError:
        return cell


@mapping(datatype="versioned-kv", time_unit="ms")
def to_operation(r):
    argument = {name: parse(r[column]) for name, column in ARGUMENT.items() if r.get(column) is not None}
    result = {name: parse(r[column]) for name, column in RESULT.items() if r.get(column) is not None}
    call = {"process": r["client"], "key": r.get("key"), "invoked": r["start_ms"], "returned": r["end_ms"]}
    if r["op"] == "put":
        argument["value"] = r["value"]
    if r["status"] == "timeout":
        call["outcome"] = "unknown"
    elif r["status"] == "no-lease":
        result["error"] = "no-lease"
    elif r["op"] == "get":
        result["value"] = r.get("value")
    elif r["op"] != "scan":
        result["succeeded"] = r["status"] == "ok"
    return Op(r["op"], argument, result, **call)
