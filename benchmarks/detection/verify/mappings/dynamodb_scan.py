from dscheck import Op, mapping

OUTCOMES = {"ProvisionedThroughputExceededException": "fail", "TimeoutError": "unknown"}


@mapping(records="Items")
def dynamodb_scan(item):
    row = {name: item[name].get("S", item[name].get("N")) for name in item}
    common = {"key": row["itemKey"], "process": row["workerId"], "invoked": row["sentAt"]}
    common |= {"returned": row["receivedAt"], "outcome": OUTCOMES.get(row.get("errorCode"), "ok")}
    if "conditionExpression" in row:
        return Op("cas", (row.get("expectedPayload"), row["payload"]), "errorCode" not in row, **common)
    return Op(row["operation"].removesuffix("Item"), value=row.get("payload"), **common)
