from dscheck import Op, mapping


@mapping(duration_unit="ms")
def to_operation(r):
    outcome = {None: "ok", "connection refused": "fail"}.get(r.get("error"), "unknown")
    times = {"returned": r["prefix"].split()[0], "duration": float(r["latency"].removesuffix("ms"))}
    return Op(r["op"], value=r.get("item"), process=r["goroutine"], outcome=outcome, **times)
