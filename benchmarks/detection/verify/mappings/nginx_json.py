from dscheck import Op, mapping

HTTP = {"200": "ok", "404": "absent", "429": "fail", "504": "unknown"}


@mapping(time_unit="s", duration_unit="s")
def to_operation(r):
    values = {"argument": r["request_body"] or None, "result": r["sent_http_x_value"] or None}
    call = {"process": r["remote_addr"], "key": r["uri"], "outcome": HTTP[r["status"]]}
    times = {"returned": float(r["msec"]), "duration": float(r["request_time"])}
    return Op(r["request_method"].lower(), **values, **call, **times)
