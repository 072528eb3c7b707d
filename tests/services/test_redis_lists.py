"""The lists of `Redis` under faults, and a design that uses them. test_store_servers.py has their results."""

import pytest

from dscheck import (
    Model,
    ModelError,
    Node,
    Verdict,
    always,
    budget,
    eventually,
    explore,
    param,
    process,
    var,
)
from dscheck.services import Redis, WrongType
from services.scripts import build_model, list_results
from support.doubts import list_doubts

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    "pop",
    [
        lambda redis, timeout: redis.blpop("a", timeout),
        lambda redis, timeout: redis.brpop(["a", "b"], timeout),
        lambda redis, timeout: redis.blmove("a", "b", timeout),
        lambda redis, timeout: redis.brpoplpush("a", "b", timeout),
    ],
    ids=["blpop", "brpop", "blmove", "brpoplpush"],
)
def test_a_blocking_pop_of_an_empty_list_returns_only_with_a_timeout(pop):
    assert list_results(Redis, lambda redis: pop(redis, 5)) == {None}
    assert list_results(Redis, lambda redis: pop(redis, 0)) == set()


def test_a_retry_may_push_twice_or_lose_an_element():
    async def push(redis):
        await redis.lpush("jobs", "a")
        return "".join(redis.elements("jobs"))

    async def pop(redis):
        await redis.rpush("jobs", "a", "b")
        return await redis.blpop("jobs")

    assert list_results(Redis, push, losses=1) == {"a", "aa", "timeout"}
    assert list_results(Redis, pop, losses=1) == {("jobs", "a"), ("jobs", "b"), "timeout"}


async def move(redis):
    await redis.rpush("from", "a")
    await redis.lmove("from", "to")
    return "".join(redis.elements("from")), "".join(redis.elements("to"))


@pytest.mark.parametrize("faults", [{"crashes": 1}, {"failovers": 1}], ids=["crash", "failover"])
def test_a_move_is_lost_whole_or_not_at_all(faults):
    assert list_results(Redis, move, **faults) == {("", ""), ("a", ""), ("", "a")}


def test_a_replica_may_answer_a_read_of_a_list():
    async def script(redis):
        await redis.rpush("jobs", "a")
        stale = await redis.llen("jobs"), tuple(await redis.lrange("jobs", 0, -1))
        return *stale, await redis.llen("jobs", consistent=True)

    expected = {(length, elements, 1) for length in (0, 1) for elements in ((), ("a",))}
    assert list_results(Redis, script, stale_reads=True) == expected


def test_a_list_expires_whole_and_a_push_keeps_its_ttl():
    async def script(redis):
        await redis.rpush("jobs", "a")
        await redis.renew("jobs")
        await redis.rpush("jobs", "b")
        return "".join(await redis.lrange("jobs", 0, -1))

    assert list_results(Redis, script) == {"ab", "b", ""}


def test_a_stored_python_list_is_no_list_of_redis():
    async def script(redis):
        await redis.put("k", [1])
        try:
            return await redis.lpop("k")
        except WrongType as error:
            return str(error)

    [text] = list_results(Redis, script)
    assert text.startswith("WRONGTYPE: 'k' holds no list")


@pytest.mark.parametrize(
    ("script", "advice"),
    [
        (lambda redis: redis.lpush("k"), "pass some"),
        (lambda redis: redis.rpush("k", None), "not None"),
        (lambda redis: redis.lpop("k", -1), "at least 0"),
        (lambda redis: redis.blpop([]), "has no keys"),
        (lambda redis: redis.blpop("k", -1), "is negative"),
        (lambda redis: redis.lmove("a", "b", "left"), 'write "LEFT"'),
        (lambda redis: redis.lrem("k", "job", 1), "write lrem"),
        (lambda redis: redis.blmove("a", "b", "RIGHT", "LEFT"), "is no number"),
        (lambda redis: redis.llen(1), "is not a string"),
    ],
)
def test_misuse_is_refused(script, advice):
    with pytest.raises(ModelError, match=advice):
        explore(build_model(Redis, script))


class Worker(Node): ...


class Mailing(Model):
    """A worker that crashes after BRPOP loses its job. The fix keeps the job in a second list.

    A blocking move of a crashed worker may still run, so one recovery at its restart is not enough.
    """

    design: str = param("pop")
    crashes: int = budget("crash", 1)
    is_sent: bool = var(False)

    def setup(self):
        [self.redis] = self.make(Redis, 1, "redis")
        self.redis.is_durable = True
        self.redis.lpush("jobs", "mail")
        self.make(Worker, 1, "w")

    @process
    async def work(self, w: Worker):
        while self.design == "pop":
            await self.redis.brpop("jobs")
            self.is_sent = True
        while True:
            await self.redis.rpoplpush("processing", "jobs")
            timeout = 0 if self.design == "recover once" else 1
            if job := await self.redis.brpoplpush("jobs", "processing", timeout):
                self.is_sent = True
                await self.redis.lrem("processing", 1, job)

    @eventually
    def sends(self):
        return self.is_sent

    @always
    def has_no_copies(self):
        return len(self.redis.elements("jobs") + self.redis.elements("processing")) <= 1


def test_a_reliable_queue_loses_no_job():
    assert explore(Mailing(design="pop")).finding.name == "sends"
    assert explore(Mailing(design="recover once")).finding.name == "sends"
    fixed = explore(Mailing(design="recover when idle"), strict=True)
    assert (fixed.verdict, list_doubts(fixed)) == (Verdict.HOLDS, ())


@pytest.mark.slow
def test_a_worker_that_waits_for_its_next_job_is_no_deadlock():
    class Waits(Model):
        def setup(self):
            [self.redis] = self.make(Redis, 1, "redis")

        @process
        async def work(self):
            while True:
                await self.redis.brpop("jobs")

        @process
        async def push(self):
            await self.redis.rpush("jobs", 1)

    assert explore(Waits(), deadlock=True).finding is None
