from dscheck import Op, mapping, parse_value


@mapping(duration_unit="s")
def to_operation(r):
    outcome = {"TRUE": "ok", "FALSE": "fail", "NA": "unknown"}[r["ok"]]
    value = None if r["value"] == "NA" else parse_value(r["value"])
    times = {"invoked": r["start.time"], "duration": float(r["elapsed.sec"])}
    return Op(r["op.type"], value=value, process=r["worker.id"], outcome=outcome, **times)
