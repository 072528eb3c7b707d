from dscheck import Op, mapping

HTTP = {"200": "ok", "404": "absent", "429": "fail", "504": "unknown"}


@mapping(time_unit="ms", duration_unit="ms")
def to_operation(r):
    call = {"process": r["threadName"], "key": r["key"], "outcome": HTTP[r["responseCode"]]}
    times = {"invoked": int(r["timeStamp"]), "duration": int(r["elapsed"])}
    return Op(r["label"], value=r.get("value"), **call, **times)
