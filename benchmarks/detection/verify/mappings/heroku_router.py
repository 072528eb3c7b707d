from dscheck import Op, fields_of

SET = {"PUT": "add", "DELETE": "remove", "HEAD": "contains"}
LOCK = {"POST": "acquire", "DELETE": "release"}


def to_operation(r):
    line = fields_of(r, "text")
    _, _, key, *element = line["path"].split("/")
    function = (SET if element else LOCK)[line["method"]]
    outcome = {"429": "fail", "503": "unknown"}.get(line["status"], "ok")
    result = line["status"] == "200" if function in ("contains", "acquire") else None
    call = {"process": line["fwd"], "key": key, "returned": line[0], "duration": line["service"]}
    return Op(function, *element, result=result, outcome=outcome, **call)
