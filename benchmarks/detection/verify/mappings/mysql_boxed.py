from dscheck import Op, parse_value


def to_operation(r):
    call = {"process": r["teller"], "invoked": r["started"], "returned": r["finished"]}
    call["outcome"] = {"committed": "ok", "rolled back": "fail", "timeout": "unknown"}[r["status"]]
    if r["action"] == "read":
        return Op("read", result=parse_value(r["balances"]), **call)
    transfer = {"from": r["from_account"], "to": r["to_account"], "amount": int(r["amount"])}
    return Op("transfer", argument=transfer, **call)
