from dscheck import Op, mapping


@mapping(duration_unit="ms")
def iis(record):
    if record["text"].startswith("#"):
        return []
    date, time, _, method, path, query, _, _, client, _, _, status, _, _, took, got, *_ = record[
        "text"
    ].split()
    value = query.removeprefix("value=") if method == "PUT" else None if got == "-" else got
    times = {"returned": f"{date} {time}", "duration": int(took)}
    return Op(method, value=value, key=path, process=client, outcome=status, **times)
