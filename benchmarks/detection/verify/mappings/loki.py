import shlex

from dscheck import Op, mapping


@mapping(records="data.result", time_unit="ns", duration_unit="ms")
def to_operation(r):
    for time, line in r["values"]:
        f = dict(pair.split("=") for pair in shlex.split(line))
        call = {"value": f.get("value"), "process": f["client"], "key": f["key"], "outcome": f["status"]}
        yield Op(f["op"], returned=int(time), duration=float(f["duration_ms"]), **call)
