"""With unknown initial values, a level holds if and only if some value for each key makes it hold."""

from __future__ import annotations

import json
import random
from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import combinations, permutations, product
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from dscheck import Builder, Verdict, verify
from dscheck.common.errors import DscheckError
from dscheck.histories.history import INFO, OUTCOMES, History
from dscheck.histories.writing import write
from dscheck.specifications.catalogue import SPECIFICATIONS
from dscheck.specifications.key_value import ABSENT, EXISTED, REMOVED
from dscheck.specifications.register import Register
from dscheck.specifications.specification import REFUSED, UNKNOWN, Call
from history_checker.consistency.builders import build_sequential
from history_checker.consistency.test_out_of_core import verify_partitioned
from support.command import dscheck
from support.sampling import scale_count

KEYS = "xy"
EXPLAINED = "may be due to a write that began before the log"
CALLS: dict[str, list[tuple[str, Any, Any]]] = {
    "register": [
        *(("write", value, None) for value in (1, 2)),
        *(("read", None, value) for value in (None, 1, 2, 3)),
    ],
    "kv": [
        *[("put", "a", None), ("put", "b", None), ("delete", None, None)],
        *(("get", None, value) for value in (None, "", "a", "b", "c")),
    ],
    "counter": [
        *[("add", 2, None), ("dec", None, None), ("add_and_get", 2, 7), ("get_and_add", 2, 5)],
        *(("read", None, value) for value in (4, 5, 6, 7)),
    ],
    "set": [
        *product(("add", "remove"), (1, 2), (None, None, False)),
        *product(["contains"], (1, 2), (True, False)),
        *(("read", None, elements) for elements in ((), (1,), (1, 2), (2, 3))),
    ],
}
CALLS["cas-register"] = [*CALLS["register"], *product(["cas"], [(1, 2), (3, 1), (None, 1)], (True, False))]
CALLS["kv:append"] = [*CALLS["kv"], *[("append", "a", None)] * 3, ("get", None, "ca"), ("get", None, "aa")]
CALLS["kv:existence"] = [
    *CALLS["kv:append"],
    *product(["delete"], [None], (EXISTED, ABSENT, (REMOVED, "c"))),
    *product(["cas"], [("", "b"), (None, "a"), ("c", "")], (True, False)),
]
INITIAL: dict[str, Sequence[Any]] = {
    **dict.fromkeys(("register", "cas-register"), (None, 1, 2, 3, 4)),
    "kv": (None, "", "a", "b", "c", "ca", "aa"),
    "counter": range(-6, 14),
    "set": [elements for size in range(4) for elements in combinations((1, 2, 3), size)],
}


class Op(NamedTuple):
    process: int
    function: str
    argument: Any
    result: Any
    key: Any
    begin: int
    end: int
    outcome: str
    micro: tuple[tuple[str, str, Any], ...] = ()


def draw(rng: random.Random, calls: Sequence[tuple[str, Any, Any]], count: int) -> list[Op]:
    """Draw operations of up to three processes. A process stops after an indeterminate one."""
    operations, free = [], dict.fromkeys(range(3), 0)
    while len(operations) < count and free:
        process, outcome = rng.choice(list(free)), rng.choices(OUTCOMES, [12, 1, 2])[0]
        begin = free[process] + 2 * rng.randrange(3)
        end = begin + 1 + 2 * rng.randrange(3)
        operations.append(Op(process, *rng.choice(calls), rng.choices(KEYS, [3, 1])[0], begin, end, outcome))
        free[process] = end + 1
        if outcome == "info":
            del free[process]
    return operations


def build(operations: Sequence[Op], **options: Any) -> History:
    builder = Builder(**options)
    for one in operations:
        call = builder.invoke(
            one.process, one.function, one.argument, key=one.key, at=one.begin, micro=one.micro
        )
        result = one.result if one.outcome == "ok" else None
        builder.respond(call, result, outcome=OUTCOMES.index(one.outcome), at=one.end)
    return builder.build()


