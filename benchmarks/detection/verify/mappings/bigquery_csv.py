from dscheck import Op


def to_operation(r):
    function = {"READ": "get", "WRITE": "put", "DELETE": "delete"}[r["operation"]]
    outcome = {"OK": "ok", "RESOURCE_EXHAUSTED": "fail"}.get(r["status"], "unknown")
    call = {"value": r.get("cell_value"), "process": r["caller"], "key": r["row_key"], "outcome": outcome}
    return Op(function, invoked=r["started_at"], returned=r["finished_at"], **call)
