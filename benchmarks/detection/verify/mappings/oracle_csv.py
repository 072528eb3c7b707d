from dscheck import Op


def to_operation(r):
    call = {"value": r.get("ITEM_VALUE"), "process": r["SID"], "key": r["ITEM_KEY"]}
    times = {"invoked": r["START_TS"], "returned": r["END_TS"]}
    return Op(r["OPERATION"].lower(), outcome="ok" if r["ATTR1"] == "Y" else "fail", **call, **times)
