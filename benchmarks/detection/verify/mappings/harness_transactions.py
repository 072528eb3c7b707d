from dscheck import Op, mapping


@mapping(records="history", time_unit="us")
def to_operation(r):
    micro = [(step["type"], step["key"], step["value"]) for step in r["ops"]]
    outcome = {"committed": "ok", "aborted": "fail", "unknown": "unknown"}[r["status"]]
    return Op(
        "txn", micro=micro, process=r["session"], outcome=outcome, invoked=r["begin"], returned=r["end"]
    )
