from dscheck import Op, mapping

HTTP = {200: "ok", 404: "absent", 429: "fail", 504: "unknown"}
BODIES = ("requestObject", "responseObject")
TYPES = [f"{body}.{name}" for body in BODIES for name in ("kind", "apiVersion")]


@mapping(ignore=[*TYPES, "sourceIPs", "responseStatus.status", "responseStatus.reason"])
def to_operation(r):
    sent, received = (r.get(body, {}).get("data", {}).get("setting") for body in BODIES)
    call = {"process": r["user"]["username"], "key": r["objectRef"]["name"], "value": sent or received}
    times = {"invoked": r["requestReceivedTimestamp"], "returned": r["stageTimestamp"]}
    return Op(r["verb"].replace("update", "put"), outcome=HTTP[r["responseStatus"]["code"]], **call, **times)
