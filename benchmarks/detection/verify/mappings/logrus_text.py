from dscheck import Op, mapping


@mapping(duration_unit="ms")
def to_operation(r):
    function = {"TryLock": "acquire", "Unlock": "release"}[r["msg"]]
    outcome = {None: "ok", "connection refused": "fail"}.get(r.get("error"), "unknown")
    call = {"process": r["owner"], "key": r["lock"], "returned": r["time"], "duration": int(r["duration_ms"])}
    return Op(function, result=r.get("acquired") != "false", outcome=outcome, **call)
