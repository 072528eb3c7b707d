from dscheck import Op, fields_of, mapping, parse_value

OUTCOMES = {"None": "ok", "Rejected()": "fail", "TimeoutError()": "unknown"}


@mapping(duration_unit="s")
def to_operation(r):
    line = fields_of(r, "text")
    argument, result = (
        None if line[name] == "None" else parse_value(line[name]) for name in ("args", "result")
    )
    call = {"process": line["worker"], "key": line["target"], "outcome": OUTCOMES[line["exc"]]}
    return Op(line[2], argument, result=result, returned=line[0], duration=float(line["seconds"]), **call)
