from dscheck import Op, mapping


@mapping(time_unit="ms")
def to_operation(r):
    call = {"process": r["client"], "key": r["key"], "outcome": r["status"]}
    times = {"invoked": int(r["start_ms"]), "returned": int(r["end_ms"])}
    if r.get("mode") == "create":
        return Op("cas", argument=(None, r["value"]), result=True, **call, **times)
    return Op({"get": "read", "put": "write"}[r["op"]], value=r.get("value"), **call, **times)
