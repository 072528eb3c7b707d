import json

from dscheck import Op, mapping


@mapping(duration_unit="ms")
def to_operation(r):
    outcome = {"200": "ok", "429": "fail", "408": "unknown"}[r["resultCode"]]
    value = json.loads(r["customDimensions"]).get("Value")
    call = {"value": value, "process": r["cloud_RoleInstance"], "key": r["target"], "outcome": outcome}
    return Op(r["name"].lower(), invoked=r["timestamp"], duration=float(r["duration"]), **call)
