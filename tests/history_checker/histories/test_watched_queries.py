"""Calls of a watched object that only query it: the operator `in`, and a queue's `empty`."""

from __future__ import annotations

import pytest

from dscheck import Recorder, verify


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("status", "dequeued", "verdict"),
    [([True], [2], "undecided"), ([True], [2, 1], "violated"), ([False, True], [2], "violated")],
)
def test_empty_that_only_returns_true_may_explain_a_lost_element(status, dequeued, verdict):
    calls = [(0, "enqueue", 1), *((0, "empty", None, result) for result in status), (0, "enqueue", 2)]
    assert str(verify([*calls, *((0, "dequeue", None, one) for one in dequeued)]).verdict) == verdict


@pytest.mark.sampled(2)
@pytest.mark.parametrize("is_lost", [False, True])
@pytest.mark.parametrize("target", [set, dict])
def test_the_operator_in_is_checked(target, is_lost):
    recorder, items = Recorder(), target()
    watched = recorder.watch(items)
    assert "x" not in watched
    watched.add("x") if target is set else watched.__setitem__("x", 1)
    assert "x" in watched
    if is_lost:
        items.clear()
    assert ("x" in watched) is not is_lost
    assert str(verify(recorder.history).verdict) == ("violated" if is_lost else "holds")


def test_the_operator_in_is_listed_if_the_data_type_lacks_it():
    recorder = Recorder()
    stack = recorder.watch(type("Stack", (list,), {"push": list.append})())
    stack.push(1), 1 in stack, stack.pop()
    result = verify(recorder.history)
    assert result
    assert "1 use of the operator in" in str(result)
