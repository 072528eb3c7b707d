"""The order of a history that holds, and the timeline of both verdicts."""

from __future__ import annotations

import pickle
import re
from html import unescape
from itertools import combinations
from pathlib import Path
from random import Random

import pytest

from dscheck import verify
from dscheck.common.limits import Limits
from dscheck.common.verdict import Verdict
from dscheck.consistency import orders
from dscheck.consistency.linearizability.check import check
from dscheck.consistency.linearizability.transactions import convert_to_operations
from dscheck.consistency.reports import page
from dscheck.histories.history import FAIL, NEVER, OK, READ, History
from dscheck.specifications.catalogue import SPECIFICATIONS
from dscheck.specifications.register import MultiRegister
from history_checker.brute.orders import get_call
from history_checker.consistency.test_stated_facts import TRANSACTIONS
from history_checker.linearizability.menus import MENUS, OPTIONS
from history_checker.linearizability.small import generate_history, with_info
from history_checker.rows import is_reinterpreted
from support.browser import Tab, needs_browser
from support.sampling import scale_count
from support.specifications import next_states


def call(process, function, value, begin, end, key="x"):
    field = "result" if function == "read" else "argument"
    return {"process": process, "f": function, "key": key, field: value, "call": begin, "return": end}


CORRECT = [call("a", "read", 1, 1, 4), call("b", "write", 1, 2, 3), call("b", "read", 1, 5, 6)]


def check_order(history: History, specification, order: orders.Order) -> None:
    assert len(set(order.rows)) == len(order.rows)
    assert set(order.rows) >= {row for row in range(len(history)) if history.outcome[row] == OK}
    for first, second in combinations(map(history.operation, order.rows), 2):
        if second.returned is not None and second.returned < first.invoked:
            assert order.level not in ("linearizable", "strict-serializable")
            assert order.level == "serializable" or first.process != second.process
    states = {}
    for row in order.rows:
        assert history.outcome[row] != FAIL
        key = history.key[row] if specification.keyed else None
        before = states.get(key, {specification.initial()})
        states[key] = {
            new for old in before for new in next_states(specification, old, get_call(history, row))
        }
        assert states[key]
        if not isinstance(specification, MultiRegister):
            assert order.describe_states(row)[0] in map(specification.describe, before)
            assert order.describe_states(row)[1] in map(specification.describe, states[key])


@pytest.mark.slow
@pytest.mark.parametrize("level", ["linearizable", "sequentially-consistent"])
@pytest.mark.parametrize("name", sorted(set(MENUS) - {"versioned-kv"}))
def test_objects_have_a_valid_order_exactly_if_they_hold(name: str, level: str) -> None:
    specification = SPECIFICATIONS[name](**OPTIONS.get(name, {}))
    for seed in range(scale_count(200)):
        history = generate_history(with_info(MENUS[name]), 5, Random(seed), keys=1 + specification.keyed)
        [result] = check(history, specification, level=level)
        order = orders.find_order(history, [result], Limits())
        assert (order is not None) == (result.verdict is Verdict.HOLDS), seed
        if order and not is_reinterpreted(result):
            check_order(history, specification, order)


@pytest.mark.slow
@pytest.mark.parametrize("name", TRANSACTIONS)
def test_transactions_have_a_valid_order_exactly_if_they_are_serializable(name: str) -> None:
    for seed in range(scale_count(300)):
        history = TRANSACTIONS[name](Random(seed))
        if (history.micro.kind == READ).all():  # without an append, a replay cannot know that [] is nil
            continue
        result = verify(history, allow_vacuous=True)
        order = result.find_order(time=None)
        assert (order is not None) == (result.level_result("serializable").verdict is Verdict.HOLDS), seed
        if order:
            check_order(convert_to_operations(history), MultiRegister(history.metadata.initial), order)


@pytest.mark.parametrize("level", ["linearizable", "sequentially-consistent"])
@pytest.mark.parametrize("rows", [[0, 1, 2, 3], [1, 0, 3, 2], [1, 0, 2], [1, 1, 0, 2, 3]])
def test_a_wrong_order_is_never_shown(monkeypatch: pytest.MonkeyPatch, level: str, rows: list[int]) -> None:
    result = verify([*CORRECT, call("b", "read", 1, 7, 8)], consistency=[level])
    assert result.find_order().rows == (1, 0, 2, 3)
    monkeypatch.setattr(orders, "_search", lambda subject, _: (subject, rows))
    assert result.find_order() is None
    assert "state before" not in result.to_html()


