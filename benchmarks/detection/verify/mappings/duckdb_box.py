from dscheck import Op, parse_value

OUTCOMES = {None: "ok", "rejected": "fail", "timeout": "unknown"}


def duckdb_box(row):
    if row["op"] == "varchar":
        return []
    argument, result, error = (parse_value(row.get(name)) for name in ("input", "output", "error"))
    common = {"key": row["key"], "process": row["client_id"], "outcome": OUTCOMES[error]}
    return Op(row["op"], argument, result, invoked=row["started_at"], returned=row["finished_at"], **common)
