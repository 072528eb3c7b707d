from datetime import datetime

from dscheck import Op, mapping


@mapping(duration_unit="ms")
def to_operation(r):
    start = datetime.strptime(r["Start"], "%d.%m.%Y %H:%M:%S,%f")
    took = float(r["Duration (ms)"].replace(",", "."))
    call = {"value": r.get("Value"), "process": r["Client"], "key": r["Key"], "outcome": r["Status"]}
    return Op(r["Operation"].lower(), invoked=start, duration=took, **call)
