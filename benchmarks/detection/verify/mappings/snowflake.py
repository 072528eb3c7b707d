from dscheck import Op


def to_operation(r):
    call = {"value": r.get("PAYLOAD"), "process": r["SESSION_ID"], "key": r["OBJECT_NAME"]}
    times = {"invoked": r["START_TIME"], "returned": r["END_TIME"]}
    return Op(r["OPERATION_TYPE"].lower(), outcome=r["EXECUTION_STATUS"], **call, **times)
