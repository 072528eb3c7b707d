from dscheck import Op, mapping


@mapping(duration_unit="ms")
def to_operation(r):
    outcome = {None: "ok", "connection refused": "fail"}.get(r.get("err"), "unknown")
    times = {"returned": r["time"], "duration": float(r["took"].removesuffix("ms"))}
    call = {"value": r.get("val"), "process": r["worker"], "key": r["name"]}
    return Op(r["method"].lower(), outcome=outcome, **call, **times)
