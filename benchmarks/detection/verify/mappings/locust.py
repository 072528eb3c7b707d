from dscheck import Op, mapping, parse_value


@mapping(time_unit="s", duration_unit="ms")
def to_operation(r):
    function = {"increment": "inc", "read": "read", "new_id": "generate"}[r["name"]]
    outcome = {None: "ok", "ConnectionRefusedError(111)": "fail"}.get(r.get("exception"), "unknown")
    times = {"invoked": float(r["start_time"]), "duration": float(r["response_time"])}
    result = parse_value(r.get("response", "null"))
    return Op(function, result=result, process=r["user"], outcome=outcome, **times)
