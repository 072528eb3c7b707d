from dscheck import Op, parse_value


def to_operation(r):
    outcome = {"True": "ok", "False": "fail", None: "unknown"}[r.get("ok")]
    value = parse_value(r.get("value", "null").removesuffix(".0"))
    times = {"invoked": r["t_start"], "returned": r["t_end"]}
    return Op(r["op"], value=value, process=r["worker"], key=r["key"], outcome=outcome, **times)
