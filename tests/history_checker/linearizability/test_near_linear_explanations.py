"""The explanations of the near-linear checks, for violations and for histories to which they do not apply."""

from __future__ import annotations

import pytest

from dscheck.common.errors import DscheckError
from dscheck.common.verdict import Verdict
from dscheck.consistency.linearizability.check import check
from dscheck.consistency.linearizability.near_linear.dispatch import check_keys
from dscheck.consistency.type_interface.algorithm import KeyResult
from dscheck.histories.building import Builder
from dscheck.histories.history import FAIL, INFO, History
from dscheck.specifications.catalogue import by_name

Step = tuple[str, object, object]


def build_sequential(*steps: Step, **hints: object) -> History:
    """Build non-overlapping (function, argument, result) operations; the result "?" means indeterminate."""
    builder = Builder(hints=hints)
    for process, (function, argument, result) in enumerate(steps):
        number = builder.invoke(process, function, argument)
        if result == "?":
            builder.respond(number, outcome=INFO)
        else:
            builder.respond(number, result)
    return builder.build()


def check_single_key(history: History, datatype: str) -> KeyResult:
    (result,) = check_keys(history, datatype)
    return result


def explain_violation(datatype: str, *steps: Step, **hints: object) -> str:
    result = check_single_key(build_sequential(*steps, **hints), datatype)
    assert result.verdict is Verdict.VIOLATED
    assert result.witness is not None
    return result.witness.sentence


def is_left_to_search(datatype: str, *steps: Step) -> bool:
    result = check_single_key(build_sequential(*steps), datatype)
    return result.verdict is None and result.witness is None


def test_explains_ids_and_sequences() -> None:
    assert "both returned a" in explain_violation(
        "unique-ids", ("generate", None, "a"), ("generate", None, "a")
    )
    back = explain_violation("sequence", ("next", None, 7), ("next", None, 9), ("next", None, 8))
    assert back.startswith(
        "process 2's `next -> 8` (line 3) was invoked after process 1's `next -> 9` (line 2)"
    )
    assert "too small for a sequence that starts at 7" in explain_violation(
        "sequence", ("next", None, 7), initial=7
    )
    assert is_left_to_search("sequence", ("next", None, "7"))


def test_explains_logs() -> None:
    sent = (("send", "a", 0), ("send", "b", 1), ("send", "c", 2))
    assert "were both assigned offset 1" in explain_violation("log", *sent, ("send", "d", 1))
    assert "has c at offset 1, but" in explain_violation("log", *sent, ("poll", None, ((1, "c"),)))
    assert "observed d at offset 3, but no send put it there" in explain_violation(
        "log", *sent, ("poll", None, ((3, "d"),))
    )
    assert "but has a lower offset" in explain_violation("log", ("send", "a", 1), ("send", "b", 0))
    assert "had returned that record" in explain_violation(
        "log", ("poll", None, ((0, "a"),)), ("send", "a", 0)
    )
    assert "skips a record" in explain_violation("log", *sent, ("poll", None, ((0, "a"), (2, "c"))))
    assert is_left_to_search("log", ("send", "a", None))
    assert is_left_to_search("log", ("poll", None, 3))
    twice = (("send", "a", "?"), ("send", "a", "?"), ("poll", None, ((0, "a"),)))
    assert is_left_to_search("log", *twice)


def test_explains_payments() -> None:
    first, other = ("pay", ("a", 2), "r1"), ("pay", ("b", 3), "r2")
    assert "different receipts for one payment" in explain_violation(
        "payments", first, ("pay", ("a", 2), "r2")
    )
    assert "was refused, although" in explain_violation("payments", first, ("pay", ("a", 2), False))
    assert "the payments before it add up to 5" in explain_violation(
        "payments", first, other, first, ("read", None, 7)
    )
    assert is_left_to_search("payments", ("pay", ("a", -2), "?"), ("read", None, -2))
    assert is_left_to_search("payments", first, ("pay", ("a", 3), "r1"), ("read", None, 2))
    assert is_left_to_search("payments", ("pay", 3, None))


def test_explains_registers() -> None:
    assert "never written" in explain_violation("register", ("read", None, 1))
    assert "never written" in explain_violation("register", ("read", None, None), initial=0)
    assert "completed before the write" in explain_violation(
        "register", ("read", None, 1), ("write", 1, None)
    )
    stale = (("write", 1, None), ("write", 2, None), ("read", None, 1))
    assert "no time for process 1's `write 2` (line 2)" in explain_violation("register", *stale)
    twice = (("write", 1, None), ("cas", (1, 2), True), ("cas", (1, 3), None))
    assert "both replaced the same value" in explain_violation("cas-register", *twice)
    late = (("write", 1, None), ("cas", (1, 2), True), ("read", None, 1))
    assert "`read -> 1` (line 3) observed a value that must" in explain_violation("cas-register", *late)
    early = (("cas", (1, 2), True), ("write", 1, None))
    assert "stale" not in explain_violation("cas-register", *early)
    cycle = (("cas", (1, 2), True), ("cas", (2, 1), True))
    assert "none can be first" in explain_violation("cas-register", *cycle)
    swapped = (
        ("write", 1, None),
        ("write", 2, None),
        ("read", None, 2),
        ("read", None, 1),
        ("read", None, 2),
    )
    assert "must hold 1 from the completion of" in explain_violation("register", *swapped)
    assert is_left_to_search("register", ("write", 1, None), ("write", 1, None), ("read", None, 1))
    assert is_left_to_search("cas-register", ("write", 1, None), ("cas", (2, 3), False))


