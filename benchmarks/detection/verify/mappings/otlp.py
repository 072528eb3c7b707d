from dscheck import Op, mapping


@mapping(records="resourceSpans.scopeSpans.spans", time_unit="ns")
def to_operation(r):
    tags = {tag["key"]: tag["value"]["stringValue"] for tag in r["attributes"]}
    outcome = {None: "ok", "connection_refused": "fail"}.get(tags.get("error.type"), "unknown")
    call = {"value": tags.get("db.value"), "process": tags["thread.id"], "key": tags["db.key"]}
    times = {"invoked": int(r["startTimeUnixNano"]), "returned": int(r["endTimeUnixNano"])}
    return Op(r["name"], outcome=outcome, **call, **times)
