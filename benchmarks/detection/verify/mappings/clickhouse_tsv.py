from dscheck import Op, mapping


@mapping(duration_unit="ms")
def to_operation(r):
    outcome = {None: "ok", "CONNECTION_REFUSED": "fail"}.get(r.get("error"), "unknown")
    value = None if r["data"] == "\\N" else r["data"]
    times = {"returned": r["event_time_microseconds"], "duration": int(r["duration_ms"])}
    return Op(
        r["op_name"].lower(), value=value, process=r["thread_id"], key=r["path"], outcome=outcome, **times
    )
