from dscheck import Op, mapping


@mapping(records="data", time_unit="ns")
def to_operation(r):
    call = {"argument": r["input"], "result": r["output"], "process": r["client"], "outcome": r["status"]}
    return Op(r["op"], invoked=int(r["start_ns"]), returned=int(r["end_ns"]), **call)
