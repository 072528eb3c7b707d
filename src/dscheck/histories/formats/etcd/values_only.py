"""Reduce etcd's calls to plain reads and writes, for the checks that know nothing of revisions.

    txn(if version(a) == 2 then put(a, x) else get(a)) -> succeeded, revision 3

becomes `put(a, x)`. Revisions and conditions are ignored, and a transaction consists of the branch that was
taken. Ranges, reads of a past revision, watches, and keys that ever had a lease are left out.

The data type `kv` uses this history, and so do the consistency levels that `versioned-kv` does not have.
"""

from collections.abc import Sequence
from typing import Final

from dscheck.common.account import Omission
from dscheck.common.formatting import plural
from dscheck.histories.accounting import count_omission, name_omission, with_account
from dscheck.histories.building import Builder, Micro
from dscheck.histories.formats.etcd.calls import Call, Step
from dscheck.histories.history import INFO, OK, History

_FUNCTIONS: Final = {"r": "get", "w": "put", "delete": "delete"}
"""The function for each kind of step, if no call has several steps."""


def build_values_only(builder: Builder, calls: Sequence[Call]) -> History | None:
    """Return single-key operations if every call has one step, and transactions otherwise.

    Return None if nothing is left, or if the writes of a call are not known.
    """
    steps = [step for call in calls for step in call.list_steps()]
    # A key with a lease is deleted when the lease expires, which no call shows.
    leased = {step.argument["key"] for step in steps if step.function == "put" and "lease" in step.argument}
    operations = []
    for call in calls:
        accesses = filter(None, map(_to_micro, call.list_steps()))
        if micro := [(kind, key, value) for kind, key, value in accesses if key not in leased]:
            operations.append((call, micro))
    if not operations or any(_has_unknown_writes(call.request) for call in calls):
        return None
    is_single = all(len(micro) == 1 for _, micro in operations)
    for (process, request, start, end, line), micro in operations:
        result = None
        if is_single:
            ((kind, key, value),) = micro
            argument, result = (None, value) if kind == "r" else (value, None)
            handle = builder.invoke(process, _FUNCTIONS[kind], argument, key=key, at=start, line=line)
        else:
            handle = builder.invoke(process, "txn", at=start, line=line, micro=micro)
        builder.respond(handle, result, outcome=INFO if request.result is None else OK, at=end)
    return with_account(builder.build(), left_out=_list_omissions(steps, leased))


def _has_unknown_writes(request: Step) -> bool:
    """Whether it is a transaction without a response, of which both branches write.

    An operation of unknown outcome makes all its writes or none. That can express a transaction with one
    writing branch, but not the choice between two.
    """
    return request.result is None and all(
        any(step["f"] in ("put", "delete") for step in request.argument.get(branch, ()))
        for branch in ("then", "else")
    )


def _to_micro(step: Step) -> Micro | None:
    """Return a step as (kind, key, value); None unless it accesses the current value of one key."""
    function, argument, result = step
    if function == "put":
        return "w", argument["key"], argument["value"]
    if function == "delete":
        return "delete", argument["key"], None
    # `at` is a past revision to read. A result without `value` does not show what the key holds.
    if function == "get" and "at" not in argument and (result is None or "value" in result):
        return "r", argument["key"], None if result is None else result["value"]
    return None


def _list_omissions(steps: Sequence[Step], leased: set[str]) -> list[Omission]:
    keyless = sum(step.function in ("grant", "revoke", "compact") for step in steps)
    reads = sum(step.function in ("get", "range") and _to_micro(step) is None for step in steps)
    on_leased = sum(key in leased for _, key, _ in filter(None, map(_to_micro, steps)))
    lease_reason = f"on {plural(len(leased), 'key')} with a lease, which may expire"
    remedy = "check linearizability with the model versioned-kv"
    return [
        name_omission("field", ["Revision", "Conditions"]),
        count_omission(keyless, "request", "without a key", name="keyless-requests"),
        count_omission(
            sum(step.function == "watch" for step in steps),
            "response",
            "of a watch",
            name="unchecked-watches",
        ),
        count_omission(
            reads,
            "read",
            "of a range or an earlier revision",
            remedy=remedy,
            may_hide=True,
            name="unchecked-ranges",
        ),
        count_omission(
            on_leased, "operation", lease_reason, remedy=remedy, may_hide=True, name="unchecked-leases"
        ),
    ]
