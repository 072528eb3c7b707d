from dscheck import Op, mapping

FUNCTIONS = {"GetEntry": "get", "PutEntry": "put", "DeleteEntry": "delete", "NextId": "generate"}
OUTCOMES = {"OK": "ok", "NotFound": "absent", "ResourceExhausted": "fail", "DeadlineExceeded": "unknown"}


@mapping(duration_unit="ms", ignore=["level", "msg", "error", "grpc.start_time"])
def grpc_middleware(record):
    value = record.get("grpc.request.data", record.get("grpc.response.data", record.get("grpc.response.id")))
    common = {"key": record.get("grpc.request.name"), "process": record["peer.address"]}
    common |= {"returned": record["ts"], "duration": record["grpc.time_ms"]}
    return Op(FUNCTIONS[record["grpc.method"]], value=value, outcome=OUTCOMES[record["grpc.code"]], **common)
