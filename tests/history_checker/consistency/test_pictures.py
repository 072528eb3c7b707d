"""The HTML report is self-contained, bounded in size, and laid out correctly."""

from __future__ import annotations

import re
from dataclasses import replace
from html import unescape
from pathlib import Path

import numpy as np
import pytest

from dscheck.common.verdict import Verdict
from dscheck.consistency.level_result import Anomaly, Edge, LevelResult, Witness
from dscheck.consistency.levels import IMPLICATIONS
from dscheck.consistency.reports import cycle, timeline
from dscheck.consistency.reports.lattice import render as render_lattice
from dscheck.consistency.reports.staleness_chart import draw
from dscheck.consistency.reports.timeline import select_rows
from dscheck.consistency.sessions.registers.staleness import format_percent
from dscheck.consistency.verification import Verification
from dscheck.histories.building import Builder
from dscheck.histories.history import INFO, NEVER, Event, History
from dscheck.histories.values import NIL, Values
from history_checker.consistency.builders import build_sequential
from support.browser import match_colour, needs_browser, screenshot


def build_long_history(operations: int) -> History:
    """Build sequential writes and reads, with an injected fault in the middle."""
    rows = np.arange(operations)
    return History(
        process=rows % 7,
        function=(rows % 2).astype(np.uint16),
        outcome=np.zeros(operations, np.uint8),
        key=np.full(operations, NIL),
        argument=np.where(rows % 2, NIL, rows),
        result=np.where(rows % 2, rows - 1, NIL),
        invoked=2 * rows,
        returned=2 * rows + 1,
        functions=("write", "read"),
        values=Values(),
        line=rows + 1,
        events=(Event("partition <n1> | n2", operations - 60, operations + 40, "by the nemesis"),),
        name="long.jsonl",
    )


def wrap_witness(history: History, witness: Witness) -> Verification:
    """Return a verification that reports this witness."""
    anomaly = Anomaly(name="not linearizable", everyday="stale read", witness=witness)
    result = LevelResult(
        level="linearizable",
        verdict=Verdict.VIOLATED,
        covered="everything",
        algorithm="by hand",
        anomalies=(anomaly,),
    )
    return Verification(
        history=history, datatype="register", requested_levels=("linearizable",), level_results=(result,)
    )


def build_stale_read(operations: int) -> Verification:
    middle = operations // 2
    witness = Witness(
        operations=(middle, middle + 2, middle + 3),
        sentence="a read of <4> began after write 5 had completed",
        order=tuple(range(middle - 9, middle)),
        states=("5",),
        stuck=(middle + 3,),
        impossible=(middle + 3,),
    )
    return wrap_witness(build_long_history(operations), witness)


def build_write_skew() -> Verification:
    builder = Builder(name="txns.edn")
    first = builder.invoke("a", "txn", micro=[("r", "x", ()), ("append", "y", 1)])
    second = builder.invoke("b", "txn", micro=[("r", "y", ()), ("append", "x", 2)])
    builder.respond(first)
    builder.respond(second)
    edges = (
        Edge(0, 1, "rw", "T0 read [] of x, which lacks 2, appended by T1", key="x"),
        Edge(1, 0, "rw", "T1 read [] of y, which lacks 1, appended by T0", key="y"),
    )
    return wrap_witness(
        builder.build(), Witness(operations=(0, 1), sentence="each missed the other", edges=edges)
    )


def test_the_page_fetches_nothing_and_escapes_everything() -> None:
    text = build_stale_read(200).to_html()
    assert not re.search(r"(src|href)\s*=|@import|url\(\s*['\"]?(http|//)", text)
    assert "<4>" not in text
    assert "a read of &lt;4&gt; began" in text
    assert "partition &lt;n1&gt;" in text


@pytest.mark.slow
def test_a_million_operations_still_fit_a_small_page() -> None:
    text = build_stale_read(1_000_000).to_html()
    assert len(text.encode()) < 200_000
    assert 'class="bar stuck ok"' in text


def test_shows_all_witness_operations_and_possible_states() -> None:
    result = build_stale_read(200)
    text = result.to_html()
    witness = result.level_results[0].anomalies[0].witness
    shown = {int(row) for row in re.findall(r'data-row="(\d+)"', text)}
    assert shown >= set(witness.operations)
    tips = [unescape(tip) for tip in re.findall(r'data-tip="([^"]*)"', text)]
    assert any("possible states before it: 5" in tip for tip in tips)


def test_an_indeterminate_operation_extends_to_the_right_edge() -> None:
    builder = Builder()
    lost = builder.invoke("a", "write", 1)
    read = builder.invoke("b", "read")
    builder.respond(read, 1)
    again = builder.invoke("a", "write", 2)
    builder.respond(lost, outcome=INFO)
    builder.respond(again)
    history = builder.build()
    assert history.returned[0] == NEVER
    text = wrap_witness(history, Witness(operations=(0, 1, 2), sentence="")).to_html()
    bars = re.findall(
        r'<g class="bar proof (\w+)"[^>]*><rect x="([\d.]+)" y="([\d.]+)" width="([\d.]+)"', text
    )
    ends = {kind: float(x) + float(width) for kind, x, _, width in bars}
    assert ends["info"] > ends["ok"]
    assert len({y for _, _, y, _ in bars}) == 3, "the open operation has a track of its own"


