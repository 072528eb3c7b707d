from dscheck import Op, mapping


@mapping(records="ResultSet.Rows", duration_unit="ms")
def athena(record):
    time, caller, api, key, checksum, status, took, *_ = (cell.get("VarCharValue") for cell in record["Data"])
    if time == "request_time":
        return []
    outcome = "fail" if status == "429" else status
    common = {"key": key, "process": caller, "outcome": outcome, "invoked": time, "duration": took}
    return Op(api.removesuffix("Object"), value=checksum, **common)
