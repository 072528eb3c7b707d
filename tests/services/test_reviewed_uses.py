"""A pass names the lines at which a model gets less from a service than it seems to."""

import re
from collections import Counter
from functools import partial

import pytest

from dscheck import Model, ModelError, Node, Verdict, always, explore, process, remote, require, var
from dscheck.services import Kafka, Postgres, Queue, Redis
from support.doubts import list_mistakes, name_doubts

pytestmark = pytest.mark.slow

search = partial(explore, audit="none")


class Scripted(Redis):
    @remote
    def count(self):
        return self._count_keys() + len(self.elements("jobs"))

    @process
    def evict(self):
        yield
        self.data.clear()

    def _count_keys(self):
        return len(self.data)


class Worker(Node):
    data: int = var(0)


class Base(Model):
    seen: int = var(0)

    def setup(self):
        [self.db] = self.make(Postgres, 1, "db")
        [self.redis] = self.make(Scripted, 1, "redis")
        [self.queue] = self.make(Queue, 1, "queue")
        [self.kafka] = self.make(Kafka, 1, "kafka")
        self.db.create_table("t")
        self.make(Worker, 1, "w")

    @always
    def is_small(self):
        return self.seen + self.count_for_property() < 5

    def count_for_property(self):
        return len(self.db.rows("t"))


def count_rows(database):
    return len(database.rows("t"))


def test_a_process_that_inspects_a_service_gets_a_doubt_for_each_line():
    class Inspects(Base):
        @process
        async def run(self, w: Worker):
            self.seen = len(self.db.rows("t"))
            self.seen += len(self.redis.elements("jobs"))
            self.seen += len(self.redis.data)
            self.seen += len(self.queue.ready)
            self.seen += self.kafka.lag("g")
            self.seen += count_rows(self.db)
            await self.db.select("t")

    result = search(Inspects())
    assert result.verdict is Verdict.UNDECIDED
    pattern = r"\w+ \(test_reviewed_uses.py, line \d+\): `(.*)` is for properties: .*; await (.*) instead"
    assert dict(re.fullmatch(pattern, warning).groups() for warning in list_mistakes(result)) == {
        "self.db.rows": "its select(...)",
        "self.redis.elements": "its lrange(...)",
        "self.redis.data": "its get(...) or put(...)",
        "self.queue.ready": "its receive(wait=False)",
        "self.kafka.lag": "a @remote method of a subclass",
        "database.rows": "its select(...)",
    }
    assert "inspection:run" in name_doubts(result)


def test_properties_scripts_assertions_and_namesakes_get_none():
    class Observes(Base):
        @process
        async def run(self, w: Worker):
            self.seen = await self.redis.count() + w.data
            assert not self.db.rows("t")
            print(self.queue.messages)
            await self.db.select("t", where=lambda row: row.count_for_property)

    result = search(Observes())
    assert list_mistakes(result) == ()
    assert not any("test_reviewed_uses.py" in text for text in result.account.assumptions)


class Repository:
    def __init__(self, database):
        self.database = database

    def count(self):
        return len(self.database.rows("t"))


def test_a_service_is_followed_through_locals_containers_and_objects():
    class Indirect(Base):
        def get_cache(self):
            return self.redis

        @process
        async def run(self, w: Worker):
            first, second = self.get_cache(), {"jobs": self.queue}["jobs"]
            self.seen = len(first.data) + len(second.ready) + Repository(self.db).count()
            for log in [self.kafka]:
                self.seen += log.lag("g")
            await self.db.select("t")

    quoted = {re.search(r"`(.*)` is for", text)[1] for text in list_mistakes(search(Indirect()))}
    assert quoted == {"first.data", "second.ready", "self.database.rows", "log.lag"}


def get_version(page):
    return page.version


def test_a_name_alone_is_not_taken_for_a_member_of_a_service():
    class Edits(Base):
        def setup(self):
            super().setup()
            self.db.insert("t", version=0, data=0, lag=0)

        @process
        async def run(self, w: Worker):
            [redis] = await self.db.select("t")
            self.seen = redis.version + redis.data + redis.lag + get_version(redis)
            self.seen += len(list(Counter("a").elements()))
            if cached := await self.redis.get("page"):
                self.seen += cached.version + cached.poll(1.0)

    assert list_mistakes(search(Edits())) == ()


def test_an_inspection_in_a_guard_is_an_assumption():
    class Waits(Base):
        @process
        async def run(self, w: Worker):
            require(not self.db.rows("t"))
            self.seen = len(await self.db.select("t"))

    result = search(Waits())
    assert list_mistakes(result) == ()
    assert any("`self.db.rows` shows the current state" in text for text in result.account.assumptions)


class Consumes(Base):
    @process
    async def run(self, w: Worker):
        consumer = self.kafka.subscribe("g")
        while True:
            records = await consumer.poll()
            self.seen = 9 * len(records)


class HasRecords(Consumes):
    def setup(self):
        super().setup()
        self.kafka.append("a")


def test_a_consumer_that_never_reads_the_records_of_setup_gets_a_doubt():
    class FromStart(HasRecords):
        @process
        async def run(self, w: Worker):
            records = await self.kafka.subscribe("g", auto_offset_reset="earliest").poll()
            self.seen = 9 * len(records)

    result = search(HasRecords())
    assert (result.exit_code, "skipped-records:kafka1" in name_doubts(result)) == (3, True)
    [warning] = [text for text in list_mistakes(result) if "never reads the records of setup" in text]
    assert re.match(r'run \(test_reviewed_uses.py, line \d+\): .*auto_offset_reset="earliest"', warning)
    assert search(FromStart()).verdict is Verdict.VIOLATED


def test_the_default_offset_is_an_assumption_unless_it_is_explicit():
    class Explicit(HasRecords):
        @process
        async def run(self, w: Worker):
            await self.kafka.subscribe("g", auto_offset_reset="latest").poll(wait=False)

    assert any("may skip the records" in text for text in search(Consumes()).account.assumptions)
    assert "auto_offset_reset" not in str(search(Explicit()))


def test_a_timeout_is_not_taken_for_the_size_of_a_batch():
    class Polls(Base):
        @process
        async def run(self):
            await self.kafka.subscribe("g").poll(1.0, wait=False)

    advice = "sets max_records to 1.0; for a timeout, write poll(wait=False)"
    assert sum(warning.endswith(advice) for warning in list_mistakes(search(Polls()))) == 1


def test_the_advice_for_a_needless_await_is_to_remove_it():
    class Connects(Base):
        @process
        async def run(self):
            await self.db.connect()

    class Subscribes(Base):
        @process
        async def run(self):
            await self.kafka.subscribe("g")

    with pytest.raises(ModelError, match="remove `await`, or write `async with` instead"):
        search(Connects())
    with pytest.raises(ModelError, match="remove `await`, since this call takes no step"):
        search(Subscribes())
