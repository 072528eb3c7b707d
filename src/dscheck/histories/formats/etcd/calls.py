"""Translate the records of etcd's `operations.json` and `watch.json` into calls of a `versioned-kv`.

>>> put = {"Type": "put-operation", "Put": {"Key": "a", "Value": {"Value": "1"}}}
>>> request = {"Type": "txn", "Txn": {"OperationsOnSuccess": [put]}}
>>> record = {"ClientId": 1, "Input": request, "Call": 10, "Return": 20}
>>> parse_operation(record | {"Output": {"Txn": {}, "Revision": 2}}, line=1).request
Step(function='put', argument={'key': 'a', 'value': '1'}, result={'revision': 2})

etcd's `ModRevision`, the revision of a key's last change, becomes `version`. Its `Version`, the number of
writes since the key was created, becomes `writes`. The functions raise AttributeError, KeyError, TypeError or
ValueError if a record is malformed.

In an argument, `at` is the revision to read or to compact at. In a result, `"exists": True` stands for a
value that is present but not shown.
"""

from collections.abc import Iterator
from typing import Any, Final, NamedTuple

from dscheck.histories.sources.json_objects import Object

_REFUSALS: Final = {
    "mvcc: required revision has been compacted": "compacted",
    "mvcc: required revision is a future revision": "future",
}
"""The errors that are definite results of a request. Any other error leaves its outcome unknown."""
_NO_END: Final = "\0"
"""etcd's end of a range that includes all later keys."""


class Step(NamedTuple):
    """A request with its response, or one operation inside a transaction."""

    function: str
    """Such as "put" or "txn".

    The argument of a `txn` has its conditions in `if`, and the steps of its two branches in `then` and
    `else`, each with its function in `f`.
    """
    argument: Object
    result: Object | None
    """None if it may or may not have taken effect."""


class Call(NamedTuple):
    process: Any
    request: Step
    start: int
    end: int
    line: int

    def list_steps(self) -> list[Step]:
        """Return the steps that ran; without a response, those that may have run."""
        function, argument, result = self.request
        if function != "txn":
            return [self.request]
        if result is None:
            return [
                Step(step["f"], step, None) for name in ("then", "else") for step in argument.get(name, ())
            ]
        steps = argument.get("then" if result["succeeded"] else "else", ())
        return [
            Step(step["f"], step, step_result)
            for step, step_result in zip(steps, result["results"], strict=True)
        ]


def parse_operation(operation: Object, line: int) -> Call | None:
    """Return the call, or None for a request that cannot affect any key."""
    response = operation.get("Output") or {}
    refusal = response.get("ClientError")
    # `PartialResponse` and `Persisted` mark a request that took effect, although its client got no reply. Its
    # result is missing, so it is treated like one of unknown outcome.
    is_answered = bool(response) and not any(map(response.get, ("Error", "PartialResponse", "Persisted")))
    request = _parse_request(operation["Input"], response if is_answered and not refusal else None)
    if request is None:
        return None
    if refusal in _REFUSALS:
        request = request._replace(result={"error": _REFUSALS[refusal]})
    elif request.result is not None and request.function != "compact":  # compact may report a stale revision
        request.result.update(_get_nonzero(response, revision="Revision"))
    start = int(operation["Call"])
    return Call(operation["ClientId"], request, start, max(start, int(operation["Return"])), line)


def _parse_request(request: Object, response: Object | None) -> Step | None:
    acknowledgement: Object | None = None if response is None else {}
    match request["Type"]:
        case "range":
            return _parse_range(request["Range"], None if response is None else {**response["Range"]})
        case "txn":
            return _parse_txn(request["Txn"], None if response is None else {**response["Txn"]})
        case "leaseGrant":
            lease = _get_number(request["LeaseGrant"], "LeaseID")  # 0 if the client never learned it
            return Step("grant", {"lease": lease}, acknowledgement) if lease else None
        case "leaseRevoke":
            return Step("revoke", {"lease": _get_number(request["LeaseRevoke"], "LeaseID")}, acknowledgement)
        case "compact":
            return Step("compact", {"at": _get_number(request["Compact"], "Revision")}, acknowledgement)
        case "defragment":
            return None
        case other:
            raise ValueError(f"unknown request type {other}")


def _parse_txn(txn: Object, response: Object | None) -> Step:
    # `Failure` is no error: a condition was false, so the `else` branch ran.
    has_failed = bool(response and response.get("Failure"))
    comparisons = [_parse_condition(condition) for condition in txn.get("Conditions") or ()]
    on_success = _parse_branch(txn.get("OperationsOnSuccess") or [], None if has_failed else response)
    on_failure = _parse_branch(txn.get("OperationsOnFailure") or [], response if has_failed else None)
    if len(on_success) == 1 and not (comparisons or on_failure or has_failed):
        return on_success[0]  # that is how etcd records a plain put or delete
    argument = {"if": comparisons} if comparisons else {}
    for name, steps in (("then", on_success), ("else", on_failure)):
        if steps:
            argument[name] = [{"f": step.function, **step.argument} for step in steps]
    if response is None:
        return Step("txn", argument, None)
    results = [step.result for step in (on_failure if has_failed else on_success)]
    return Step("txn", argument, {"succeeded": not has_failed, "results": results})


def _parse_condition(condition: Object) -> Object:
    """Translate a comparison. One that sets neither number expects version 0, which means an absent key."""
    key = _get_text(condition, "Key")
    if writes := _get_number(condition, "ExpectedVersion"):
        return {"key": key, "writes": writes}
    return {"key": key, "version": _get_number(condition, "ExpectedRevision")}


