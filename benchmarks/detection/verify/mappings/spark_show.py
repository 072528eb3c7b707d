import re

from dscheck import Op


def spark_show(row):
    micro = [
        (kind, key, None if value == "NULL" else value)
        for kind, column in (("r", "read_set"), ("w", "write_set"))
        for key, value in re.findall(r"(\w+) -> ([\w-]+)", row.get(column, ""))
    ]
    outcome = {"COMMITTED": "ok", "ABORTED": "fail", "UNKNOWN": "unknown"}[row["state"]]
    times = {"invoked": row["begin_ts"], "returned": row["end_ts"]}
    return Op("txn", micro=micro, process=row["session_id"], outcome=outcome, **times)
