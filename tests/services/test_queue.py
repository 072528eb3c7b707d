"""The documented behaviours of `Queue`, and designs that use it."""

import asyncio
import re
from ast import literal_eval
from contextlib import suppress

import pytest

from dscheck import Model, ModelError, Node, Verdict, always, budget, eventually, explore, param, process, var
from dscheck.services.queue import Queue
from support.doubts import list_doubts, name_doubts

pytestmark = pytest.mark.slow


class Worker(Node):
    result: object = var(None)


def explore_script(script, bodies="a", crashes=0, losses=0, **settings):
    """Search a model whose only worker runs `script(queue)`, and stores the result."""

    class Script(Model):
        crash_budget: int = budget("crash", crashes)
        loss_budget: int = budget("lose", losses)

        def setup(self):
            [self.queue] = self.make(Queue, 1, "queue")
            self.make(Worker, 1, "w")
            for name, value in {"timeouts": 0, **settings}.items():
                setattr(self.queue, name, value)
            for body in bodies:
                self.queue.publish(body)

        @process
        async def run(self, w: Worker):
            w.result = await script(self.queue)

    return explore(Script())


def list_ends(script, *arguments, **options):
    """Return the result, the number of messages and the dead letters of each terminal state."""
    graph = explore_script(script, *arguments, **options).to_networkx()
    assert not graph.graph.get("incomplete")
    ends = (graph.nodes[node]["variables"] for node in graph if not graph.out_degree(node))
    return {
        (
            literal_eval(end["w1.result"]),
            len(re.findall(r"state='(ready|hidden)'", end["queue1._entries"])),
            "".join(re.findall(r"body='(\w)', deliveries=None, state='dead'", end["queue1._entries"])),
        )
        for end in ends
    }


async def take_two(queue):
    first, second = await queue.receive(), await queue.receive(wait=False)
    await queue.ack(first)
    return first.body, second and second.body


@pytest.mark.parametrize(
    ("order", "results"),
    [
        ("any", [("a", "b"), ("b", "a"), ("a", None), ("b", None)]),
        ("fifo", [("a", "b")]),
        ("strict", [("a", None)]),
    ],
)
def test_order_of_first_deliveries(order, results):
    assert list_ends(take_two, "ab", order=order) == {(result, 1, "") for result in results}


@pytest.mark.parametrize(("order", "bodies"), [("fifo", "ab"), ("strict", "a")])
def test_a_message_that_was_given_back_is_overtaken_unless_the_order_is_strict(order, bodies):
    async def script(queue):
        await queue.nack(await queue.receive())
        return (await queue.receive()).body

    assert list_ends(script, "ab", order=order) == {(body, 2, "") for body in bodies}


def test_a_message_is_dead_after_a_rejection_or_its_last_delivery():
    async def script(queue):
        await queue.reject(await queue.receive())
        counts = ()
        for _ in range(2):
            message = await queue.receive()
            counts += ((message.deliveries, message.redelivered),)
            await queue.nack(message)
        return counts

    assert list_ends(script, "ab", order="fifo", max_deliveries=2) == {(((1, False), (2, True)), 0, "ab")}


async def consume(queue):
    message = await queue.receive()
    await queue.ack(message)
    return message.deliveries


@pytest.mark.parametrize(("ignores", "left"), [(False, (0, 1)), (True, (1,))])
def test_a_stale_ack_may_be_ignored(ignores, left):
    async def script(queue):
        first, second = await queue.receive(), await queue.receive()
        await queue.ack(first)
        return second.deliveries

    ends = list_ends(script, timeouts=1, ignores_stale_acks=ignores)
    assert ends == {(2, count, "") for count in left}


def test_a_stale_ack_may_delete_a_dead_letter():
    async def script(queue):
        first, second = await queue.receive(), await queue.receive()
        await queue.reject(second)
        await queue.ack(first)

    assert list_ends(script, timeouts=1) == {(None, 0, "a"), (None, 0, "")}


def test_a_crash_of_the_consumer_or_the_queue_leads_to_a_redelivery():
    # The worker starts again, and waits forever if its ack has arrived. A crash of the queue makes it stale.
    assert list_ends(consume, crashes=1) == {(1, 0, ""), (2, 0, ""), (None, 0, ""), (1, 1, "")}


def test_a_message_comes_back_after_a_lost_reply_or_a_late_request():
    async def script(queue):
        with suppress(TimeoutError):
            return (await queue.receive()).deliveries
        return "again", await consume(queue)

    assert list_ends(script, losses=1) == {(1, 1, ""), (("again", 1), 0, ""), (("again", 2), 0, "")}


def test_a_repeated_publish_may_add_a_duplicate():
    async def script(queue):
        try:
            await queue.publish("a")
        except TimeoutError:
            await queue.publish("a")

    assert list_ends(script, "", losses=1) == {(None, 1, ""), (None, 2, "")}