def iter_orders(operations: Sequence[Op], level: str) -> Iterator[tuple[Op, ...]]:
    def precedes(first: Op, second: Op) -> bool:
        is_related = level == "linearizable" or first.process == second.process
        return is_related and first.outcome == "ok" and first.end < second.begin

    optional = [one for one in operations if one.outcome == "info"]
    for size in range(len(optional) + 1):
        for happened in combinations(optional, size):
            for order in permutations([*happened, *(one for one in operations if one.outcome == "ok")]):
                if not any(precedes(later, earlier) for earlier, later in combinations(order, 2)):
                    yield order


def is_legal(order: Sequence[Op], datatype: str, initial: Any) -> bool:
    specification = SPECIFICATIONS[datatype](initial=initial)
    state = specification.initial()
    for one in order:
        call = Call(one.function, one.argument, one.result if one.outcome == "ok" else UNKNOWN)
        if (state := specification.step(state, call)) is REFUSED:
            return False
    return True


def holds_by_brute_force(operations: Sequence[Op], datatype: str, level: str) -> bool:
    return any(
        all(
            any(
                is_legal([one for one in order if one.key == key], datatype, value)
                for value in INITIAL[datatype]
            )
            for key in KEYS
        )
        for order in iter_orders(operations, level)
    )


@pytest.mark.slow
@pytest.mark.sampled(ci=6)
@pytest.mark.parametrize(
    ("name", "level"),
    [
        *product(CALLS, ["linearizable"]),
        *product(("register", "cas-register", "kv"), ["sequentially-consistent"]),
    ],
)
def test_objects_agree_with_brute_force(name: str, level: str) -> None:
    rng, datatype, verdicts = random.Random(name), name.partition(":")[0], set[Verdict]()
    for _ in range(scale_count(400)):
        operations = draw(rng, CALLS[name], rng.randint(2, 6))
        history = build(operations)
        result = verify(history, model=datatype, consistency=[level], initial="unknown", allow_vacuous=True)
        expected = Verdict.HOLDS if holds_by_brute_force(operations, datatype, level) else Verdict.VIOLATED
        is_doubted = any(one.may_hide_violation for one in result.account.left_out)  # results of deletes
        assert (Verdict.VIOLATED if is_doubted else result.verdict) is expected, f"{operations}\n{result}"
        assert (
            "<initial value>" not in str(result)
            or name in ("cas-register", "kv:existence")
            or level != "linearizable"
        )
        verdicts.add(expected)
    assert len(verdicts) == 2


def with_known_initial(operations: Sequence[Op], initial: dict[str, Any], *, is_list: bool) -> History | None:
    """Return an equivalent history in which all keys start alike; None if a list cannot have this prefix."""

    def convert(kind: str, key: str, value: Any) -> Any:
        if not is_list:
            return "initial" if value == initial[key] else value
        return value[len(initial[key]) :] if kind == "r" else value

    reads = [step for one in operations if one.outcome == "ok" for step in one.micro if step[0] == "r"]
    if is_list and any(value[: len(initial[key])] != initial[key] for _, key, value in reads):
        return None
    appends = [step for one in operations for step in one.micro if step[0] == "append"]
    if any(element in initial[key] for _, key, element in appends):
        return None
    converted = [
        one._replace(micro=tuple((*step[:2], convert(*step)) for step in one.micro)) for one in operations
    ]
    return build(converted, hints={} if is_list else {"initial": "initial"})


