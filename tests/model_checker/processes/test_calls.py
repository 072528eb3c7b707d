"""Remote calls: their steps, their faults, and the copies that they make."""

import asyncio
from contextlib import suppress
from typing import Literal

import pytest

from dscheck import (
    Model,
    ModelError,
    Node,
    Verdict,
    action,
    always,
    at,
    budget,
    caller,
    eventually,
    explore,
    param,
    process,
    remote,
    replay,
    require,
    var,
)


class Store(Node):
    value: int = var(0)
    items: list[int] = var([])

    @remote
    def get(self):
        return self.value

    @remote
    def add(self, amount=1):
        self.value += amount
        return self.value

    @remote
    def replace(self, items):
        self.items = items
        return self.items

    @remote
    def send(self, *_):
        raise AssertionError("a late request needs the method of Node that this one hides")

    @remote
    def take(self):
        require(self.items)
        return self.items.pop()

    @remote
    def count(self, where):
        return sum(map(where, self.items))

    @remote
    def add_and_raise(self, error):
        self.add()
        raise error


class Client(Node):
    result: object = var(None)


class Base(Model):
    losses: int = budget("lose", 0)

    def setup(self):
        [self.store] = self.make(Store, 1, "store")
        [self.client] = self.make(Client, 1, "c")

    @always
    def is_small(self):
        return self.store.value < 9


def list_states(model, *variables, **options):
    """Return the values of some variables in the states of a model, and in its terminal states."""
    result = explore(model, **options)
    assert result.verdict is Verdict.HOLDS, result
    graph = result.to_networkx()
    values = {n: tuple(graph.nodes[n]["variables"][name] for name in variables) for n in graph}
    return set(values.values()), {values[n] for n in graph if not graph.out_degree(n)}


class Adding(Base):
    @process
    def run(self, c: Client):
        try:
            c.result = yield from self.store.add()
        except TimeoutError:
            c.result = "timeout", self.store.value


class AddingAsync(Adding):
    async def run(self, c):
        try:
            c.result = await self.store.add()
        except TimeoutError:
            c.result = "timeout", self.store.value


def test_a_call_is_a_step_between_those_of_its_process():
    states, _ = list_states(Adding(), "store1.value", "c1.result")
    assert states == {("0", "None"), ("1", "None"), ("1", "1")}
    assert explore(Adding()).states == 4


@pytest.mark.slow
@pytest.mark.parametrize("model", [Adding, AddingAsync])
@pytest.mark.parametrize("direct", ["off", "on"])
def test_a_call_fails_before_its_effect_or_after_it_or_takes_effect_late(model, direct):
    _, ends = list_states(model(losses=1), "store1.value", "c1.result", direct=direct)
    assert ends == {("1", "1"), ("0", "('timeout', 0)"), ("1", "('timeout', 1)"), ("1", "('timeout', 0)")}


@pytest.mark.slow
@pytest.mark.parametrize("network", ["set", "bag", "fifo"])
@pytest.mark.parametrize("has_node", [True, False])
def test_equal_late_requests_all_take_effect(network, has_node):
    class Twice(Base):
        def call_twice(self):
            timeouts = 0
            for _ in range(2):
                try:
                    yield from self.store.add()
                except TimeoutError:
                    timeouts += 1
            self.client.result = timeouts, self.store.value

        if has_node:

            @process
            def run(self, c: Client):
                yield from self.call_twice()
        else:

            @process
            def run(self):
                yield from self.call_twice()

    Twice.network = network
    _, ends = list_states(Twice(losses=2), "store1.value", "c1.result")
    assert ("2", "(2, 0)") in ends


@pytest.mark.slow
def test_a_late_request_may_undo_a_later_one():
    class Overtaking(Base):
        @process
        def run(self, c: Client):
            with suppress(TimeoutError):
                yield from self.store.replace([1])
            with suppress(TimeoutError):
                c.result = yield from self.store.replace([2])

    assert ("[1]", "[2]") in list_states(Overtaking(losses=1), "store1.items", "c1.result")[1]


@pytest.mark.slow
def test_a_timeout_may_cancel_a_call_before_or_after_its_effect():
    class Impatient(Base):
        @process
        async def run(self, c: Client):
            try:
                c.result = await asyncio.wait_for(self.store.add(), 1)
            except TimeoutError:
                c.result = "timeout"

    _, ends = list_states(Impatient(), "store1.value", "c1.result")
    assert ends == {("1", "1"), ("0", "'timeout'"), ("1", "'timeout'")}


