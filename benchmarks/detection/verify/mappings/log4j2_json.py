from dscheck import Op, mapping, parse_value


@mapping(time_unit="ns", duration_unit="ms")
def to_operation(r):
    call = r["contextMap"]
    end = r["instant"]["epochSecond"] * 10**9 + r["instant"]["nanoOfSecond"]
    times = {"returned": end, "duration": int(call["elapsedMs"])}
    value = parse_value(call.get("value", "null"))
    return Op(call["op"], value=value, process=r["thread"], key=call["key"], outcome=call["status"], **times)
