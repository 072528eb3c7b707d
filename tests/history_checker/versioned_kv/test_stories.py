"""Sequential stories through every function, for the engine's checker and for `step`.

Each story holds, and is violated if any one result is replaced by a wrong one.
"""

from __future__ import annotations

import pytest

from dscheck import DscheckError, verify
from dscheck.common.limits import Budget, Limits
from dscheck.consistency.versioned_kv.check import check as check_linearizable
from dscheck.histories.building import Builder
from dscheck.specifications.versioned_kv import VersionedKeyValue, fields
from history_checker.specifications.steps import allows
from history_checker.versioned_kv.test_step import Stepped

YES, NO = {"succeeded": True}, {"succeeded": False}


def put(key, value, **options):
    return "put", {"key": key, "value": value, **options}


def get(key, **options):
    return "get", {"key": key, **options}


def compare(**comparison):
    return "txn", {"if": [{"key": "a", **comparison}]}


# A step is a function, its argument, the right result, and wrong results.
STORIES = {
    ("conditions", "tags"): [
        (*put("a", 1, if_present=True), NO, YES),
        (*put("a", 1, if_absent=True), {"version": "x", "previous": None}, NO, {"previous": 2}),
        (*put("a", 2, if_version="x"), {"version": "y", "previous": 1}, NO, {"version": "x"}),
        (*put("a", 3, if_value=1), NO, YES),
        (*get("a"), {"value": 2, "version": "y", "writes": 2}, None, {"value": 2, "writes": 1}),
        ("delete", {"key": "a", "if_version": "x"}, NO, YES),
        ("delete", {"key": "a"}, {"count": 1, "previous": 2}, False, {"count": 1, "previous": 1}),
        ("delete", {"key": "a"}, False, 1),
        (*put("a", 4), {"version": "z"}, {"version": "x"}),
        (*get("b"), {"value": None, "exists": False}, {"exists": True}),
    ],
    ("reused versions", "reusable"): [
        (*put("a", 1), {"version": 1}),
        (*put("a", 2), {"version": 2}, {"version": 1}),
        (*put("a", 3), {"version": 1}),
        (*get("a"), {"value": 3, "version": 1}, {"value": 3, "version": 2}),
    ],
    ("ranges", "tags"): [
        *((*put(key, 1), None) for key in ("a1", "a2", "b")),
        ("range", {"prefix": "a"}, ["a1", "a2"], ["a1"], ["a1", "b"]),
        ("range", {"start": "a2", "end": "b"}, ["a2"], [], ["a2", "b"]),
        ("range", {"keys": ["b", "c"]}, [{"key": "b", "value": 1}], [{"key": "b", "value": 2}]),
        ("range", {"limit": 2}, {"entries": ["a1"], "more": True, "count": 3}, {"count": 2}, {"more": False}),
        ("range", {"limit": 3}, {"entries": ["a1", "a2", "b"], "more": False}, {"count": 4}),
        ("delete", {"prefix": "a"}, 2, 3),
        ("range", {}, ["b"], []),
    ],
    ("transactions", "consecutive"): [
        (*put("a", 1), {"version": 5}),
        (*compare(value=1), YES, NO),
        (*compare(exists=True, **{"is": "!="}), NO, YES),
        (*compare(version=5, **{"is": "<"}), NO, YES),
        (*compare(created=4, **{"is": ">"}), YES, NO),
        (*compare(writes=1, **{"is": ">"}), NO, YES),
        (
            *("txn", {"then": [{"f": "put", "key": "a", "value": 2}, {"f": "get", "key": "a"}]}),
            {"results": [None, 2], "revision": 6},
            *({"results": [None, 1]}, {"revision": 7}),
        ),
        (*get("a"), {"value": 2, "version": 6, "created": 5}, {"value": 2, "created": 6}),
    ],
    ("the past", "revisions"): [
        (*put("a", 1), {"version": 3}),
        (*put("a", 2), {"version": 7}, {"version": 3}),
        (*get("a", at=6), 1, 2, {"error": "future"}, {"error": "compacted"}),
        (*get("a", at=8), {"error": "future", "revision": 7}, {"value": 2, "revision": 7}),
        ("compact", {"at": 7}, None, {"error": "compacted"}),
        ("compact", {"at": 7}, {"error": "compacted"}, None),
        (*get("a", at=6), {"error": "compacted"}, 1),
        (*get("a", at=7), 2, None),
        (*get("b"), {"value": None, "revision": 9}, {"value": None, "revision": 6}),
    ],
    ("a lease with a ttl", "tags"): [
        ("grant", {"lease": 7, "ttl": 5}, YES, NO),
        (*put("a", 1, lease=7), YES),
        (*get("a"), None, 2),
        ("renew", {"lease": 7}, NO, YES),
    ],
    ("leases", "tags"): [
        (*put("a", 1, lease=7), {"error": "no-lease"}, YES),
        ("grant", {"lease": 7}, YES, NO),
        ("grant", {"lease": 7}, NO, YES),
        (*put("a", 1, lease=7), YES, {"error": "no-lease"}),
        (*put("b", 1, lease=7), YES),
        ("expire", {"key": "b"}, YES, NO),
        ("renew", {"lease": 7}, YES, NO),
        ("revoke", {"lease": 7}, YES, NO),
        ("range", {}, ["b"], ["a", "b"], []),
        ("renew", {"lease": 7}, NO, YES),
        ("expire", {"key": "b", "ttl": 5}, YES, NO),
        (*get("b"), None),
        (*get("b"), None, 1),
    ],
}


