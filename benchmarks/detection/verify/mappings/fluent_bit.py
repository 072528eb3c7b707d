import json

from dscheck import Op, mapping


@mapping(duration_unit="ms")
def fluent_bit(record):
    time, call = json.loads(record["text"].partition(": ")[2])
    common = {"key": call["topic"], "process": call["instance"], "outcome": call["status"]}
    common |= {"returned": time, "duration": call["elapsed_ms"]}
    if call["action"] == "fetch":
        return Op("poll", result=[(m["offset"], m["payload"]) for m in call.get("messages", [])], **common)
    if call["action"] == "produce":
        return Op("send", call["payload"], call.get("offset"), **common)
    return Op(call["action"], value=call.get("payload"), **common)
