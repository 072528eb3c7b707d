import json

from dscheck import Op, mapping


@mapping(records="events", time_unit="ms", duration_unit="ms", ignore=["logStreamName"])
def to_operation(r):
    f = json.loads(r["message"])
    call = {"value": f.get("value"), "process": f["client"], "key": f.get("key"), "outcome": f["status"]}
    return Op(f["op"], returned=r["timestamp"], duration=f["duration_ms"], **call)
