from dscheck import Op, mapping

FUNCTIONS = {"GET": "get", "SET": "put", "DEL": "delete"}


@mapping(time_unit="s", duration_unit="s")
def to_operation(r):
    value = {"SET": r.get("cmd.value"), "GET": r.get("reply.value")}.get(r["cmd.name"])
    outcome = {"T": "ok", "F": "fail", None: "unknown"}[r.get("success")]
    call = {"process": r["uid"], "key": r["cmd.key"], "value": value, "outcome": outcome}
    return Op(FUNCTIONS[r["cmd.name"]], invoked=float(r["ts"]), duration=float(r["duration"]), **call)
