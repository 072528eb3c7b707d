from dscheck import Op, mapping


@mapping(duration_unit="ms")
def to_operation(r):
    function = {"increment": "add", "get": "read"}[r["operation"]]
    call = {"process": r["sessionId"], "key": r["counter"], "outcome": r["outcome"]}
    times = {"returned": r["timestamp"], "duration": r["durationMs"]}
    return Op(function, argument=r.get("delta"), result=r.get("value"), **call, **times)
