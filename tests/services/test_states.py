"""How the states of queues, logs and stores are stored: their counts, their footprints and their symmetry."""

from contextlib import suppress

import pytest

from dscheck import Model, Node, Verdict, always, budget, explore, param, process, var
from dscheck.checker.notation.precision import Precision, with_precision
from dscheck.checker.rules.direct import policy
from dscheck.services import (
    SQS,
    Beanstalkd,
    CommitFailed,
    Etcd,
    Kafka,
    Log,
    Queue,
    RabbitMQ,
    ReceiptExpired,
    Redis,
    SQSFifo,
    Store,
)

pytestmark = pytest.mark.slow


class Worker(Node): ...


class Design(Model):
    size: int = param(2)
    crashes: int = budget("crash", 0)
    losses: int = budget("lose", 0)

    def make_service(self):
        self.make(Worker, self.size, "w")
        return self.make(self.service, 1, "s")[0]

    @classmethod
    def on(cls, service, **parameters):
        return type(cls.__name__, (cls,), {"service": service})(**parameters)


class Jobs(Design):
    is_done: bool = var(False)

    def setup(self):
        self.queue = self.make_service()
        self.queue.is_durable = True
        self.queue.publish("job")

    @process
    async def work(self, w: Worker):
        with suppress(TimeoutError, ReceiptExpired):
            message = await self.queue.receive()
            if message.redelivered:
                self.is_done = True
                await self.queue.ack(message)
            else:
                await self.queue.nack(message)

    @always
    def keeps_the_job(self):
        return self.is_done or bool(self.queue.messages)


class Stream(Design):
    partitions: int = param(1)
    is_done: bool = var(False)

    def setup(self):
        self.log = self.make_service()
        self.log.partitions = self.partitions
        self.log.append("record", key="k")

    @process
    async def work(self, w: Worker):
        consumer = self.log.subscribe("g")
        while True:
            await consumer.poll()
            self.is_done = True
            with suppress(TimeoutError, CommitFailed):
                await consumer.commit()

    @always
    def keeps_the_record(self):
        return self.is_done or self.log.lag("g") == 1 or self.service is Kafka


class Leases(Design):
    """Each worker updates a key of its own name."""

    def setup(self):
        self.store = self.make_service()
        self.store.is_durable = True

    @process
    async def work(self, w: Worker):
        with suppress(TimeoutError):
            version = await self.store.put_versioned(w.name, 1)
            await self.store.put(w.name, 2, if_version=version)

    @always
    def has_known_values(self):
        return all(value in (1, 2) for value in self.store.data.values())


def count(model, **options):
    """Only counts matter here: a spare worker may wait forever, and Kafka's group skips the first record."""
    result = explore(
        model, audit="none", auto_walks=False, deadlock=False, accept="skipped-records:s1", **options
    )
    assert result.verdict is Verdict.HOLDS
    return result.states, result.transitions


RELEASED_COUNTS = [
    (Jobs, Queue, {"losses": 1}, (598, 1385)),
    (Jobs, RabbitMQ, {"crashes": 1}, (4397, 11848)),
    (Jobs, Beanstalkd, {"crashes": 1}, (2530, 6099)),
    (Jobs, SQS, {"size": 3}, (6455, 19640)),
    (Jobs, SQSFifo, {"losses": 1}, (1856, 4065)),
    (Stream, Log, {"losses": 1}, (704, 1778)),
    (Stream, Log, {"size": 3, "partitions": 2}, (4264, 24438)),
    (Stream, Kafka, {"crashes": 1}, (612, 1972)),
    (Leases, Store, {"size": 3}, (216, 540)),
    (Leases, Etcd, {"losses": 1}, (296, 590)),
    (Leases, Redis, {"losses": 1}, (471, 1042)),
]


@pytest.mark.parametrize(("design", "service", "parameters", "counts"), RELEASED_COUNTS)
def test_equal_workers_are_symmetric_and_have_the_released_counts(design, service, parameters, counts):
    assert count(design.on(service, **parameters), symmetry="on") == counts


@pytest.mark.parametrize("recorded", ["keeps_all_orders", "keeps_sharing"])
@pytest.mark.parametrize(
    ("design", "service", "counts"), [(Jobs, Queue, (171, 353)), (Stream, Log, (146, 320))]
)
def test_a_higher_precision_has_the_released_counts(design, service, counts, recorded):
    assert count(with_precision(design.on(service), Precision(**{recorded: True}))) == counts


def count_runs(monkeypatch, cls, name, model):
    """Return how many tracked runs call a method."""
    calls, method = [], getattr(cls, name)

    def spy(*arguments, **keywords):
        calls.append(name)
        return method(*arguments, **keywords)

    with monkeypatch.context() as patch:
        patch.setattr(cls, name, spy)
        count(model, direct="off", symmetry="off")
    return len(calls)


class Draining(Jobs):
    jobs: int = param(2)

    def setup(self):
        self.queue = self.make_service()
        self.queue.timeouts = 0
        for _ in range(self.jobs):
            self.queue.publish("job")

    @process
    async def work(self, w: Worker):
        while True:
            message = await self.queue.receive()
            self.is_done = True
            await self.queue.ack(message)


def test_the_steps_of_a_service_never_rule_out_symmetry(monkeypatch):
    """Direct runs would, and without an allowance every other method has them."""
    monkeypatch.setattr(policy.Policy, "_allowance", lambda *_: 0)
    result = explore(Jobs.on(Queue), audit="none")
    costs = {cost.name: cost.direct_runs for cost in result.profile}
    assert (costs["requeue"], costs["time_out"]) == (0, 0)
    assert any(costs.values())


def test_the_step_after_an_ack_reads_no_other_message(monkeypatch):
    few, many = (count_runs(monkeypatch, Queue, "_close", Draining.on(Queue, jobs=n)) for n in (2, 4))
    assert 0 < few == many


def test_the_steps_around_a_commit_read_no_other_consumer(monkeypatch):
    few, many = (count_runs(monkeypatch, Log, "_free_ticket", Stream.on(Log, size=n)) / n for n in (2, 3))
    assert 0 < few == many
