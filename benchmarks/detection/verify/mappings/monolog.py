from dscheck import Op, mapping


@mapping(duration_unit="ms")
def to_operation(r):
    f = r["context"]
    call = {"value": f["value"], "process": r["extra"]["process_id"], "key": f["key"], "outcome": f["result"]}
    return Op(f["command"], returned=r["datetime"], duration=f["time_ms"], **call)
