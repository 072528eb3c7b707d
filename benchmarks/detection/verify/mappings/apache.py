import re

from dscheck import Op, mapping

HTTP = {"200": "ok", "404": "absent", "429": "fail", "504": "unknown"}


@mapping(time_unit="us", duration_unit="us")
def to_operation(r):
    pattern = r'(\S+) .*?"(\w+) /kv/(\S+) \S+ (\d+) \d+ (\d+) (\d+) "(?:-|(.*?))" "(?:-|(.*?))"'
    client, method, key, status, start, took, sent, received = re.match(pattern, r["text"]).groups()
    call = {"argument": sent, "result": received, "process": client, "key": key, "outcome": HTTP[status]}
    return Op(method.lower(), invoked=int(start), duration=int(took), **call)
