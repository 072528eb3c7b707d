from dscheck import Op, mapping


@mapping(duration_unit="us")
def to_operation(r):
    f = r["fields"]
    function = {"get": "get", "insert": "put", "send": "enqueue", "try_recv": "dequeue"}[f["op"]]
    outcome = {None: "ok", "ConnectionRefused": "fail"}.get(f.get("error"), "unknown")
    times = {"returned": r["timestamp"], "duration": f["elapsed_us"]}
    return Op(function, value=f.get("value"), process=r["threadId"], key=f["key"], outcome=outcome, **times)
