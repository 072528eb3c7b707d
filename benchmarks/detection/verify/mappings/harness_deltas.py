from dscheck import Op, mapping


@mapping(time_unit="ms")
def to_operation(r):
    call = {"process": r["client"], "key": r["key"], "outcome": r["status"]}
    times = {"invoked": int(r["start_ms"]), "returned": int(r["end_ms"])}
    if r["op"] == "inc":
        return Op("add", argument=int(r["by"]), **call, **times)
    return Op("read", result=int(r.get("value", 0)), **call, **times)
