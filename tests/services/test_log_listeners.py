"""The rebalance listeners of `Log`, and designs that use them."""

import asyncio
from contextlib import suppress
from functools import partial

import pytest

from dscheck import (
    Model,
    ModelError,
    Node,
    Verdict,
    always,
    budget,
    eventually,
    eventually_always,
    explore,
    param,
    process,
    remote,
    var,
    volatile,
)
from dscheck.services import CommitFailed, Kafka, Log
from services.scripts import list_results
from services.test_log import explore_script, list_ends, read
from support.doubts import list_doubts

pytestmark = pytest.mark.slow


class Journal:
    """Notes the calls of a listener: + for assigned partitions, - for revoked ones, and ! for lost ones."""

    def __init__(self):
        self.text = ""

    def note(self, sign, consumer, partitions):
        assert partitions == consumer.assignment
        self.text += sign + "".join(map(str, partitions))

    def subscribe(self, log, **options):
        signs = {"on_assign": "+", "on_revoke": "-", "on_lost": "!"}
        return log.subscribe(
            "g", **{name: partial(self.note, sign) for name, sign in signs.items()} | options
        )


def test_a_consumer_is_assigned_its_partitions_and_gives_them_up_when_it_closes():
    async def script(log):
        journal = Journal()
        consumer = journal.subscribe(log)
        await consumer.poll()
        await consumer.close()
        return journal.text

    assert list_ends(script, partitions=2) == {("+01-01",)}


@pytest.mark.parametrize(("on_lost", "texts"), [({}, {"+0!0"}), ({"on_lost": None}, {"+0-0"})])
def test_partitions_are_lost_after_a_failed_commit(on_lost, texts):
    async def script(log):
        await log.append("a")
        journal = Journal()
        consumer = journal.subscribe(log, **on_lost)
        await consumer.poll()
        try:
            await consumer.commit()
        except CommitFailed:
            await consumer.close()
            return journal.text
        return "committed"

    assert list_results(Log, script) == {"committed", *texts}


def test_a_zombie_may_fetch_or_get_either_callback():
    async def script(log):
        await log.append("a")
        journal = Journal()
        await journal.subscribe(log).poll()
        return journal.text

    assert list_results(Log, script) == {"+0", "+0-0+0", "+0!0+0"}


def seek(consumer, partitions):
    consumer.seek(0, 1)


def commit_in_generator(consumer, partitions):
    yield from consumer.commit({0: 1})


@pytest.mark.parametrize(("on_assign", "end"), [(seek, ("b",)), (commit_in_generator, ("b", 1))])
@pytest.mark.parametrize("reset", ["earliest", "latest"])
def test_on_assign_may_choose_the_start(on_assign, reset, end):
    async def script(log):
        return await read(log.subscribe("g", on_assign=on_assign, auto_offset_reset=reset))

    assert list_ends(script) == {end}


def test_the_automatic_commit_precedes_on_revoke():
    async def script(log):
        seen = []
        consumer = log.subscribe("g", auto_commit=True, on_revoke=lambda *_: seen.append(log.committed("g")))
        await consumer.poll(1)
        await consumer.close()
        return seen[0]

    assert list_ends(script) == {(1, 1)}


def fail(consumer, partitions):
    raise LookupError


def test_an_exception_of_a_callback_reaches_the_caller_and_the_consumer_goes_on():
    async def script(log):
        consumer = log.subscribe("g", on_assign=fail, on_revoke=fail)
        text = ""
        for _ in range(2):
            try:
                text += await read(consumer, 1)
            except LookupError:
                text += "!"
        try:
            await consumer.close()
        except LookupError:
            return text + "!" + await read(log.subscribe("g"), 1)

    assert list_ends(script) == {("!a!a",)}


@pytest.mark.parametrize(
    ("callback", "advice"),
    [
        (lambda consumer, _: consumer.poll(), "poll: w1 is in a callback"),
        (lambda consumer, _: consumer.close(), "close: w1 is in a callback"),
        ("flush", "'flush' is no function"),
    ],
)
def test_misuse_is_refused(callback, advice):
    with pytest.raises(ModelError, match=advice):
        explore_script(lambda log: log.subscribe("g", on_assign=callback).poll())


class Warehouse(Node):
    rows: tuple[str, ...] = var(())

    @remote
    def load(self, rows):
        self.rows += rows


class Loader(Node):
    buffer: tuple[str, ...] = volatile(())


class Batching(Model):
    """A rebalance moves a partition whose records are still in a buffer, so they are loaded twice."""

    is_fixed: bool = param(False)
    timeouts: int = param(0)

    def setup(self):
        [self.log] = self.make(Kafka, 1, "log")
        [self.warehouse] = self.make(Warehouse, 1, "warehouse")
        self.make(Loader, 2, "w")
        self.log.timeouts = self.timeouts
        self.log.append("a")
        self.log.append("b")

    @process
    async def load(self, w: Loader):
        async def flush_first(consumer, partitions):
            await self.flush(w, consumer)

        on_revoke = flush_first if self.is_fixed else None
        consumer = self.log.subscribe(
            "g", auto_commit=False, auto_offset_reset="earliest", on_revoke=on_revoke
        )
        while True:
            for record in await consumer.poll():
                w.buffer += (record.value,)
            if w.buffer[-1] == "b":
                await self.flush(w, consumer)

    async def flush(self, w, consumer):
        rows, w.buffer = w.buffer, ()
        await self.warehouse.load(rows)
        with suppress(CommitFailed):
            await consumer.commit()

    @always
    def loads_once(self):
        return len(self.warehouse.rows) == len(set(self.warehouse.rows))

    @eventually
    def loads_all(self):
        return self.warehouse.rows == ("a", "b")


def test_a_flush_in_on_revoke_prevents_duplicates_unless_the_consumer_is_expelled():
    assert explore(Batching()).finding.name == "loads_once"
    fixed = explore(Batching(is_fixed=True), strict=True)
    assert (fixed.verdict, list_doubts(fixed)) == (Verdict.HOLDS, ())
    assert any("revokes all partitions" in text for text in fixed.account.assumptions)
    assert explore(Batching(is_fixed=True, timeouts=1), symmetry="on", properties=["loads_once"]).finding


class Reader(Node):
    owned: tuple[int, ...] = volatile(())

    def on_assign(self, consumer, partitions):
        self.owned = tuple(partitions)

    async def on_revoke(self, consumer, partitions):
        await asyncio.sleep(1)
        self.owned = ()


class Handover(Model):
    timeouts: int = param(0)
    crashes: int = budget("crash", 0)

    def setup(self):
        [self.log] = self.make(Log, 1, "log")
        self.log.timeouts = self.timeouts
        self.readers = self.make(Reader, 2, "w")

    @process
    async def read(self, w: Reader):
        await self.log.subscribe("g", on_assign=w.on_assign, on_revoke=w.on_revoke).poll()

    @always
    def has_one_owner(self):
        return sum(len(w.owned) for w in self.readers) <= 1

    @eventually_always
    def has_an_owner(self):
        return any(w.owned for w in self.readers)


@pytest.mark.parametrize("parameters", [{}, {"crashes": 1}])
def test_rebalances_end_and_on_revoke_precedes_on_assign(parameters):
    assert explore(Handover(**parameters), deadlock=False).verdict is Verdict.HOLDS


def test_a_zombie_shares_its_partition_until_it_polls():
    assert explore(Handover(timeouts=1)).finding.name == "has_one_owner"
    assert explore(Handover(timeouts=1), properties=["has_an_owner"], deadlock=False).verdict is Verdict.HOLDS
