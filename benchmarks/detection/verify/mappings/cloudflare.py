from dscheck import Op, mapping

HTTP = {200: "ok", 404: "absent", 429: "fail", 504: "unknown"}


@mapping(time_unit="ns")
def to_operation(r):
    value = r["RequestHeaders"].get("x-value", r["ResponseHeaders"].get("x-value"))
    call = {"process": r["ClientIP"], "key": r["ClientRequestURI"], "outcome": HTTP[r["EdgeResponseStatus"]]}
    times = {"invoked": r["EdgeStartTimestamp"], "returned": r["EdgeEndTimestamp"]}
    return Op(r["ClientRequestMethod"].lower(), value=value, **call, **times)