def test_a_cycle_is_rendered_with_its_sentences() -> None:
    text = build_write_skew().to_html()
    assert text.count('class="edge rw"') == 2
    assert text.count("<details><summary><b") == 2
    assert "T0 read [] of x, which lacks 2, appended by T1" in text


def test_the_lattice_links_levels_to_those_they_imply() -> None:
    """An unchecked level does not disconnect its neighbours, and transitive edges are omitted."""
    implications = {"a": ("b",), "b": ("c",), "c": ("d",)}
    svg = render_lattice({"a": "violated", "c": "holds", "d": "undecided"}, implications)
    assert svg.count('class="implies"') == 2
    assert [svg.count(f'class="level {kind}"') for kind in ("violated", "holds", "undecided")] == [1, 1, 1]


def test_no_edge_of_the_lattice_passes_behind_a_box() -> None:
    svg = render_lattice(dict.fromkeys(IMPLICATIONS, "holds"), IMPLICATIONS)
    rectangles = re.findall(r'<rect x="(.+?)" y="(.+?)" width="(.+?)" height="(.+?)"', svg)
    left, top, width, height = np.array(rectangles, float).T
    edges = re.findall(r'points="(.+?)"', svg)
    assert len(edges) > len(rectangles)
    for edge in edges:
        corners = np.array([point.split(",") for point in edge.split()], float)
        for x, y in np.linspace(corners[:-1], corners[1:], 10).reshape(-1, 2):
            assert not ((left < x) & (x < left + width) & (top < y) & (y < top + height)).any()


def test_a_level_with_an_unchecked_equivalent_is_linked() -> None:
    svg = render_lattice({"a": "holds", "b": "holds"}, {"a": ("b",), "b": ("c",), "c": ("b",)})
    assert svg.count('class="implies"') == 1


@pytest.mark.exhaustive
@needs_browser
@pytest.mark.parametrize(
    ("dark", "bad", "paper"), [(False, "#c0332b", "#fbfbf9"), (True, "#ff8a80", "#14171c")]
)
def test_the_violation_is_scrolled_into_view(tmp_path: Path, dark: bool, bad: str, paper: str) -> None:
    picture = screenshot(build_stale_read(100_000).to_html(), tmp_path, dark=dark)
    assert match_colour(picture, paper).mean() > 0.2, "the page has its background"
    below_the_words = match_colour(picture, bad)[300:]
    columns = np.flatnonzero(below_the_words.sum(axis=0) >= 2)
    assert len(columns) > 40, "the impossible operation is outlined"
    assert 400 < columns.mean() < 800, "and it is in the middle, although the picture is wider than the page"


@pytest.mark.slow
@needs_browser
def test_opposite_arrows_of_a_cycle_do_not_overlap(tmp_path: Path) -> None:
    picture = screenshot(build_write_skew().to_html(), tmp_path)
    boxes = np.flatnonzero(match_colour(picture, "#e6ecf5").sum(axis=0) > 20)
    [gap] = np.flatnonzero(np.diff(boxes) > 60)
    between = match_colour(picture[:, boxes[gap] + 4 : boxes[gap + 1] - 4], "#c0332b", 30)
    rows = np.flatnonzero(between[130:].any(axis=1))
    assert rows.max() - rows.min() > 50, "two arrows, one bent upwards and one bent downwards"
    assert np.diff(rows).max() > 15, "and they lie apart"


def test_distant_operations_are_rendered_with_a_gap() -> None:
    history = build_sequential(*[("a", "write", value, None) for value in range(300)])
    svg = timeline.render(history, Witness(operations=(0, 1, 299), sentence=""), (0, 1, 299))
    assert re.findall(r"… ([\d,]+) operations …", svg) == ["297"]
    large_witness = Witness(operations=tuple(range(300)), sentence="")
    rows, omitted = select_rows(history, large_witness)
    assert (len(rows), omitted) == (60, 240)
    assert {0, 299} <= set(rows)


def test_long_cycles_are_elided() -> None:
    history = build_sequential(*[("a", "write", row, None) for row in range(90)])
    edges = tuple(Edge(row, (row + 1) % 90, "causal", f"{row} first") for row in range(90))
    svg = cycle.render(history, Witness(operations=tuple(range(90)), sentence="", edges=edges))
    assert svg.count('class="txn') == 12
    assert "… 79 more …" in svg
    assert svg.count('class="edge') == 12


def test_percentages_have_no_exponent_and_charts_need_ten_reads() -> None:
    assert [format_percent(share) for share in (0.0, 2.52e-07, 0.25, 1.0)] == [
        "0 %",
        "0.0000252 %",
        "25 %",
        "100 %",
    ]
    curve = [(1, 0.1, 0.2), (5, 0.0, 0.1)]
    assert not draw({"staleness": {"versions": {"reads": 9, "curve": curve}}}, "versions")
    assert draw({"staleness": {"versions": {"reads": 10, "curve": curve}}}, "versions")


def test_short_fault_has_its_name_and_a_long_witness_fits_the_page() -> None:
    history = replace(build_long_history(200), events=(Event("power", 201, 202, ""),))
    witness = Witness(sentence="lost", operations=(20, 181))
    picture = timeline.render(history, witness, select_rows(history, witness)[0])
    assert ">power</text>" in picture
    first, last = map(float, re.findall(r'class="bar proof[^>]*><rect x="([\d.]+)"', picture))
    assert 0 < last - first < 950
