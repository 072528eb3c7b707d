from dscheck import Op, mapping


@mapping(time_unit="ms")
def to_operation(r):
    if not r["text"].startswith("REQUEST"):
        return []
    _, user, _, name, start, end, status, *message = r["text"].split("\t")
    outcome = "ok" if status == "OK" or "found 409" in message[0] else "fail"
    return Op(
        name, result=status == "OK", process=user, outcome=outcome, invoked=int(start), returned=int(end)
    )
