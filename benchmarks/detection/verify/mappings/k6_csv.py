from dscheck import Op, mapping


@mapping(time_unit="ms", duration_unit="ms")
def to_operation(r):
    if r["metric_name"] != "http_req_duration":
        return []
    outcome = {"200": "ok", "409": "ok", "429": "fail"}.get(r["status"], "unknown")
    call = {"process": r["extra_tags"].split("&")[0], "key": r["url"], "result": r["status"] == "200"}
    times = {"returned": int(r["timestamp"]), "duration": float(r["metric_value"])}
    return Op(r["name"], outcome=outcome, **call, **times)
