from dscheck import Op

OUTCOMES = {"": "ok", "ConnectionRefusedError": "fail", "TimeoutError": "unknown"}


def to_operation(r):
    tags, error = r["attributes"], r["status"].get("description", "").partition(":")[0]
    call = {"process": tags["thread.name"], "key": tags["app.name"], "value": tags.get("app.item")}
    return Op(r["name"], outcome=OUTCOMES[error], invoked=r["start_time"], returned=r["end_time"], **call)
