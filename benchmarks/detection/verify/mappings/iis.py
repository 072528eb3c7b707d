from dscheck import Op, fields_of, mapping


@mapping(duration_unit="ms")
def iis(record):
    value = fields_of(record, "cs-uri-query").get("value", record.get("X-State"))
    call = {"key": record["cs-uri-stem"], "process": record["c-ip"], "outcome": record["sc-status"]}
    times = {"returned": record["time"], "duration": int(record["time-taken"])}
    return Op(record["cs-method"], value=value, **call, **times)
