from dscheck import Op, mapping


@mapping(datatype="versioned-kv")
def to_operation(r):
    status, tag = r["statusCode"], r.get("If-Match")
    call = {"process": r["clientId"], "invoked": r["startedAt"], "returned": r["finishedAt"]}
    call |= {"key": r["key"], "outcome": "unknown" if status == 504 else "ok"}
    condition = {"if_present": True} if tag == "*" else {"if_version": tag}
    if r["method"] == "GET":
        return Op("get", None, {"value": r["value"], "version": r["ETag"]}, **call)
    if r["method"] == "DELETE":
        return Op("delete", condition, {"succeeded": status != 412}, **call)
    argument = {"value": r["value"], "if_absent": r.get("If-None-Match") == "*"} | condition
    return Op("put", argument, {"succeeded": status != 412, "version": r["ETag"]}, **call)
