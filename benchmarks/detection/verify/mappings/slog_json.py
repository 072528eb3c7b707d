from dscheck import Op, mapping


@mapping(duration_unit="ns")
def to_operation(r):
    outcome = {None: "ok", "connection refused": "fail"}.get(r.get("err"), "unknown")
    times = {"returned": r["time"], "duration": r["duration"]}
    return Op(r["op"], value=r.get("value"), process=r["client"], key=r["key"], outcome=outcome, **times)
