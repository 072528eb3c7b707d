"""The linearizability checker: verdicts, witnesses, limits and invalid specifications."""

from __future__ import annotations

from dataclasses import replace
from random import Random
from typing import Any

import numpy as np
import pytest

from dscheck.common.errors import DscheckError
from dscheck.common.interrupts import preserve_interrupts
from dscheck.common.limits import Limits
from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions.object_levels import LEVELS
from dscheck.consistency.linearizability.check import check
from dscheck.histories.building import Builder
from dscheck.histories.history import FAIL, INFO, NEVER, OK, History
from dscheck.specifications.catalogue import by_name
from dscheck.specifications.specification import REFUSED, Call, OneOf, Specification
from history_checker.brute.orders import is_linearizable, is_sequentially_consistent
from history_checker.linearizability.menus import INITIAL_VALUES, MENUS, OPTIONS
from history_checker.linearizability.small import (
    Choice,
    build_history,
    drop_uninformative_results,
    generate_history,
    matches_oracle,
    with_info,
)
from support.interrupting import ctrl_c_trigger
from support.sampling import scale_count


def generate_keyed(random: Random, choices: list[Choice]) -> History:
    return generate_history(choices, random.randint(4, 8), random, keys=random.choice([1, 2]))


@pytest.mark.sampled(21)
@pytest.mark.parametrize("name", [name for name in MENUS if by_name(name).keyed])
def test_all_levels_agree_with_brute_force_on_several_keys(name: str) -> None:
    spec = by_name(name, **OPTIONS.get(name, {}))
    random = Random(name)
    for _ in range(scale_count(60)):
        history = generate_keyed(random, with_info(MENUS[name]))
        keys = np.unique(history.key)
        interpreted = drop_uninformative_results(history)
        per_key = [restrict_to(interpreted, interpreted.key == key) for key in keys]
        [result] = check(history, spec)
        assert matches_oracle(result, all(is_linearizable(part, spec) for part in per_key))
        [result] = check(history, spec, level="coherent")
        coherent = all(is_sequentially_consistent(part, spec) for part in per_key)
        assert matches_oracle(result, coherent)
        [result] = check(history, spec, level="sequentially-consistent")
        together = Product(spec, tuple(history.values.value(key) for key in keys))
        expected = is_sequentially_consistent(with_keys_in_arguments(interpreted), together)
        assert matches_oracle(result, expected)


class Product(Specification):
    """Several objects as one. An operation's argument is a (key, argument) pair."""

    def __init__(self, spec: Specification, keys: tuple[Any, ...]) -> None:
        self._spec, self._keys = spec, keys

    def initial(self) -> Any:
        return tuple(self._spec.initial() for _ in self._keys)

    def step(self, state: Any, call: Call) -> Any:
        key, argument = call.argument
        index = self._keys.index(key)
        successor = self._spec.step(state[index], replace(call, argument=argument))
        if successor is REFUSED:
            return REFUSED
        states = successor.states if isinstance(successor, OneOf) else (successor,)
        return OneOf.of((*state[:index], after, *state[index + 1 :]) for after in states)


def with_keys_in_arguments(history: History) -> History:
    value, code = history.values.value, history.values.code
    pairs = zip(history.key, history.argument, strict=True)
    argument = [code((value(key), value(argument))) for key, argument in pairs]
    return replace(history, argument=np.array(argument, np.int64))


def restrict_to(history: History, rows: Any) -> History:
    return replace(history, outcome=np.where(rows, history.outcome, FAIL).astype(np.uint8))


@pytest.mark.sampled(24)
@pytest.mark.parametrize(
    ("name", "options"),
    [(name, OPTIONS.get(name, {})) for name in MENUS]
    + [(name, {"initial": start}) for name, (start, _) in INITIAL_VALUES.items()],
)
def test_witnesses_prove_violations(name: str, options: dict[str, Any]) -> None:
    """No subset of the other operations makes the witness linearizable, and a minimal one needs every row."""
    spec = by_name(name, **options)
    random = Random(name)
    violations = 0
    while violations < scale_count(12):
        history = generate_history(with_info(MENUS[name]), random.randint(4, 6), random)
        [result] = check(history, spec)
        if result.verdict is not Verdict.VIOLATED:
            continue
        violations += 1
        [anomaly] = result.anomalies
        rows = set(anomaly.witness.operations)
        assert anomaly.witness.sentence
        assert not any(check_each_subset(history, spec, rows, is_linearizable)), history
        for row in rows if anomaly.witness.minimal else ():
            assert any(check_each_subset(history, spec, rows - {row}, is_linearizable))


def test_witnesses_of_sequential_consistency_prove_violations() -> None:
    spec = by_name("cas-register")
    random = Random(3)
    violations = 0
    while violations < scale_count(30):
        history = generate_history(with_info(MENUS["cas-register"]), random.randint(4, 7), random)
        [result] = check(history, spec, level="sequentially-consistent")
        if result.verdict is Verdict.VIOLATED:
            violations += 1
            rows = set(result.anomalies[0].witness.operations)
            assert not any(check_each_subset(history, spec, rows, is_sequentially_consistent)), history


