from dscheck import Op, mapping


@mapping(duration_unit="ms", ignore=["ctx", "attr.command", "attr.ok", "attr.errMsg", "attr.errCode"])
def mongod(record):
    attr, command = record["attr"], record["attr"]["command"]
    lock = command["documents"][0] if "insert" in command else command["deletes"][0]["q"]
    common = {"key": lock["_id"], "process": lock["owner"], "outcome": "fail" if "errName" in attr else "ok"}
    common |= {"returned": record["t"]["$date"], "duration": attr["durationMillis"]}
    if "insert" in command:
        return Op("acquire", result=attr.get("ninserted") == 1, **common)
    return Op("release", result=attr.get("ndeleted") == 1, **common)
