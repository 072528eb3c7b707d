from dscheck import Invoke, Return


def to_operation(r):
    date, time, _, client, arrow, first, *rest = r["text"].split()
    common = {"process": client, "time": f"{date.replace('/', '-')} {time}"}
    if arrow == "-->":
        function, argument = first.removesuffix(")").split("(")
        return Invoke(function, argument or None, **common)
    if first == "error:":
        return Return(outcome="fail" if rest[0] == "refused" else "unknown", **common)
    return Return(None if first == "nil" else first, **common)
