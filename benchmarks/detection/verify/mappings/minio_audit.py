from dscheck import Op, mapping


@mapping(duration_unit="ns")
def to_operation(r):
    api, sent, etag = r["api"], r["requestHeader"], r["responseHeader"].get("ETag")
    call = {"process": r["remotehost"], "key": api["object"], "returned": r["time"]}
    call["duration"] = int(api["timeToResponse"].removesuffix("ns"))
    call["outcome"] = {429: "fail", 504: "unknown"}.get(api["statusCode"], "ok")
    if api["name"] == "GetObject":
        return Op("read", result=etag, **call)
    if sent.get("If-None-Match") == "*":
        return Op("cas", argument=(None, sent["Content-Md5"]), result=api["statusCode"] == 200, **call)
    return Op("write", argument=sent["Content-Md5"], **call)
