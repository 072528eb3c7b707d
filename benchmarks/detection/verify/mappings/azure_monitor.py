from dscheck import Op, mapping

OUTCOMES = {"BlobNotFound": "absent", "ServerBusy": "fail", "OperationTimedOut": "unknown"}


@mapping(duration_unit="ms", ignore=["StatusCode", "Category", "ServerLatencyMs", "CallerIpAddress"])
def azure_monitor(row):
    common = {"key": row["ObjectKey"], "outcome": OUTCOMES.get(row["StatusText"], "ok")}
    common |= {"returned": row["TimeGenerated [UTC]"], "duration": row["DurationMs"]}
    if "ConditionsUsed" in row:
        return Op("cas", (None, row["RequestMd5"]), row["StatusText"] == "Success", **common)
    value = row.get("RequestMd5", row.get("ResponseMd5"))
    return Op(row["OperationName"].removesuffix("Blob"), value=value, **common)
