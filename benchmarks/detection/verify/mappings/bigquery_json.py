from dscheck import Op


def to_operation(r):
    outcome = {"OK": "ok", "RESOURCE_EXHAUSTED": "fail"}.get(r["status"], "unknown")
    times = {"invoked": r["start_time"], "returned": r["end_time"]}
    return Op("generate", result=r.get("id"), process=r["instance"], outcome=outcome, **times)
