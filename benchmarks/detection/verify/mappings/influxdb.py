from dscheck import Op, mapping, parse_value

OUTCOMES = {"ok": "ok", "refused": "fail", "timeout": "unknown"}


@mapping(duration_unit="ns")
def influxdb(row):
    common = {"key": row["key"], "process": row["agent"], "outcome": OUTCOMES[row["status"]]}
    common |= {"invoked": row["_time"], "duration": row["latency_ns"]}
    return Op(row["operation"], value=parse_value(row.get("value")), **common)
