from dscheck import Op, mapping, parse_value

OUTCOMES = {"null": "ok", "RejectedExecutionException": "fail", "TimeoutException": "unknown"}


@mapping(time_unit="ns")
def java_util_logging(record):
    if "Invocation[" not in record["text"]:
        return []
    call = dict(pair.split("=") for pair in record["text"].partition("[")[2].rstrip("]").split(", "))
    times = {"invoked": int(call["startNanos"]), "returned": int(call["endNanos"])}
    function, values = call["method"].replace("nextId", "generate"), (call["arg"], call["returned"])
    outcome = OUTCOMES[call["thrown"]]
    return Op(function, *map(parse_value, values), process=call["thread"], outcome=outcome, **times)
