from dscheck import Op, mapping

ARGUMENT = {
    "prefix": "prefix",
    "start": "range_start",
    "end": "range_end",
    "limit": "limit",
    "at": "at_revision",
    "if_version": "expected_mod_revision",
    "if_value": "expected_value",
    "if_absent": "create_only",
    "lease": "lease_id",
    "ttl": "ttl",
}
RESULT = {
    "succeeded": "succeeded",
    "revision": "header_revision",
    "version": "mod_revision",
    "created": "create_revision",
    "writes": "version",
    "previous": "prev_value",
    "count": "deleted",
    "entries": "keys",
    "more": "more",
}
REFUSALS = {
    "required revision has been compacted": "compacted",
    "required revision is a future revision": "future",
    "requested lease not found": "no-lease",
}


@mapping(datatype="versioned-kv", time_unit="ns")
def to_operation(r):
    function = r["op"].removeprefix("lease_").replace("keepalive", "renew")
    argument = {name: r[column] for name, column in ARGUMENT.items() if r.get(column) is not None}
    result = {name: r[column] for name, column in RESULT.items() if r.get(column) is not None}
    call = {"process": r["client_id"], "key": r["key"], "invoked": r["start_ns"], "returned": r["end_ns"]}
    if function == "put":
        argument["value"] = r["value"]
    if r.get("error") in REFUSALS:
        result["error"] = REFUSALS[r["error"]]
    elif r.get("error"):
        call["outcome"] = "unknown"
    elif function == "get":
        result["value"] = r["value"]
    return Op(function, argument, result, **call)
