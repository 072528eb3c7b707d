"""An initial value means the same to every data type and checker, however it is declared."""

from __future__ import annotations

from dataclasses import replace
from random import Random
from typing import Any

import pytest

from dscheck.common.errors import DscheckError
from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions import session_levels
from dscheck.consistency.verify import verify
from dscheck.histories.building import Builder
from dscheck.histories.history import History
from dscheck.specifications.catalogue import SPECIFICATIONS, by_name
from dscheck.specifications.specification import REFUSED, Call, OneOf, Specification
from history_checker.brute.orders import is_linearizable, is_sequentially_consistent
from history_checker.linearizability.menus import INITIAL_VALUES, MENUS, CallTuple
from history_checker.linearizability.small import (
    drop_uninformative_results,
    generate_history,
    matches_oracle,
    with_info,
)
from history_checker.rows import join_rows


def run(specification: Specification, operations: list[CallTuple]) -> Any:
    """Return the state after these operations."""
    state = specification.initial()
    for operation in operations:
        successor = specification.step(state, Call(*operation))
        assert successor is not REFUSED
        [state] = successor.states if isinstance(successor, OneOf) else (successor,)
    return state


def test_data_types_accept_or_reject_an_initial_value() -> None:
    assert INITIAL_VALUES.keys() == SPECIFICATIONS.keys() - {
        *("rate-limiter", "unique-ids", "log", "payments", "owned-lock", "reentrant-lock", "versioned-kv")
    }
    with pytest.raises(DscheckError, match="starts full"):
        by_name("rate-limiter:initial=3")


@pytest.mark.parametrize("name", INITIAL_VALUES)
def test_an_initial_value_equals_the_state_after_its_operations(name: str) -> None:
    start, before = INITIAL_VALUES[name]
    if before and name != "multi-register":  # its state omits the keys that were never written
        assert by_name(name, initial=start).initial() == run(by_name(name), before)


@pytest.mark.slow
@pytest.mark.sampled(ci=18)
@pytest.mark.parametrize("name", INITIAL_VALUES)
def test_agrees_with_brute_force_given_an_initial_value(name: str) -> None:
    start, _ = INITIAL_VALUES[name]
    specification = by_name(name, initial=start)
    random = Random(name)
    outcomes = set()
    for _ in range(60):
        history = generate_history(with_info(MENUS[name]), random.randint(2, 5), random)
        with_hint = replace(history, hints={"initial": start, "datatype": name})
        expected = {
            "linearizable": is_linearizable(drop_uninformative_results(history), specification),
            "sequentially-consistent": is_sequentially_consistent(
                drop_uninformative_results(history), specification
            ),
            "coherent": is_sequentially_consistent(drop_uninformative_results(history), specification),
        }
        for level, holds in expected.items():
            for subject, model in ((with_hint, name), (history, specification)):
                result = verify(subject, model=model, consistency=[level], allow_vacuous=True)
                assert matches_oracle(result, holds)
            outcomes.add((level, holds))
    assert len(outcomes) == 6, "every level both holds and is violated"


SESSIONS: dict[str, tuple[Any, Any, str, str]] = {
    "register": (7, None, "write", "read"),
    "cas-register": (7, None, "write", "read"),
    "kv": ("a", None, "put", "get"),
    "append-list": ((7, 8), (), "append", "read"),
}
"""By data type: an initial value, the empty value, and the write and read functions."""


def build_sequential(operations: list[tuple[int, CallTuple]], **hints: Any) -> History:
    """Build a history of non-overlapping (process, operation) pairs."""
    builder = Builder(hints=hints)
    for process, (function, argument, result) in operations:
        builder.respond(builder.invoke(process, function, argument), result)
    return builder.build()


@pytest.mark.exhaustive
@pytest.mark.parametrize("name", SESSIONS)
def test_session_verdicts_do_not_depend_on_the_initial_value(name: str) -> None:
    """Each history is generated twice: with an initial value, and starting empty."""
    start, empty, write, read = SESSIONS[name]
    random = Random(name)
    outcomes = set()
    for _ in range(60):
        written: list[Any] = []
        with_initial: list[tuple[int, CallTuple]] = []
        plain: list[tuple[int, CallTuple]] = []
        for number in range(random.randint(2, 7)):
            process, visible = random.randrange(3), written[: random.randint(0, len(written))]
            if random.random() < 0.4:
                written.append(str(number) if name == "kv" else number)
                seen = (write, written[-1], None), (write, written[-1], None)
            elif name == "append-list":
                seen = (read, None, (*start, *visible)), (read, None, tuple(visible))
            else:
                seen = (read, None, (visible or [start])[-1]), (read, None, (visible or [empty])[-1])
            with_initial.append((process, seen[0]))
            plain.append((process, seen[1]))
        expected = collect_verdicts(build_sequential(plain, initial=empty), name)
        assert collect_verdicts(build_sequential(with_initial, initial=start), name) == expected
        assert collect_verdicts(build_sequential(with_initial), by_name(name, initial=start)) == expected
        outcomes.update(expected.items())
    assert {verdict for _, verdict in outcomes} >= {Verdict.HOLDS, Verdict.VIOLATED}


def collect_verdicts(history: History, model: str | Specification) -> dict[str, Verdict]:
    results = verify(
        history, model=model, consistency=[*session_levels.DEFAULT_LEVELS, "bounded-staleness:k=1"]
    ).level_results
    return {result.level: result.verdict for result in results}


def test_losing_the_initial_elements_is_a_violation() -> None:
    history = build_sequential([(0, ("append", 1, None)), (1, ("read", None, (1,)))], initial=(7,))
    by_level = collect_verdicts(history, "append-list")
    assert by_level["causal-consistency"] is not Verdict.HOLDS
    assert verify(history, model="append-list").verdict is Verdict.VIOLATED
    read = build_sequential([(0, ("add", 1, None)), (1, ("read", None, (1,)))], initial=(7,))
    assert "lacks 7, which was present initially" in str(verify(read, model="set"))


def test_the_model_overrides_the_declared_initial_value() -> None:
    history = build_sequential([(0, ("read", None, 5))], initial=4)
    assert verify(history).verdict is Verdict.VIOLATED
    result = verify(history, model="register:initial=5")
    assert result.verdict is Verdict.HOLDS
    assert "declares the initial value 4; it is checked with 5" in join_rows(result)


def test_rejects_one_initial_value_per_key() -> None:
    builder = Builder(hints={"initial": {"x": 1, "y": 2}})
    for key in "xyz":
        builder.respond(builder.invoke(0, "read", key=key), 1)
    with pytest.raises(DscheckError, match="record a write of each as the first operations"):
        verify(builder.build())


@pytest.mark.parametrize(
    ("reference", "message"),
    [
        ("queue:initial=7", "a queue begins with a list of its elements, so its initial value cannot be 7"),
        ("stack:initial={1, 2}", "a stack begins with a list"),
        ("queue:initial=[None]", "nil"),
        ("set:initial=[1, 1]", "cannot have duplicates"),
        ("counter:initial='a'", "the initial value of a counter must be a number"),
        ("mutex:initial=3", r"false \(free\) or true \(held\)"),
        ("bank:initial=5", "the initial value of a bank must be a map from account to balance"),
        ("sorted-set:initial=[1]", "a map from member to score"),
    ],
)
def test_rejects_invalid_initial_values(reference: str, message: str) -> None:
    with pytest.raises(DscheckError, match=message):
        by_name(reference)
