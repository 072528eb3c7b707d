from dscheck import Op, mapping

OUTCOMES = {None: "ok", "connection refused": "fail", "i/o timeout": "unknown"}


@mapping(duration_unit="ms", ignore=["error", "status_code"])
def honeycomb(row):
    common = {"key": row.get("app.cache.key"), "outcome": OUTCOMES[row.get("status_message")]}
    common |= {"invoked": row["Timestamp"], "duration": row["duration_ms"]}
    value = row.get("app.cache.value")
    if row["name"] == "cache.cas":
        return Op("cas", (row["app.cache.previous"], value), row.get("app.cache.swapped") == "true", **common)
    return Op(row["name"].removeprefix("cache."), value=value, **common)
