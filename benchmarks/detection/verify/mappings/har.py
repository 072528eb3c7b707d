from dscheck import Op, mapping

HTTP = {"200": "ok", "404": "absent", "429": "fail", "504": "unknown"}


@mapping(records="log.entries", duration_unit="ms")
def to_operation(r):
    request, response = r["request"], r["response"]
    value = request.get("postData", {}).get("text") or response["content"]["text"] or None
    call = {"process": r["connection"], "key": request["url"], "outcome": HTTP[str(response["status"])]}
    return Op(
        request["method"].lower(), value=value, invoked=r["startedDateTime"], duration=r["time"], **call
    )
