from dscheck import Op


def to_operation(r):
    function = {"SELECT": "read", "UPDATE": "write"}[r["command"]]
    outcome = {"committed": "ok", "aborted": "fail", "unknown": "unknown"}[r["state"]]
    call = {
        "transaction": r["txid"],
        "process": r["pid"],
        "invoked": r["xact_start"],
        "returned": r["xact_end"],
    }
    return Op(function, key=r["row_id"], value=r.get("val"), outcome=outcome, **call)
