from dscheck import Op, mapping

HTTP = {200: "ok", 404: "absent", 429: "fail", 504: "unknown"}


@mapping(time_unit="s", ignore=["error", "throttle", "fault"])
def to_operation(r):
    tags, outcome = r["annotations"], HTTP[r["http"]["response"]["status"]]
    call = {"process": r["user"], "key": tags["item"], "value": tags.get("content")}
    return Op(tags["operation"], outcome=outcome, invoked=r["start_time"], returned=r["end_time"], **call)
