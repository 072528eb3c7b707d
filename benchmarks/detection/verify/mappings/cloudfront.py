from dscheck import Op, mapping

FUNCTIONS = {"PUT": "add", "DELETE": "remove", "HEAD": "contains"}


@mapping(duration_unit="s")
def cloudfront(record):
    if record["text"].startswith("#"):
        return []
    date, time, _, _, client, method, _, path, status, *_, took, _ = record["text"].split("\t")
    common = {"process": client, "returned": f"{date} {time}", "duration": float(took)}
    if method == "HEAD" and status in ("200", "404"):
        return Op("contains", path, status == "200", **common)
    return Op(FUNCTIONS[method], path, outcome=status, **common)
