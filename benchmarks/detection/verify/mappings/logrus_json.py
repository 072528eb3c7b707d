from dscheck import Op, mapping


@mapping(duration_unit="us")
def to_operation(r):
    outcome = {None: "ok", "connection refused": "fail"}.get(r.get("error"), "unknown")
    call = {"process": r["client"], "key": r["key"], "returned": r["time"], "duration": r["duration_us"]}
    if r.get("nx"):
        return Op("cas", argument=(None, r["value"]), result=r.get("stored"), outcome=outcome, **call)
    return Op({"get": "read", "set": "write"}[r["command"]], value=r.get("value"), outcome=outcome, **call)
