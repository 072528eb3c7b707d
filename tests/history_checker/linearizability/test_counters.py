"""The bounds and the search for counters: verdicts and stated bounds against brute force, and long runs."""

from __future__ import annotations

import re
from collections import Counter
from itertools import combinations, permutations
from random import Random

import pytest

from dscheck import Verdict, verify
from dscheck.consistency.linearizability.near_linear.dispatch import check_keys
from dscheck.histories.history import FAIL, INFO, OK
from dscheck.specifications.catalogue import by_name
from history_checker.brute.orders import is_linearizable
from history_checker.linearizability.builders import build_sequential, build_timed
from support.sampling import scale_count


def simulate(random, count, amounts, updates=("add",), *, timeouts=0.2, reach=25):
    """Return the rows of a correct run, for `build_timed`. Call n takes effect at the time 1000 + 10 n."""
    rows, total = [], 0
    for index in range(count):
        function = random.choice(["read", random.choice(updates)])
        amount = None if function == "read" else random.choice(amounts)
        outcome = random.choice([INFO, INFO, FAIL]) if random.random() < timeouts else OK
        before = total
        if amount and (outcome == OK or (outcome == INFO and random.random() < 0.5)):
            total += -amount if function == "dec" else amount
        result = {"read": total, "add_and_get": total, "get_and_add": before}.get(function)
        start, end = (1000 + 10 * index + sign * random.randint(1, reach) for sign in (-1, 1))
        rows.append([index, function, amount, result if outcome == OK else None, start, end, outcome])
    return rows


def change_result(random, rows):
    if observers := [row for row in rows if row[3] is not None]:
        random.choice(observers)[3] += random.choice([-3, -2, -1, 1, 2, 3])
    return rows


@pytest.mark.slow
@pytest.mark.parametrize("amounts", [(1,), (0, 1, 2, 3), (-2, -1, 1, 3)])
@pytest.mark.parametrize("updates", [("add",), ("inc", "add_and_get", "get_and_add"), ("add", "dec")])
def test_verdicts_agree_with_brute_force(amounts, updates):
    random, verdicts = Random(1), Counter()
    for number in range(scale_count(1500)):
        rows = simulate(random, random.randint(3, 7), amounts, updates)
        history = build_timed(*(change_result(random, rows) if number % 3 else rows))
        for result in check_keys(history, "counter"):
            verdicts[result.verdict] += 1
            if result.verdict is not None:
                assert (result.verdict is Verdict.HOLDS) == is_linearizable(history, by_name("counter"))
    assert min(verdicts[Verdict.HOLDS], verdicts[Verdict.VIOLATED]) > 0
    if min(amounts) >= 0 and "dec" not in updates:
        assert verdicts[None] < 0.2 * verdicts.total()


def list_differences(history, first, last):
    """Yield what the updates between two rows add up to, in every order that respects real time."""
    rows = [row for row in range(len(history)) if history.outcome[row] != FAIL]
    for order in permutations(rows):  # an update that timed out and had no effect can go last
        if not any(history.returned[b] < history.invoked[a] for a, b in combinations(order, 2)):
            between = order[0 if first is None else order.index(first) + 1 : order.index(last)]
            yield sum(history.operation(row).argument or 0 for row in between)


@pytest.mark.slow
def test_a_stated_bound_holds_in_every_order_and_excludes_the_result():
    random, checked = Random(2), 0
    for _ in range(scale_count(1000)):
        rows = change_result(random, simulate(random, 5, (-2, 1, 3), ("add", "add_and_get"), reach=12))
        history = build_timed(*rows)
        [result] = check_keys(history, "counter")
        sentence = result.witness.sentence if result.witness else ""
        if not (claim := re.search(r"at (\S+), but .* at (least|most) (\S+): it \D+? (-?\d+)", sentence)):
            continue
        found, bound, start = (int(claim[group]) for group in (1, 3, 4))
        last, *earlier = (
            history.process.tolist().index(int(n)) for n in re.findall(r"process (\d)", sentence)
        )
        assert start == (history.operation(earlier[0]).result if earlier else 0)
        assert bound == start + sum(map(int, re.findall(r"\(([-+]\d+)\)", sentence)))
        values = [start + each for each in list_differences(history, earlier[0] if earlier else None, last)]
        assert found < bound <= min(values) if claim[2] == "least" else max(values) <= bound < found
        checked += 1
    assert checked > scale_count(300)


def test_an_update_between_two_reads_counts_although_another_overlaps_both():
    history = build_timed(
        (0, "add", 5, None, 1, 20, OK),
        (1, "read", None, 5, 2, 3, OK),
        (1, "add", 1, None, 4, 5, OK),
        (1, "read", None, 5, 6, 7, OK),
    )
    [result] = check_keys(history, "counter")
    assert result.witness.operations == (1, 2, 3)
    assert "must have been at least 6" in result.witness.sentence


def test_two_overlapping_increments_cannot_return_the_same_value():
    history = build_timed((0, "add_and_get", 1, 1, 1, 4, OK), (1, "add_and_get", 1, 1, 2, 3, OK))
    assert "from 0 to 1 in one step" in check_keys(history, "counter")[0].witness.sentence


@pytest.mark.parametrize(
    ("initial", "amount", "result", "holds"),
    [(5, 1, 6, True), (5, 1, 1, False), (None, 0, None, False), (-1, 1, None, False), (None, 0.5, 0.5, True)],
)
def test_initial_values_nil_and_fractions(initial, amount, result, holds):
    history = build_sequential(("add", amount, None), ("read", None, result))
    verdict = verify(history, model=by_name("counter", initial=initial)).verdict
    assert verdict is (Verdict.HOLDS if holds else Verdict.VIOLATED)


@pytest.mark.parametrize(
    ("change", "verdict"), [(0, Verdict.HOLDS), (-40, Verdict.VIOLATED), (40, Verdict.VIOLATED)]
)
def test_a_run_with_many_timeouts_needs_no_general_search(change, verdict):
    rows = simulate(Random(3), 800, range(1, 6))
    next(row for row in rows[600:] if row[3] is not None)[3] += change
    assert check_keys(build_timed(*rows), "counter")[0].verdict is verdict
