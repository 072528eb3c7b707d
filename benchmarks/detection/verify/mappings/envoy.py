from dscheck import Op, mapping

HTTP = {"200": "ok", "404": "absent", "429": "fail", "504": "unknown"}


@mapping(duration_unit="ms")
def to_operation(r):
    call = {"process": r["downstream_remote_address"], "key": r["path"], "value": r["x_value"]}
    times = {"invoked": r["start_time"], "duration": r["duration"]}
    return Op(r["method"].lower(), outcome=HTTP[str(r["response_code"])], **call, **times)
