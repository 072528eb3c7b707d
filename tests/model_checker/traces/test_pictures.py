"""Trace diagrams contain each step and message once, and render correctly in a browser."""

from __future__ import annotations

import json
import re
import shutil
import subprocess
from collections import Counter
from dataclasses import replace
from html import unescape
from pathlib import Path

import numpy as np
import pytest

from dscheck import explore
from dscheck.checker.traces.finding import Finding
from dscheck.checker.traces.pictures.arrows import Delivery, find_arrows, iter_in_flight
from dscheck.checker.traces.pictures.dot import render_dot
from dscheck.checker.traces.pictures.mermaid import render_mermaid
from dscheck.checker.traces.pictures.page import render_evidence, render_trace_page
from dscheck.checker.traces.pictures.sequence import MAX_STEPS, draw
from dscheck.checker.traces.trace import Change, Step, Trace, TraceMessage
from dscheck.common.report.tree import Figure, Report
from dscheck.common.verdict import Verdict
from dscheck.models.consensus.raft import ForgetsItsVote
from model_checker.ladder_models import Greets, Ladder
from support.browser import dump_dom, match_colour, needs_browser, screenshot

ASK = TraceMessage("Ask(n=1)", "a", "b")
TELL = TraceMessage('Tell(word="<;#>")', "b", "a")

STEPS = (
    Step("ask(a)", name="ask", actor="a", sent=(ASK,), changes=(Change("a.asked", "0", "1"),)),
    Step(f"on_ask(b) {ASK}", "receive", "on_ask", "b", ASK, sent=(TELL,), removed=(ASK,)),
    Step("partition", "fault", "partition", chosen=("{a}",), changes=(Change("splits", "1", "0"),)),
    Step("crash(b)", "fault", "crash", "b", changes=(Change("b.up", "True", "False"),)),
    Step("heal", "fault", "heal"),
    Step(f"lose {TELL}", "fault", "lose", "", TELL, removed=(TELL,), irrelevant=None),
    Step("restart(b)", "fault", "restart", "b", changes=(Change("b.up", "False", "True"),)),
    Step("ask(a)", name="ask", actor="a", sent=(ASK,), irrelevant=(str(ASK),)),
    Step("tick", name="tick"),
)
START = {"splits": "1", "now": "0", "a.asked": "0", "a.up": "True", "b.asked": "0", "b.up": "True"}
TRACE = Trace(START, (), STEPS, nodes=("a", "b", "idle"), budgets=("splits",))
FAILS = Finding("always", "answered", (("who", "a"),))


def render_page(headline: str, trace: Trace, finding: Finding | None) -> str:
    report = Report(headline, Verdict.VIOLATED, [Figure(lambda: render_evidence(trace, finding))])
    return render_trace_page(report, trace)


def test_arrows_match_sends_with_deliveries() -> None:
    arrows = [(arrow.message, arrow.sent, arrow.arrived, arrow.delivery) for arrow in find_arrows(TRACE)]
    assert arrows == [
        (ASK, 1, 2, Delivery.RECEIVED),
        (TELL, 2, 6, Delivery.LOST),
        (ASK, 8, None, Delivery.IN_FLIGHT),
    ]
    assert list(iter_in_flight(TRACE))[-1] == [str(ASK)]
    assert list(iter_in_flight(TRACE))[2] == [str(TELL)]


def test_a_persistent_message_has_an_arrow_per_delivery() -> None:
    replayed = Step(f"on_ask(b) {ASK}", "receive", "on_ask", "b", ASK)
    trace = Trace(START, (), (STEPS[0], replayed, replayed), nodes=("a", "b"))
    assert [(arrow.sent, arrow.arrived) for arrow in find_arrows(trace)] == [(1, 2), (1, 3)]


def test_the_oldest_copy_arrives_first() -> None:
    took = Step(f"on_ask(b) {ASK}", "receive", "on_ask", "b", ASK, removed=(ASK,))
    trace = Trace(START, (), (STEPS[0], STEPS[0], took, took), nodes=("a", "b"))
    assert [(arrow.sent, arrow.arrived) for arrow in find_arrows(trace)] == [(1, 3), (2, 4)]


def test_the_diagram_has_every_step_and_message_once() -> None:
    svg = draw(TRACE, FAILS)
    assert re.findall(r'data-step="(\d+)"', svg) == [str(number) for number in range(1, 10)]
    assert re.findall(r'class="arrow (\w+)', svg) == ["received", "lost", "waiting"]
    assert re.findall(r'data-node="(\w+)"', svg) == ["a", "b", "model"], "an idle node has no lane"
    assert svg.count('class="partitioned"') == 1
    assert svg.count('class="down"') == 1
    assert svg.count("✕ crash") == 1
    assert "answered fails for who = a" in svg
    assert svg.count('class="failed"') == 1
    assert "<;#>" not in svg, "everything is escaped"


