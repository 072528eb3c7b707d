from dscheck import Op, mapping


@mapping(datatype="versioned-kv", time_unit="ms")
def to_operation(r):
    call = {"process": r["conn"], "invoked": r["start_ms"], "returned": r["end_ms"]}
    call |= {"key": r["key"], "outcome": "unknown" if r.get("error") else "ok"}
    ttl = {"ttl": int(r["ex"])} if "ex" in r else {}
    reply, previous = r.get("reply"), {"previous": r.get("old_value")}
    match r["command"]:
        case "GET":
            return Op("get", None, reply, **call)
        case "SET":
            argument = {
                "value": r["value"],
                "if_absent": r.get("nx") == "true",
                "if_present": r.get("xx") == "true",
            }
            return Op("put", argument | ttl, {"succeeded": reply == "OK"} | previous, **call)
        case "DEL":
            return Op("delete", None, {"count": int(reply or 0)} | previous, **call)
    return Op("expire", ttl, reply == "1", **call)
