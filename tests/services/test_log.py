"""The documented behaviours of `Log`, and designs that use it."""

import asyncio
from ast import literal_eval
from contextlib import suppress

import pytest

from dscheck import Model, ModelError, Node, Verdict, always, budget, eventually, explore, param, process, var
from dscheck.services.log import CommitFailed, Log
from support.doubts import list_doubts

pytestmark = pytest.mark.slow


class Worker(Node):
    result: object = var(None)


def explore_script(script, values="ab", crashes=0, losses=0, **settings):
    """Search a model whose only worker runs `script(log)`, and stores the result."""

    class Script(Model):
        crash_budget: int = budget("crash", crashes)
        loss_budget: int = budget("lose", losses)

        def setup(self):
            [self.log] = self.make(Log, 1, "log")
            self.make(Worker, 1, "w")
            for name, value in {"timeouts": 0, **settings}.items():
                setattr(self.log, name, value)
            for index, value in enumerate(values):
                self.log.append(value, partition=index % self.log.partitions)

        @process
        async def run(self, w: Worker):
            if w.result is None:
                w.result = await script(self.log)

    return explore(Script())


def list_ends(script, *arguments, **options):
    """Return the result and the committed offsets of each terminal state."""
    graph = explore_script(script, *arguments, **options).to_networkx()
    assert not graph.graph.get("incomplete")
    ends = (graph.nodes[node]["variables"] for node in graph if not graph.out_degree(node))
    return {(literal_eval(end["w1.result"]), *literal_eval(end["log1._committed"]).values()) for end in ends}


async def read(consumer, *arguments, **options):
    return "".join(record.value for record in await consumer.poll(*arguments, **options))


@pytest.mark.parametrize(
    ("options", "batches"),
    [
        ({}, ["a", "ac", "b", "ab", "ba", "acb", "bac"]),
        ({"max_records": 1, "wait": False}, ["", "a", "b"]),
    ],
)
def test_a_batch_is_ordered_only_within_partitions(options, batches):
    async def script(log):
        return await read(log.subscribe("g"), **options)

    assert list_ends(script, "abc", partitions=2) == {(batch,) for batch in batches}


def test_a_key_keeps_its_partition():
    async def script(log):
        first, second, third = await log.append(1, key="k"), await log.append(2, key="k"), await log.append(3)
        return first.partition, second.partition, third.partition

    assert list_ends(script, "", partitions=2) == {((p, p, q),) for p in (0, 1) for q in (0, 1)}


def test_a_repeated_append_may_add_a_duplicate_after_a_later_record():
    async def script(log):
        for value in "ab":
            try:
                await log.append(value)
            except TimeoutError:
                await log.append(value)
        return "".join(record.value for record in log.records())

    assert list_ends(script, "", losses=1) == {("ab",), ("aab",), ("aba",), ("abb",)}


def test_a_new_consumer_starts_at_the_offset_of_its_group():
    async def script(log):
        first = log.subscribe("g")
        await first.poll()
        await first.commit({0: 1})
        await first.close()
        return await read(log.subscribe("g"), 1), await read(log.subscribe("other"), 1)

    assert list_ends(script) == {(("b", "a"), 1)}


def test_latest_skips_what_was_appended_before_the_first_poll():
    async def script(log):
        consumer = log.subscribe("g", auto_offset_reset="latest")
        await consumer.poll(wait=False)
        await log.append("c")
        return await read(consumer)

    assert list_ends(script) == {("c",), (None,)}


def test_seek_repeats_a_record():
    async def script(log):
        consumer = log.subscribe("g")
        [record] = await consumer.poll(1)
        consumer.seek(record.partition, record.offset)
        return await read(consumer, 1)

    assert list_ends(script) == {("a",)}


def test_any_assignment_is_possible():
    async def script(log):
        first, second = log.subscribe("g"), log.subscribe("g")
        await asyncio.gather(first.poll(wait=False), second.poll(wait=False))
        return tuple(first.assignment), tuple(second.assignment)

    parts = [((), ()), ((0, 1), ()), ((0,), (1,)), ((1,), (0,)), ((), (0, 1))]
    assert list_ends(script, "", partitions=2) == {(part,) for part in parts}


def test_a_zombie_may_poll_but_not_commit_until_it_has_joined_again():
    async def script(log):
        consumer = log.subscribe("g")
        seen = await read(consumer, 1) + await read(consumer, 1)
        try:
            await consumer.commit()
        except CommitFailed:
            seen += "!" + await read(consumer, 1)
            await consumer.commit()
        return seen

    assert list_ends(script, timeouts=1) == {("ab", 2), ("aa", 1), ("ab!a", 1)}


