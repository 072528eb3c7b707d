from dscheck import Op, mapping


@mapping(duration_unit="s")
def to_operation(r):
    outcome = {"ok": "ok", "failed": "fail", "timed_out": "unknown"}[r["outcome"]]
    call = {"argument": r["arg"], "result": r["result"], "process": r["worker_id"], "key": r["key"]}
    return Op(r["event"], outcome=outcome, returned=r["timestamp"], duration=r["duration_s"], **call)
