from dscheck import Op, mapping


@mapping(duration_unit="ms")
def to_operation(r):
    function = {"Get": "get", "Set": "put", "NextId": "generate"}[r["Operation"]]
    outcome = "ok" if "@x" not in r else "fail" if "refused" in r["@x"] else "unknown"
    times = {"returned": r["@t"], "duration": r["Elapsed"]}
    return Op(function, value=r["Value"], process=r["ThreadId"], key=r["Key"], outcome=outcome, **times)
