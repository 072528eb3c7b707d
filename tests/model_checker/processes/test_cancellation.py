"""The request of a cancelled call is lost, has run, or runs at any later time."""

import asyncio
from contextlib import aclosing, suppress

import pytest

from dscheck import (
    Message,
    Model,
    ModelError,
    Node,
    Verdict,
    action,
    always,
    budget,
    choose,
    eventually,
    explore,
    param,
    process,
    receive,
    remote,
    replay,
    require,
    retrace,
    var,
)
from dscheck.checker.notation.precision import call_precisely
from dscheck.checker.notation.processes import instances
from model_checker.differential.agreement import compare
from model_checker.processes.event_loop_oracle import ABANDONING, REMOTE, list_outcomes, write_coroutines
from model_checker.processes.test_calls import Client, Store, list_states
from model_checker.search.test_checkpoint import mark_as_earlier_release

pytestmark = pytest.mark.slow

NETWORKS = ["set", "bag", "fifo", "persistent"]
LIMIT = "cancelled calls in flight at once (set max_late_requests on the model)"


class Base(Model):
    def setup(self):
        [self.store] = self.make(Store, 1, "store")
        [self.client] = self.make(Client, 1, "c")

    @always
    def is_small(self):
        return self.store.value < 9


@pytest.mark.sampled(ci=10)
@pytest.mark.parametrize("seed", range(40))
def test_each_outcome_of_asyncio_with_a_server_is_one_of_ours(seed, tmp_path):
    bodies = write_coroutines(seed, REMOTE, ABANDONING)
    del bodies["first" if seed % 2 else "second"]  # two processes would have too many states
    ours, real = list_outcomes(bodies, tmp_path / "subject.py")
    if ours is None:
        pytest.skip("the program has too many states")
    assert real <= ours


class Cancelling(Base):
    """Its result is the value that it sees once it has given up."""

    how: str = param("timeout")

    @process
    async def run(self, c: Client):
        await getattr(self, f"by_{self.how}")()
        c.result = self.store.value

    async def add(self):
        await self.store.add()

    async def by_timeout(self):
        with suppress(TimeoutError):
            async with asyncio.timeout(1):
                await self.store.add()

    async def by_wait_for(self):
        with suppress(TimeoutError):
            await asyncio.wait_for(self.store.add(), 1)

    async def by_cancel(self):
        tasks = []
        await asyncio.gather(self.add_in_task(tasks), self.cancel(tasks), return_exceptions=True)

    async def add_in_task(self, tasks):
        tasks.append(asyncio.current_task())
        await self.add()

    async def cancel(self, tasks):
        tasks[0].cancel()

    async def by_failing_gather(self):
        with suppress(KeyError):
            await asyncio.gather(self.add(), self.fail())

    async def fail(self):
        raise KeyError

    async def by_gather_in_timeout(self):
        with suppress(TimeoutError):
            await asyncio.wait_for(asyncio.gather(self.add(), asyncio.sleep(1)), 1)

    async def by_generator(self):
        with suppress(TimeoutError):
            async with asyncio.timeout(1), aclosing(self.generate()) as results:
                async for _ in results:
                    pass

    async def generate(self):
        yield await self.store.add()

    async def by_close(self):
        call = self.store.add()
        next(call)
        call.close()


@pytest.mark.parametrize(
    ("how", "endings"),
    [
        *((how, "00 10 11") for how in ("timeout", "wait_for", "cancel", "gather_in_timeout", "generator")),
        ("failing_gather", "10 11"),  # as in asyncio, the other task goes on
        ("close", "00 10"),
    ],
)
@pytest.mark.parametrize("direct", ["off", "on"])
def test_each_way_to_give_up_leaves_a_late_request(how, endings, direct):
    _, ends = list_states(Cancelling(how=how), "store1.value", "c1.result", direct=direct)
    assert set(map("".join, ends)) == set(endings.split())


def test_a_request_that_is_delayed_by_a_fault_and_cancelled_runs_once():
    class Lossy(Cancelling):
        losses: int = budget("lose", 1)

    assert list_states(Lossy(), "store1.value")[0] == {("0",), ("1",)}


def test_a_generator_may_cancel_a_call_in_a_coroutine():
    class Mixed(Cancelling):
        def run(self, c):
            yield from getattr(self, f"by_{self.how}")()
            c.result = self.store.value

    assert ("1", "0") in list_states(Mixed(), "store1.value", "c1.result")[1]


class Retrying(Base):
    attempts: int = param(3)

    @process
    async def run(self):
        for _ in range(self.attempts):
            with suppress(TimeoutError):
                await asyncio.wait_for(self.store.add(), 1)
        self.client.result = self.store.value


@pytest.mark.parametrize("network", NETWORKS)
@pytest.mark.parametrize("direct", ["off", "on"])
def test_equal_requests_all_run_and_each_only_once(network, direct):
    model = type("Retrying", (Retrying,), {"network": network})()
    _, ends = list_states(model, "store1.value", "c1.result", direct=direct)
    assert ends == {(str(value), str(seen)) for value in range(4) for seen in range(value + 1)}


@pytest.mark.parametrize("network", NETWORKS)
def test_the_reference_search_agrees(network):
    class Closing(Base):
        """The reference search cannot compare tasks, whose objects have cycles."""

        def close(self, call):
            next(call)
            call.close()

        @process
        def run(self, c: Client):
            for amount in (1, 1, 2, 2):
                self.close(self.store.add(amount))
                yield

    Closing.network = network
    assert call_precisely(lambda model: compare(model, states=1_000), Closing()).states > 50


