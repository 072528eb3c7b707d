from datetime import datetime

from dscheck import Op, mapping


@mapping(duration_unit="ms")
def to_operation(r):
    end = datetime.strptime("2025" + r["text"][1:21], "%Y%m%d %H:%M:%S.%f")
    outcome = {None: "ok", "connection refused": "fail"}.get(r.get("err"), "unknown")
    times = {"returned": end, "duration": float(r["latency"].removesuffix("ms"))}
    return Op(r["verb"], value=r.get("item"), process=r["worker"], outcome=outcome, **times)
