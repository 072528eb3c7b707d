from dscheck import Op, mapping


@mapping(duration_unit="ms")
def to_operation(r):
    function = {"tryLock": "acquire", "unlock": "release", "generateId": "generate"}[r["method"]]
    outcome = {None: "ok", "ConnectException": "fail"}.get(r.get("exception"), "unknown")
    call = {"process": r["thread_name"], "key": r.get("resource"), "result": r.get("result")}
    return Op(function, outcome=outcome, returned=r["@timestamp"], duration=r["elapsed_ms"], **call)