def draw_transactions(rng: random.Random, *, is_list: bool) -> list[Op]:
    unused = {key: [2, 1] for key in KEYS}
    reads = [(), (1,), (1, 2), (3,), (3, 1), (3, 2), (3, 1, 2)] if is_list else [None, 1, 1, 2, 3]
    reads = [value for value in reads if not is_list or (value[:1] == (3,)) == (rng.random() < 0.7)] or reads

    def draw_step() -> tuple[str, str, Any]:
        key = rng.choice(KEYS)
        if unused[key] and rng.random() < 0.5:
            return "append" if is_list else "w", key, unused[key].pop()
        return "r", key, rng.choice(reads)

    operations = draw(rng, [("txn", None, None)], rng.randint(2, 4))
    return [one._replace(key=None, micro=(draw_step(), draw_step())) for one in operations]


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("is_list", [False, True], ids=["registers", "lists"])
@pytest.mark.parametrize(
    "levels",
    [
        [
            "strict-serializable",
            "serializable",
            "snapshot-isolation",
            "causal",
            "read-committed",
            "read-uncommitted",
        ],
        ["causal-consistency", "monotonic-reads", "read-your-writes"],
    ],
    ids=["isolation", "sessions"],
)
def test_transactions_hold_if_they_do_for_some_known_values(is_list: bool, levels: list[str]) -> None:
    rng, seen = random.Random(1), Counter[Verdict | None]()
    values = [(), (1,), (1, 2), (3,), (3, 1), (3, 2), (3, 1, 2)] if is_list else [None, 1, 2, 3, 4]
    options = {
        "model": "list-append" if is_list else "rw-register",
        "consistency": levels,
        "allow_vacuous": True,
    }
    for _ in range(max(scale_count(50), 8)):
        operations = draw_transactions(rng, is_list=is_list)
        choices = (dict(zip(KEYS, pair, strict=True)) for pair in product(values, repeat=2))
        histories = (with_known_initial(operations, initial, is_list=is_list) for initial in choices)
        known = [verify(history, **options) for history in histories if history is not None]
        result = verify(build(operations), initial="unknown", **options)
        for level in levels:
            verdicts, actual = (
                {one.level_result(level).verdict for one in known},
                result.level_result(level).verdict,
            )
            seen[actual if Verdict.UNDECIDED not in verdicts else None] += 1
            if Verdict.UNDECIDED in (actual, *verdicts):
                assert actual is not Verdict.VIOLATED or Verdict.HOLDS not in verdicts
                assert actual is not Verdict.HOLDS or Verdict.HOLDS in verdicts
            else:
                expected = Verdict.HOLDS if Verdict.HOLDS in verdicts else Verdict.VIOLATED
                assert actual is expected, f"{level}\n{operations}\n{result}"
    assert min(seen[Verdict.HOLDS], seen[Verdict.VIOLATED]) > 0
    assert seen[Verdict.UNDECIDED] <= seen.total() // 20


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("name", CALLS)
def test_partitions_agree(name: str, tmp_path: Path) -> None:
    rng, options = random.Random(name), {"model": name.partition(":")[0], "initial": "unknown"}
    for index in range(scale_count(20)):
        write(build(draw(rng, CALLS[name], 6)), path := tmp_path / f"{index}.jsonl")
        results = [verify_partitioned(path, **options), verify(path, **options)]
        # each partition has its own first calls, so only one of the two may explain a violation
        verdicts = {Verdict.VIOLATED if EXPLAINED in str(one) else one.verdict for one in results}
        assert len(verdicts) == 1


MID_RUN = {
    "kv": [("a", "get", None, "gold"), ("a", "put", "iron", None), ("b", "get", None, "iron")],
    "counter": [
        ("a", "inc", None, None),
        ("a", "read", None, 71),
        ("b", "inc", None, None),
        ("b", "read", None, 72),
    ],
    "set": [("a", "contains", 5, True), ("a", "add", 6, None), ("b", "read", None, (5, 6))],
}


@pytest.mark.slow
@pytest.mark.parametrize("datatype", MID_RUN)
def test_a_value_from_before_the_log_gets_the_advice(datatype: str) -> None:
    history = build_sequential(*MID_RUN[datatype])
    assert 'use initial="unknown"' in str(verify(history))
    result = verify(history, initial="unknown")
    assert result.verdict is Verdict.HOLDS
    assert "each key may have had any initial value" in str(result)


@pytest.mark.parametrize(("kind", "first", "second"), [("w", 7, 1), ("append", (7,), (7, 1))])
def test_a_transaction_that_reads_an_earlier_value_gets_the_advice(
    kind: str, first: Any, second: Any
) -> None:
    steps = [("r", "x", first), (kind, "x", 1), ("r", "x", second)]
    history = build(
        [Op(0, "txn", None, None, None, 2 * n, 2 * n + 1, "ok", (step,)) for n, step in enumerate(steps)]
    )
    assert 'use initial="unknown"' in str(verify(history))
    assert verify(history, initial="unknown").verdict is Verdict.HOLDS