@pytest.mark.slow
def test_gathered_calls_run_in_any_order():
    class Gathering(Base):
        @process
        async def run(self, c: Client):
            c.result = tuple(await asyncio.gather(self.store.add(1), self.store.add(amount=2)))

    assert list_states(Gathering(), "c1.result")[1] == {("(1, 3)",), ("(3, 2)",)}


@pytest.mark.slow
def test_a_crash_may_come_between_the_effect_and_the_reply():
    class Once(Base):
        crashes: int = budget("crash", 1)

        @process
        def run(self, c: Client):
            if c.result is None:
                c.result = yield from self.store.add()

    assert list_states(Once(), "store1.value")[1] == {("1",), ("2",)}


@pytest.mark.slow
@pytest.mark.parametrize("options", [{"direct": "off"}, {"direct": "on"}, {"engine": "symbolic"}], ids=str)
def test_the_request_of_a_crashed_caller_may_arrive_after_its_restart(options):
    class CheckThenAdd(Base):
        crashes: int = budget("crash", 1)

        @process
        def run(self, c: Client):
            if not (yield from self.store.get()):
                yield from self.store.add()

        @always
        def adds_once(self):
            return self.store.value <= 1

    result = explore(CheckThenAdd(), **options)
    assert "late_request" in [step.name for step in result.trace.steps]
    assert replay(result.to_json(), CheckThenAdd()).verdict is Verdict.VIOLATED


@pytest.mark.slow
def test_each_request_of_a_crashed_caller_is_lost_or_late():
    class Gathering(Base):
        network = "set"
        crashes: int = budget("crash", 1)

        @process
        async def run(self, c: Client):
            if c.result is None:
                c.result = "started"
                await asyncio.gather(self.store.add(), self.store.add())
            else:
                c.result = self.store.value

    _, ends = list_states(Gathering(), "store1.value", "c1.result")
    assert {value for value, seen in ends if seen == "0"} == {"0", "1", "2"}


def test_a_request_to_the_node_itself_ends_with_its_crash():
    class Local(Base):
        crashes: int = budget("crash", 1)

        @process
        def run(self, store: Store):
            if not (yield from store.get()):
                yield from store.add()

    assert list_states(Local(), "store1.value")[1] == {("1",)}


def test_the_report_names_the_faults_that_a_crash_does_not_cause():
    class Nodeless(Model):
        crashes: int = budget("crash", 1)
        setup = Base.setup

        @process
        def run(self):
            yield from self.store.add()

    assert explore(Nodeless()).to_json()["account"]["assumptions"] == [
        'no call times out, even at a crash (add budget("lose", 1))',
        "no crash of run (add a node as a parameter)",
    ]


@pytest.mark.slow
def test_a_call_waits_for_its_guard_and_may_time_out_meanwhile():
    class Taking(Base):
        @process
        def run(self, c: Client):
            try:
                c.result = yield from self.store.take()
            except TimeoutError:
                c.result = "timeout"

        @action
        def fill(self):
            require(not self.store.value)
            self.store.items.append(self.store.add())

    assert list_states(Taking(), "c1.result", "store1.items")[1] == {("1", "[]")}
    ends = list_states(Taking(losses=1), "c1.result", "store1.items")[1]
    assert ends == {("1", "[]"), ("'timeout'", "[]"), ("'timeout'", "[1]")}


@pytest.mark.slow
@pytest.mark.parametrize("fault", ["crash", "partition"])
def test_a_call_waits_while_its_node_is_down_or_cut_off(fault):
    class Unreachable(Adding):
        faults: int = budget(fault, 1)
        if fault == "crash":
            restarts: int = budget("restart", 1)

    graph = explore(Unreachable()).to_networkx()
    before = [
        graph.nodes[source]["variables"]
        for source, target in graph.edges()
        if graph.nodes[source]["variables"]["store1.value"]
        != graph.nodes[target]["variables"]["store1.value"]
    ]
    name, value = ("store1.up", "True") if fault == "crash" else ("partition", "None")
    assert {variables[name] for variables in before} == {value}


