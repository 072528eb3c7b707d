from dscheck import Op, parse_value

OUTCOMES = {None: "ok", "Unavailable": "fail", "ReadTimeout": "unknown", "WriteTimeout": "unknown"}


def cqlsh(row):
    value, expected, exception = (parse_value(row.get(name)) for name in ("val", "if_val", "exception"))
    common = {"key": row["pk"], "process": row["client"], "outcome": OUTCOMES[exception]}
    common |= {"invoked": row["started"], "returned": row["finished"]}
    if row["statement"] == "UPDATE_IF":
        return Op("cas", (expected, value), row.get("applied") == "True", **common)
    return Op("read" if row["statement"] == "SELECT" else "write", value=value, **common)
