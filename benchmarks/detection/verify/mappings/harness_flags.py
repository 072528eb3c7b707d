from dscheck import Op, mapping


@mapping(time_unit="ns")
def to_operation(r):
    call = {"value": r["value"], "process": r["client"], "key": r["key"]}
    return Op(r["op"], outcome="ok" if r["b"] else "fail", invoked=r["start"], returned=r["end"], **call)
