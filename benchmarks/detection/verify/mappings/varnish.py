from dscheck import Op, fields_of, mapping

LINE = (
    r'(?P<ip>\S+) .*? "(?P<method>\w+) (?P<url>\S+) \S+" (?P<status>\d+) \d+ "-" "[^"]*" '
    r'(?P<start>\d+) (?P<took>\d+) \w+ "(-|(?P<sent>[^"]*))" "(-|(?P<got>[^"]*))"'
)


@mapping(duration_unit="us")
def varnish(record):
    line = fields_of(record, "text", LINE)
    common = {"key": line["url"], "process": line["ip"], "invoked": line["start"], "duration": line["took"]}
    outcome = "fail" if line["status"] == "429" else line["status"]
    return Op(line["method"], value=line.get("sent", line.get("got")), outcome=outcome, **common)