def check(model, calls):
    history = [
        {"process": 0, "call": 2 * at, "return": 2 * at + 1, "f": f, "argument": argument, "result": result}
        for at, (f, argument, result) in enumerate(calls)
    ]
    return verify(history, model=model, consistency=["linearizable"], allow_vacuous=True).verdict.value


@pytest.mark.slow
@pytest.mark.parametrize("cls", [VersionedKeyValue, Stepped])
@pytest.mark.parametrize(("name", "versions"), STORIES)
def test_only_the_right_results_are_accepted(name, versions, cls):
    model, story = cls(versions=versions, tolerance="inf"), STORIES[name, versions]
    right = [step[:3] for step in story]
    assert check(model, right) == "holds"
    for at, (function, argument, _, *wrong) in enumerate(story):
        for result in wrong:
            assert check(model, [*right[:at], (function, argument, result)]) == "violated", (at, result)


@pytest.mark.parametrize(
    ("call", "problem"),
    [
        ((*compare(value=1, **{"is": "<"}), YES), "is compared with"),
        ((*compare(exists=True, **{"is": ">"}), YES), "is compared with"),
        ((*compare(value=1, version=2), YES), "a comparison needs"),
        ((*put("a", 1), NO), "refusal"),
        ((*put("a", 1, ttl=1, lease=1), YES), "only one of"),
        ((*get("a"), {"error": "future"}), "error"),
        ((*get("a"), {"value": None, "writes": 1}), "absent"),
        (("delete", {}, 0), "needs one of"),
        (("range", {"limit": -1}, []), "limit"),
        (("range", {}, {}), "neither entries nor a count"),
        (("grant", {}, YES), "lease"),
    ],
)
def test_step_refuses_a_malformed_call(call, problem):
    with pytest.raises(DscheckError, match=problem):
        check(Stepped(versions="revisions", tolerance="inf"), [call])


def test_a_model_may_mention_any_revision_up_to_the_greatest_known_one():
    model = VersionedKeyValue(versions="consecutive", known_versions=[3])
    first = ("put", fields(key="a", value=1), fields(version=1))
    for version in (1, 2, 3):
        assert allows(model, first, ("put", fields(key="a", value=2), fields(version=version))) == (
            version == 2
        )


def test_a_search_that_lacks_memory_is_undecided_and_says_so():
    builder = Builder()
    for row in [builder.invoke(process, "put", process, key="a") for process in range(3)]:
        builder.respond(row)
    builder.respond(builder.invoke(0, "get", key="a"), 0)
    budget = Budget(Limits(memory=1))
    result = check_linearizable(builder.build(), VersionedKeyValue(), budget, is_initial_unknown=False)
    assert (result.verdict.value, result.out_of_memory) == ("undecided", True)
