from dscheck import Op, mapping

HTTP = {"200": "ok", "404": "absent", "429": "fail", "504": "unknown"}


@mapping(duration_unit="ns")
def to_operation(r):
    values = {"argument": r.get("request_X-Value"), "result": r.get("downstream_X-Value")}
    call = {"process": r["ClientHost"], "key": r["RequestPath"], "outcome": HTTP[str(r["DownstreamStatus"])]}
    return Op(r["RequestMethod"].lower(), invoked=r["StartUTC"], duration=r["Duration"], **values, **call)
