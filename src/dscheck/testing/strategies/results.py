"""Enumerates the results that a specification allows for an operation, so that histories can be generated.

>>> from dscheck.specifications.catalogue import by_name
>>> from dscheck.specifications.specification import UNKNOWN
>>> list_responses(by_name("queue"), (1, 2), Call("dequeue", None, UNKNOWN))
[Response(result=1, next_state=(2,))]

A specification only accepts or rejects a given result: its `step` returns the next state, `OneOf` several
states, or REFUSED. So candidates are guessed, and then tested with `step`. There are two sources of them:

* The values that `step` compares the result with, by `call.returned(value)`. A `_ProbeCall` collects those.
* Parts of the state before and after the operation, such as the 1 in the queue above.
"""

from collections.abc import Hashable, Iterator
from dataclasses import replace
from typing import Any, Final, NamedTuple

from dscheck.specifications.numbers import is_number
from dscheck.specifications.specification import REFUSED, Call, OneOf, Probe, Specification
from dscheck.specifications.versioned_kv import VersionedKeyValue
from dscheck.testing.strategies import versioned_kv

_ARBITRARY_RESULT: Final = "anything"
"""If a specification accepts this, it ignores the result."""


class Response(NamedTuple):
    result: Any
    next_state: Hashable


def compute_successors(specification: Specification, state: Any, call: Call) -> tuple[Any, ...]:
    """Return the states that an operation can lead to; none if its result is impossible."""
    successor = specification.step(state, call)
    if successor is REFUSED:
        return ()
    return successor.states if isinstance(successor, OneOf) else (successor,)


def list_responses(specification: Specification, state: Any, request: Call) -> list[Response]:
    """Return the allowed responses to a request. None is a result only if there is no other."""
    # Three kinds of request are not guessed. The results of a versioned store are listed by a module of their
    # own, a transaction is executed, and `generate` gets a new unique id.
    if isinstance(specification, VersionedKeyValue) and request.function in VersionedKeyValue.functions:
        return [
            Response(result, successor)
            for result in versioned_kv.list_results(specification, state, request)
            for successor in compute_successors(specification, state, replace(request, result=result))
        ]
    if request.function == "txn":
        return [_run_transaction(specification, state, request.argument)]
    if request.function == "generate":  # the state has the ids 0 to n - 1 so far, so n is a new one
        return [Response(len(state), specification.step(state, replace(request, result=len(state))))]
    probe = Probe(request.function, request.argument, process=request.process)
    successors = compute_successors(specification, state, probe)
    is_log = specification.name == "log" and request.function == "poll"
    if is_log:  # a poll may return any consecutive records of the log, which are in `state[0]`
        parts = _list_slices(state[0])
    else:
        parts = [part for source in (state, *successors) for part in _guess_results(source)]
    responses: list[Response] = []
    for result in (_ARBITRARY_RESULT, *probe.candidates, *parts, False, None):
        call = replace(request, result=result)
        is_known = any(result == response.result for response in responses)
        if is_known or isinstance(specification.validate_call(call), str):  # a string is an error message
            continue
        reached = compute_successors(specification, state, call)
        # The result is ignored, as for a plain write, so the response has none.
        if reached and result is _ARBITRARY_RESULT:
            return [Response(None, successor) for successor in reached]
        responses += [Response(result, successor) for successor in reached]
    return [allowed for allowed in responses if allowed.result is not None] or responses


def _run_transaction(specification: Specification, state: Any, steps: tuple[Any, ...]) -> Response:
    """Execute a transaction's micro-operations in order. Its result is the tuple of the values read.

    The state is a tuple of (key, value) pairs. A key that it lacks has the initial value, `beginning`. Each
    write is applied as a transaction of its own, which reads nothing.
    """
    values = []
    for kind, key, value in steps:
        if kind == "r":
            values.append(dict(state).get(key, specification.beginning))
        else:
            (state,) = compute_successors(specification, state, Call("txn", ((kind, key, value),), ()))
    return Response(tuple(values), state)


def _list_slices(items: tuple[Any, ...]) -> list[tuple[Any, ...]]:
    return [items[begin:end] for end in range(len(items) + 1) for begin in range(end)]


def _guess_results(state: Any) -> Iterator[Any]:
    """Yield candidate results derived from a state, recursively.

    These are sizes and indexes, the state and its parts, the slices and sums of a map's keys and values, and
    the successor of each integer.

    States are immutable, so a map is a tuple of pairs. A wrong candidate does no harm, since `step` rejects
    it.
    """
    if type(state) is float and state.is_integer():
        state = int(state)
    if not isinstance(state, tuple):
        yield from (state, state + 1) if type(state) is int else (state,)
        return
    yield from range(len(state) + 1)
    is_map = bool(state) and all(isinstance(row, tuple) and len(row) == 2 for row in state)
    if is_map:
        yield dict(state)
        for column in zip(*state, strict=True):  # the keys, then the values
            slices = _list_slices(column)
            yield from slices
            yield from (items[::-1] for items in slices)
            yield sum(filter(is_number, column))
    else:
        yield state
    for part in state:
        yield from _guess_results(part)
