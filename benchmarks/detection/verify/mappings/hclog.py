from dscheck import Op, mapping

OUTCOMES = {None: "ok", "rate limit exceeded": "fail", "i/o timeout": "unknown"}


@mapping(duration_unit="ns")
def to_operation(r):
    call = {"process": r["session"], "key": r["path"], "outcome": OUTCOMES[r.get("error")]}
    times = {"returned": r["@timestamp"], "duration": r["latency"]}
    return Op(r["verb"], r.get("data"), result=r.get("reply"), **call, **times)