@pytest.mark.parametrize(("rejoins", "offsets"), [(False, {1, 2}), (True, {2})])
def test_a_late_commit_moves_the_offset_back_only_in_its_generation(rejoins, offsets):
    async def script(log):
        consumer = log.subscribe("g")
        await consumer.poll(1)
        with suppress(TimeoutError):
            await consumer.commit()
            return "no fault"
        if rejoins:
            await consumer.close()
            consumer = log.subscribe("g")
            await consumer.poll(1)
        await consumer.commit({0: 2})
        return "late"

    assert list_ends(script, losses=1) == {("no fault", 1), *(("late", offset) for offset in offsets)}


def test_a_cancelled_poll_skips_no_record():
    async def script(log):
        consumer = log.subscribe("g")
        while True:
            with suppress(TimeoutError):
                return await asyncio.wait_for(read(consumer, 1), 1)

    assert list_ends(script) == {("a",)}


def test_a_cancelled_commit_may_undo_a_later_one():
    async def script(log):
        consumer = log.subscribe("g")
        await consumer.poll()
        with suppress(TimeoutError):
            await asyncio.wait_for(consumer.commit({0: 1}), 1)
        await consumer.commit({0: 2})

    assert list_ends(script) == {(None, 1), (None, 2)}


def test_endlessly_cancelled_commits_have_finitely_many_states():
    async def script(log):
        consumer = log.subscribe("g")
        await consumer.poll()
        while True:
            with suppress(TimeoutError):
                return await asyncio.wait_for(consumer.commit(), 1)

    assert list_ends(script, "a") == {(None, 1)}


def test_an_endless_loop_of_generations_has_finitely_many_states():
    async def script(log):
        while True:
            consumer = log.subscribe("g")
            await consumer.poll()
            await consumer.commit({0: 0})
            await consumer.close()

    assert explore_script(script, "a").states < 30


async def poll_after_close(log):
    consumer = log.subscribe("g")
    await consumer.close()
    await consumer.poll()


@pytest.mark.parametrize(
    ("script", "advice"),
    [
        (poll_after_close, "has closed or crashed"),
        (lambda log: log.append("c", partition=1), "has no partition 1"),
        (lambda log: log.append("c", "key", 0), "not both"),
        (lambda log: log.subscribe("g").commit({0: 3}), "from 0 to 2"),
        (lambda log: log.subscribe("g").seek(0, 0), "does not own"),
        (lambda log: log.subscribe("g").poll(0), "at least 1"),
        (lambda log: log.subscribe("g", auto_commit="yes"), "write False, True"),
        (lambda log: log.subscribe("g", auto_offset_reset="none"), 'write "earliest"'),
    ],
)
def test_misuse_is_refused(script, advice):
    with pytest.raises(ModelError, match=advice):
        explore_script(script)


class Notifying(Model):
    """A crash loses a record whose offset was committed in the background."""

    is_fixed: bool = param(False)
    crashes: int = budget("crash", 1)
    is_sent: bool = var(False)

    def setup(self):
        [self.log] = self.make(Log, 1, "log")
        self.make(Worker, 1, "w")
        self.log.append("mail")

    @process
    def work(self, w: Worker):
        consumer = self.log.subscribe("g", auto_commit=True if self.is_fixed else "background")
        while True:
            yield from consumer.poll()
            self.is_sent = True

    @eventually
    def sends(self):
        return self.is_sent and self.log.lag("g") == 0


class Projecting(Model):
    """A zombie overwrites a newer version, unless the write compares them."""

    is_fixed: bool = param(False)
    version: int = var(0)

    def setup(self):
        [self.log] = self.make(Log, 1, "log")
        self.make(Worker, 2, "w")
        self.log.append(1, key="k")
        self.log.append(2, key="k")

    @process
    async def work(self, w: Worker):
        consumer = self.log.subscribe("g")
        while True:
            for record in await consumer.poll():
                self.version = max(self.version, record.value) if self.is_fixed else record.value
            with suppress(CommitFailed):
                await consumer.commit()

    @always
    def is_current(self):
        return self.log.lag("g") > 0 or self.version == 2

    @eventually
    def catches_up(self):
        return self.log.lag("g") == 0


@pytest.mark.parametrize(("design", "violated"), [(Notifying, "sends"), (Projecting, "is_current")])
def test_a_bug_is_found_and_its_fix_holds(design, violated):
    assert explore(design()).finding.name == violated
    fixed = explore(design(is_fixed=True), strict=True)
    assert (fixed.verdict, list_doubts(fixed)) == (Verdict.HOLDS, ())
