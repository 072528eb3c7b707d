from dscheck import Op, mapping


@mapping(time_unit="s")
def to_operation(r):
    result = r.get("result") == 1 if r["op"] == "contains" else r.get("result")
    call = {"process": r["client"], "key": r["key"], "outcome": r["status"]}
    return Op(r["op"], argument=r.get("arg"), result=result, invoked=r["t0"], returned=r["t1"], **call)
