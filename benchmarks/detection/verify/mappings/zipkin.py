from dscheck import Op, mapping


@mapping(time_unit="us", duration_unit="us")
def to_operation(r):
    tags = r["tags"]
    outcome = {None: "ok", "connection_refused": "fail"}.get(tags.get("error.type"), "unknown")
    call = {"value": tags.get("db.value"), "process": tags["thread.id"], "key": tags["db.key"]}
    return Op(r["name"], outcome=outcome, invoked=r["timestamp"], duration=r["duration"], **call)
