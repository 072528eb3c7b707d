from dscheck import Op, mapping


@mapping(duration_unit="ms")
def to_operation(r):
    outcome = {None: "ok", "ConnectionRefusedError": "fail"}.get(r["error"], "unknown")
    call = {"value": r["value"], "process": r["threadName"], "key": r["key"], "outcome": outcome}
    return Op(r["operation"], returned=r["asctime"], duration=r["elapsed_ms"], **call)
