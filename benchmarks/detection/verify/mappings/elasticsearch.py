from dscheck import Op, mapping


@mapping(records="hits.hits", duration_unit="ns", ignore=["took"])
def to_operation(r):
    event, labels = r["_source"]["event"], r["_source"]["labels"]
    call = {"value": labels.get("value"), "process": r["_source"]["client"]["id"], "key": labels["key"]}
    times = {"invoked": event["start"], "duration": event["duration"]}
    return Op(event["action"], outcome=event["outcome"], **call, **times)
