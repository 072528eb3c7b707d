from dscheck import Op, fields_of

LINE = r"\] (?P<day>\S+) - (?P<time>\S+) \| (?P<status>\d+) \| +(?P<took>\S+) \| +(?P<ip>\S+) \| (?P<f>\w+)"
PATH = r' +"/(?P<key>\w+)/(?P<element>[^"?]+)'
FUNCTIONS = {"PUT": "add", "DELETE": "remove", "HEAD": "contains"}


def to_operation(r):
    line = fields_of(r, "text", LINE + PATH)
    outcome = {"429": "fail", "504": "unknown"}.get(line["status"], "ok")
    found = line["status"] == "200" if line["f"] == "HEAD" else None
    times = {"returned": f"{line['day']} {line['time']}", "duration": line["took"]}
    call = {"process": line["ip"], "key": line["key"], "outcome": outcome}
    return Op(FUNCTIONS[line["f"]], line["element"], result=found, **call, **times)
