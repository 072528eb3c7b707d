"""Mistakes in the use of any service, which would make a wrong design hold."""

import pytest

from dscheck import (
    Model,
    ModelError,
    Node,
    Verdict,
    budget,
    eventually,
    explore,
    param,
    process,
    sometimes,
    var,
)
from dscheck.checker.traces.process_graph import ProcessGraph
from dscheck.cli.model_errors import located_errors
from dscheck.common.errors import DscheckError
from dscheck.services import Informer, Log, MariaDB, Postgres, Queue, Store
from support.doubts import name_doubts

pytestmark = pytest.mark.slow


class Worker(Node): ...


class Base(Model):
    def setup(self):
        [self.db] = self.make(Postgres, 1, "db")
        [self.store] = self.make(Store, 1, "store")
        [self.informer] = self.make(Informer, 1, "informer")
        [self.queue] = self.make(Queue, 1, "queue")
        [self.log] = self.make(Log, 1, "log")
        self.db.create_table("t")
        self.informer.watch(self.store)


CALLS = {
    "insert": lambda model: model.db.insert("t", v=1),
    "delete": lambda model: model.db.transaction().delete("t"),
    "commit": lambda model: model.db.transaction().commit(),
    "receive": lambda model: model.queue.receive(),
    "poll": lambda model: model.log.subscribe("group").poll(),
    "get_cached": lambda model: model.informer.get_cached("k"),
}


@pytest.mark.parametrize("name", CALLS)
def test_a_call_without_await_or_yield_from_is_refused(name):
    class Coroutine(Base):
        @process
        async def run(self):
            CALLS[name](self)

    class Generator(Base):
        @process
        def run(self):
            yield
            CALLS[name](self)

    for model in (Coroutine, Generator):
        with pytest.raises(ModelError, match=rf"{name}\(...\) \(test_misuse.py, line \d+\) never runs"):
            explore(model())


@pytest.mark.parametrize("is_in_subclass", [False, True])
@pytest.mark.parametrize(
    ("service", "typed", "meant"),
    [
        (Store, "stale_read", "stale_reads"),
        (Store, "failover", "failovers"),
        (Queue, "max_delivery", "max_deliveries"),
        (Log, "partition", "partitions"),
        (MariaDB, "snapshot_isolated", "snapshot_isolation"),
    ],
)
def test_a_misspelt_setting_is_refused(service, typed, meant, is_in_subclass):
    class Misspelt(Model):
        def setup(self):
            [node] = self.make(type("Own", (service,), {typed: 1} if is_in_subclass else {}), 1, "s")
            node.region = "west"
            if not is_in_subclass:
                setattr(node, typed, 1)

    with pytest.raises(ModelError, match=f"s1.{typed} is no setting of .*did you mean `{meant}`"):
        explore(Misspelt())


def test_an_error_names_the_line_that_calls_the_service():
    class Misusing(Base):
        @process
        async def run(self):
            await self.db.select("t", nowait=True)

    with pytest.raises(DscheckError, match=r"test_misuse.py, line \d+, in run: select"), located_errors():
        explore(Misusing())


class FollowUp(Model):
    """A worker whose first job publishes another."""

    crashes: int = budget("crash", 1)
    order: str = param("any")
    is_done: bool = var(False)

    def setup(self):
        [self.queue] = self.make(Queue, 1, "queue")
        self.queue.timeouts, self.queue.order = 0, self.order
        self.queue.publish("first")
        self.make(Worker, 1, "w")

    @process
    async def work(self, w: Worker):
        while True:
            message = await self.queue.receive()
            if message.body == "first":
                await self.queue.publish("second")
            else:
                self.is_done = True
            await self.queue.ack(message)

    @eventually
    def finishes(self):
        return self.is_done


@pytest.mark.parametrize("order", ["any", "strict"])
@pytest.mark.parametrize("has_graph", [True, False])
def test_a_worker_that_waits_for_a_message_is_not_accused(monkeypatch, has_graph, order):
    if not has_graph:
        monkeypatch.setattr(ProcessGraph, "build", lambda *_, **__: None)
    assert explore(FollowUp(order=order), accept=["stuck-unchecked"]).verdict is Verdict.HOLDS


@pytest.mark.parametrize("has_node", [False, True])
def test_crashes_that_spare_every_process_are_a_doubt(has_node):
    class AcksFirst(Model):
        crashes: int = budget("crash", 1)
        is_done: bool = var(False)

        def setup(self):
            [self.queue] = self.make(Queue, 1, "queue")
            self.make(Worker, int(has_node), "w")

        async def handle(self):
            await self.queue.publish("job")
            if message := await self.queue.receive():
                await self.queue.ack(message)
                self.is_done = True

        @sometimes
        def finishes(self):
            return self.is_done

    class OfModel(AcksFirst):
        @process
        async def work(self):
            await self.handle()

    class OfNode(AcksFirst):
        @process
        async def work(self, worker: Worker):
            await self.handle()

    result = explore(OfNode() if has_node else OfModel())
    assert result.finding is None
    assert name_doubts(result) == (() if has_node else ("unused-budget:crashes",))
