from dscheck import Op, mapping


@mapping(duration_unit="ms")
def to_operation(r):
    record, f = r["record"], r["record"]["extra"]
    outcome = {None: "ok", "ConnectionRefusedError": "fail"}.get(f["error"], "unknown")
    call = {"value": f["value"], "process": record["thread"]["id"], "key": f["key"], "outcome": outcome}
    return Op(f["call"], returned=record["time"]["repr"], duration=f["took_ms"], **call)
