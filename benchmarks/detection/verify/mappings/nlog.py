from dscheck import Op, mapping

OUTCOMES = {None: "ok", "InvalidOperationException": "fail", "TimeoutException": "unknown"}


@mapping(duration_unit="s")
def nlog(record):
    time, _, _, thread, message, properties = record["text"].split("|")
    fields = dict(pair.split("=") for pair in properties.split(", "))
    function = message.split()[0].removeprefix("Try")
    common = {"key": fields["Collection"], "process": thread, "outcome": OUTCOMES[fields.get("Error")]}
    return Op(function, value=fields.get("Item"), returned=time, duration=fields["Elapsed"], **common)
