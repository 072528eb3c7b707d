import re

from dscheck import Op, mapping


@mapping(duration_unit="ms")
def to_operation(r):
    pattern = r"(\S+ \S+) \[(\S+)\] .* - (\w+)\(([^,]+?)(?:, (.+))?\) (?:returned|threw) (\S+) in (\d+) ms"
    time, thread, method, key, argument, reply, took = re.match(pattern, r["text"]).groups()
    function = {"offer": "enqueue", "poll": "dequeue"}.get(method, method)
    outcome = {"ConnectException": "fail", "TimeoutException": "unknown"}.get(reply, "ok")
    result = reply if outcome == "ok" and reply != "null" else None
    times = {"returned": time, "duration": int(took)}
    return Op(function, argument=argument, result=result, process=thread, key=key, outcome=outcome, **times)