def test_a_late_ack_does_not_delete_an_equal_message():
    async def script(queue):
        with suppress(TimeoutError):
            message = await queue.receive()
            try:
                await queue.ack(message)
            except TimeoutError:
                await queue.ack(message)
                await queue.receive()
                return "retried"
        return None

    ends = list_ends(script, "aa", losses=1, order="fifo")
    assert {left for result, left, _ in ends if result} == {1, 2}  # both acks may be stale


def test_cancelled_calls_lose_no_message_and_have_finitely_many_states():
    async def script(queue):
        while True:
            with suppress(TimeoutError):
                message = await asyncio.wait_for(queue.receive(), 1)
                await queue.ack(message)
                return message.redelivered

    assert list_ends(script, count_limit=1) == {(False, 0, ""), (True, 0, "")}


def test_a_cancelled_receive_may_take_the_message_that_the_next_one_waits_for():
    async def script(queue):
        with suppress(TimeoutError):
            await asyncio.wait_for(queue.receive(), 1)
        message, _ = await asyncio.gather(queue.receive(), queue.publish("a"))
        return message.redelivered

    assert {result for result, _, _ in list_ends(script, "")} == {False, True}


def test_an_endless_loop_of_messages_has_finitely_many_states():
    async def script(queue):
        while True:
            message = await queue.receive()
            await queue.ack(message)
            await queue.publish(message.body)

    assert explore_script(script).states < 20


async def ack_twice(queue):
    message = await queue.receive()
    await queue.ack(message)
    await queue.nack(message)


async def ack_the_body(queue):
    await queue.ack((await queue.receive()).body)


async def count_forever(queue):
    while (message := await queue.receive()).deliveries < 9:
        await queue.nack(message)


@pytest.mark.parametrize(
    ("script", "settings", "advice"),
    [
        (ack_twice, {}, "already settled"),
        (ack_the_body, {}, "is no Delivery"),
        (count_forever, {}, "raise the queue's count_limit"),
        (consume, {"order": "FIFO"}, "is unknown"),
        (consume, {"max_deliveries": 0}, "for no limit, write None"),
    ],
)
def test_misuse_is_refused(script, settings, advice):
    with pytest.raises(ModelError, match=advice):
        explore_script(script, **settings)


class Charging(Model):
    """A redelivered job charges again, unless the worker remembers it."""

    is_fixed: bool = param(False)
    crashes: int = budget("crash", 1)
    charges: int = var(0)

    def setup(self):
        [self.queue] = self.make(Queue, 1, "queue")
        self.make(Worker, 2, "w")
        self.queue.publish("order")

    @process
    async def work(self, w: Worker):
        while True:
            message = await self.queue.receive()
            if not (self.is_fixed and self.charges):
                self.charges += 1
            await self.queue.ack(message)

    @always
    def charges_once(self):
        return self.charges <= 1

    @eventually
    def finishes(self):
        return self.charges == 1 and not self.queue.messages


class Poison(Model):
    """A job that always fails blocks the next one, unless it goes to a second queue."""

    is_fixed: bool = param(False)

    def setup(self):
        self.jobs, self.failed = self.make(Queue, 2, "queue")
        self.make(Worker, 2, "w")
        self.jobs.order, self.jobs.timeouts = "strict", 0
        self.jobs.publish("poison")
        self.jobs.publish("good")

    @process
    def work(self, w: Worker):
        while True:
            message = yield from self.jobs.receive()
            if message.body == "good":
                yield from self.jobs.ack(message)
            elif self.is_fixed and message.deliveries >= 2:
                yield from self.failed.publish(message.body)
                yield from self.jobs.ack(message)
            else:
                yield from self.jobs.nack(message)

    @eventually
    def drains(self):
        return not self.jobs.messages and "poison" in self.failed.ready


@pytest.mark.parametrize(("design", "violated"), [(Charging, "charges_once"), (Poison, "drains")])
def test_a_bug_is_found_and_its_fix_holds(design, violated):
    assert explore(design()).finding.name == violated
    fixed = explore(design(is_fixed=True), strict=True)
    assert (fixed.verdict, list_doubts(fixed)) == (Verdict.HOLDS, ())


class NeedsRedelivery(Model):
    is_done: bool = var(False)

    def setup(self):
        [self.queue] = self.make(Queue, 1, "q")
        self.queue.timeouts = 0

    @process
    async def work(self):
        await self.queue.publish("job")
        await self.queue.receive()
        await self.queue.ack(await self.queue.receive())
        self.is_done = True

    @always
    def is_acknowledged_when_done(self):
        return not (self.is_done and self.queue.messages)


@pytest.mark.slow
def test_a_wait_for_a_visibility_timeout_beyond_the_limit_is_no_violation():
    result = explore(NeedsRedelivery())
    assert (result.verdict, name_doubts(result)[0]) == (Verdict.UNDECIDED, "stuck:work")
    assert "q1.timeouts allows no further visibility timeout" in result.sentence()
