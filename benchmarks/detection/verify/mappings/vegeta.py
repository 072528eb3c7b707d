from base64 import b64decode

from dscheck import Op, mapping

HTTP = {"200": "ok", "404": "absent", "429": "fail", "504": "unknown"}


@mapping(duration_unit="ns")
def to_operation(r):
    call = {"result": b64decode(r["body"]).decode(), "outcome": HTTP[str(r["code"])]}
    return Op("generate", invoked=r["timestamp"], duration=r["latency"], **call)
