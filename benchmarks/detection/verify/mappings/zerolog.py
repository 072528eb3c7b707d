from dscheck import Op, mapping


@mapping(time_unit="ms", duration_unit="ms")
def to_operation(r):
    function = {"SADD": "add", "SREM": "remove", "SISMEMBER": "contains"}[r["cmd"]]
    outcome = {None: "ok", "connection refused": "fail"}.get(r.get("error"), "unknown")
    call = {"process": r["conn"], "key": r["key"], "returned": r["time"], "duration": r["dur"]}
    return Op(function, argument=r["member"], result=r.get("reply") == 1, outcome=outcome, **call)
