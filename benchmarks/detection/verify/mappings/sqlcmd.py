import json

from dscheck import Op

OUTCOMES = {"NULL": "ok", "1205": "fail", "-2": "unknown"}


def sqlcmd(record):
    common = {"process": record["SessionId"], "outcome": OUTCOMES[record["ErrorNumber"]]}
    common |= {"invoked": record["StartTime"], "returned": record["EndTime"]}
    if record["ProcName"] == "usp_Transfer":
        accounts = {"from": record["FromAccount"], "to": record["ToAccount"]}
        return Op("transfer", accounts | {"amount": int(record["Amount"])}, **common)
    return Op("read", result=json.loads(record["Balances"].lower()), **common)
