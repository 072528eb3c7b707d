import json

from dscheck import Op, mapping


@mapping(datatype="versioned-kv")
def to_operation(r):
    status, tag = int(r["http_status"]), r.get("if_match")
    call = {"process": r["worker"], "invoked": r["start_time"], "returned": r["end_time"]}
    call |= {"key": r.get("key"), "outcome": "unknown" if status == 504 else "ok"}
    condition = {"if_present": True} if tag == "*" else {"if_version": tag}
    match r["operation"]:
        case "GetObject":
            return Op("get", None, {"value": r.get("body"), "version": r.get("etag")}, **call)
        case "PutObject":
            argument = {"value": r["body"], "if_absent": r.get("if_none_match") == "*"} | condition
            return Op("put", argument, {"succeeded": status != 412, "version": r.get("etag")}, **call)
        case "DeleteObject":
            return Op("delete", condition, {"succeeded": status != 412}, **call)
    argument = {"prefix": r["prefix"], "limit": int(r.get("max_keys", 0)), "atomic": False}
    page = {"entries": json.loads(r.get("contents", "[]")), "more": r.get("is_truncated") == "true"}
    return Op("range", argument, page, **call)
