from dscheck import Invoke, Return


def to_operation(r):
    event = r["Value"]
    if not r["Kind"]:
        return Invoke(event["Op"], event["Value"], process=r["ClientId"], key=event["Key"], id=r["Id"])
    outcome = {"": "ok", "refused": "fail", "timeout": "unknown"}[event["Err"]]
    return Return(event["Value"], process=r["ClientId"], id=r["Id"], outcome=outcome)
