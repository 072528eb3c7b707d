"""Complete final reads must account for every acknowledged write, whichever level is requested."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path
from random import Random
from typing import Any

import pytest

from dscheck import Verdict, read, verify
from dscheck.consistency.durability import lost_updates, sum_losses
from dscheck.consistency.durability.check import Durability, check_durability, include_durability
from dscheck.consistency.interpret import interpret
from dscheck.consistency.request import Request
from dscheck.consistency.subset_sums import Sums, SumSearch, TooManyChoicesError
from history_checker.consistency.simulated_store import DATA_TYPES, compare
from support.sampling import scale_count

KILL, WAIT = "kill", "wait"
"""Steps of a story besides its calls: a fault, and a pause of two seconds."""
_MILLISECOND = 1_000_000
_BALANCES = {"a": 10, "b": 10}


def call(function: str, argument: Any = None, result: Any = None, **fields: Any) -> dict[str, Any]:
    return {"f": function, "argument": argument, "result": result, **fields}


def final(result: Any, function: str = "read", argument: Any = None, **fields: Any) -> dict[str, Any]:
    return call(function, argument, result, final=True, **fields)


def txn(*steps: Any, **fields: Any) -> dict[str, Any]:
    return call("txn", steps, steps, **fields)


def transfer(amount: int, **fields: Any) -> dict[str, Any]:
    return call("transfer", {"from": "a", "to": "b", "amount": amount}, **fields)


def write_story(folder: Path, datatype: str, story: list[Any], **hints: Any) -> Path:
    """Each call has its own process. It follows the previous one, unless it `overlaps` that."""
    header = {"dscheck": 1, "datatype": datatype, "hints": {"whole_final_reads": True, **hints}}
    lines: list[Any] = [header | ({"initial": _BALANCES} if datatype == "bank" else {})]
    now = 0
    for index, step in enumerate(story):
        now += (2000 if step == WAIT else 10) * _MILLISECOND
        if step == KILL:
            lines += [
                {"type": kind, "event": KILL, "time": now + end} for end, kind in enumerate(("begin", "end"))
            ]
        elif step != WAIT:
            fields = {"process": index, **step}
            early = 10 * _MILLISECOND if fields.pop("overlaps", False) else 0
            lines.append({**fields, "call": now - early, "return": now + _MILLISECOND})
    (path := folder / "history.jsonl").write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    return path


def check(path: Path, level: str) -> Durability:
    return check_durability(interpret(read(path), Request()), [level])


def summarize(found: Durability) -> str:
    if found.violation or found.doubts:
        return "lost" if found.violation else "doubt"
    return "unchecked" if found.left_out else "excused" if found.excused else "kept"


W1, W2, INC = call("write", 1), call("write", 2), call("inc", 1)
PUT = call("put", {"value": "v"}, {"succeeded": True}, key="d/b")
SEQUENTIAL = "sequentially-consistent"


def listing(*keys: str, more: bool = False) -> dict[str, Any]:
    return final({"entries": [{"key": key} for key in keys], "more": more}, "range", {"prefix": "d/"})


@pytest.mark.parametrize(
    ("datatype", "level", "writes", "lacking", "complete"),
    [
        ("register", SEQUENTIAL, [W1, W2], [final(1)], [final(2)]),
        ("register", "eventual", [W1, W2], [final(1)], [final(2)]),
        ("register", "causal-consistency", [W1], [final(None)] * 2, [final(1)] * 2),
        ("cas-register", SEQUENTIAL, [W1, call("cas", [1, 2], True)], [final(1)] * 2, [final(2)] * 2),
        (
            "rw-register",
            "read-committed",
            [txn(["w", 0, 1]), txn(["w", 0, 2])],
            [txn(["r", 0, 1], final=True)],
            [txn(["r", 0, 2], final=True)],
        ),
        (
            "list-append",
            "serializable",
            [txn(["append", 0, 1]), txn(["append", 0, 2])],
            [txn(["r", 0, [1]], final=True)],
            [txn(["r", 0, [1, 2]], final=True)],
        ),
        ("set", "consistent-prefix", [call("add", 1), call("add", 2)], [final([1])], [final([1, 2])]),
        ("set", SEQUENTIAL, [call("add", 1), call("remove", 1)], [final([1])], [final([])]),
        ("counter", SEQUENTIAL, [INC, INC], [INC, final(2)], [INC, final(3)]),
        ("bank", "serializable", [transfer(1)], [final(_BALANCES)], [final({"a": 9, "b": 11})]),
        ("bank", "read-uncommitted", [transfer(1)], [final(_BALANCES)], [final({"a": 9, "b": 11})]),
        ("payments", SEQUENTIAL, [call("pay", [0, 5], 7)] * 2, [final(0)], [final(5)]),
        (
            "sorted-set",
            SEQUENTIAL,
            [call("zincrby", ["m", 1], 1)],
            [final([], "zrange", [0, -1])],
            [final(["m"], "zrange", [0, -1])],
        ),
        (
            "unordered-queue",
            SEQUENTIAL,
            [call("enqueue", 1)],
            [final(None, "dequeue")],
            [final(1, "dequeue"), final(None, "dequeue", process=2)],
        ),
        ("log", "in-order", [call("send", 1, 0)], [final([], "poll")], [final([[0, 1]], "poll")]),
        (
            "versioned-kv",
            SEQUENTIAL,
            [PUT],
            [listing()],
            [listing("d/b"), final({"value": "v"}, "get", key="d/b")],
        ),
    ],
)
def test_a_write_that_a_fault_loses_violates_every_level(
    datatype: str, level: str, writes: list, lacking: list, complete: list, tmp_path: Path
) -> None:
    path = write_story(tmp_path, datatype, [*writes, KILL, *lacking], whole_final_polls=True, one_node=True)
    result = verify(path, consistency=[level])
    assert (result.exit_code, "lost write" in str(result)) == (1, True)
    assert len(result.level_result("durable").anomalies[0].witness.operations) <= 4
    path = write_story(tmp_path, datatype, [*writes, KILL, *complete], whole_final_polls=True)
    assert check(path, level) == Durability()


def on(key: str, step: dict[str, Any]) -> dict[str, Any]:
    return {**step, "key": key}


REVERTING = [on("y", W1), on("y", W2), call("read", None, 1, key="y"), on("y", call("write", 3))]
RACE = [W1, W2 | {"overlaps": True}, call("read", None, 2)]
UNKNOWN = {"type": "info"}
RACING_INCS = [INC, INC | {"overlaps": True}]
CHAIN = [call("cas", [3, 4], **UNKNOWN), call("cas", [2, 3], **UNKNOWN)]
HAS_W = final({"value": "w"}, "get", key="d/b")
EXISTS = final({"exists": True}, "get", key="d/b")
PAY = call("pay", [0, 5], 7)


@pytest.mark.parametrize(
    ("expected", "datatype", "level", "story"),
    [
        # concurrent and indeterminate writes take effect in either order
        ("kept", "register", SEQUENTIAL, [W1, W2 | {"overlaps": True}, KILL, final(1)]),
        ("kept", "register", SEQUENTIAL, [W1 | UNKNOWN, W2, KILL, final(1)]),
        ("kept", "register", SEQUENTIAL, [W1, W2 | UNKNOWN, KILL, final(1)]),
        ("lost", "register", SEQUENTIAL, [W1 | UNKNOWN, call("read", None, 1), W2, KILL, final(1)]),
        # unless a read shows their order, and reads are not stale
        ("lost", "register", SEQUENTIAL, [*RACE, KILL, final(1)]),
        ("kept", "register", SEQUENTIAL, [*RACE, KILL, final(2)]),
        ("kept", "register", SEQUENTIAL, [*RACE, KILL, final(1), final(1)]),
        ("kept", "register", SEQUENTIAL, [*RACE, call("read"), KILL, final(1)]),
        ("kept", "register", SEQUENTIAL, [W1, W2, KILL, call("read", None, 1), final(2)]),
        ("kept", "cas-register", SEQUENTIAL, [W1, call("cas", [5, 2], False), KILL, final(1)]),
        # the greatest timestamp may win: without faults, among replicas, or if it did before the fault
        ("excused", "register", SEQUENTIAL, [W1, W2, WAIT, final(1)]),
        ("excused", "register", "eventual", [W1, W2, KILL, final(1), final(1)]),
        (
            "excused",
            "register",
            "eventual",
            [*REVERTING, on("x", W1), on("x", W2), KILL, final(1, key="x"), final(3, key="y")],
        ),
        ("doubt", "register", SEQUENTIAL, [W1, KILL, W2, call("read", None, 1), KILL, final(1)]),
        ("doubt", "register", SEQUENTIAL, [KILL, W1, W2, WAIT, final(1)]),
        # replicas may lag
        ("excused", "set", SEQUENTIAL, [call("add", 1), WAIT, final([]), final([1])]),
        ("doubt", "set", SEQUENTIAL, [call("add", 1), KILL, final([]), final([1])]),
        ("doubt", "set", SEQUENTIAL, [call("add", 1), KILL, call("add", 2), final([1])]),
        ("lost", "set", SEQUENTIAL, [call("add", 1), KILL, call("add", 2), WAIT, final([1])]),
        ("doubt", "set", SEQUENTIAL, [call("add", 1), WAIT, final([])]),
        ("doubt", "set", SEQUENTIAL, [call("add", 1), call("add", 2), final([2])]),
        ("lost", "set", SEQUENTIAL, [call("add", 1), WAIT, call("add", 2), final([2])]),
        ("lost", "set", SEQUENTIAL, [call("add", 1), *[WAIT] * 6, final([])]),
        ("doubt", "counter", SEQUENTIAL, [INC, call("read", None, 0), KILL, INC, final(1)]),
        ("doubt", "unordered-queue", SEQUENTIAL, [call("enqueue", 1), final(None, "dequeue")]),
        # what a level allows
        ("excused", "counter", "read-committed", [*RACING_INCS, KILL, final(1)]),
        ("lost", "counter", "read-committed", [*RACING_INCS, KILL, final(0)]),
        ("excused", "counter", "read-committed", [*RACING_INCS * 150, KILL, final(150)]),
        ("lost", "counter", "read-committed", [*RACING_INCS * 150, KILL, final(149)]),
        (
            "excused",
            "counter",
            "read-committed",
            [call("add", 5), call("add", -3, overlaps=True), KILL, final(-3)],
        ),
        (
            "lost",
            "counter",
            "read-committed",
            [call("add", 5), call("add", -3, overlaps=True), KILL, final(0)],
        ),
        ("kept", "payments", "snapshot-isolation", [PAY, PAY | {"overlaps": True}, KILL, final(10)]),
        # a run that names no level gets no excuse
        ("lost", "counter", "durable", [*RACING_INCS, KILL, final(1)]),
        ("lost", "counter", "available", [*RACING_INCS, KILL, final(1)]),
        (
            "lost",
            "bank",
            "durable",
            [transfer(1), transfer(2, overlaps=True), KILL, final({"a": 9, "b": 11})],
        ),
        ("lost", "register", "durable", [W1, W2, KILL, final(1), final(1)]),
        ("lost", "register", "durable", [W1, W2, *[WAIT] * 6, final(1)]),
        # an indeterminate write does not hide a loss
        ("lost", "counter", "durable", [INC, call("add", 2), call("add", 4, **UNKNOWN), KILL, final(5)]),
        ("lost", "counter", "durable", [INC | UNKNOWN, call("add_and_get", 1, 2), KILL, final(1)]),
        ("lost", "counter", "durable", [INC | UNKNOWN, call("get_and_add", 1, 1), KILL, final(1)]),
        ("kept", "counter", "durable", [INC | UNKNOWN, call("add_and_get", 1, 1), KILL, final(1)]),
        ("doubt", "counter", "durable", [INC | UNKNOWN, call("inc", 1, 2), KILL, final(1)]),  # a revision?
        ("lost", "cas-register", "eventual", [W1 | UNKNOWN, call("cas", [1, 2], True), KILL, final(1)]),
        (
            "lost",
            "kv",
            "durable",
            [call("append", "1"), call("append", "12", **UNKNOWN), KILL, final("12", "get")],
        ),
        # nor does one that cannot have come last
        ("lost", "cas-register", "durable", [W1, call("cas", [1, 3], **UNKNOWN), W2, KILL, final(3)]),
        ("kept", "cas-register", "durable", [W1, *CHAIN, W2, KILL, final(4)]),
        ("lost", "register", "durable", [W1, W2, KILL, final(1), W1 | UNKNOWN]),
        *(
            (
                expected,
                "versioned-kv",
                "durable",
                [PUT, call("cas", terms, key="d/b", **UNKNOWN), KILL, HAS_W],
            )
            for expected, terms in [
                ("kept", {"if_value": "v", "value": "w"}),
                ("lost", {"if_absent": True, "value": "w"}),
            ]
        ),
        ("lost", "cas-register", "durable", [W1, call("cas", [1, 2]), call("cas", [1, 3]), KILL, final(3)]),
        (
            "kept",
            "cas-register",
            "durable",
            [W1, call("cas", [1, 2]), W1, call("cas", [1, 3]), KILL, final(3)],
        ),
        # a call without a value still shows whether its key exists
        ("lost", "versioned-kv", "durable", [PUT | {"argument": {}}, KILL, listing()]),
        ("lost", "versioned-kv", "durable", [PUT, call("delete", None, True, key="d/b"), KILL, EXISTS]),
        ("kept", "versioned-kv", "durable", [PUT, KILL, EXISTS]),
        ("unchecked", "versioned-kv", "durable", [PUT, PUT | {"argument": {"value": "w"}}, KILL, EXISTS]),
        # a write is not hidden by a later part of the same data
        ("lost", "kv", "durable", [call("append", "1"), call("append", "12"), KILL, final("12", "get")]),
        (
            "lost",
            "rw-register",
            "durable",
            [txn(["w", 0, 1], ["w", 0, 2]), KILL, txn(["r", 0, 1], final=True)],
        ),
        ("doubt", "register", "durable", [W1, final(1), W2, KILL, final(1)]),
        # a value that no loss explains shows neither that a write was kept, nor that it was lost
        ("doubt", "register", "durable", [W1, KILL, final(7)]),
        ("doubt", "counter", "durable", [INC, KILL, final(2)]),
        ("doubt", "counter", "durable", [call("add", -5), KILL, final(95)]),
        ("doubt", "bank", "durable", [transfer(1), KILL, final({"a": 8, "b": 12})]),
        # what a level forbids
        ("lost", "counter", "serializable", [*RACING_INCS, KILL, final(1)]),
        ("lost", "counter", "read-committed", [INC, INC | {"overlaps": True}, INC, KILL, final(0)]),
        ("kept", "bank", "read-uncommitted", [transfer(1), KILL, final({"a": 5, "b": 11})]),
        ("kept", "unordered-queue", "at-most-once", [call("enqueue", 1), KILL, final(None, "dequeue")]),
        # only some sums of the indeterminate transfers are possible
        (
            "kept",
            "bank",
            "serializable",
            [transfer(1), transfer(3, **UNKNOWN), KILL, final({"a": 6, "b": 14})],
        ),
        (
            "lost",
            "bank",
            "serializable",
            [transfer(1), transfer(3, **UNKNOWN), KILL, final({"a": 7, "b": 13})],
        ),
        # a page shows nothing about the keys after it
        ("doubt", "versioned-kv", SEQUENTIAL, [PUT, KILL, listing("d/a", more=True)]),
        ("lost", "versioned-kv", SEQUENTIAL, [PUT, KILL, listing("d/c", more=True)]),
        (
            "unchecked",
            "versioned-kv",
            SEQUENTIAL,
            [PUT | {"argument": {"value": "v", "ttl": 1}}, KILL, listing()],
        ),
    ],
)
def test_a_missing_write_is_lost_only_without_another_explanation(
    expected: str, datatype: str, level: str, story: list, tmp_path: Path
) -> None:
    """Final reads by several processes show that there are replicas, in spite of the hint."""
    assert summarize(check(write_story(tmp_path, datatype, story, one_node=True), level)) == expected


@pytest.mark.sampled(12)
@pytest.mark.parametrize("level", ["eventual", "causal-consistency", "read-committed", SEQUENTIAL])
@pytest.mark.parametrize(
    ("datatype", "story"),
    [
        ("register", [W1, W2, KILL, final(1)]),
        ("register", [*RACE, KILL, final(1)]),
        ("set", [call("add", 1), call("remove", 1), KILL, final([1])]),
    ],
)
def test_one_final_reader_does_not_show_that_there_is_one_node(level, datatype, story, tmp_path):
    [doubt] = check(write_story(tmp_path, datatype, story), level).doubts
    assert "one_node" in doubt.remedy
    assert check(write_story(tmp_path, datatype, story, one_node=True), level).violation


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("expected", "level", "processes"),
    [
        ("lost", "causal-convergence", "aa"),
        ("lost", SEQUENTIAL, "aa"),
        ("doubt", SEQUENTIAL, "ab"),
        ("doubt", SEQUENTIAL, "baa"),
        ("excused", "eventual", "aa"),
    ],
)
def test_replicas_may_reorder_writes_unless_the_level_orders_them(expected, level, processes, tmp_path):
    writes = [*[W1] * (len(processes) - 1), W2]
    story = [write | {"process": process} for write, process in zip(writes, processes, strict=True)]
    path = write_story(tmp_path, "register", [*story, KILL, final(1), final(1)])
    assert summarize(check(path, level)) == expected


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("expected", "acknowledged", "indeterminate", "text"),
    [
        ("lost", ["1"], ["5", "18"], "18"),
        ("kept", ["1"], ["5", "18"], "181"),
        ("lost", ["ab", "bc"], ["abc", "b"], "abcb"),
        ("kept", ["a", "ab", "b"], ["ba"], "abbaab"),
        ("doubt", ["a"], [], "aa"),
        ("unchecked", ["a" * size for size in range(2, 40, 2)], ["aaa"], "a" * 381),
    ],
)
def test_one_choice_of_appends_must_explain_a_string(expected, acknowledged, indeterminate, text, tmp_path):
    story = [call("append", one) for one in acknowledged]
    story += [call("append", one, **UNKNOWN) for one in indeterminate]
    path = write_story(tmp_path, "kv", [*story, KILL, final(text, "get")])
    assert summarize(check(path, "durable")) == expected


@pytest.mark.parametrize(
    ("expected", "count", "total"),
    [
        ("lost", 2, 100_001),
        ("kept", 2, 100_006),
        ("lost", 30, 1_500_000),
        pytest.param("unchecked", 100, 5_050_000, marks=pytest.mark.slow),
    ],
)
def test_large_indeterminate_amounts_hide_no_loss(expected, count, total, tmp_path):
    story = [call("add", 5), *(call("add", 100_000 + more, **UNKNOWN) for more in range(count))]
    path = write_story(tmp_path, "counter", [*story, KILL, final(total)])
    assert summarize(check(path, "durable")) == expected


def test_a_recent_update_of_a_total_may_be_late_among_replicas(tmp_path: Path) -> None:
    story = [KILL, INC, final(0)]
    assert summarize(check(write_story(tmp_path, "counter", story), "eventual")) == "doubt"
    assert summarize(check(write_story(tmp_path, "counter", story, one_node=True), "eventual")) == "lost"


@pytest.mark.slow
def test_a_written_key_without_a_final_read_leaves_the_run_undecided(tmp_path: Path) -> None:
    story = [on("x", W1), on("y", W2), on("z", W1 | UNKNOWN), final(1, key="x")]
    result = verify(write_story(tmp_path, "register", story))
    assert (
        result.sentence()
        == "history.jsonl is undecided: key y has an acknowledged write, but no final read after it"
    )
    assert verify(write_story(tmp_path, "register", story, whole_final_reads=False)).exit_code == 0


def test_a_later_check_allows_what_the_level_of_the_run_does(tmp_path: Path) -> None:
    story = [INC, INC | {"overlaps": True}, KILL, final(1)]
    for level, is_lost in (("mysql:repeatable-read", False), ("mine:serializable", True)):
        result = verify(write_story(tmp_path, "counter", story, promised_level=level))
        assert (result.verdict, "lost write" in str(result)) == (Verdict.VIOLATED, is_lost)


@pytest.mark.parametrize(
    ("levels", "promised", "exit_code", "remark"),
    [
        (["durable"], "", 1, "give it as the hint promised_level"),
        (["durable"], "mine:default", 3, "which mine:default permits"),
        (["durable"], "postgres:read-committed", 3, "which read-committed permits"),
        (["durable"], "postgres:serializable", 1, "it should be 7"),
        (["durable", "non-negative-balances"], "", 0, "which non-negative-balances permits"),
    ],
)
def test_only_a_named_level_excuses_a_lost_update(levels, promised, exit_code, remark, tmp_path):
    story = [transfer(1), transfer(2, overlaps=True), KILL, final({"a": 9, "b": 11})]
    result = verify(write_story(tmp_path, "bank", story, promised_level=promised), consistency=levels)
    assert (result.exit_code, remark in str(result)) == (exit_code, True)


def test_one_choice_of_transfers_must_explain_all_accounts(tmp_path: Path) -> None:
    """The second transfer would explain a, and the third b. But c and d show that neither had an effect."""
    story = [
        transfer(1),
        call("transfer", ["c", "a", 1], **UNKNOWN),
        call("transfer", ["b", "d", 1], **UNKNOWN),
    ]
    balances = dict.fromkeys("abcd", 10)
    path = write_story(tmp_path, "bank", [*story, KILL, final(balances)])
    assert verify(path, consistency=["durable"], initial=balances).exit_code == 1


@pytest.mark.parametrize("seed", range(3))
def test_subset_sums_are_exact(seed: int) -> None:
    random = Random(seed)
    for _ in range(30):
        amounts = [random.choice([1, 2, 6]) * random.randint(-4, 4) for _ in range(random.randint(0, 6))]
        totals, sums = {0}, Sums()
        for amount in amounts:
            totals, sums = totals | {total + amount for total in totals}, sums.add(amount)
        assert set(filter(sums.has, range(-150, 150))) == totals, amounts


def test_the_search_for_sums_of_large_amounts_is_exact_or_gives_up() -> None:
    random = Random(0)
    for _ in range(10):
        amounts, totals = random.choices([1, -3, *random.sample(range(-(10**9), 10**9), 4)], k=7), {0}
        for amount in amounts:
            totals |= {total + amount for total in totals}
        assert set(filter(SumSearch(amounts).has, totals | {total + 1 for total in totals})) == totals
    with pytest.raises(TooManyChoicesError):
        SumSearch(random.sample(range(10**15), 30), max_steps=100).has(7 * 10**15)


def test_the_bounds_for_long_histories_allow_every_total_that_lost_updates_leave(monkeypatch) -> None:
    random = Random(0)
    for _ in range(scale_count(1000)):
        times, least = random.sample(range(40), 12), random.choice([0, -3])
        updates = [
            lost_updates.Update(*sorted(times[at : at + 2]), random.randint(least, 3), random.random() < 0.8)
            for at in range(0, 12, 2)
        ]
        exact = lost_updates.build_total_test(updates)
        with monkeypatch.context() as patch:
            patch.setattr(lost_updates, "_MAX_UPDATES", 0)
            assert all(map(lost_updates.build_total_test(updates), filter(exact, range(-20, 20)))), updates


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("workload", DATA_TYPES)
def test_runs_of_a_simulated_store_get_the_verdict_of_the_definition(workload: str, tmp_path: Path) -> None:
    seeds = range(scale_count(300))
    comparisons = [compare(workload, seed, tmp_path / "run.jsonl") for seed in seeds]
    assert [seed for seed in seeds if comparisons[seed].is_wrong] == []
    assert sum(one.is_needlessly_undecided for one in comparisons) <= 0.05 * len(seeds)
    assert {Verdict.HOLDS, Verdict.VIOLATED} <= {one.verdict for one in comparisons}


def test_without_real_time_an_undecided_check_of_the_final_reads_is_no_pass(tmp_path: Path) -> None:
    story = [call("write", 1), call("read", result=1, process=0), final(1)]
    timed = read(write_story(tmp_path, "register", story))
    history = replace(timed, ordered_in_time=False)
    interpretation, result = interpret(history, Request()), verify(history)
    assert include_durability(interpretation, result).verdict is Verdict.HOLDS
    stopped = (
        replace(one, verdict=Verdict.UNDECIDED) if one.level == "eventual" else one
        for one in result.level_results
    )
    result = replace(result, level_results=tuple(stopped))
    assert include_durability(interpretation, result).verdict is Verdict.UNDECIDED


def draw_story(random: Random, datatype: str) -> tuple[list[Any], bool]:
    """Return writes of few values, a crash that may undo some, and whether the final read shows that."""
    is_growing = datatype in ("append-list", "list-append", "kv appends")
    states: list[Any] = ["" if datatype == "kv appends" else [] if is_growing else None]
    story: list[Any] = []

    def access(function: str, value: Any) -> dict[str, Any]:
        if datatype in ("multi-register", "list-append"):
            return txn([{"read": "r", "write": "w"}.get(function, function), "x", value])
        names = {"read": "get", "write": "put"} if "kv" in datatype else {}
        argument, result = (None, value) if function == "read" else (value, None)
        return call(names.get(function, function), argument, result, key="x")

    for _ in range(random.randint(1, 5)):
        value = random.choice("ab")
        story.append(access("append" if is_growing else "write", value))
        states.append(states[-1] + (value if datatype == "kv appends" else [value]) if is_growing else value)
        if random.random() < 0.4:
            story.append(access("read", states[-1]))
    kept = random.choice(states[-3:])
    return [*story, KILL, access("read", kept) | {"final": True}], kept != states[-1]


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    "datatype",
    ["register", "kv", "kv appends", "versioned-kv", "multi-register", "append-list", "list-append"],
)
def test_a_lost_write_is_found_although_its_value_was_written_before(datatype: str, tmp_path: Path) -> None:
    random = Random(datatype)
    for _ in range(scale_count(200)):
        story, is_lost = draw_story(random, datatype)
        found = check(write_story(tmp_path, datatype.split()[0], story, one_node=True), SEQUENTIAL)
        assert (found.violation is not None, found.doubts, found.left_out) == (is_lost, (), ()), story


def test_a_key_that_cannot_be_checked_is_a_doubt_and_hides_no_other(tmp_path: Path) -> None:
    mixed = [call("put", "a", key="x"), call("append", "b", key="x"), KILL, final("a", "get", key="x")]
    path = write_story(tmp_path, "kv", mixed)
    assert "the check for lost writes" in verify(path, consistency=["sequentially-consistent"]).sentence()
    assert verify(write_story(tmp_path, "kv", [*mixed[:3], final("ab", "get", key="x")]))
    path = write_story(tmp_path, "kv", [call("put", 1, key="y"), *mixed, final("", "get", key="y")])
    assert check(path, "sequentially-consistent").violation


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("datatype", "write", "removal", "last"),
    [
        ("kv", call("put", 1), call("delete"), final(1, "get")),
        ("versioned-kv", call("put", 1), call("delete"), final(1, "get")),
        ("set", call("add", 1), call("remove", 1), final([1])),
    ],
)
@pytest.mark.parametrize("has_removed", [True, False])
def test_a_removal_is_lost_only_if_it_removed_something(
    datatype, write, removal, last, has_removed, tmp_path
):
    story = [
        one if one == KILL else one | {"key": "x"}
        for one in (write, removal | {"result": has_removed}, KILL, last)
    ]
    found = check(write_story(tmp_path, datatype, story, one_node=True), SEQUENTIAL)
    assert (found.violation is not None) is has_removed


def test_records_that_the_final_reads_do_not_reach_are_a_doubt(tmp_path: Path) -> None:
    story = [call("send", "a", 0), call("send", "b", 1), KILL, final([[0, "a"]], "poll")]
    [doubt] = check(write_story(tmp_path, "log", story), "in-order").doubts
    assert "sent b" in doubt.reason


@pytest.mark.sampled(2)
@pytest.mark.parametrize("is_lost", [False, True])
def test_scans_and_tests_of_membership_are_final_reads(is_lost: bool, tmp_path: Path) -> None:
    scan = txn(["scan", "*", {"x": 1} if is_lost else {"x": 1, "y": 2}], final=True)
    for datatype, story in {
        "rw-register": [txn(["w", "x", 1]), txn(["w", "y", 2]), KILL, scan],
        "set": [call("add", 1), KILL, final(not is_lost, "contains", 1)],
        "sorted-set": [call("zadd", ["a", 0]), KILL, final(None if is_lost else 0, "zscore", "a")],
    }.items():
        found = check(write_story(tmp_path, datatype, story), "coherent")
        assert (found.violation is not None, found.doubts, found.left_out) == (is_lost, (), ()), datatype


def test_a_final_read_does_not_cover_a_later_write(tmp_path: Path) -> None:
    path = write_story(tmp_path, "register", [call("write", 1), final(1), call("write", 2), KILL])
    assert "no final read after it" in verify(path).sentence()


def test_a_check_that_does_not_apply_is_a_doubt(tmp_path: Path) -> None:
    path = write_story(tmp_path, "register", [call("write", 1), call("write", 2), KILL, final(1)])
    assert (
        "it needs the initial values" in verify(path, consistency=["coherent"], initial="unknown").sentence()
    )


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("options", "expected"), [([], "lost"), (["NX"], "lost"), (["XX"], "kept"), (["xx"], "kept")]
)
def test_a_zadd_with_xx_adds_no_member_that_could_be_lost(
    options: list[str], expected: str, tmp_path: Path
) -> None:
    story = [call("zadd", ["a", 0, *options]), KILL, final(None, "zscore", "a")]
    assert summarize(check(write_story(tmp_path, "sorted-set", story), "coherent")) == expected


def test_a_lost_write_is_the_evidence_against_linearizability(tmp_path: Path) -> None:
    before = [call("add", 1), call("read", None, [1])]
    after = [call("add", 2), call("read", None, [2]), WAIT, final([2])]
    result = verify(write_story(tmp_path, "set", [*before, KILL, *after]))
    assert result.requested_levels == ("linearizable",)
    headline, _, evidence, *_ = str(result).splitlines()
    assert headline.endswith("is not linearizable")
    assert "final read" in evidence
    assert str(result).count("  line 2 ") == 1


def put(value: str, version: int | None = None, **conditions: Any) -> dict[str, Any]:
    return call("put", {"value": value, **conditions}, {"version": version}, key="d/b")


def put_unknown(value: str, **conditions: Any) -> dict[str, Any]:
    return put(value, **conditions) | UNKNOWN | {"result": None}


DELETE = call("delete", None, True, key="d/b")
IS_ABSENT = final(None, "get", key="d/b")


@pytest.mark.sampled(10)
@pytest.mark.parametrize(
    ("expected", "story"),
    [
        ("lost", [put("u", 1), put_unknown("w", if_version=1), put("v", 2), KILL, HAS_W]),
        ("kept", [put("u", 1), put_unknown("w", if_version=2), put("v", 2), KILL, HAS_W]),
        ("kept", [put("u", 1), put("v", 2, if_version=1), put_unknown("w", if_version=2), KILL, HAS_W]),
        ("lost", [put("u", 1), put("v", 2), put_unknown("w", if_version=1, if_value="v"), KILL, HAS_W]),
        ("lost", [put("u", 1), put_unknown("w", if_version=0), KILL, HAS_W]),
        ("kept", [put("u", 1), DELETE, put_unknown("w", if_version=0), KILL, HAS_W]),
        # a write that returned no version may have got any, but a store rarely uses one again
        ("kept", [put("u", 1), put("v"), put_unknown("w", if_version=7), KILL, HAS_W]),
        ("kept", [put("u", 1), put("u"), put_unknown("w", if_version=1), KILL, HAS_W]),
        ("doubt", [put("u", 1), put("v"), put_unknown("w", if_version=1), KILL, HAS_W]),
        ("kept", [put("u", 1), put_unknown("w", if_version=2), put_unknown("v", if_version=1), KILL, HAS_W]),
        ("lost", [put("u", 1), put("v", 2, if_version=1), put("w", 2, if_version=1), KILL, HAS_W]),
        (
            "kept",
            [put("u", 1), put("v", 2, if_version=1), DELETE, put("x", 1), put("w", 2, if_version=1), HAS_W],
        ),
        ("lost", [put("u", 1), put_unknown("w", if_present=True), DELETE, KILL, HAS_W]),
        ("kept", [put("u", 1), put_unknown("w", if_present=True), KILL, HAS_W]),
        ("lost", [put("u", 1), call("delete", {"if_version": 7}, False, key="d/b"), KILL, IS_ABSENT]),
    ],
)
def test_a_conditional_write_comes_last_only_if_its_condition_may_be_true(expected, story, tmp_path):
    path = write_story(tmp_path, "versioned-kv", story, one_node=True)
    assert summarize(check(path, "durable")) == expected
    if expected != "doubt":
        assert verify(path, consistency="linearizable").verdict is (
            Verdict.VIOLATED if expected == "lost" else Verdict.HOLDS
        )


@pytest.mark.parametrize(("total", "expected"), [(21, "unchecked"), (22, "kept")])
def test_results_that_were_not_compared_with_all_choices_are_left_out(total, expected, tmp_path, monkeypatch):
    monkeypatch.setattr(sum_losses, "_MAX_UPDATES_REPLAYED", 1)
    updates = [call("add", amount, **UNKNOWN) for amount in range(1, 8)]
    story = [*updates, call("add_and_get", 1, 22), KILL, final(total)]
    assert summarize(check(write_story(tmp_path, "counter", story), "durable")) == expected


@pytest.mark.parametrize(("rule", "verdict"), [("tags", Verdict.VIOLATED), ("reusable", Verdict.UNDECIDED)])
def test_the_rule_for_versions_decides_whether_one_may_come_back(rule, verdict, tmp_path):
    story = [put("u", 1), put("v"), put_unknown("w", if_version=1), KILL, HAS_W]
    path = write_story(tmp_path, "versioned-kv", story, one_node=True)
    assert verify(path, consistency="durable", model=f"versioned-kv:versions={rule}").verdict is verdict


@pytest.mark.parametrize(
    ("datatype", "story", "search"),
    [
        ("counter", [INC, call("inc", 2, type="info"), final(3)], "sum_losses.SumSearch"),
        (
            "counter",
            [call("inc", 2, type="info"), call("add_and_get", 1, 3), final(3)],
            "sum_losses.iter_choices",
        ),
        (
            "bank",
            [transfer(1), transfer(2, type="info"), final({"a": 7, "b": 13})],
            "sum_losses.iter_choices",
        ),
        (
            "kv",
            [*(call("append", text, key="k") for text in ("a", "ab")), final("aab", "get", key="k")],
            "string_losses._splits",
        ),
    ],
)
def test_durable_is_undecided_if_its_search_gives_up(datatype, story, search, tmp_path, monkeypatch):
    def give_up(*_):
        raise TooManyChoicesError

    path = write_story(tmp_path, datatype, story)
    assert verify(path, consistency=["durable"]).verdict is Verdict.HOLDS
    monkeypatch.setattr(f"dscheck.consistency.durability.{search}", give_up)
    result = verify(path, consistency=["durable"])
    assert result.verdict is Verdict.UNDECIDED
    assert "too many" in str(result)
