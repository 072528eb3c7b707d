from dscheck import Op, mapping

HTTP = {"200": "ok", "404": "absent", "429": "fail", "504": "unknown"}


@mapping(duration_unit="ms", ignore=["db"])
def to_operation(r):
    call = {"value": r.get("value"), "process": r["user_id"], "key": r["path"], "outcome": HTTP[r["status"]]}
    return Op(r["method"].lower(), returned=r["time"], duration=float(r["duration"]), **call)
