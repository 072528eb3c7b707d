from dscheck import Op, mapping

HTTP = {"200": "ok", "404": "absent", "429": "fail", "504": "unknown"}


@mapping(duration_unit="ms")
def to_operation(r):
    if r["metric"] != "http_req_duration":
        return []
    data, tags = r["data"], r["data"]["tags"]
    call = {
        "value": tags.get("val"),
        "process": tags["vu"],
        "key": tags["key"],
        "outcome": HTTP[tags["status"]],
    }
    return Op(tags["method"].lower(), returned=data["time"], duration=data["value"], **call)
