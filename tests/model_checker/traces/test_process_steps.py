"""The steps of a process show their source, their calls, and the nodes that they use."""

import pytest

from dscheck import Model, Node, Stepper, always, at, budget, choose, explore, process, remote, var
from dscheck.checker.traces.pictures.dot import render_dot
from dscheck.checker.traces.pictures.mermaid import render_mermaid
from dscheck.checker.traces.pictures.sequence import draw
from dscheck.checker.traces.terminal import format_counterexample, format_step
from dscheck.checker.traces.trace import Trace

pytestmark = pytest.mark.slow


class Store(Node):
    value: int = var(0)
    _calls: int = var(0)

    def peek(self, *, default=None):
        return self.value

    @remote
    def put(self, value, tag="<b>"):
        self._calls += 1
        self.value = value
        return tag

    @remote
    def fail(self):
        raise KeyError("k")


class Client(Node): ...


class Base(Model):
    def setup(self):
        [self.store] = self.make(Store, 1, "store")
        self.make(Store, 1, "unused")
        [self.client] = self.make(Client, 1, "c")

    @always
    def goes_on(self):
        return not at("done", self.run, self.client)


class Branching(Base):
    @process
    def run(self, c: Client):
        seen = self.store.peek(default=1)
        yield
        if choose((False, True)):
            self.store.value = sum(
                [seen, 1],
            )


class Calling(Base):
    @process
    async def run(self, c: Client):
        await self.store.put(1)
        try:
            await self.store.fail()
        except KeyError:
            self.store.value = 2


class Losing(Base):
    losses: int = budget("lose", 1)

    @process
    def run(self, c: Client):
        try:
            yield from self.store.put(1, tag="x")
        except TimeoutError:
            return


def take(stepper, index=0):
    stepper.take(stepper.enabled[index])
    return stepper.trace.steps[-1]


def list_lines(step):
    return [line.text.strip() for line in format_step(step)]


def test_a_step_shows_the_statements_that_ran_and_no_others():
    stepper = Stepper(Branching())
    first = take(stepper, 0)
    assert [line.text for line in first.source] == ["seen = self.store.peek(default=1)"]
    assert first.source[0].place == f"line {Branching.run.__code__.co_firstlineno + 2}"
    assert list(map(str, first.calls)) == ["store1.peek(default=1) -> 0"]
    assert [line.text for line in take(stepper, 0).source] == ["if choose((False, True)):"]
    stepper.back()
    taken = take(stepper, 1)
    assert taken.source[1].text == "self.store.value = sum( [seen, 1], )"
    assert taken.accessed == ("store1",)


def test_a_node_that_steps_use_has_a_lane_and_a_choice_that_matters_is_not_faded():
    trace = explore(Branching()).trace
    svg = draw(trace)
    assert ('data-node="store1"' in svg, 'data-node="unused1"' in svg) == (True, False)
    assert [line.role for line in format_step(trace.steps[1]) if "chose" in line.text] == ["plain"]


def test_a_trace_reads_as_calls():
    trace = explore(Calling()).trace
    assert [step.is_local for step in trace.steps] == [True, False, True, False, False]
    assert list_lines(trace.steps[1])[1:] == ["calls store1.put(1) -> '<b>'", "store1.value: 0 => 1"]
    assert list_lines(trace.steps[3])[1:] == ["calls store1.fail() raises KeyError('k')"]
    short, full = (
        "\n".join(line.text for line in format_counterexample(trace, None, folds_rounds=folds))
        for folds in (True, False)
    )
    assert (short.count("run(c1)"), full.count("run(c1)")) == (3, 5)
    assert "left out: 2 steps" in short


def test_the_diagrams_draw_calls_as_text():
    trace = explore(Calling()).trace
    assert "put(1)" in (svg := draw(trace))
    assert ("<b>" in svg, svg.count('class="arrow reply')) == (False, 2)
    assert "n2->>n0: put(1)\n    n0-->>n2: '#lt;b>'" in render_mermaid(trace)
    assert "calls store1.put(1)" in render_dot(trace)


@pytest.mark.parametrize(
    ("option", "text", "arrow"),
    [
        (1, "calls store1.put(1, tag='x'), but the request is lost", "n2-xn0: put"),
        (2, "calls store1.put(1, tag='x') -> 'x', but the reply is lost", "n0--xn2: 'x'"),
        (3, "calls store1.put(1, tag='x'), but the request is delayed", "n2--)n0: put"),
    ],
)
def test_a_call_shows_its_fault(option, text, arrow):
    stepper = Stepper(Losing())
    take(stepper, 0)
    lines = list_lines(take(stepper, option))
    assert text in lines
    assert not any(line.startswith("chose") for line in lines)
    assert arrow in render_mermaid(stepper.trace)
    assert text.rpartition("but ")[2] in draw(stepper.trace)


def test_json_keeps_what_the_steps_did():
    trace = explore(Calling()).trace
    assert Trace.from_json(trace.to_json()) == trace


def test_a_step_that_reads_a_variable_before_its_call_is_not_left_out():
    class Reading(Base):
        @process
        def run(self, c: Client):
            yield from self.store.put(self.store.value + 1)

    assert not any(step.is_local for step in explore(Reading()).trace.steps)
