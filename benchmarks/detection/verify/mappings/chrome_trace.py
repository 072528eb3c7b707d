from dscheck import Op, mapping


@mapping(records="traceEvents", time_unit="us", duration_unit="us")
def to_operation(r):
    args = r["args"]
    call = {"value": args["value"], "process": r["tid"], "key": args["key"], "outcome": args["status"]}
    return Op(r["name"], invoked=r["ts"], duration=r["dur"], **call)
