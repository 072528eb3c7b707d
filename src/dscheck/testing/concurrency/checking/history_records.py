"""Convert the calls of a concurrent run into the records of a history."""

from operator import attrgetter
from typing import Any, NamedTuple

from dscheck.histories.capture.log_file import snapshot_json
from dscheck.histories.capture.parameters import Parameters
from dscheck.histories.not_found import is_named_like_a_read, is_not_found_error
from dscheck.histories.watched_calls import WatchedCall
from dscheck.testing.concurrency.objects.operations import SETTER, CallRecord, split_call
from dscheck.testing.scheduling.actors import name_client


class HistoryRecord(NamedTuple):
    fields: dict[str, Any]
    details: WatchedCall
    """The call's further arguments, such as `ttl=5`."""


def to_history_record(instance: Any, operation: CallRecord, *, timed: bool) -> HistoryRecord:
    """Return an operation as a record for `verify`.

    Unless `timed`, all records overlap. A call that raised LookupError counts as returning nothing, and so
    does a read whose exception is named like "not found". A call that raised anything else, was cancelled or
    blocks forever is indeterminate.
    """
    name, arguments, keywords = split_call(operation.call)
    argument, key, details = None, None, WatchedCall()
    if name.endswith(SETTER):
        argument = arguments[0]
    elif arguments or keywords:
        argument, key, _, details = Parameters(attrgetter(name)(instance), name).split(arguments, keywords)
    client = name_client(operation.client)
    record = {
        "process": client if timed else f"{client}, call {operation.index + 1}",
        "f": name,
        "argument": _to_storable(argument),
        "key": _to_storable(key),
        "call": operation.invoked if timed else 0,
    }
    is_absent = is_named_like_a_read(name) and is_not_found_error(type(operation.error).__name__.lower())
    is_determinate = operation.error is None or isinstance(operation.error, LookupError) or is_absent
    if operation.completed is not None and not operation.was_cancelled and is_determinate:
        record |= {"return": operation.completed if timed else 1, "result": _to_storable(operation.result)}
    return HistoryRecord(record, details)


def _to_storable(value: Any) -> Any:
    try:
        snapshot_json(value)
    except Exception:  # reading it may run any code
        return repr(value)
    return value
