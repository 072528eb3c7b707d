from dscheck import Op, parse_value


def to_operation(r):
    call = {"process": r["conn_id"], "key": r["pk"], "invoked": r["start_time"], "returned": r["end_time"]}
    call["outcome"] = {"0": "ok", "1213": "fail"}.get(r["errno"], "unknown")
    value, expected = parse_value(r["val"]), parse_value(r["where_val"])
    if expected is not None:
        return Op("cas", argument=(expected, value), result=r["rows_affected"] == "1", **call)
    return Op({"SELECT": "read", "UPDATE": "write"}[r["stmt"]], value=value, **call)