def test_the_request_of_a_crashed_caller_runs_once_on_a_persistent_network():
    class Once(Base):
        network = "persistent"
        crashes: int = budget("crash", 1)

        @process
        def run(self, c: Client):
            if c.result is None:
                c.result = "started"
                yield from self.store.add()

    assert list_states(Once(), "store1.value")[0] == {("0",), ("1",)}


@pytest.mark.parametrize("network", ["set", "fifo"])
def test_symmetry_reduction_finds_the_same_states(network):
    class Twins(Cancelling):
        def setup(self):
            [self.store] = self.make(Store, 1, "store")
            self.make(Client, 2, "c")

    Twins.network = network
    assert explore(Twins(), symmetry="on").states == explore(Twins(), symmetry="off").states


@pytest.mark.parametrize("network", NETWORKS)
def test_late_requests_overtake_each_other(network):
    class Replacing(Base):
        saw_second: bool = var(False)

        @process
        async def run(self, c: Client):
            for item in (1, 2):
                with suppress(TimeoutError):
                    await asyncio.wait_for(self.store.replace([item]), 1)
            c.result = not self.store.items

        @always
        def keeps_order(self):
            return self.store.items != [1] or not self.saw_second

        @action
        def look(self):
            require(self.client.result is True and self.store.items == [2])
            self.saw_second = True

    Replacing.network = network
    assert explore(Replacing()).finding.name == "keeps_order"


def test_a_blocked_request_does_not_block_a_channel():
    class Ping(Message): ...

    class Pinging(Base):
        network = "fifo"

        @process
        async def run(self, c: Client):
            with suppress(TimeoutError):
                await asyncio.wait_for(self.store.take(), 1)
            c.send(self.store, Ping())

        @receive
        def on_ping(self, store: Store, m: Ping):
            store.value = 1

        @eventually
        def arrives(self):
            return self.store.value == 1

    assert explore(Pinging()).verdict is Verdict.HOLDS


def list_limits(result):
    return [text for text in result.account.assumptions if LIMIT in text]


def test_the_limit_is_an_assumption_only_once_it_is_reached():
    class Patient(Retrying):
        max_late_requests = 4

    assert list_limits(explore(Retrying())) == list_limits(explore(Patient(attempts=4))) == []
    assert list_limits(explore(Retrying(attempts=4))) == [f"at most 3 {LIMIT}"]
    assert ("4", "0") in list_states(Patient(attempts=4), "store1.value", "c1.result")[1]


def test_an_invalid_limit_is_refused():
    class Unlimited(Retrying):
        max_late_requests = None

    with pytest.raises(ModelError, match=r"Unlimited.max_late_requests is None.* write an int"):
        explore(Unlimited())


@pytest.mark.parametrize("network", ["set", "bag"])
@pytest.mark.parametrize("argument", [0, {"b": 1, "a": [2]}, lambda x: x], ids=["int", "dict", "lambda"])
def test_endless_retries_have_finitely_many_states(network, argument):
    class Echo(Node):
        @remote
        def echo(self, value):
            return None

    class Polling(Model):
        def setup(self):
            [self.server] = self.make(Echo, 1, "echo")

        @process
        async def run(self):
            while True:
                with suppress(TimeoutError):
                    await asyncio.wait_for(self.server.echo(argument), 1)

    Polling.network = network
    result = explore(Polling(), states=500)
    assert (result.stop, list_limits(result)) == ("exhausted", [f"at most 3 {LIMIT}"])


class CheckThenAdd(Base):
    @process
    async def run(self, c: Client):
        try:
            async with asyncio.timeout(1):
                await self.store.add()
        except TimeoutError:
            if not await self.store.get():
                await self.store.add()

    @always
    def adds_once(self):
        return self.store.value <= 1


@pytest.mark.parametrize("options", [{}, {"walks": 300}, {"engine": "symbolic"}], ids=str)
def test_a_trace_shows_the_late_request_and_replays(options):
    result = explore(CheckThenAdd(), **options)
    assert "chose to delay the cancelled request store1.add()" in str(result)
    assert "late_request(store1) add() c1->store1" in [step.label for step in result.trace.steps]
    assert replay(result.to_json(), CheckThenAdd()).verdict is Verdict.VIOLATED


def test_the_picks_of_an_earlier_release_keep_their_meaning():
    class Choosing(Base):
        @process
        async def run(self, c: Client):
            try:
                async with asyncio.timeout(1):
                    await self.store.add()
            except TimeoutError:
                c.result = choose(["first", "second"])

        @always
        def takes_first(self):
            return self.client.result != "second"

    replayed = retrace(Choosing(), "run(c1)", ("run(c1)", 1), ("run(c1)", 1), breaks="takes_first")
    assert replayed.finding is not None
    assert replayed.trace.steps[-1].sent == ()


def test_a_checkpoint_without_late_requests_starts_again(tmp_path, monkeypatch, caplog):
    with monkeypatch.context() as patch:  # as in release 0.8.0
        patch.setattr(instances, "abandon_cancelled", lambda *_: None)
        assert explore(CheckThenAdd(), checkpoint=tmp_path).verdict is Verdict.HOLDS
    mark_as_earlier_release(tmp_path)
    for _ in range(2):
        assert explore(CheckThenAdd(), checkpoint=tmp_path).verdict is Verdict.VIOLATED
    assert caplog.text.count("starts again") == 1


def test_a_model_may_have_its_own_step_named_late_request():
    class Own(CheckThenAdd):
        @action
        def late_request(self):
            require(False)

    assert explore(Own()).trace.steps[-1].name == "late_request_"
