from dscheck import Invoke, Return, mapping


@mapping(time_unit="us")
def to_operation(r):
    common = {"process": r["thread"], "time": int(r["time_us"])}
    if r["phase"] == "call":
        return Invoke(r["method"], r.get("value"), key=r["key"], **common)
    outcome = {"return": "ok", "fail": "fail", "timeout": "unknown"}[r["phase"]]
    return Return(r.get("value"), outcome=outcome, **common)
