from dscheck import Op, mapping


@mapping(duration_unit="s")
def to_operation(r):
    date, time, _, thread = r["text"].split()[:4]
    outcome = {"ok": "ok", "refused": "fail", "timeout": "unknown"}[r["status"]]
    value = None if r["value"] == "None" else r["value"]
    times = {"returned": f"{date} {time}", "duration": float(r["elapsed"])}
    return Op(r["op"], value=value, process=thread, outcome=outcome, **times)