def check_each_subset(history: History, spec: Specification, rows: set[int], oracle: Any) -> Any:
    """Yield the oracle's verdict for the witness together with each subset of the other operations."""
    others = [row for row in range(len(history)) if row not in rows]
    for chosen in range(2 ** len(others)):
        absent = [row for index, row in enumerate(others) if not chosen >> index & 1]
        outcome = history.outcome.copy()
        outcome[absent] = FAIL
        yield oracle(replace(history, outcome=outcome), spec)


@pytest.mark.slow
def test_the_longest_prefix_is_a_valid_linearization() -> None:
    spec = by_name("register")
    random = Random(1)
    for _ in range(scale_count(300)):
        history = generate_history(with_info(MENUS["register"]), 8, random)
        [result] = check(history, spec)
        for anomaly in result.anomalies:
            state = spec.initial()
            for row in anomaly.witness.order:
                operation = history.operation(row)
                state = spec.step(state, Call(operation.function, operation.argument, operation.result))
                assert state is not REFUSED
            ranks = {row: rank for rank, row in enumerate(anomaly.witness.order)}
            for first in ranks:
                for second in ranks:
                    assert not (
                        history.returned[first] < history.invoked[second] and ranks[first] > ranks[second]
                    )


def test_explains_a_stale_read() -> None:
    builder = Builder(hints={"initial": 0})
    for value in (3, 3, 4):
        builder.respond(builder.invoke(1, "write", value))
    builder.respond(builder.invoke(2, "read"), 3)
    [result] = check(builder.build())
    [anomaly] = result.anomalies
    assert anomaly.witness.operations == (1, 2, 3)
    assert anomaly.witness.order == (0, 1, 2)
    assert anomaly.witness.states == ("4",)
    assert anomaly.witness.stuck == anomaly.witness.impossible == (3,)
    assert anomaly.witness.sentence == (
        "process 2 read 3 (line 4) after process 1 had overwritten it with 4 (line 3), "
        "and 3 was not written again"
    )


class Slow(Specification):
    """Has too many states for any search to finish."""

    name = "slow"
    functions = ("add", "never")

    def initial(self) -> Any:
        return ()

    def step(self, state: Any, call: Call) -> Any:
        return (*state, call.argument) if call.function == "add" else REFUSED


def build_hard_history(operations: int) -> History:
    """Build overlapping operations, of which the first to complete is impossible in every state."""
    choices = [("never", None, None, 0), *(("add", number, None, 0) for number in range(operations))]
    count = len(choices)
    return build_history(choices, range(count), range(count, 2 * count), range(count))


@pytest.mark.slow
def test_time_is_a_hard_limit() -> None:
    [result] = check(build_hard_history(40), Slow(), limits=Limits(seconds=0.3))
    assert result.verdict is Verdict.UNDECIDED
    assert "time limit was reached: 41 of 82 invocations and completions" in result.covered


def test_memory_is_a_hard_limit() -> None:
    [result] = check(build_hard_history(40), Slow(), limits=Limits(memory=1))
    assert result.verdict is Verdict.UNDECIDED
    assert "memory limit was reached" in result.covered
    assert result.out_of_memory
    assert "out_of_memory" not in result.to_json()


def run_until_decided(run):
    """Run a check with a time limit that is doubled until the machine is fast enough for it."""
    results = (run(0.1 * 2**doublings) for doublings in range(10))
    return next(result for result in results if result.verdict is not Verdict.UNDECIDED)


def test_a_hard_key_does_not_hide_a_violated_one() -> None:
    slow, simple = build_hard_history(40), [("add", 0, None, 0), ("never", None, None, 0)]
    choices = [(*get_call(slow, row), 0) for row in range(len(slow))] + simple
    starts = [100, 102]
    history = build_history(
        choices,
        [*slow.invoked, *starts],
        [*slow.returned, *(start + 1 for start in starts)],
        range(len(choices)),
        [*["hard"] * len(slow), "easy", "easy"],
    )
    result = run_until_decided(lambda seconds: check(history, Slow(), limits=Limits(seconds=seconds))[0])
    assert result.verdict is Verdict.VIOLATED
    assert [anomaly.key for anomaly in result.anomalies] == ["easy"]
    assert "1 key undecided" in result.covered


def get_call(history: History, row: int) -> tuple[str, Any, Any]:
    operation = history.operation(row)
    return operation.function, operation.argument, operation.result


class InvalidSpecification(Specification):
    """Each function violates the contract in a different way."""

    name = "wrong"
    functions = ("divide", "look", "leap", "list")
    pure = ("look",)
    blind = ("leap",)

    def initial(self) -> Any:
        return 0

    def step(self, state: Any, call: Call) -> Any:
        if call.function == "divide":
            return 1 // state
        return [] if call.function == "list" else state + 1


