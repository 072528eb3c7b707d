from dscheck import Op, mapping

FUNCTIONS = {"PUT": "add", "DELETE": "remove", "HEAD": "contains"}


@mapping(duration_unit="s")
def cloudfront(record):
    function, path, status = FUNCTIONS[record["cs-method"]], record["cs-uri-stem"], record["sc-status"]
    common = {"process": record["c-ip"], "returned": record["time"], "duration": float(record["time-taken"])}
    if function == "contains" and status in ("200", "404"):
        return Op(function, path, status == "200", **common)
    return Op(function, path, outcome=status, **common)