@pytest.mark.slow
def test_arguments_and_results_are_copied():
    class Copying(Base):
        @process
        def run(self, c: Client):
            items = [1]
            stored = yield from self.store.replace(items)
            items.append(2)
            stored.append(3)
            yield
            c.result = items, stored

    model = Copying()
    assert list_states(model, "store1.items", "c1.result")[1] == {("[1]", "([1, 2], [1, 3])")}
    assert "sharing" not in explore(model).to_networkx().nodes[0]["variables"]


@pytest.mark.slow
def test_a_lambda_is_copied_with_the_values_that_it_has_at_the_call():
    class Counting(Base):
        @process
        def run(self, c: Client):
            yield from self.store.replace([1, 2, 3])
            counts = []
            for limit in (1, 3):
                counts.append((yield from self.store.count(lambda item: item <= limit)))  # noqa: B023
            c.result = counts

    assert list_states(Counting(), "c1.result")[1] == {("[1, 3]",)}


@pytest.mark.slow
def test_an_exception_is_a_reply_and_keeps_the_effect():
    class Raising(Base):
        @process
        def run(self, c: Client):
            try:
                yield from self.store.add_and_raise(KeyError("k"))
            except (KeyError, TimeoutError) as error:
                c.result = type(error).__name__

    ends = list_states(Raising(losses=1), "store1.value", "c1.result")[1]
    assert ends == {("1", "'KeyError'"), ("0", "'TimeoutError'"), ("1", "'TimeoutError'")}


@pytest.mark.slow
def test_a_failed_assertion_in_a_late_request_is_not_lost():
    class Ordered(Store):
        def add(self, amount=1):  # an override is remote too
            assert amount > self.value
            return super().add(amount - self.value)

    class Late(Base):
        def setup(self):
            [self.store] = self.make(Ordered, 1, "store")

        @process
        async def run(self):
            for amount in (1, 2):
                await asyncio.gather(self.store.add(amount), return_exceptions=True)

    assert explore(Late()).verdict is Verdict.HOLDS
    result = explore(Late(losses=1))
    assert (result.verdict, result.finding.failure.kind) == (Verdict.INVALID, "AssertionError")
    assert result.finding.name.startswith("late_request(store1) add(1)")


def test_outside_a_process_it_is_an_ordinary_method():
    class Direct(Base):
        def setup(self):
            super().setup()
            self.store.add(5)

        @action
        def add(self):
            require(self.store.get() < 7)
            self.store.add()

    assert list_states(Direct(), "store1.value")[0] == {("5",), ("6",), ("7",)}


def test_a_call_that_never_runs_is_refused():
    class Forgetful(Base):
        @process
        def run(self):
            yield
            if self.store.get():
                self.store.value = 9

    with pytest.raises(ModelError, match=r"store1.get\(...\) \(test_calls.py, line \d+\) never runs"):
        explore(Forgetful())


def test_a_call_that_is_taken_for_its_result_is_refused():
    class Forgetful(Base):
        @process
        def run(self):
            yield from self.store.add(self.store.get() + 1)

    with pytest.raises(ModelError, match=r"store1.get\(...\) .* never runs"):
        explore(Forgetful())


def test_a_remote_method_cannot_call_another_node():
    class Api(Node):
        @remote
        def like(self):
            self.store.add()

    class Liking(Base):
        def setup(self):
            super().setup()
            [self.api] = self.make(Api, 1, "api")
            self.api.store = self.store
            self.api.like()  # outside a process, everything is atomic

        @process
        def run(self):
            yield from self.api.like()

    with pytest.raises(ModelError, match=r"api1.like\(...\) calls store1"):
        explore(Liking())


def test_a_remote_method_is_a_plain_method_without_another_mark():
    def pausing(self):
        yield

    with pytest.raises(ModelError, match="runs atomically"):
        remote(pausing)
    with pytest.raises(ModelError, match="@remote and @action"):
        action(remote(lambda self: None))
    with pytest.raises(ModelError, match="without @action"):
        remote(action(lambda self: None))


class Lock(Node):
    holder: object = var(None)

    @remote
    def acquire(self):
        require(self.holder is None)
        self.holder = caller()

    @remote
    def release(self):
        if self.holder == caller():
            self.holder = None

    @action
    def disconnect(self):
        require(self.holder is not None and self.holder.has_crashed)
        self.holder = None


class Locking(Model):
    clients: int = param(2)
    crashes: int = budget("crash", 1)

    def setup(self):
        [self.lock] = self.make(Lock, 1, "lock")
        self.make(Client, self.clients, "c")

    @process
    def run(self, c: Client):
        yield from self.lock.acquire()
        yield "critical"
        yield from self.lock.release()

    @always
    def excludes(self):
        return sum(at("critical", self.run, c) for c in self.all(Client)) <= 1