def test_no_order_is_sought_unless_it_is_requested(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(orders, "_search", lambda *_: pytest.fail("searched"))
    result = verify(CORRECT)
    assert "subject" not in str(result.to_json()) + str(result)
    assert "data-row" not in result.to_html(timeline=False)
    assert pickle.loads(pickle.dumps(result.level_results)) == result.level_results


def test_the_order_begins_with_an_inferred_initial_value() -> None:
    order = verify([call("a", "read", 7, -2, -1), *CORRECT], initial="unknown").find_order()
    assert order.rows == (0, 2, 1, 3)
    assert order.describe_states(2) == ("7", "1")


def test_calls_that_touch_stay_in_the_order_of_their_process() -> None:
    calls = [call("a", "read", 1, 1, 5), call("b", "write", 1, 5, 7), call("a", "read", None, 5, 6, "y")]
    result = verify(calls, allow_vacuous=True)
    assert result.history.line[list(result.find_order().rows)].tolist() == [2, 1, 3]


@pytest.mark.slow
def test_the_timeline_has_every_overlapping_call_under_its_line() -> None:
    for seed in range(scale_count(200)):
        history = generate_history(with_info(MENUS["cas-register"]), 30, Random(seed))
        result = verify(history, model="cas-register", consistency=["linearizable"], allow_vacuous=True)
        html = result.to_html().partition("<script")[0]
        labels = dict(re.findall(r'data-row="(\d+)".*?<tspan>line (\d+)<', html))
        assert labels
        assert all(int(line) == int(row) + 1 for row, line in labels.items())
        assert "`" not in html
        for anomaly in result.level_results[0].anomalies:
            assert "state before" in html or not set(labels) & set(map(str, anomaly.witness.order))
            for row in (row for row in anomaly.witness.operations if history.returned[row] != NEVER):
                apart = (history.returned < history.invoked[row]) | (history.invoked > history.returned[row])
                assert all(apart[other] or str(other) in labels for other in range(30)), seed


def test_an_order_that_ignores_real_time_places_the_calls() -> None:
    calls = [call("a", "write", 1, 1, 2), call("b", "read", None, 3, 4), call("b", "read", 1, 5, 6)]
    html = verify(calls, consistency=["sequentially-consistent"]).to_html()
    lefts = {int(line): float(x) for line, x in re.findall(r'data-line="(\d)"><rect x="(.+?)"', html)}
    assert lefts[2] < lefts[1] < lefts[3]


def test_a_long_history_says_how_much_is_drawn(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(page, "_MAX_OPERATIONS", 2)
    assert "Only 2 of 3 calls are drawn" in verify(CORRECT).to_html()


def test_a_violation_has_folded_levels_and_no_row_on_what_was_not_tested() -> None:
    calls = [call("a", "write", 1, 1, 2), call("a", "write", 2, 3, 4), call("a", "read", 1, 5, 6)]
    assert re.search(
        r'<details><summary>Each level[^<]*</summary><div class="wide"><svg', verify(calls).to_html()
    )
    result, row = verify(calls, consistency=["read-your-writes"]), "only one process"
    assert row not in str(result) + result.to_html()
    assert row in str(verify(calls[:1] + calls[2:], consistency=["read-your-writes"]))


def test_a_report_says_that_it_takes_a_result_for_nil() -> None:
    assert "is taken for nil here" in str(verify([*CORRECT, call("c", "read", "oops", 7, 8)]))


def test_the_anomaly_of_a_weaker_level_is_drawn_with_states() -> None:
    html = verify([*CORRECT, call("b", "write", 2, 7, 8), call("b", "read", 1, 9, 10)]).to_html()
    assert "state before: 1\nstate after:  2" in html
    assert "possible states before it: 2" in html


HOSTILE = '`x` </svg><img src=x>"&lt;'


def test_the_text_of_a_value_is_kept() -> None:
    html = verify([call("c", "write", HOSTILE, -2, -1), *CORRECT, call("c", "read", HOSTILE, 7, 8)]).to_html()
    assert "<img" not in html
    assert HOSTILE in unescape(re.search('class="sentence">(.*)</p>', html)[1])


@pytest.mark.slow
@needs_browser
def test_mouse_and_keyboard_show_states_and_parts(tmp_path: Path) -> None:
    others = [call(HOSTILE, "write", HOSTILE, 7, 8, HOSTILE), call("b", "read", HOSTILE, 9, 10, HOSTILE)]
    (tmp_path / "page.html").write_text(verify([*CORRECT, *others]).to_html(), "utf-8")
    with Tab(tmp_path) as tab:
        tab.open((tmp_path / "page.html").as_uri())
        tab.point_at(".bar", "line 2")
        assert tab.read("#tip")[0].endswith("state before: None\nstate after:  1")
        tab.click("#line")
        tab.press("4", "Enter")
        assert tab.read("#tip")[0].endswith(f"state after:  {HOSTILE!r}")
        assert HOSTILE in tab.evaluate("menu.value")
        tab.press("ArrowLeft")
        assert tab.read("#tip")[0].startswith("line 3")
        assert tab.evaluate("[menu.selectedIndex, document.images.length]") == [0, 0]
        assert not [event for event in tab.events if event["method"] == "Runtime.exceptionThrown"]
