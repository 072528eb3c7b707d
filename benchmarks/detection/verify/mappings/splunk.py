from dscheck import Op, mapping


@mapping(duration_unit="ms")
def to_operation(r):
    call = {"value": r.get("value"), "process": r["client"], "key": r["key"], "outcome": r["status"]}
    return Op(r["op"], returned=r["_time"], duration=float(r["duration_ms"]), **call)