@pytest.mark.slow
def test_a_service_notices_the_crash_of_a_caller_that_has_restarted():
    class Live(Locking):
        @eventually
        def finishes(self, c: Client):
            return at("done", self.run, c)

    class Forgetful(Lock):
        disconnect = None

    class Leaking(Live):
        def setup(self):
            [self.lock] = self.make(Forgetful, 1, "lock")
            self.make(Client, 1, "c")

    assert explore(Live(), strict=True).verdict is Verdict.HOLDS
    assert explore(Leaking()).finding.name == "finishes"


@pytest.mark.slow
@pytest.mark.parametrize("options", [{"symmetry": "on"}, {"direct": "on"}, {"engine": "symbolic"}], ids=str)
def test_all_kinds_of_search_agree(options):
    class Lossy(Locking):
        losses: int = budget("lose", 1)

        def run(self, c):
            try:
                yield from super().run(c)
            except TimeoutError:
                return

    plain, other = explore(Lossy(), direct="off"), explore(Lossy(), **options)
    assert (other.verdict, other.states) == (plain.verdict, plain.states) == (Verdict.VIOLATED, plain.states)
    assert other.finding.kind == plain.finding.kind == "stuck", "a lost reply leaks the lock"


def test_caller_needs_a_process():
    class Acting(Locking):
        @action
        def grab(self):
            self.lock.acquire()

    with pytest.raises(ModelError, match=r"caller\(\) is for the processes"):
        explore(Acting())


class Registry(Node):
    ranks: dict = var({})
    names: set[str] = var({"a", "b"})
    first: str = var("a")

    @remote
    def rank(self, name):
        self.ranks[name] = 1

    @remote
    def pick_ranked(self):
        self.first = next(iter(self.ranks)) if len(self.ranks) == 2 else "a"

    @remote
    def pick_from(self, ranks):
        self.first = next(iter(ranks)) if len(ranks) == 2 else "a"

    @remote
    def list_ranks(self):
        return self.ranks

    @remote
    def pick_name(self):
        if self.ranks:
            self.first = next(iter(self.names))

    @always
    def picks_a(self):
        return self.first == "a"


class Ranking(Model):
    def setup(self):
        [self.registry] = self.make(Registry, 1, "r")

    @process
    def rank(self, name: Literal["a", "b"]):
        yield from self.registry.rank(name)


class OrderInMethod(Ranking):
    @process
    def pick(self):
        yield from self.registry.pick_ranked()


class OrderInArgument(Ranking):
    @process
    def pick(self):
        yield from self.registry.pick_from(self.registry.ranks)


class OrderInResult(Ranking):
    @process
    async def pick(self):
        ranks = await self.registry.list_ranks()
        self.registry.first = next(iter(ranks)) if len(ranks) == 2 else "a"


class OrderInLateRequest(Ranking):
    """Only a late request finds a rank."""

    losses: int = budget("lose", 1)
    has_asked: bool = var(False)

    def rank(self, name):
        require(self.has_asked)
        self.registry.ranks[name] = 1

    def ask(self):
        return self.registry.pick_ranked()

    @process
    def pick(self):
        with suppress(TimeoutError):
            yield from self.ask()
        self.has_asked = True


@pytest.mark.slow
@pytest.mark.parametrize("model", [OrderInMethod, OrderInArgument, OrderInResult, OrderInLateRequest])
def test_the_order_of_keys_is_followed_through_a_call(model):
    assert explore(model()).verdict is Verdict.VIOLATED


@pytest.mark.slow
def test_the_order_of_a_set_is_audited_in_a_remote_method():
    class Direct(Ranking):
        @process
        def pick(self):
            yield from self.registry.pick_name()

    class Late(OrderInLateRequest):
        def ask(self):
            return self.registry.pick_name()

    for model in (Direct, Late):
        assert explore(model()).finding.name == "picks_a"


@pytest.mark.slow
def test_walks_find_a_late_request_and_its_trace_replays():
    result = explore(OrderInLateRequest(), walks=200, workers=1)
    assert result.trace.steps[-1].name == "late_request"
    assert replay(result.to_json(), OrderInLateRequest()).verdict is Verdict.VIOLATED
