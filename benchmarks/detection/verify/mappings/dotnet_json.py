from dscheck import Op, mapping

FUNCTIONS = {"ReadAsync": "read", "WriteAsync": "write", "CompareExchangeAsync": "cas", "AddAsync": "add"}


@mapping(duration_unit="ms")
def to_operation(r):
    state, scope, error = r["State"], r["Scopes"][0], r.get("Exception")
    function = FUNCTIONS[state["Operation"]]
    argument = (scope["Comparand"], scope["Value"]) if function == "cas" else scope.get("Value")
    outcome = "ok" if error is None else "fail" if "refused" in error else "unknown"
    call = {"process": scope["Worker"], "key": state["Key"], "result": scope.get("Result")}
    return Op(
        function, argument, outcome=outcome, returned=r["Timestamp"], duration=state["ElapsedMs"], **call
    )
