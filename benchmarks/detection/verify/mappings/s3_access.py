import re
from datetime import datetime

from dscheck import Op, mapping


@mapping(duration_unit="ms")
def to_operation(r):
    pattern = r'\[(.*?)\] (\S+) .* REST\.(\w+)\.OBJECT (\S+) ".*?" (\d+) \S+ \S+ \S+ (\d+)'
    date, client, method, name, status, took = re.search(pattern, r["text"]).groups()
    function = {"PUT": "add", "DELETE": "remove", "HEAD": "contains"}[method]
    outcome = {"200": "ok", "404": "ok", "429": "fail"}.get(status, "unknown")
    times = {"invoked": datetime.strptime(date, "%d/%b/%Y:%H:%M:%S %z"), "duration": int(took)}
    return Op(function, argument=name, result=status == "200", process=client, outcome=outcome, **times)
