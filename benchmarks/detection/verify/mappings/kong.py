from dscheck import Op, mapping


@mapping(duration_unit="ms", ignore=["latencies", "request.url", "request.size", "response.size"])
def kong(record):
    request, response = record["request"], record["response"]
    common = {"key": request["uri"], "process": record["consumer"]["username"]}
    common |= {"invoked": record["started_at"], "duration": record["latencies"]["request"]}
    if expected := request["headers"].get("if-match"):
        swap, status = (expected.strip('"'), request["body"]), response["status"]
        return Op("cas", swap, status == 200, outcome=200 if status == 412 else status, **common)
    value = request.get("body", response.get("body"))
    return Op(request["method"], value=value, outcome=response["status"], **common)
