from dscheck import Op, mapping


@mapping(records="data.spans", time_unit="us", duration_unit="us")
def to_operation(r):
    tags = {tag["key"]: tag["value"] for tag in r["tags"]}
    outcome = {None: "ok", "connection_refused": "fail"}.get(tags.get("error.type"), "unknown")
    call = {"value": tags.get("db.value"), "process": tags["thread.id"], "key": tags["db.key"]}
    return Op(r["operationName"], outcome=outcome, invoked=r["startTime"], duration=r["duration"], **call)
