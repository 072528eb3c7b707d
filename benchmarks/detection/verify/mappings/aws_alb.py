import shlex

from dscheck import Op


def to_operation(r):
    words = shlex.split(r["text"])
    method, url, _ = words[12].split()
    outcome = {"200": "ok", "409": "ok", "429": "fail"}.get(words[8], "unknown")
    call = {"process": words[3], "key": url, "invoked": words[21], "returned": words[1], "outcome": outcome}
    return Op({"POST": "acquire", "DELETE": "release"}[method], result=words[8] == "200", **call)
