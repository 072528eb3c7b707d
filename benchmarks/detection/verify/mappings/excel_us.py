from datetime import datetime

from dscheck import Op


def to_operation(r):
    start, end = (datetime.strptime(r[name], "%m/%d/%Y %I:%M:%S %p") for name in ("Start Time", "End Time"))
    outcome = {"Completed": "ok", "Failed": "fail", "Timed out": "unknown"}[r["Status"]]
    call = {"result": r.get("Granted") != "FALSE", "process": r["Job"], "key": r["Resource"]}
    return Op(r["Action"].lower(), outcome=outcome, invoked=start, returned=end, **call)
