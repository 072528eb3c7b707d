from dscheck import Op, mapping


@mapping(records="data", duration_unit="ns")
def to_operation(r):
    f = r["attributes"]["attributes"]
    outcome = {None: "ok", "ConnectionRefused": "fail"}.get(f.get("error", {}).get("kind"), "unknown")
    call = {"value": f.get("value"), "process": f["usr"]["id"], "key": f["key"], "outcome": outcome}
    return Op(f["operation"], returned=r["attributes"]["timestamp"], duration=f["duration"], **call)