@pytest.mark.slow
def test_a_stale_read_gets_no_advice() -> None:
    history = build_sequential(("a", "put", 1, None), ("a", "put", 2, None), ("b", "get", None, 1))
    assert "mid-run" not in str(verify(history))
    assert verify(history, initial="unknown").verdict is Verdict.VIOLATED


def test_the_witness_has_the_read_that_shows_the_initial_value() -> None:
    result = verify(
        build_sequential(("a", "get", None, "gold"), ("a", "get", None, "iron")), initial="unknown"
    )
    [anomaly] = result.level_result("linearizable").anomalies
    assert anomaly.witness.operations == (0, 1)
    assert "declare it" not in str(result)
    assert result.level_result("linearizable").covered == "2 operations"


def test_the_results_of_increments_are_checked() -> None:
    def check(*results: int) -> Verdict:
        return verify(
            build_sequential(*(("a", "inc", None, one) for one in results)), initial="unknown"
        ).verdict

    assert (check(501, 502, 503), check(501, 502, 502)) == (Verdict.HOLDS, Verdict.VIOLATED)


def test_a_counter_of_floats() -> None:
    steps = [("a", "add", 0.1, None), ("a", "read", None, 5.3), ("a", "add", 0.2, None)]
    assert verify(build_sequential(*steps, ("a", "read", None, 5.5)), initial="unknown")
    assert (
        verify(build_sequential(*steps, ("a", "read", None, 5.3)), initial="unknown").verdict
        is Verdict.VIOLATED
    )


@pytest.mark.parametrize("steps", [MID_RUN["kv"][:2], MID_RUN["counter"][:3]], ids=["kv", "counter"])
def test_a_single_read_of_an_unknown_value_tests_nothing(steps: list[Any]) -> None:
    assert "nothing was tested" in verify(build_sequential(*steps), initial="unknown").sentence()


def test_other_levels_of_a_counter_are_undecided() -> None:
    result = verify(build_sequential(*MID_RUN["counter"]), initial="unknown", consistency=["convergent"])
    assert result.verdict is Verdict.UNDECIDED
    assert "needs known initial values" in str(result)


def test_a_counter_with_too_many_candidates_is_undecided() -> None:
    builder = Builder()
    for power in range(15):
        builder.respond(builder.invoke(power, "add", 2**power), outcome=INFO)
    builder.respond(builder.invoke("a", "read"), 5)
    assert "too many updates" in str(verify(builder.build(), initial="unknown", allow_vacuous=True))


class Mine(Register):
    name = "mine"


@pytest.mark.parametrize(
    ("steps", "options", "message"),
    [
        ([("a", "dequeue", None, 1)], {"initial": "unknown"}, "can be unknown only for"),
        ([("a", "read", None, 1)], {"initial": "unknown", "model": Mine()}, "can be unknown only for"),
        ([("a", "read", None, 1)], {"initial": 1, "model": Mine()}, r"in its method initial\(\)"),
        ([("a", "read", None, 1)], {"initial": "unknown", "model": "register:initial=2"}, "has no effect"),
        ([("a", "read", None, 1)], {"initial": 1, "model": Register()}, "has no effect"),
    ],
)
def test_an_option_without_effect_is_refused(steps: list[Any], options: dict[str, Any], message: str) -> None:
    with pytest.raises(DscheckError, match=message):
        verify(build_sequential(*steps), **options)


def test_the_command_takes_a_json_value(tmp_path: Path) -> None:
    write(build_sequential(*MID_RUN["kv"], initial="lead"), path := tmp_path / "run.jsonl")
    codes = {json.dumps("gold"): 0, "unknown": 0, "7": 1, "gold": 2, "null": 2}
    assert {text: dscheck("verify", path, "--initial", text).exit_code for text in codes} == codes
    assert verify(build_sequential(("a", "dequeue", None, 1), ("a", "dequeue", None, 2)), initial=[1, 2])


