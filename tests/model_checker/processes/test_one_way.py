"""One-way calls: their order, and what faults do to them."""

from ast import literal_eval
from contextlib import suppress

import pytest

from dscheck import (
    Model,
    ModelError,
    Node,
    Verdict,
    always,
    at,
    budget,
    eventually,
    explore,
    one_way,
    process,
    remote,
    replay,
    var,
)
from model_checker.oracle import search

pytestmark = pytest.mark.slow


class Sink(Node):
    text: str = var("")

    @one_way
    def write(self, letter):
        self.text += letter

    @remote
    def read(self):
        return self.text


class Client(Node):
    is_new: bool = var(True)


class Letters(Model):
    sink_class = Sink
    crashes: int = budget("crash", 0)
    losses: int = budget("lose", 0)
    errors: str = var("")
    returned: str = var("")

    def setup(self):
        [self.sink] = self.make(self.sink_class, 1, "sink")
        [self.client] = self.make(Client, 1, "client")

    @process
    async def run(self, client: Client):
        if not client.is_new:
            return
        client.is_new = False
        for letter in "abc":
            try:
                await self.sink.write(letter)
                self.returned += letter
            except TimeoutError:
                self.errors += letter

    @always
    def is_short(self):
        return len(self.sink.text) <= 3


def list_endings(model, *names):
    """Return the values of these variables in the states in which only a fault can happen."""
    result = explore(model)
    assert result.verdict is Verdict.HOLDS, result
    graph = result.to_networkx()
    ends = (state for state in graph if not graph.out_degree(state))
    return {tuple(literal_eval(graph.nodes[end]["variables"][name]) for name in names) for end in ends}


def test_without_a_fault_all_requests_arrive_in_order():
    class Completes(Letters):
        @eventually
        def has_all(self):
            return self.sink.text == "abc"

    assert list_endings(Completes(), "sink1.text") == {("abc",)}


def test_a_call_returns_before_its_method_runs():
    class Impatient(Letters):
        @always
        def has_arrived(self):
            return not at("done", self.run, self.client) or self.sink.text != ""

    result = explore(Impatient())
    assert result.finding.name == "has_arrived"
    assert "write('a') client1->sink1" in str(result)
    assert replay(result.to_json(), model=Impatient()).verdict is Verdict.VIOLATED


def test_a_crash_loses_only_the_last_requests():
    endings = list_endings(Letters(crashes=1), "returned", "sink1.text")
    assert {text for returned, text in endings if returned == "abc"} == {"", "a", "ab", "abc"}


def test_a_loss_may_go_unnoticed_and_an_error_may_hide_an_arrival():
    expected = {("", "abc")}
    for letter in "abc":
        rest = "abc".replace(letter, "")
        expected |= {("", rest), (letter, rest), (letter, "abc")}
    assert list_endings(Letters(losses=1), "errors", "sink1.text") == expected


def test_an_override_is_one_way_too():
    class Shouting(Sink):
        def write(self, letter):
            super().write(letter.upper())

    class Shouts(Letters):
        sink_class = Shouting

    assert ("abc", "") in list_endings(Shouts(crashes=1), "returned", "sink1.text")


def test_a_remote_call_may_overtake_and_a_process_needs_no_node():
    class Reads(Model):
        seen: str = var("nothing")

        def setup(self):
            [self.sink] = self.make(Sink, 1, "sink")
            self.sink.write("s")

        @process
        async def run(self):
            for _ in range(2):
                await self.sink.write("a")
            self.seen = await self.sink.read()

        @always
        def is_short(self):
            return len(self.sink.text) <= 3

    assert list_endings(Reads(), "seen", "sink1.text") == {("s", "saa"), ("sa", "saa"), ("saa", "saa")}


@pytest.mark.parametrize("network", ["set", "bag", "fifo", "persistent"])
def test_the_engine_has_the_states_of_the_oracle_on_each_network(network):
    class Writes(Model):
        def setup(self):
            [self.sink] = self.make(Sink, 1, "sink")
            self.make(Client, 2, "client")

        @process
        async def run(self, client: Client):
            for letter in "ab":
                with suppress(TimeoutError):
                    await self.sink.write(letter)

    faults = {} if network == "persistent" else {"losses": budget("lose", 1)}
    model = type("OnNetwork", (Writes,), {"network": network, **faults})
    assert explore(model()).states == search(model()).states


@pytest.mark.parametrize("limit", [1, 3])
def test_an_endless_loop_waits_for_its_requests_and_says_so(limit):
    class Heartbeats(Letters):
        max_late_requests = limit

        @process
        async def run(self, client: Client):
            while True:
                await self.sink.write("")

    result = explore(Heartbeats())
    assert result.verdict is Verdict.HOLDS
    assert any(f"at most {limit} one-way request" in text for text in result.account.assumptions)
    assert not any("one-way" in text for text in explore(Letters()).account.assumptions)


def test_a_call_without_await_is_refused():
    class Forgets(Letters):
        @process
        async def run(self, client: Client):
            with suppress(TimeoutError):
                self.sink.write("a")

    with pytest.raises(ModelError, match=r"sink1.write\(...\) .* never runs"):
        explore(Forgets())


def test_a_one_way_method_is_atomic():
    with pytest.raises(ModelError, match="a @one_way method runs atomically"):

        @one_way
        async def write(self): ...
