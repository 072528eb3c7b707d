from dscheck import Op, fields_of, mapping


@mapping(ignore=["Time"])
def go_test_json(record):
    if "worker=" not in record.get("Output", ""):
        return []
    line = fields_of(record, "Output")
    common = {"key": line.get("key"), "process": line["worker"], "invoked": line["start"]}
    common |= {"duration": line["took"], "error": None if line["err"] == "<nil>" else line["err"]}
    if line["op"] == "CompareAndSwap":
        return Op("cas", (line["old"], line["new"]), line["got"] == "true", **common)
    value = line.get("new", line.get("got"))
    return Op(line["op"], value=None if value == "<nil>" else value, **common)
