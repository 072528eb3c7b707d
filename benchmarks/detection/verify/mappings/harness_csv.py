from dscheck import Op, mapping


@mapping(time_unit="us")
def to_operation(r):
    call = {"value": r.get("value"), "process": r["client"], "key": r.get("key"), "outcome": r["status"]}
    return Op(r["op"], invoked=int(r["start"]), returned=int(r["end"]), **call)
