from dscheck import Op, mapping


@mapping(time_unit="ns")
def to_operation(r):
    call = {"argument": r["input"], "result": r["output"], "process": r["thread"], "key": r["object"]}
    return Op(r["operation"], outcome=r["outcome"], invoked=r["start_ns"], returned=r["end_ns"], **call)
