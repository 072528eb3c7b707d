"""The requests in etcd's `operations.json`, with their responses, as typed data."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, NamedTuple

from dscheck.histories.sources.json_objects import Object


class Entry(NamedTuple):
    """A key that a read returned. Older reports lack the numbers, which are then 0."""

    value: str | None
    modified: int
    """The revision of its last write."""
    version: int
    """The number of its writes since it was created."""


class Put(NamedTuple):
    key: str
    value: str
    lease: int


class Delete(NamedTuple):
    key: str
    deleted: int | None
    """The number of keys that it reports to have removed."""


class Range(NamedTuple):
    key: str
    end: str
    """The first key after the range; empty for a single key."""
    limit: int
    revision: int
    """The revision to read; 0 for the newest."""
    keys_only: bool
    entries: dict[str, Entry] | None
    """None without a response."""
    total: int | None
    """The number of keys in the range, regardless of the limit."""

    def covers(self, key: str) -> bool:
        if not self.end:
            return key == self.key
        return self.key <= key and (key < self.end or self.end == "\0")


class Revoke(NamedTuple):
    lease: int


Step = Put | Delete | Range | Revoke


class Condition(NamedTuple):
    """A key's expected version, or if that is 0, the expected revision of its last write."""

    key: str
    modified: int
    version: int


class Request(NamedTuple):
    client: Any
    start: int
    end: int
    line: int
    is_answered: bool
    """Whether it got a complete response. If not, it may or may not have taken effect."""
    revision: int
    """The revision in the response; 0 if it has none."""
    conditions: tuple[Condition, ...]
    on_success: tuple[Step, ...]
    on_failure: tuple[Step, ...]
    has_failed: bool
    """Whether the response says that a condition was false."""

    @property
    def steps(self) -> tuple[Step, ...]:
        """The steps that ran; without a response, those that may have run."""
        if not self.is_answered:
            return (*self.on_success, *self.on_failure)
        return self.on_failure if self.has_failed else self.on_success

    @property
    def has_keys(self) -> bool:
        """Whether it accesses the store, unlike a compaction or the grant of a lease."""
        return bool(self.steps or self.conditions)


def parse_request(operation: Object, line: int) -> Request:
    """Parse one operation. Raises AttributeError, KeyError, TypeError or ValueError if it is malformed."""
    request, response = operation["Input"], operation.get("Output") or {}
    is_partial = any(map(response.get, ("Error", "ClientError", "PartialResponse", "Persisted")))
    is_answered = bool(response) and not is_partial
    txn = request["Txn"] if request["Type"] == "txn" else {}
    reply = response["Txn"] if txn and is_answered else {}
    has_failed = bool(reply.get("Failure"))
    on_success = tuple(_parse_steps(txn.get("OperationsOnSuccess"), {} if has_failed else reply))
    on_failure = tuple(_parse_steps(txn.get("OperationsOnFailure"), reply if has_failed else {}))
    if request["Type"] == "range":
        on_success = (_parse_range(request["Range"], response["Range"] if is_answered else None),)
    elif request["Type"] == "leaseRevoke":
        on_success = (Revoke(_get_number(request["LeaseRevoke"], "LeaseID")),)
    elif request["Type"] not in ("txn", "leaseGrant", "defragment", "compact"):
        raise ValueError(f"unknown request type {request['Type']}")
    writes = (any(not isinstance(step, Range) for step in branch) for branch in (on_success, on_failure))
    if not is_answered and all(writes):
        raise ValueError("both branches of the transaction write, and it has no response")
    conditions = (
        Condition(
            _get_text(one, "Key"), _get_number(one, "ExpectedRevision"), _get_number(one, "ExpectedVersion")
        )
        for one in txn.get("Conditions") or ()
    )
    start = int(operation["Call"])
    return Request(
        client=operation["ClientId"],
        start=start,
        end=max(start, int(operation["Return"])),
        line=line,
        is_answered=is_answered,
        revision=max(0, _get_number(response, "Revision")) if is_answered else 0,
        conditions=tuple(conditions),
        on_success=on_success,
        on_failure=on_failure,
        has_failed=has_failed,
    )


def _parse_steps(steps: list[Object] | None, reply: Object) -> Iterator[Step]:
    """Yield the steps of one branch; `reply` is empty unless it is known to have run."""
    steps = steps or []
    results = reply.get("Results") or [{} if reply else None] * len(steps)
    for step, result in zip(steps, results, strict=True):
        match step["Type"]:
            case "put-operation":
                put = step["Put"]
                yield Put(_get_text(put, "Key"), _extract_value(put["Value"]), _get_number(put, "LeaseID"))
            case "delete-operation":
                yield Delete(_get_text(step["Delete"], "Key"), result.get("Deleted") if result else None)
            case "range-operation":
                yield _parse_range(step["Range"], result and (result.get("RangeResponse") or result))
            case other:
                raise ValueError(f"unknown operation type {other}")


def _parse_range(request: Object, response: Object | None) -> Range:
    keys_only, entries = bool(request.get("KeysOnly")), None
    if response is not None:
        entries = {
            _get_text({"Key": request["Start"], **pair}, "Key"): Entry(
                None if keys_only else _extract_value(pair["Value"]),
                _get_number(pair, "ModRevision"),
                _get_number(pair, "Version"),
            )
            for pair in response.get("KVs") or ()
        }
        if len(entries) != len(response.get("KVs") or ()):
            raise ValueError("a read returned a key twice")
    return Range(
        key=_get_text(request, "Start"),
        end=_get_text(request, "End") if request.get("End") else "",
        limit=_get_number(request, "Limit"),
        revision=_get_number(request, "Revision"),
        keys_only=keys_only,
        entries=entries,
        total=response.get("Count") if response else None,
    )


def _extract_value(stored: Object) -> Any:
    """Return the string, or the hash that etcd records in place of a long one."""
    return (
        f"hash {stored['Hash']}"
        if stored.get("Hash") and not stored.get("Value")
        else stored.get("Value", "")
    )


def _get_text(fields: Object, name: str) -> str:
    if not isinstance(text := fields[name], str):
        raise ValueError(f"{name} is not a string")
    return text


def _get_number(fields: Object, name: str) -> int:
    if type(number := fields.get(name) or 0) is not int:
        raise ValueError(f"{name} is not an integer")
    return number
