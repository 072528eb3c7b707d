from dscheck import Invoke, Return


def to_operation(r):
    common = {"process": r["client"], "id": r["request_id"], "time": r["ts"]}
    if r["event"] == "request":
        return Invoke(r["op"], r.get("value"), key=r["key"], **common)
    outcome = {"ok": "ok", "rejected": "fail", "timeout": "unknown"}[r["status"]]
    return Return(r.get("value"), outcome=outcome, **common)
