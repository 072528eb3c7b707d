"""Statistics of histories, compared with a brute-force computation."""

from __future__ import annotations

import random
import re
from pathlib import Path
from xml.etree import ElementTree

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from dscheck.common.report.text import render_lines
from dscheck.histories.building import Builder
from dscheck.histories.history import FAIL, INFO, OK, Event, History
from dscheck.histories.statistics.measuring import measure
from dscheck.histories.statistics.report import build_report, render_page
from support.browser import match_colour, needs_browser, screenshot
from support.sampling import scale_count

Row = tuple[int, int, int]
"""(start, duration, outcome)."""


def build_history(rows: list[Row], *, keys: int = 3, name: str = "run") -> History:
    builder = Builder(name)
    events = sorted(
        (time, order, number)
        for number, (begin, duration, _) in enumerate(rows)
        for time, order in ((begin, 0), (begin + duration, 1))
    )
    handles: dict[int, int] = {}
    for time, order, number in events:
        if order == 0:
            function = ("read", "write")[number % 2]
            handles[number] = builder.invoke(number, function, key=f"k{number % keys}", at=time)
        elif rows[number][2] != INFO:
            builder.respond(handles[number], outcome=rows[number][2], at=time)
    return builder.build()


operation = st.tuples(st.integers(0, 50), st.integers(0, 20), st.sampled_from([OK, OK, OK, FAIL, INFO]))


@settings(max_examples=scale_count(150), deadline=None)
@given(st.lists(operation, min_size=1, max_size=25))
def test_statistics_match_brute_force(rows: list[Row]) -> None:
    statistics = measure(build_history(rows))
    begin = min(row[0] for row in rows)
    returns = [row[0] + row[1] for row in rows if row[2] != INFO]
    end = max([*returns, *(row[0] for row in rows)])
    assert statistics.operations == len(rows)
    assert statistics.concurrency is not None
    assert statistics.concurrency.unreturned == sum(row[2] == INFO for row in rows)
    ends = [end if outcome == INFO else start + duration for start, duration, outcome in rows]
    open_at = [
        sum(row[0] <= time <= to for row, to in zip(rows, ends, strict=True))
        for time in range(begin, end + 1)
    ]
    assert statistics.concurrency.most == max(open_at), "operations that touch overlap"
    if end == begin:
        assert statistics.span is None
        return
    assert statistics.span == pytest.approx((end - begin) / 1e9)
    duration = sum(to - row[0] for row, to in zip(rows, ends, strict=True))
    assert statistics.concurrency.mean == pytest.approx(duration / (end - begin))
    assert statistics.little is not None
    assert statistics.little.unexplained == pytest.approx(0, abs=1e-9)
    assert statistics.over_time is not None
    assert sum(statistics.over_time.open_mean) / len(statistics.over_time.ok) == pytest.approx(
        duration / (end - begin), abs=1e-5
    )
    assert max(statistics.over_time.open_most) == max(open_at)
    assert sum(statistics.over_time.invoked) == len(rows)
    times = sorted(row[1] for row in rows if row[2] == OK)
    assert sum(statistics.over_time.ok) == len(times)
    if times:
        assert statistics.latency is not None
        assert statistics.latency.p50 == pytest.approx(times[-(-len(times) // 2) - 1] / 1e9)
        assert statistics.latency.most == pytest.approx(times[-1] / 1e9)
        longest = [value for value in statistics.over_time.most if value is not None]
        assert max(longest) == statistics.latency.most
    assert "".join(line.text for line in render_lines(build_report(statistics)))
    ElementTree.fromstring(
        "<x>" + "".join(re.findall(r"<svg.*?</svg>", render_page(statistics), re.DOTALL)) + "</x>"
    )


def test_load_per_key_and_gini_coefficient() -> None:
    builder = Builder()
    for number in range(100):
        handle = builder.invoke(0, "read" if number % 2 else "write", key="hot" if number < 70 else number)
        builder.respond(handle)
    load = measure(builder.build()).load
    assert load is not None
    assert (load.keys, load.operations) == (31, 100)
    assert (load.top[0].key, load.top[0].reads, load.top[0].others) == ("hot", 35, 35)
    expected_gini = sum(abs(a - b) for a in [70] + [1] * 30 for b in [70] + [1] * 30) / (2 * 31 * 100)
    assert load.gini == pytest.approx(expected_gini)


def build_history_with_fault(rows: int = 4000) -> History:
    """Build a history with a fault in the middle, during which operations are slow or fail."""
    rng = random.Random(4)
    operations = []
    for number in range(rows):
        begin = number * 1_000_000
        slow = rows // 3 < number < rows // 2
        outcome = rng.choice([OK, FAIL]) if slow else OK
        operations.append((begin, rng.randrange(2_000_000, 200_000_000 if slow else 9_000_000), outcome))
    history = build_history(operations, name="run with <&> a fault")
    fault = Event("partition <s1>", int(history.invoked[rows // 3]), int(history.invoked[rows // 2]))
    object.__setattr__(history, "events", (fault,))
    return history


@pytest.mark.slow
def test_the_page_is_self_contained_and_small() -> None:
    html = render_page(measure(build_history_with_fault()))
    assert not re.findall(r"""(?:src|href)=|url\(|@import|https?://""", html)
    assert "&lt;&amp;&gt;" in html
    assert "<s1>" not in html
    assert len(html) < 200_000
    assert len(render_page(measure(build_history_with_fault(8000)))) < 1.2 * len(html), (
        "the size does not grow with the history"
    )


@pytest.mark.exhaustive
@needs_browser
@pytest.mark.parametrize("dark", [False, True])
def test_page_renders_in_a_browser(tmp_path: Path, dark: bool) -> None:
    picture = screenshot(
        render_page(measure(build_history_with_fault())), tmp_path, dark=dark, size=(1240, 1800)
    )
    paper, accent, bad = ("#14171c", "#7fb2f5", "#ff8a80") if dark else ("#fbfbf9", "#2f6fc1", "#c0332b")
    assert match_colour(picture, paper).mean() > 0.08, "the page has its colours"
    assert match_colour(picture, bad)[:1000].sum() > 500, "failures are columns of throughput"
    assert match_colour(picture, accent).sum() > 5000, "bars of keys, and lines"
    middle = match_colour(picture, bad)[300:1000, :1100].any(axis=0).nonzero()[0]
    assert 300 < middle.min() < middle.max() < 900, "failures appear during the fault"


@pytest.mark.parametrize(
    ("functions", "reads"), [("set load load", 2), ("offer get peek", 1), ("zadd zscore", 1)]
)
def test_reads_are_those_that_the_data_type_declares(functions: str, reads: int) -> None:
    builder = Builder()
    for function in functions.split():
        builder.respond(builder.invoke(0, function, key="k"), None)
    load = measure(builder.build()).load
    assert load is not None
    assert load.top[0].reads == reads