@pytest.mark.parametrize(
    ("function", "message"),
    [
        ("divide", r"wrong.step raised ZeroDivisionError: .* for divide\(\) in the state 0"),
        ("look", r"wrong declares that look\(\) changes nothing, but in the state 0 it does"),
        ("leap", r"declares that leap\(\) always leads to the same state, but in the state 1 it does not"),
        ("list", r"the state \[\] is not hashable"),
        ("jump", r"has the functions jump, which the specification wrong lacks; it has divide"),
    ],
)
def test_an_invalid_specification_is_an_error(function: str, message: str) -> None:
    history = build_history([(function, None, None, 0)] * 2, [0, 2], [1, 3], [0, 0])
    with pytest.raises(DscheckError, match=message):
        check(history, InvalidSpecification())


def test_linearizability_requires_real_time() -> None:
    history = build_history([("write", 1, None, 0)], [0], [1], [0])
    with pytest.raises(DscheckError, match="request sequentially-consistent"):
        check(replace(history, ordered_in_time=False))
    assert check(replace(history, ordered_in_time=False), level=LEVELS[1])[0].verdict is Verdict.HOLDS


def test_failed_operations_did_not_happen_and_pending_ones_may_have() -> None:
    choices = [("write", 1, None, FAIL), ("write", 2, None, INFO), ("read", None, 2, 0), ("read", None, 1, 0)]
    history = build_history(choices, [0, 2, 3, 5], [1, NEVER, 4, 6], [0, 1, 2, 2])
    assert check(restrict_to(history, np.arange(4) < 3))[0].verdict is Verdict.HOLDS
    assert check(history)[0].verdict is Verdict.VIOLATED


def test_handles_many_indeterminate_operations() -> None:
    """A thousand indeterminate writes of two values, and reads that need some of them."""
    choices: list[Choice] = [("write", index % 2, None, INFO) for index in range(1000)]
    choices += [("read", None, index % 2, 0) for index in range(200)]
    ends = [NEVER] * 1000 + [1001 + 2 * index for index in range(200)]
    begins = [*range(1000), *(1000 + 2 * index for index in range(200))]
    history = build_history(choices, begins, ends, [*range(1000), *[5000] * 200])
    [result] = check(history, by_name("cas-register"))
    assert result.verdict is Verdict.HOLDS


def test_is_vacuous_if_no_result_could_be_wrong() -> None:
    [result] = check(build_history([("write", 1, None, 0)], [0], [1], [0]))
    assert "could violate the specification" in result.untested_reason
    locked: list[Choice] = [("acquire", None, None, 0), ("release", None, None, 0)]
    [result] = check(build_history(locked, [0, 2], [1, 3], [0, 0]))
    assert not result.vacuous


@pytest.mark.parametrize("level", LEVELS[:2])
def test_ctrl_c_ends_a_search_cleanly(level: str) -> None:
    class Interrupted(Slow):
        def step(self, state: Any, call: Call) -> Any:
            if len(state) > 1:
                press()
            return super().step(state, call)

    with ctrl_c_trigger() as press, preserve_interrupts():  # Hypothesis listens to the garbage collector
        [result] = check(build_hard_history(40), Interrupted(), level=level)
    assert result.verdict is Verdict.UNDECIDED
    assert "interrupted" in result.covered


@pytest.mark.parametrize("name", ["register", "multi-register"])
def test_suggests_an_initial_value(name: str) -> None:
    reads = {"register": ("read", None, 7, 0), "multi-register": ("txn", (("r", "x", None),), (7,), 0)}
    history = build_history([reads[name]], [0], [1], [0])
    [result] = check(history, by_name(name))
    assert result.verdict is Verdict.VIOLATED
    assert "declare it: initial=7" in result.anomalies[0].witness.details[-1]
    assert check(history, by_name(f"{name}:initial=7"))[0].verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    ("name", "write", "read"),
    [
        ("register", ("write", 7, None), ("read", None, 7)),
        ("cas-register", ("cas", (None, 7), None), ("read", None, 7)),
        ("multi-register", ("txn", (("w", "x", 7),), ()), ("txn", (("r", "x", None),), (7,))),
        ("queue", ("enqueue", 7, None), ("dequeue", None, 7)),
        ("append-list", ("append", 7, None), ("read", None, (7,))),
        ("set", ("add", 7, None), ("read", None, frozenset({7}))),
    ],
)
def test_names_a_failed_write_whose_value_was_observed(
    name: str, write: tuple[str, Any, Any], read: tuple[str, Any, Any]
) -> None:
    """The usual cause is a client that records a timeout as a failure."""
    history = build_history([(*write, FAIL), (*read, OK)], [0, 2], [1, 3], [0, 1])
    [result] = check(history, by_name(name))
    assert result.verdict is Verdict.VIOLATED
    [hint] = [text for text in result.anomalies[0].witness.details if "info" in text]
    assert "(line 1) failed" in hint
    assert "initial=" not in hint
