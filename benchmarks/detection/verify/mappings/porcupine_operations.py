from dscheck import Op, mapping


@mapping(time_unit="ns")
def to_operation(r):
    request, reply = r["Input"], r["Output"]
    outcome = {"": "ok", "refused": "fail", "timeout": "unknown"}[reply["Err"]]
    call = {"argument": request["Value"], "result": reply["Value"], "key": request["Key"], "outcome": outcome}
    return Op(request["Op"], process=r["ClientId"], invoked=r["Call"], returned=r["Return"], **call)
