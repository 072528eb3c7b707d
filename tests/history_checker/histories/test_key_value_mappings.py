"""A mapping can state each part of a `versioned-kv`."""

from __future__ import annotations

from math import inf
from typing import Any

import pytest

from dscheck import DscheckError, Op, Verdict, mapping, verify

Call = tuple[str, Any, Any]
PUTS: list[Call] = [("put", {"key": "k", "value": value}, {"revision": value}) for value in (1, 2, 3)]
LEASED: list[Call] = [
    ("grant", {"lease": 7, "ttl": 60}, ...),
    ("put", {"key": "k", "value": 1, "lease": 7}, ...),
]
KEY = {"key": "k"}
EVENTS = [{"key": "k", "value": value, "version": value} for value in (1, 2, 3)]


def check(calls: list[Call], time_unit: str | None = "s", **options: Any) -> Verdict:
    @mapping(datatype="versioned-kv", time_unit=time_unit, **options)
    def operation(record: Any) -> Op:
        at = record["at"]
        return Op(*calls[at], process="a", invoked=10 * at, returned=10 * at + 1)

    return verify([{"at": at} for at in range(len(calls))], mapping=operation).verdict


@pytest.mark.slow
@pytest.mark.parametrize(
    ("before", "function", "argument", "correct", "buggy"),
    [
        (PUTS, "get", {**KEY, "at": 2}, {"value": 2, "created": 1, "writes": 2}, 3),
        (PUTS, "put", {**KEY, "value": 4, "if_version": 2, "ttl": None}, False, True),
        (PUTS, "cas", {**KEY, "value": 4, "if_value": 3}, {"previous": 3}, {"previous": 2}),
        (PUTS, "delete", {"prefix": ""}, 1, 0),
        (PUTS, "range", {"start": "a", "limit": 5}, {"entries": ["k"], "more": False}, []),
        (PUTS, "txn", {"if": [{**KEY, "version": 3}], "then": [{"f": "delete", **KEY}]}, True, False),
        ([*PUTS, ("compact", {"at": 3}, ...)], "get", {**KEY, "at": 2}, {"error": "compacted"}, 2),
        (PUTS, "watch", {**KEY, "from": 1}, EVENTS, EVENTS[1:]),
        ([*PUTS, ("expire", {**KEY, "ttl": 2}, True)], "get", KEY, None, 3),
        (LEASED, "renew", {"lease": 7}, True, False),
        ([*LEASED, ("revoke", {"lease": 7}, True)], "get", KEY, None, 1),
    ],
)
def test_each_function(before: list[Call], function: str, argument: Any, correct: Any, buggy: Any) -> None:
    verdicts = [check([*before, (function, argument, result)]) for result in (correct, buggy)]
    assert verdicts == [Verdict.HOLDS, Verdict.VIOLATED]


def check_412(
    call: dict[str, Any], datatype: str = "versioned-kv", ok: Any = None, **options: Any
) -> Verdict:
    """Check a call with the outcome 412, between a write of 1 and a read of it."""
    version = ... if datatype == "kv" else {"version": "e1"}

    @mapping(datatype=datatype)
    def operations(record: Any) -> list[Op]:
        return [
            Op("put", 1, version, key="k", outcome=ok, invoked=1, returned=2),
            Op(**{"outcome": 412, **call}, key="k", invoked=3, returned=4),
            Op("get", value=1, key="k", outcome=ok, invoked=5, returned=6),
        ]

    return verify([{}], mapping=operations, **options).verdict


@pytest.mark.slow
@pytest.mark.parametrize(
    "reply", [{}, {"outcome": "412"}, {"error": "Precondition Failed"}, {"result": {"version": None}}]
)
@pytest.mark.parametrize("role", ["argument", "value"])
@pytest.mark.parametrize(
    ("function", "false", "true"),
    [
        ("put", {"value": 2, "if_version": "e0"}, {"value": 2, "if_version": "e1"}),
        ("put", {"value": 2, "if_absent": True}, {"value": 2, "if_present": True}),
        ("delete", {"if_value": None}, {"if_value": 1}),
        ("cas", [0, 2], [1, 2]),
    ],
)
def test_412_is_a_checked_refusal(function: str, false: Any, true: Any, role: str, reply: Any) -> None:
    verdicts = [check_412({"function": function, role: argument, **reply}) for argument in (false, true)]
    assert verdicts == [Verdict.HOLDS, Verdict.VIOLATED]


@pytest.mark.sampled(4)
@pytest.mark.parametrize("ok", ["ok", 200, True])
def test_412_among_explicit_outcomes(ok: Any) -> None:
    verdicts = [check_412({"function": "cas", "argument": [old, 2]}, ok=ok) for old in (0, 1)]
    assert verdicts == [Verdict.HOLDS, Verdict.VIOLATED]


@pytest.mark.slow
def test_other_412s_are_not_refusals() -> None:
    unconditional = {"value": 2, "if_absent": False, "if_version": None}
    assert check_412({"function": "put", "argument": unconditional}) is Verdict.HOLDS
    put = {"function": "put", "argument": {"value": 2, "if_version": "e1"}}
    assert check_412(put, outcomes={"412": "unknown"}) is Verdict.HOLDS
    assert check_412(put, datatype="kv") is Verdict.HOLDS


def test_options() -> None:
    gap = [PUTS[0], PUTS[2], ("get", KEY, 3)]
    assert (check(gap), check(gap, versions="consecutive")) == (Verdict.HOLDS, Verdict.VIOLATED)
    outlived: list[Call] = [("put", {**KEY, "value": 1, "ttl": 2}, ...), ("get", KEY, 1)]
    assert check(outlived) is Verdict.VIOLATED
    assert check(outlived, late=inf) is Verdict.HOLDS
    assert check(outlived, tolerance=20) is Verdict.UNDECIDED  # no expiry could be early


def test_mistakes() -> None:
    with pytest.raises(DscheckError, match="a ttl needs times with a unit"):
        check(LEASED, time_unit=None)
    with pytest.raises(DscheckError, match="need datatype="):
        mapping(versions="tags")
    with pytest.raises(DscheckError, match="datatype='etcd' in the mapping is not one of"):
        verify([{}], mapping=mapping(datatype="etcd")(lambda record: Op("get")))


def test_a_watch_stays_whole_if_it_overlaps_the_calls_of_its_client() -> None:
    @mapping(datatype="versioned-kv")
    def operations(record: Any) -> list[Op]:
        at = record["at"]
        received = 10 * at + (3 if at == 1 else 7)
        return [
            Op(*PUTS[at], process="a", invoked=10 * at, returned=10 * at + 5),
            Op("watch", {**KEY, "stream": 1}, [EVENTS[at]], process="a", invoked=received, returned=received),
        ]

    assert verify([{"at": at} for at in range(3)], mapping=operations).verdict is Verdict.HOLDS


def test_an_unread_namespace_may_explain_a_range() -> None:
    calls = [PUTS[0], ("range", {"prefix": ""}, [])]

    @mapping(datatype="versioned-kv")
    def operation(record: Any) -> Op:
        return Op(*calls[record["at"]], invoked=record["at"], returned=record["at"])

    records = [{"at": 0, "bucket": "a"}, {"at": 1, "bucket": "b"}]
    assert verify(records, mapping=operation).verdict is Verdict.UNDECIDED
    assert verify(records, mapping=operation, ignore="bucket").verdict is Verdict.VIOLATED
