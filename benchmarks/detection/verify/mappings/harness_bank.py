from dscheck import Op


def to_operation(r):
    call = {"process": r["client"], "invoked": r["start"], "returned": r["end"]}
    call["outcome"] = {"ok": "ok", "aborted": "fail", "timeout": "unknown"}[r["status"]]
    if r["op"] == "read":
        return Op("read", result=r.get("balances"), **call)
    return Op("transfer", argument={name: r[name] for name in ("from", "to", "amount")}, **call)
