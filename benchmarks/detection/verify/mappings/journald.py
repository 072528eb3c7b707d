from dscheck import Op, mapping


@mapping(time_unit="us", duration_unit="us")
def to_operation(r):
    outcome = {None: "ok", "111": "fail"}.get(r.get("ERRNO"), "unknown")
    times = {"returned": int(r["__REALTIME_TIMESTAMP"]), "duration": int(r["DURATION_USEC"])}
    return Op(r["OP"], value=r.get("VALUE"), process=r["_PID"], key=r["KEY"], outcome=outcome, **times)
