from dscheck import Op, parse_value


def to_operation(r):
    outcome = {"t": "ok", "f": "fail", None: "unknown"}[r.get("success")]
    call = {"value": parse_value(r.get("v", "null")), "process": r["backend_pid"], "key": r.get("k")}
    return Op(r["op"], outcome=outcome, invoked=r["began"], returned=r["ended"], **call)
