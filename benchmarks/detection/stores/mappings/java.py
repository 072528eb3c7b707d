from dscheck import Op, mapping

FUNCTIONS = {"READ": "get", "WRITE": "put", "REMOVE": "delete", "TOUCH": "expire"}
ARGUMENT = {
    "if_absent": "onlyIfAbsent",
    "if_present": "onlyIfPresent",
    "if_value": "expectedValue",
    "if_version": "expectedRevision",
}
RESULT = {
    "succeeded": "applied",
    "version": "modRevision",
    "revision": "storeRevision",
    "previous": "previousValue",
    "count": "rowsAffected",
}


@mapping(datatype="versioned-kv")
def to_operation(r):
    argument = {name: r[column] for name, column in ARGUMENT.items() if r.get(column) is not None}
    result = {name: r[column] for name, column in RESULT.items() if r.get(column) is not None}
    if r.get("ttlMillis"):
        argument["ttl"] = r["ttlMillis"] / 1000
    if r["operation"] == "WRITE":
        argument["value"] = r["value"]
    elif r["operation"] == "READ":
        result["value"] = r["value"]
    call = {"process": r["thread"], "key": r["key"], "invoked": r["startTime"], "returned": r["endTime"]}
    return Op(FUNCTIONS[r["operation"]], argument, result, outcome=r["outcome"], **call)
