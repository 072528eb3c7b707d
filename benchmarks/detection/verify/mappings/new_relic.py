from dscheck import Op, mapping

FUNCTIONS = {"enqueue": "enqueue", "claim": "dequeue", "increment": "inc", "show": "read"}


@mapping(records="data.actor.account.nrql.results", duration_unit="s", ignore=["error"])
def new_relic(event):
    _, key, action = event["name"].split("/")
    common = {
        "outcome": event["http.statusCode"],
        "invoked": event["timestamp"],
        "duration": event["duration"],
    }
    return Op(FUNCTIONS[action], value=event.get("jobId", event.get("count")), key=key, **common)
