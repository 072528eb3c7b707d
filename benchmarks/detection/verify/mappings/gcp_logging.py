from dscheck import Op, mapping


@mapping(duration_unit="s")
def to_operation(r):
    f = r["jsonPayload"]
    outcome = {"OK": "ok", "RESOURCE_EXHAUSTED": "fail"}.get(f["code"], "unknown")
    times = {"returned": r["timestamp"], "duration": float(f["latency"].removesuffix("s"))}
    return Op(f["method"], value=f.get("value"), process=f["worker"], key=f["key"], outcome=outcome, **times)
