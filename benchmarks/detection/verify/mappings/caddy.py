from dscheck import Op, mapping


@mapping(time_unit="s", duration_unit="s")
def to_operation(r):
    request, sent = r["request"], r["request"]["headers"]
    call = {"process": request["remote_ip"], "key": request["uri"], "returned": r["ts"]}
    call |= {"duration": r["duration"], "outcome": {429: "fail", 504: "unknown"}.get(r["status"], "ok")}
    if request["method"] == "GET":
        return Op("read", result=r["resp_headers"].get("X-Value", [None])[0], **call)
    if "If-Match" in sent:
        return Op(
            "cas", argument=(sent["If-Match"][0], sent["X-Value"][0]), result=r["status"] == 200, **call
        )
    return Op("write", argument=sent["X-Value"][0], **call)
