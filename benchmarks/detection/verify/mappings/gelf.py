from dscheck import Op, mapping


@mapping(time_unit="s", duration_unit="ms")
def to_operation(r):
    call = {"value": r.get("_value"), "process": r["_client"], "key": r.get("_key"), "outcome": r["_status"]}
    return Op(r["_op"], returned=r["timestamp"], duration=r["_duration_ms"], **call)
