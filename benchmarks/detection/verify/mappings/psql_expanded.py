from dscheck import Op

OUTCOMES = {"00000": "ok", "40001": "fail", "08006": "unknown"}


def to_operation(r, row):
    name, _, cell = (part.strip() for part in r["text"].partition("|"))
    row[name] = cell or None
    if name != "ended":
        return []
    call = {"process": row["backend_pid"], "key": row["row_key"], "outcome": OUTCOMES[row["sqlstate"]]}
    return Op(row["action"], value=row["row_value"], invoked=row["began"], returned=row["ended"], **call)