def test_explains_collections() -> None:
    a, b = ("enqueue", "a", None), ("enqueue", "b", None)
    assert "observed a, which was never added" in explain_violation("queue", ("dequeue", None, "a"))
    assert "which added a, was invoked" in explain_violation("queue", ("dequeue", None, "a"), a)
    assert "both removed a" in explain_violation("queue", a, ("dequeue", None, "a"), ("dequeue", None, "a"))
    assert "had removed a" in explain_violation("queue", a, ("dequeue", None, "a"), ("peek", None, "a"))
    assert "a was never removed" in explain_violation("queue", a, b, ("dequeue", None, "b"))
    taken = explain_violation("queue", a, b, ("dequeue", None, "b"), ("dequeue", None, "a"))
    assert "observed b while a was still in the queue: " in taken
    assert taken.endswith("process 3's `dequeue -> a` (line 4) had not been invoked yet")
    assert "one of a and b" not in explain_violation("queue", a, ("dequeue", None, None))
    assert "a was present throughout" in explain_violation("unordered-queue", a, ("dequeue", None, None))
    c, d = ("push", "c", None), ("push", "d", None)
    assert "values c, d fit no stack order" in explain_violation("stack", c, d, ("pop", None, "c"))
    top = explain_violation("priority-queue", ("insert", 1, None), ("insert", 2, None), ("poll", None, 1))
    assert "2, of higher priority, was present" in top
    least = explain_violation(
        "priority-queue", ("insert", 1, None), ("insert", 2, None), ("poll", None, 2), order="min"
    )
    assert "1, of higher priority, was present" in least


def test_explains_why_an_algorithm_does_not_apply() -> None:
    a = ("enqueue", "a", None)
    assert is_left_to_search("queue", a, a)
    assert is_left_to_search("queue", ("enqueue", None, None))
    assert is_left_to_search("queue", ("push", 1, None))
    assert is_left_to_search("priority-queue", ("insert", 1.5, None))
    assert is_left_to_search("set", ("add", 1, None), ("remove", 1, True))
    assert is_left_to_search("cas-register", ("cas", 5, True))
    takes = (
        a,
        ("enqueue", "b", None),
        ("enqueue", "c", None),
        ("dequeue", None, "?"),
        ("dequeue", None, "?"),
    )
    assert is_left_to_search("queue", *takes, ("dequeue", None, None))
    with pytest.raises(DscheckError, match="no near-linear check for a bank; available: register"):
        check_keys(build_sequential(), "bank")


def test_explains_sets_and_locks() -> None:
    absent = explain_violation("set", ("add", 1, True), ("contains", 1, False))
    assert "requires 1 to be absent" in absent
    add_1, add_2 = ("add", 1, None), ("add", 2, None)
    assert "never added" in explain_violation("set", ("read", None, (1,)))
    assert "taken effect, but 1 is missing" in explain_violation("set", add_1, add_2, ("read", None, (2,)))
    apart = explain_violation("set", add_1, ("read", None, (1,)), ("read", None, ()))
    assert "is missing from" in apart or "each lack" in apart
    assert is_left_to_search("set", add_1, ("read", None, (1,)), ("contains", 1, True))
    assert is_left_to_search("set", add_1, ("read", None, {1: 2}))
    assert "the lock to be free" in explain_violation(
        "mutex", ("acquire", None, None), ("acquire", None, None)
    )
    assert "the lock to be held" in explain_violation("mutex", ("release", None, None))


def test_an_indeterminate_removal_may_explain_a_missing_element() -> None:
    a, b = ("enqueue", "a", None), ("enqueue", "b", None)
    lost = ("dequeue", None, "?")
    assert (
        check_single_key(build_sequential(a, lost, b, ("dequeue", None, "b")), "queue").verdict
        is Verdict.HOLDS
    )
    assert (
        check_single_key(build_sequential(a, b, ("dequeue", None, "b"), lost), "queue").verdict
        is Verdict.VIOLATED
    )


def test_each_key_is_checked_separately() -> None:
    builder = Builder()
    for key, result in (("x", 1), ("y", 2), ("z", None)):
        builder.respond(builder.invoke(0, "write", 1, key=key))
        builder.respond(builder.invoke(1, "read", key=key), result)
    builder.respond(builder.invoke(2, "read", key="z"), 7, outcome=FAIL)
    outcomes = check_keys(builder.build(), "register")
    assert [(outcome.key, outcome.verdict) for outcome in outcomes] == [
        ("x", Verdict.HOLDS),
        ("y", Verdict.VIOLATED),
        ("z", Verdict.VIOLATED),
    ]
    assert outcomes[1].witness is not None
    assert outcomes[1].witness.operations == (3,)
    assert outcomes[1].position == 7


def test_an_empty_history_has_no_keys() -> None:
    assert check_keys(build_sequential(), "register") == []


def test_gives_no_verdict_after_the_time_limit() -> None:
    (outcome,) = check_keys(build_sequential(("write", 1, None)), "register", seconds=0.0)
    assert outcome.verdict is None
    with pytest.raises(ValueError, match="seconds"):
        check_keys(build_sequential(), "register", seconds=-1.0)


def test_the_position_is_the_last_completion_of_the_witness() -> None:
    outcome = check_single_key(
        build_sequential(("write", 1, None), ("write", 2, None), ("read", None, 1), ("read", None, 2)),
        "register",
    )
    assert outcome.position == 5
    assert outcome.witness is not None
    assert outcome.witness.operations == (0, 1, 2)
    assert outcome.witness.minimal


def test_the_specification_sets_the_initial_value() -> None:
    for initial in (0, False, "x"):
        history = build_sequential(("read", None, initial))
        assert check(history, by_name("register", initial=initial))[0].verdict is Verdict.HOLDS
        assert check(history)[0].verdict is Verdict.VIOLATED
