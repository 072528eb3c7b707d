from dscheck import Op, mapping


@mapping(time_unit="ms")
def to_operation(r):
    outcome = {None: "ok", "ConnectionRefusedError": "fail"}.get(r["exc"], "unknown")
    call = {"argument": r["arg"], "result": r["ret"], "process": r["thread"], "key": r["key"]}
    return Op(r["func"], outcome=outcome, invoked=r["start"], returned=r["end"], **call)
