from dscheck import Op


def to_operation(r):
    function = {"findOne": "get", "replaceOne": "put", "deleteOne": "delete"}[r["op"]]
    outcome = {None: "ok", "NotWritablePrimary": "fail"}.get(r.get("error"), "unknown")
    times = {"invoked": r["startedAt"]["$date"], "returned": r["endedAt"]["$date"]}
    return Op(function, value=r.get("value"), process=r["client"], key=r["docId"], outcome=outcome, **times)
