import json

from dscheck import Op


def sqlcmd(record):
    if "usp_" not in record["text"]:
        return []
    session, procedure, source, target, amount, balances, error, *times = record["text"].split()
    common = {"process": session, "outcome": {"NULL": "ok", "1205": "fail", "-2": "unknown"}[error]}
    common |= {"invoked": " ".join(times[:2]), "returned": " ".join(times[2:4])}
    if procedure == "usp_Transfer":
        return Op("transfer", {"from": source, "to": target, "amount": int(amount)}, **common)
    return Op("read", result=json.loads(balances.lower()), **common)
