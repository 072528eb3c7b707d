from dscheck import Op, mapping


@mapping(time_unit="s", duration_unit="s")
def to_operation(r):
    outcome = {None: "ok", "connection refused": "fail"}.get(r.get("error"), "unknown")
    call = {"process": r["worker"], "key": r.get("key"), "returned": r["ts"], "duration": r["elapsed"]}
    if r["op"] == "cas":
        return Op("cas", argument=(r["old"], r["value"]), result=r.get("swapped"), outcome=outcome, **call)
    return Op(r["op"], value=r.get("value"), outcome=outcome, **call)
