from dscheck import Op, mapping

FUNCTIONS = {"PUT": "add", "DELETE": "remove", "HEAD": "contains"}
OUTCOMES = {"200": "ok", "404": "ok", "429": "fail", "504": "unknown"}


@mapping(time_unit="s", duration_unit="ms")
def to_operation(r):
    end, took, client, reply, _, method, url, *_ = r["text"].split()
    status, (key, element) = reply[-3:], url.partition("?")[0].split("/")[-2:]
    call = {"process": client, "key": key, "returned": float(end), "duration": int(took)}
    found = status == "200" if method == "HEAD" else None
    return Op(FUNCTIONS[method], element, result=found, outcome=OUTCOMES[status], **call)