def test_long_texts_are_wrapped_and_not_truncated() -> None:
    words = [f"word{number}" for number in range(60)]
    long = TraceMessage(f"Tell({', '.join(words[:30])})", "a", "b")
    became = Change("a.log", "None", f"({', '.join(words[30:])})")
    step = Step(f"tell(a, {', '.join(words)})", name="tell", actor="a", sent=(long,), changes=(became,))
    partition = Step(f"partition {' '.join(words)}", "fault", "partition")
    svg = draw(Trace(START, (), (step, partition), nodes=("a", "b")), FAILS)
    lines = list(map(unescape, re.findall(r"<text[^>]*>([^<]*)</text>", svg)))
    assert "…" not in svg
    assert max(map(len, lines)) <= 56
    assert Counter(re.findall(r"word\d+", " ".join(lines))) == Counter(3 * words)


def test_a_node_that_is_only_an_argument_has_a_lane() -> None:
    step = Step("connect(a, idle)", name="connect", actor="a", others=("idle",))
    svg = draw(Trace(START, (), (step,), nodes=("a", "b", "idle")))
    assert re.findall(r'data-node="(\w+)"', svg) == ["a", "idle"]
    lane = re.findall(r'data-node="idle"><line x1="([\d.]+)"', svg)
    assert re.findall(r'<circle cx="([\d.]+)"', svg) == lane, "a dot marks its lane"
    asks = replace(step, sent=(TraceMessage("Ask()", "a", "idle"),))
    svg = draw(Trace(START, (), (asks,), nodes=("a", "idle")))
    assert "<title>Ask() a-&gt;idle" in svg
    assert svg.count("<circle") == 1, "a message arrow replaces the dot"


def test_the_page_has_the_state_after_every_step() -> None:
    text = render_page("It <fails>", TRACE, FAILS)
    assert not re.search(r"(src|href)\s*=|@import|url\(\s*['\"]?(http|//)", text), "nothing is fetched"
    assert "It &lt;fails&gt;" in text
    assert "Faults: splits 1 of 1. Faded items do not affect the violation." in text
    [data] = re.findall(r'<script id="data" type="application/json">(.*?)</script>', text)
    script_data = json.loads(data)
    assert script_data["start"] == [
        {"owners": [""], "rows": [["splits", ["1"]], ["now", ["0"]]]},
        {"owners": ["a", "b"], "rows": [["asked", ["0", "0"]], ["up", ["True", "True"]]]},
    ]
    assert script_data["steps"][0]["changes"] == [["a.asked", "1"]]
    assert script_data["steps"][0]["effects"] == ["a.asked: 0 => 1", f"+ {ASK}"]
    assert script_data["inFlight"][1] == [str(ASK)]


@pytest.mark.slow
def test_the_page_of_a_long_trace_stays_small() -> None:
    steps = tuple(
        Step("tick", name="tick", changes=(Change("now", str(n), str(n + 1)),)) for n in range(9_999)
    )
    text = render_page("Long", Trace(START, (), steps), None)
    assert f"9,999 steps, the last {MAX_STEPS} of them drawn" in text
    assert text.count('class="stripe"') == MAX_STEPS
    assert len(text.encode()) < 2_000_000


def test_a_verdict_without_a_trace_has_a_page() -> None:
    text = explore(Ladder()).to_html()
    assert '<header class="kept"><h1>Ladder holds in all its 5 states</h1>' in text
    assert "<svg" not in text


def test_mermaid_has_all_steps_and_messages() -> None:
    assert render_mermaid(TRACE, FAILS).splitlines() == [
        "sequenceDiagram",
        "    participant n0 as a",
        "    participant n1 as b",
        "    participant n2 as idle",
        "    Note over n0: 1. ask(a)<br/>a.asked: 0 => 1",
        "    n0->>n1: Ask(n=1)",
        "    Note over n1: 2. on_ask(b)",
        "    Note over n0,n2: 3. partition<br/>splits: 1 => 0",
        "    Note over n1: 4. crash(b)<br/>b.up: True => False",
        "    Note over n0,n2: 5. heal",
        '    n1-xn0: Tell(word="#lt;#59;#35;>")',
        "    Note over n0,n2: 6. lose",
        "    Note over n1: 7. restart(b)<br/>b.up: False => True",
        "    Note over n0: 8. ask(a)",
        "    Note over n0,n2: 9. tick",
        "    n0--)n1: Ask(n=1)",
        "    Note over n0,n2: ✕ answered for who = a",
    ]


def test_mermaid_gives_a_model_without_nodes_one_lane() -> None:
    steps = (Step("go"), Step("go"))
    text = render_mermaid(Trace(START, (), steps), FAILS)
    assert "participant n0 as model" in text
    assert text.count("Note over n0: ") == 3


