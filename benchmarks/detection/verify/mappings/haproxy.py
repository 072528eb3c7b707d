import re
from datetime import datetime

from dscheck import Op, mapping

HTTP = {"200": "ok", "404": "absent", "429": "fail", "504": "unknown"}


@mapping(duration_unit="ms")
def to_operation(r):
    pattern = r'\]: (\S+) \[(\S+)\] \S+ \S+ \S+/(\d+) (\d+) .* \{(.+)?\} \{(.+)?\} "(\w+) /kv/(\S+)'
    client, date, took, status, sent, received, method, key = re.search(pattern, r["text"]).groups()
    start = datetime.strptime(date, "%d/%b/%Y:%H:%M:%S.%f")
    call = {"argument": sent, "result": received, "process": client, "key": key, "outcome": HTTP[status]}
    return Op(method.lower(), invoked=start, duration=int(took), **call)
