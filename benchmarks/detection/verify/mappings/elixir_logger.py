from dscheck import Op, fields_of, mapping

LINE = r"(?P<time>\S+) pid=(?P<pid>\S+) duration_us=(?P<took>\d+) .*Counter\.(?P<f>\w+)\(:(?P<key>\w+)"
REST = r"(, (?P<delta>\d+))?\) -> (:ok|\{:ok, (?P<total>\d+)\}|\{:error, :(?P<error>\w+)\})"


@mapping(duration_unit="us")
def elixir_logger(record):
    line = fields_of(record, "text", LINE + REST)
    outcome = {None: "ok", "overloaded": "fail", "timeout": "unknown"}[line.get("error")]
    common = {"key": line["key"], "process": line["pid"], "returned": line["time"], "duration": line["took"]}
    if line["f"] == "value":
        return Op("read", result=int(line.get("total", 0)), outcome=outcome, **common)
    return Op("add", int(line.get("delta", 1)), outcome=outcome, **common)
