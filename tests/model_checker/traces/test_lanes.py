"""Several processes of one node have a lane each."""

from xml.etree import ElementTree

import pytest

from dscheck import Message, Model, Node, Stepper, action, budget, process, receive, var
from dscheck.checker.traces.pictures.dot import render_dot
from dscheck.checker.traces.pictures.mermaid import render_mermaid
from dscheck.checker.traces.pictures.sequence import draw

pytestmark = pytest.mark.slow


class Ping(Message): ...


class App(Node):
    count: int = var(0)


class Server(Node): ...


class Pair(Model):
    crashes = budget("crash", 1)
    restarts = budget("restart", 1)

    def setup(self):
        self.make(App, 1, "app")
        [self.server] = self.make(Server, 1, "server")

    @process
    def first(self, app: App):
        app.count += 1

    @process
    def second(self, app: App):
        app.send(self.server, Ping())

    @action
    def reset(self, app: App):
        app.count = 0

    @receive
    def on_ping(self, server: Server, m: Ping): ...


def build_trace(*labels, model=Pair):
    stepper = Stepper(model)
    for label in labels:
        stepper.take(label)
    return stepper.trace


def find_groups(svg, kind):
    groups = ElementTree.fromstring(svg).findall(".//{*}g")
    return [group for group in groups if kind in group.get("class").split()]


def locate_lanes(svg):
    texts = (text for group in find_groups(svg, "lane") for text in group.findall("{*}text"))
    return {text.text: text.get("x") for text in texts}


def locate_boxes(svg):
    return [[text.get("x") for text in group.findall("{*}text")] for group in find_groups(svg, "step")]


def test_single_process_has_the_lane_of_its_node():
    trace = build_trace("first", "reset")
    assert list(locate_lanes(draw(trace))) == ["app1"]
    assert "box" not in render_mermaid(trace)


def test_crash_is_on_the_lanes_of_all_processes():
    trace = build_trace("first", "second", "crash(app1)")
    svg = draw(trace)
    assert list(locate_lanes(svg)) == ["first(app1)", "second(app1)", "server1"]
    first, second, _ = locate_lanes(svg).values()
    assert locate_boxes(svg) == [[first], [second], [first, second]]
    assert svg.count('class="down"') == 2
    lines = [line.strip() for line in render_mermaid(trace).splitlines()]
    assert lines[1:5] == [
        "box transparent app1",
        "participant n0 as first(app1)",
        "participant n1 as second(app1)",
        "end",
    ]
    assert any(line.startswith("Note over n0,n1: 3. crash(app1)") for line in lines)
    assert 'subgraph "cluster second(app1)"' in render_dot(trace)


def test_action_keeps_the_lane_of_the_node():
    svg = draw(build_trace("first", "second", "reset"))
    assert list(locate_lanes(svg))[:3] == ["app1", "first(app1)", "second(app1)"]
    assert locate_boxes(svg)[-1] == [locate_lanes(svg)["app1"]]


def test_message_starts_at_its_process():
    trace = build_trace("first", "second", "on_ping")
    svg = draw(trace)
    [arrow] = find_groups(svg, "arrow")
    start = arrow.find("{*}path").get("d").removeprefix("M").split()[0]
    assert float(start) == float(locate_lanes(svg)["second(app1)"])
    assert "n1->>n2: Ping()" in render_mermaid(trace)


class Nodeless(Model):
    count: int = var(0)

    @process
    def add(self):
        self.count += 1

    @process
    def double(self):
        self.count *= 2


def test_processes_without_a_node_have_lanes():
    trace = build_trace("add", "double", model=Nodeless)
    assert list(locate_lanes(draw(trace))) == [step.label for step in trace.steps]
    assert "Note over n1: 2. double" in render_mermaid(trace)