def test_mermaid_gives_anonymous_messages_a_lane() -> None:
    flight = TraceMessage("Vote()", "", "b")
    steps = (Step(f"on_vote(b) {flight}", "receive", "on_vote", "b", flight, removed=(flight,)),)
    text = render_mermaid(Trace(START, (), (Step("go", sent=(flight,)), *steps), nodes=("a", "b")), FAILS)
    assert "participant n0 as anonymous" in text
    assert "n0->>n2: Vote()" in text


def test_dot_shows_the_happened_before_order(tmp_path: Path) -> None:
    text = render_dot(TRACE, FAILS)
    assert "  2 -> 4 -> 7 [color=gray" in text
    assert '1 -> 2 [label="Ask(n=1)"]' in text
    assert '2 -> 6 [label="Tell(word=\\"<;#>\\")", color=red, arrowhead=tee]' in text
    if program := shutil.which("dot"):  # if Graphviz is installed, check that it accepts the text
        done = subprocess.run([program, "-Tsvg"], input=text, capture_output=True, text=True, check=True)
        assert unescape(done.stdout).count('Tell(word="<;#>")') >= 1


def test_every_format_marks_the_cycle() -> None:
    trace = replace(TRACE, steps=STEPS[:3], loop=1)
    assert "<title>steps 2 to 3 repeat forever" in draw(trace)
    assert '3 -> 2 [label="forever"' in render_dot(trace)
    keywords = [line.split()[0] for line in render_mermaid(trace).splitlines()]
    assert keywords[4:] == ["Note", "loop", "n0->>n1:", "Note", "Note", "end", "n1--)n0:"]
    stuttering = replace(trace, loop=3)
    assert "repeat forever" not in draw(stuttering)
    assert "forever" not in render_dot(stuttering) + render_mermaid(stuttering)


def test_every_format_shows_the_initial_choices() -> None:
    trace = replace(TRACE, free=("now",))
    svg = draw(trace)
    assert re.findall(r'data-step="(\d+)"', svg) == [str(number) for number in range(10)]
    assert re.search(r">set-up</text>.*>now = 0</text>", svg)
    assert "Note over n0,n2: set-up<br/>now = 0" in render_mermaid(trace)
    assert '0 [label="set-up\\lnow = 0"]' in render_dot(trace)


@pytest.mark.slow
def test_a_notebook_shows_the_same_page_in_a_frame() -> None:
    result = explore(Greets(climbers=2))
    [inside] = re.findall(r'srcdoc="([^"]*)"', result._repr_html_())
    assert unescape(inside) == result.to_html()
    assert "on_hello" in result.to_html()


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@needs_browser
@pytest.mark.parametrize(
    ("dark", "paper", "blue", "red"),
    [(False, "#fbfbf9", "#2f6fc1", "#c0332b"), (True, "#14171c", "#7fb2f5", "#ff8a80")],
)
def test_a_browser_renders_arrows_verdict_and_state(
    tmp_path: Path, dark: bool, paper: str, blue: str, red: str
) -> None:
    picture = screenshot(explore(ForgetsItsVote()).to_html(), tmp_path, dark=dark, size=(1500, 1250))
    assert match_colour(picture, paper).mean() > 0.03, "the page has its background"
    arrows_drawn = match_colour(picture, blue, 40)[430:1000]
    rows, columns = np.flatnonzero(arrows_drawn.any(axis=1)), np.flatnonzero(arrows_drawn.any(axis=0))
    assert np.ptp(rows) > 300, "messages go down the page"
    assert np.ptp(columns) > 300, "and from lane to lane"
    assert match_colour(picture, red)[700:].sum(axis=1).max() > 600, "a line shows where the property fails"
    panel = match_colour(picture[330:, 1100:], "#e6e9ee" if dark else "#1d2430", 40)
    assert panel.sum() > 500, "the state after the last step is shown beside it"


@pytest.mark.exhaustive
@needs_browser
def test_the_page_fits_a_phone_screen(tmp_path: Path) -> None:
    picture = screenshot(explore(ForgetsItsVote()).to_html(), tmp_path, size=(390, 1000))
    assert match_colour(picture[:, -8:], "#fbfbf9").all(), "nothing reaches beyond the screen"
    assert match_colour(picture[660:], "#fff0cf").sum() > 200, "what the step changed is on it"


@pytest.mark.exhaustive
@needs_browser
@pytest.mark.parametrize(("width", "layout"), [(1500, "story"), (700, "story broad")])
def test_the_state_panel_moves_below_a_wide_diagram(tmp_path: Path, width: int, layout: str) -> None:
    shown = dump_dom(explore(ForgetsItsVote()).to_html(), tmp_path, size=(width, 900))
    assert f'<section class="{layout}">' in shown
    assert '<span id="when">After step 9</span>' in shown
    assert '<code id="label">become_leader(s3)</code>' in shown
