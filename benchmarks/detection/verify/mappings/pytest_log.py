from ast import literal_eval

from dscheck import Op, fields_of

LINE = r"(?P<time>\S+ \S+) \w+ +(?P<thread>\S+) \S+ (?P<f>\w+)\((?P<arg>.+?)?\) "
REPLY = r"(returned (?P<result>.*)|raised (?P<error>\w+)) in (?P<took>[\d.]+s)"


def pytest_log(record):
    line = fields_of(record, "text" if "text" in record else "prefix", LINE + REPLY)
    argument, result = (literal_eval(line.get(name, "None")) for name in ("arg", "result"))
    call = {"process": line["thread"], "returned": line["time"], "duration": line["took"]}
    call["outcome"] = {None: "ok", "SerializationFailure": "fail"}.get(line.get("error"), "unknown")
    call |= {"micro": result or argument} if line["f"] == "transaction" else {"value": argument or result}
    return Op({"balances": "read", "transaction": "txn"}.get(line["f"], line["f"]), **call)
