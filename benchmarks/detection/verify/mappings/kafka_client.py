from dscheck import Op, mapping


@mapping(time_unit="ms")
def to_operation(r):
    call = {"process": r["clientId"], "key": r["partition"], "invoked": r["startMs"], "returned": r["endMs"]}
    call["outcome"] = {None: "ok", "TOPIC_AUTHORIZATION_FAILED": "fail"}.get(r.get("error"), "unknown")
    if r["op"] == "produce":
        return Op("send", argument=r["value"], result=r.get("offset"), **call)
    return Op("poll", result=[(item["offset"], item["value"]) for item in r["records"]], **call)
