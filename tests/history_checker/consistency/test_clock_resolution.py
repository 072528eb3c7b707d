"""A clock that is too coarse to order clients gives no pass, and no false alarm."""

from __future__ import annotations

import random
from itertools import permutations, product
from pathlib import Path
from typing import Any

import pytest

from dscheck import Builder, Verdict, verify
from dscheck.consistency.doubts.clock_resolution import measure_resolution
from dscheck.histories.history import History
from dscheck.histories.writing import write
from history_checker.consistency.test_out_of_core import verify_partitioned
from history_checker.rows import join_rows, list_left_out
from support.sampling import scale_count

Step = tuple[Any, str, Any, int, int]
"""The process, the function, the value, and the two times."""
STALE: list[Step] = [("a", "write", 1, 5, 5), ("a", "write", 2, 5, 5), ("b", "read", 1, 5, 5)]


def build(steps: list[Step], *, transactions: bool = False) -> History:
    builder = Builder()
    for process, function, value, begin, end in steps:
        if transactions:
            builder.respond(
                builder.invoke(process, "txn", micro=[(function[0], "x", value)], at=begin), at=end
            )
        else:
            call = builder.invoke(process, function, value if function == "write" else None, at=begin)
            builder.respond(call, value if function == "read" else None, at=end)
    return builder.build()


@pytest.fixture(params=[verify, verify_partitioned], ids=["in memory", "on disk"])
def check(request: pytest.FixtureRequest, tmp_path: Path) -> Any:
    def check_steps(steps: list[Step], **options: Any) -> Any:
        write(build(steps), tmp_path / "run.jsonl")
        return request.param(tmp_path / "run.jsonl", **options)

    return check_steps


@pytest.mark.slow
def test_a_clock_that_orders_no_clients_is_undecided(check: Any) -> None:
    assert "orders no operations of different clients" in check(STALE).sentence()
    assert check(STALE, allow_vacuous=True)


def test_intervals_that_were_widened_until_all_overlap_are_undecided() -> None:
    steps = [
        (client, function, 1, 10 * row, 1000 + row)
        for row, (client, function) in enumerate(product("ab", ("write", "read")))
    ]
    assert "orders no operations of different clients" in verify(build(steps)).sentence()


def test_levels_without_real_time_need_no_clock() -> None:
    assert verify(build(STALE), consistency=["sequentially-consistent"])
    assert verify(build(STALE, transactions=True)).verdict is Verdict.UNDECIDED
    assert verify(build(STALE, transactions=True), consistency=["serializable"])


@pytest.mark.sampled(12)
@pytest.mark.parametrize(
    "steps",
    [
        [("a", "write", 1, 5, 5), ("a", "read", 1, 5, 5)],
        [("a", "write", 1, 1003, 1950), ("b", "read", 1, 1100, 2017)],
        [("a", "write", 1, 0, 1), ("b", "read", 1, 1, 2)],
        [("a", "write", 1, 5, 5), ("b", "read", 1, 6, 6)],
    ],
    ids=["one client", "true overlap", "touching", "ordered instants"],
)
def test_other_histories_hold_without_a_row(steps: list[Step], check: Any) -> None:
    result = check(steps)
    assert (result.verdict, list_left_out(result)) == (Verdict.HOLDS, [])


def test_writes_alone_and_ids_need_no_order() -> None:
    writes = verify(build([("a", "write", 1, 5, 5), ("b", "write", 2, 5, 5)]))
    assert [doubt.is_vacuity for doubt in writes.account.doubts] == [True]
    assert verify([(client, "generate", None, client, 5, 5) for client in (1, 2)])


@pytest.mark.slow
def test_a_clock_that_orders_few_says_how_few(check: Any) -> None:
    steps = [*STALE, ("b", "read", 2, 6, 6)]
    result = check(steps)
    assert result.verdict is Verdict.HOLDS
    assert "the full order of 3 of 4 operations" in join_rows(result)
    assert check(steps, strict=True)


def draw_correct_run(rng: random.Random, tick: int) -> list[Step]:
    steps, value = list[Step](), None
    for moment in range(rng.randint(2, 12)):
        function = rng.choice(["read", "write"])
        value = moment if function == "write" else value
        steps.append((rng.randrange(3), function, value, 2 * moment // tick, (2 * moment + 1) // tick))
    return steps


@pytest.mark.slow
def test_the_measurement_follows_its_definition() -> None:
    rng = random.Random(1)
    for _ in range(scale_count(500)):
        steps = draw_correct_run(rng, rng.choice([3, 7, 20]))
        pairs = [(a, b) for a, b in permutations(enumerate(steps), 2) if a[1][0] != b[1][0]]
        resolution = measure_resolution(build(steps), is_keyed=True)
        assert resolution.orders_clients == any(a[4] < b[3] for (_, a), (_, b) in pairs)
        touching = {row for (_, a), (row, b) in pairs if a[4] == b[3]}
        assert resolution.touching == len(touching) or not resolution.instantaneous


@pytest.mark.slow
@pytest.mark.parametrize("transactions", [False, True])
def test_a_coarse_clock_causes_no_false_alarm(transactions: bool) -> None:
    rng = random.Random(2)
    for _ in range(scale_count(200)):
        result = verify(build(draw_correct_run(rng, rng.choice([3, 7, 100])), transactions=transactions))
        assert not list(result.filter_by_verdict(Verdict.VIOLATED)), str(result)
