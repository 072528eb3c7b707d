import re

from dscheck import Op, mapping

HTTP = {"200": "ok", "404": "absent", "429": "fail", "504": "unknown"}


@mapping(time_unit="s", duration_unit="s")
def to_operation(r):
    client, method, key, status = re.match(r'(\S+) .*?"(\w+) /kv/(\S+) \S+ (\d+)', r["text"]).groups()
    value = None if r["value"] == "-" else r["value"]
    times = {"returned": float(r["msec"]), "duration": float(r["rt"])}
    return Op(method.lower(), value=value, process=client, key=key, outcome=HTTP[status], **times)
