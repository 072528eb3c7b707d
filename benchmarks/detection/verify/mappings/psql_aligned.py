from dscheck import Op


def to_operation(r):
    call = {"value": r.get("value"), "process": r["session_id"], "key": r["key"], "outcome": r["status"]}
    return Op(r["operation"], invoked=r["started_at"], returned=r["finished_at"], **call)
