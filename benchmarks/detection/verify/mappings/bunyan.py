from dscheck import Op, mapping


@mapping(duration_unit="ms")
def to_operation(r):
    outcome = {"ok": "ok", "rejected": "fail", "timeout": "unknown"}[r["status"]]
    times = {"returned": r["time"], "duration": r["latencyMs"]}
    return Op(r["action"], value=r.get("job"), process=r["pid"], outcome=outcome, **times)
