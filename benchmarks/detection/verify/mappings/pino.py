from dscheck import Op, mapping


@mapping(time_unit="ms", duration_unit="ms")
def to_operation(r):
    outcome = {None: "ok", "ECONNREFUSED": "fail"}.get(r.get("err", {}).get("code"), "unknown")
    times = {"returned": r["time"], "duration": r["responseTime"]}
    return Op(r["cmd"], value=r.get("value"), process=r["clientId"], key=r["key"], outcome=outcome, **times)