def _parse_branch(steps: list[Object], response: Object | None) -> list[Step]:
    """Parse one branch of a transaction; `response` is None unless it is known to have run."""
    if response is None:
        return [_parse_step(step, None) for step in steps]
    results = response.get("Results") or [{}] * len(steps)
    if len(results) != len(steps):
        raise ValueError("Results does not have one result for each operation that ran")
    return [_parse_step(step, result or {}) for step, result in zip(steps, results, strict=True)]


def _parse_step(step: Object, result: Object | None) -> Step:
    match step["Type"]:
        case "put-operation":
            put = step["Put"]
            argument = {"key": _get_text(put, "Key"), "value": _parse_value(put["Value"])}
            return Step("put", argument | _get_nonzero(put, lease="LeaseID"), None if result is None else {})
        case "delete-operation":
            count = None if result is None else _get_count(result, "Deleted")
            return Step("delete", {"key": _get_text(step["Delete"], "Key")}, count)
        case "range-operation":
            # The fields of the response are either under `RangeResponse`, or in the result itself.
            return _parse_range(step["Range"], result and (result.get("RangeResponse") or result))
        case other:
            raise ValueError(f"unknown operation type {other}")


def _parse_range(request: Object, response: Object | None) -> Step:
    """Translate a range request. It becomes a `get` if both it and its response concern a single key."""
    start, is_single = _get_text(request, "Start"), not request.get("End")
    argument: Object = {"key": start}
    if not is_single:
        end = {} if request["End"] == _NO_END else {"end": _get_text(request, "End")}
        argument = {"start": start, **end, **_get_nonzero(request, limit="Limit")}
    if (revision := _get_number(request, "Revision")) > 0:
        argument["at"] = revision
    if response is None:
        return Step("get" if is_single else "range", argument, None)
    pairs, count = response.get("KVs") or (), _get_count(response, "Count")
    keys = [_get_text({"Key": start, **pair}, "Key") for pair in pairs]
    entries = [_parse_entry(pair, has_value=not request.get("KeysOnly")) for pair in pairs]
    # A `get` cannot express other keys or a wrong count. Such a response stays a `range`, so that the checker
    # sees the error.
    if is_single and keys in ([], [start]) and count in ({}, {"count": len(keys)}):
        return Step("get", argument, entries[0] if entries else {"value": None})
    listed = [{"key": key, **entry} for key, entry in zip(keys, entries, strict=True)]
    return Step("range", argument, {"entries": listed, **count})


def parse_watch(watch: Object, name: str, lines: list[int]) -> Iterator[Call]:
    """Yield a call of the process `name` for each response with events or progress.

    `lines` has the line of each response. Progress is a revision up to which all events have been delivered.
    """
    request = watch["Request"]
    argument: Object = {"prefix" if request.get("WithPrefix") else "key": _get_text(request, "Key")}
    if revision := _get_number(request, "Revision"):
        argument["from"] = max(1, revision)
    argument["stream"] = 1  # marks calls with this argument as successive responses of one watch
    # A missing IsCreate means false, but old versions of etcd never write that field. They are recognised by
    # the lack of WithPrevKV in the request.
    marks_creations = "WithPrevKV" in request
    for response, line in zip(watch.get("Responses") or (), lines, strict=True):
        events = [_parse_event(event, marks_creations) for event in response.get("Events") or ()]
        progress = _get_nonzero(response, progress="Revision") if response.get("IsProgressNotify") else {}
        if events or progress:
            time = int(response["Time"])
            yield Call(name, Step("watch", argument, {"events": events, **progress}), time, time, line)


def _parse_event(event: Object, marks_creations: bool) -> Object:
    """Translate one change of a key. A deletion has the value None.

    `previous` is the key's entry before the change: None if the key was absent, and left out if that is
    unknown. `marks_creations` says whether an event without IsCreate shows that the key existed.
    """
    if event["Type"] not in ("put-operation", "delete-operation"):
        raise ValueError(f"unknown event type {event['Type']}")
    value = _parse_value(event["Value"]) if event["Type"] == "put-operation" else None
    entry = {"key": _get_text(event, "Key"), "value": value, "version": _get_number(event, "Revision")}
    if event.get("PrevValue"):  # it is missing if it was not requested, or has been compacted
        entry["previous"] = _parse_entry(event["PrevValue"])
        if event.get("IsCreate"):
            entry["writes"] = 1
    elif marks_creations:
        entry["previous"] = None if event.get("IsCreate") else {"exists": True}
    return entry


def _parse_entry(pair: Object, *, has_value: bool = True) -> Object:
    content = {"value": _parse_value(pair["Value"])} if has_value else {"exists": True}
    return content | _get_nonzero(pair, version="ModRevision", writes="Version")


def _parse_value(stored: Object) -> Any:
    """Return the string, or the hash that etcd records in place of a long one."""
    if stored.get("Hash") and not stored.get("Value"):
        return f"hash {stored['Hash']}"
    return stored.get("Value", "")


def _get_count(fields: Object, name: str) -> Object:
    return {"count": _get_number(fields, name)} if name in fields else {}


def _get_nonzero(fields: Object, **names: str) -> Object:
    """Return the numbers that are set, under their new names. Go writes 0 for one that is not."""
    return {new: number for new, old in names.items() if (number := _get_number(fields, old))}


def _get_text(fields: Object, name: str) -> str:
    if not isinstance(text := fields[name], str):
        raise ValueError(f"{name} is not a string")
    return text


def _get_number(fields: Object, name: str) -> int:
    if type(number := fields.get(name) or 0) is not int:
        raise ValueError(f"{name} is not an integer")
    return number
