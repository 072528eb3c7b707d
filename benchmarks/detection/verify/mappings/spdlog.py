from dscheck import Invoke, Return, fields_of, parse_value

PREFIX = r"\[(?P<time>[^]]+)\] .*?\[thread (?P<thread>\d+)\] (?P<phase>\w+)"
OUTCOMES = {None: "ok", "EAGAIN": "fail", "ETIMEDOUT": "unknown"}


def spdlog(record):
    prefix, fields = fields_of(record, "text", PREFIX), fields_of(record, "text")
    event = {"process": prefix["thread"], "time": prefix["time"]}
    if prefix["phase"] == "begin":
        return Invoke(fields["op"], parse_value(fields.get("arg")), key=fields["name"], **event)
    return Return(parse_value(fields.get("ret")), outcome=OUTCOMES[fields.get("err")], **event)
