"""Lost and duplicated elements in queues."""

from __future__ import annotations

from dataclasses import replace
from random import Random

import pytest

from dscheck import DscheckError, Verdict, verify
from dscheck.consistency.definitions.delivery_levels import QUEUE_LEVELS
from dscheck.histories.building import Builder
from dscheck.histories.history import OK, History
from dscheck.specifications.catalogue import by_name
from history_checker.brute.deliveries import check_guarantees
from history_checker.brute.orders import is_linearizable
from history_checker.linearizability.menus import MENUS
from history_checker.linearizability.small import generate_history, with_info
from support.sampling import scale_count


def build_sequential(*operations: tuple[str, int | None], **hints: object) -> History:
    """Build a history of non-overlapping (function, element) operations."""
    builder = Builder(hints=hints)
    for function, element in operations:
        argument, result = (element, None) if function == "enqueue" else (None, element)
        builder.respond(builder.invoke(0, function, argument), result)
    return builder.build()


@pytest.mark.slow
def test_a_drained_queue_agrees_with_brute_force_counting() -> None:
    random, outcomes = Random(1), set()
    for _ in range(scale_count(2000)):
        history = generate_history(with_info(MENUS["total-queue"]), random.randint(2, 7), random)
        history = replace(history, ordered_in_time=False)  # with real time, the order of equal values matters
        expected = check_guarantees(history)
        result = verify(history, model="total-queue", allow_vacuous=True)
        if result.level_result("at-least-once").verdict is Verdict.UNDECIDED:
            assert not (history.calls("dequeue") & (history.outcome == OK)).any()
        verdicts = {entry.level: entry.verdict is Verdict.HOLDS for entry in result.level_results}
        assert verdicts == {"exactly-once": all(expected.values()), **expected}
        outcomes.add(tuple(expected.values()))
    assert len(outcomes) == 4


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("name", ["queue", "unordered-queue"])
def test_a_lost_or_duplicated_element_is_not_linearizable(name: str) -> None:
    random, violations = Random(2), 0
    for _ in range(scale_count(2000)):
        history = generate_history(with_info(MENUS[name]), random.randint(2, 6), random)
        if not verify(history, model=name, consistency=["exactly-once"], allow_vacuous=True):
            result = verify(history, model=name, consistency=QUEUE_LEVELS)
            if result.verdict is Verdict.VIOLATED:
                violations += 1
                assert not is_linearizable(history, by_name(name))
    assert violations > scale_count(200)


@pytest.mark.slow
def test_explains_lost_duplicated_and_unexpected_elements() -> None:
    lost = verify(build_sequential(("enqueue", 1), ("dequeue", None)), consistency=["at-least-once"])
    assert "`enqueue 1` (line 1) was acknowledged, but 1 was never removed, although" in str(lost)
    twice = build_sequential(("enqueue", 1), ("dequeue", 1), ("dequeue", 1))
    assert "both removed 1, which was added once" in str(verify(twice, consistency=["at-most-once"]))
    assert verify(build_sequential(("dequeue", 1), initial=(1,)), consistency=["exactly-once"])
    unexpected = verify(build_sequential(("dequeue", 1)), consistency=["at-most-once"])
    assert "removed 1, which was never added" in str(unexpected)


def test_an_element_that_may_still_be_queued_is_not_lost() -> None:
    undrained = build_sequential(("enqueue", 1), ("enqueue", 2), ("dequeue", 1))
    assert verify(undrained, consistency=["at-least-once"]).verdict is Verdict.UNDECIDED
    assert verify(undrained, model="total-queue").verdict is Verdict.VIOLATED


def test_a_later_enqueue_of_the_same_value_excuses_neither_a_duplicate_nor_its_own_loss() -> None:
    history = build_sequential(
        ("enqueue", 1), ("dequeue", 1), ("dequeue", 1), ("enqueue", 1), ("dequeue", None)
    )
    assert "which was added once by then" in str(verify(history, consistency=["at-most-once"]))
    assert "1 was added once, but never removed" in str(verify(history, consistency=["at-least-once"]))


def test_without_real_time_a_timeout_excuses_a_missing_element_and_nothing_proves_its_loss() -> None:
    def check(timeouts: int) -> Verdict:
        builder = Builder(ordered_in_time=False)
        for element in (1, 2):
            builder.respond(builder.invoke("shop", "enqueue", element))
        for result in (1, None):
            builder.respond(builder.invoke("cook", "dequeue"), result)
        for _ in range(timeouts):
            builder.invoke("help", "dequeue")
        return verify(builder.build(), consistency=["at-least-once"]).verdict

    assert (check(timeouts=1), check(timeouts=0)) == (Verdict.HOLDS, Verdict.UNDECIDED)


def test_a_lost_initial_element_is_named_as_such() -> None:
    history = build_sequential(("dequeue", None), initial=(1,))
    assert "the queue began with 1, but 1 was never removed" in str(
        verify(history, consistency=["at-least-once"])
    )


def test_a_reordering_still_satisfies_exactly_once() -> None:
    result = verify(build_sequential(("enqueue", 1), ("enqueue", 2), ("dequeue", 2), ("dequeue", 1)))
    assert result.verdict is Verdict.VIOLATED
    assert result.strongest_satisfied == ("exactly-once",)


def test_delivery_levels_do_not_apply_to_registers() -> None:
    builder = Builder()
    builder.respond(builder.invoke(0, "write", 1))
    with pytest.raises(DscheckError, match="exactly-once applies only to queue"):
        verify(builder.build(), consistency=["exactly-once"])


@pytest.mark.slow
def test_at_least_once_holds_only_if_every_acknowledged_element_was_delivered() -> None:
    random, verdicts = Random(2), set()
    for _ in range(scale_count(400)):
        waiting, operations = [], []
        for element in range(random.randint(2, 7)):
            if random.random() < 0.4:
                waiting.append(element)
                operations.append(("enqueue", element))
            else:
                operations.append(("dequeue", waiting.pop(0) if waiting else None))
        verdict = verify(build_sequential(*operations), model="queue", consistency=["at-least-once"]).verdict
        was_used = any(function == "enqueue" for function, _ in operations)
        assert verdict is (Verdict.HOLDS if was_used and not waiting else Verdict.UNDECIDED), operations
        verdicts.add(verdict)
    assert len(verdicts) == 2


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("before", "gap"),
    [
        ([], "nothing was tested"),
        ([("enqueue", 1), ("dequeue", 1)], "the delivery of 2 elements was not tested"),
    ],
)
def test_elements_that_follow_the_drain_pass_only_on_request(before, gap) -> None:
    history = build_sequential(*before, ("dequeue", None), ("enqueue", 2), ("enqueue", 3))
    assert f"is undecided: {gap}" in verify(history, consistency=["at-least-once"]).sentence()
    accepted = verify(history, consistency=["at-least-once"], allow_vacuous=True)
    assert f"is at-least-once, but {gap}" in accepted.sentence()
