from dscheck import Op, fields_of

LINE = r"\w, \[(?P<time>\S+) #(?P<pid>\d+)\].*?redis: (?P<f>\w+) (?P<key>\S+)( (?P<sent>\S+))?"
REPLY = r'( PX (?P<ttl>\d+))? => ("(?P<got>[^"]*)"|RedisClient::(?P<error>\w+)|\w+) \((?P<took>\S+)\)'
FUNCTIONS = {"LPUSH": "enqueue", "RPOP": "dequeue", "GET": "get", "SET": "put", "DEL": "delete"}


def ruby_logger(record):
    line = fields_of(record, "text", LINE + REPLY)
    outcome = {None: "ok", "CannotConnectError": "fail", "ReadTimeoutError": "unknown"}[line.get("error")]
    common = {"key": line["key"], "process": line["pid"], "returned": line["time"], "duration": line["took"]}
    return Op(FUNCTIONS[line["f"]], value=line.get("sent", line.get("got")), outcome=outcome, **common)
