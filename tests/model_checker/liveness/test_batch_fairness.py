"""A handler of several messages is fair to each message, not only to its node."""

from __future__ import annotations

from itertools import product

import pytest

from dscheck import Message, Model, Node, Verdict, action, eventually, explore, receive, require, var
from model_checker.differential.agreement import check_trace
from model_checker.oracle.liveness import build_graph, verdict
from support.doubts import decide_without_coverage

pytestmark = pytest.mark.slow


class Beat(Message): ...


class Worker(Node): ...


class Monitor(Node):
    received: set[Worker] = var(set())
    is_listening: bool = var(True)


class Batches(Model):
    def setup(self):
        self.make(Worker, 2, "w")
        [self.monitor] = self.make(Monitor, 1, "m")

    @action
    def beat(self, w: Worker):
        w.send(self.monitor, Beat())

    @receive
    def on_beats(self, m: Monitor, beats: tuple[Beat, ...]):
        require(m.is_listening)
        m.received |= {beat.src for beat in beats}

    @eventually
    def is_received(self, w: Worker):
        return w in self.monitor.received


def create_variant(kind, fair, naps):
    class Variant(Batches):
        network = kind

        @receive(fair=fair)
        def on_beats(self, m: Monitor, beats: tuple[Beat, ...]):
            super().on_beats(m, beats)

        @action
        def nap(self):
            require(naps)
            self.monitor.is_listening = not self.monitor.is_listening

    return Variant


@pytest.mark.sampled(ci=5)
@pytest.mark.parametrize("engine", ["explicit", "symbolic"])
@pytest.mark.parametrize(
    ("network", "fair", "naps"), list(product(("set", "persistent"), (True, "strong", False), (False, True)))
)
def test_each_message_is_as_fair_as_its_handler(network, fair, naps, engine):
    model = create_variant(network, fair, naps)
    result = explore(model, engine=engine, audit="all")
    arrives = fair == "strong" or (fair and not naps)
    assert decide_without_coverage(result) is (Verdict.HOLDS if arrives else Verdict.VIOLATED)
    instance = model()
    expected = verdict(build_graph(instance, None), instance, *instance.declared("eventually"))
    assert decide_without_coverage(result) is expected
    if not arrives:
        check_trace(model(), result)


@pytest.mark.parametrize("engine", ["explicit", "symbolic"])
def test_a_lasso_delivers_every_message(engine):
    class Forgets(Batches):
        def on_beats(self, m: Monitor, beats: tuple[Beat, ...]):
            pass

    result = explore(Forgets, engine=engine)
    check_trace(Forgets(), result)
    loop = result.trace.steps[result.trace.loop :]
    assert {"beat(w1)", "beat(w2)"} <= {step.label for step in loop}


def test_fairness_adds_no_transitions():
    live, safe = explore(Batches), explore(Batches, properties=[])
    assert (live.transitions, live.actions) == (safe.transitions, safe.actions)
    assert live.to_networkx().number_of_edges() == safe.to_networkx().number_of_edges()


def test_a_checkpoint_resumes_before_and_after_liveness(tmp_path):
    assert explore(Batches, checkpoint=tmp_path, states=5).verdict is Verdict.UNDECIDED
    assert explore(Batches, checkpoint=tmp_path)
    assert explore(Batches, checkpoint=tmp_path)