def simulate(rng: random.Random, datatype: str) -> list[Op]:
    """Return a linearizable run of three busy clients, in the order of completion."""
    points = []
    for process in range(3):
        end = 0
        for _ in range(15):
            begin = end + 1
            end = begin + rng.choice([1, 1, 9])
            points.append((rng.choice([begin + 0.1, end - 0.1]), process, begin, end))
    operations, state = [], 0
    for number, (_, process, begin, end) in enumerate(sorted(points), 1):
        if rng.random() < 0.5:
            call = ("read", None, state)
        elif datatype == "counter":
            call, state = ("add", number, None), state + number
        else:
            call, state = ("write", number, None), number
        operations.append(Op(process, *call, "x", begin, end, "ok"))
    return sorted(operations, key=lambda one: one.end)


@pytest.mark.exhaustive
@pytest.mark.parametrize("datatype", ["register", "counter"])
@pytest.mark.parametrize("time", ["begin", "end"])
def test_calls_that_the_cut_has_lost_cause_no_false_alarm(datatype: str, time: str) -> None:
    rng, explained = random.Random(0), 0
    for _ in range(100):
        window = [one for one in simulate(rng, datatype) if 20 < getattr(one, time) < 45]
        result = verify(build(window), model=datatype, initial="unknown")
        assert result.verdict is not Verdict.VIOLATED, f"{window}\n{result}"
        explained += EXPLAINED in str(result)
    assert explained


@pytest.mark.slow
def test_a_partition_allows_for_calls_that_the_cut_has_lost(tmp_path: Path) -> None:
    operations = [Op(0, "read", None, 1, "x", 0, 4, "ok"), Op(1, "read", None, 2, "x", 5, 9, "ok")]
    write(build(operations), path := tmp_path / "run.jsonl")
    assert verify_partitioned(path, model="register", initial="unknown").verdict is Verdict.UNDECIDED


@pytest.mark.parametrize(
    ("model", "reads"), [("rw-register", (2, 1)), ("list-append", ((1, 2), (1,)))], ids=["registers", "lists"]
)
def test_without_real_time_reads_may_return_several_earlier_versions(model: str, reads: Any) -> None:
    operations = [
        Op(process, "txn", None, None, None, 100 * at, 100 * at + 1, "ok", (("r", "x", reads[process]),))
        for at, process in enumerate([0, 0, 1, 1])
    ]
    levels = ["strict-serializable", "serializable"]
    result = verify(build(operations), model=model, initial="unknown", consistency=levels)
    assert [result.level_result(level).verdict for level in levels] == [Verdict.VIOLATED, Verdict.UNDECIDED]


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("result", "verdict"), [(7, Verdict.UNDECIDED), (1, Verdict.VIOLATED), (None, Verdict.VIOLATED)]
)
def test_the_last_read_may_see_a_write_that_ended_after_the_log(result: Any, verdict: Verdict) -> None:
    operations = [
        Op(0, "read", None, 1, "x", 0, 4, "ok"),
        Op(1, "read", None, 1, "x", 0, 4, "ok"),
        Op(0, "write", 2, None, "x", 10, 14, "ok"),
        Op(1, "read", None, result, "x", 20, 24, "ok"),
    ]
    assert verify(build(operations), initial="unknown").verdict is verdict


def test_the_last_test_of_an_element_may_see_an_add_that_ended_after_the_log() -> None:
    operations = [
        *(Op(process, "contains", 1, True, "x", 0, 4, "ok") for process in (0, 1)),
        Op(0, "contains", 2, False, "x", 10, 14, "ok"),
        Op(1, "contains", 2, True, "x", 20, 24, "ok"),
    ]
    assert EXPLAINED in str(verify(build(operations), model="set", initial="unknown"))


@pytest.mark.slow
def test_a_violation_after_the_beginning_gets_its_own_witness() -> None:
    operations = [
        Op(0, "read", None, 1, "x", 0, 4, "ok"),
        Op(1, "read", None, 2, "x", 5, 9, "ok"),
        Op(0, "write", 3, None, "x", 10, 14, "ok"),
        Op(0, "write", 4, None, "x", 20, 24, "ok"),
        Op(1, "read", None, 3, "x", 30, 34, "ok"),
    ]
    assert verify(build(operations[:-1]), initial="unknown").verdict is Verdict.UNDECIDED
    result = verify(build(operations), initial="unknown", consistency=["linearizable"])
    [anomaly] = result.level_result("linearizable").anomalies
    assert 4 in anomaly.witness.operations
    assert 0 not in anomaly.witness.operations
