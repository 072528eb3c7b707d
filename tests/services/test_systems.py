"""The classes of single systems have the behaviours that those systems document."""

from contextlib import suppress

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
    leads_to,
    param,
    process,
    remote,
    require,
    var,
)
from dscheck.services import (
    S3,
    SQS,
    Beanstalkd,
    DynamoDB,
    Etcd,
    Informer,
    Kafka,
    Kubernetes,
    Log,
    Queue,
    RabbitMQ,
    ReceiptExpired,
    Redis,
    SQSFifo,
    Store,
)
from services.scripts import build_model, list_results

pytestmark = pytest.mark.slow


class Worker(Node): ...


# -- stores


async def write_two_keys(store):
    await store.put("a", 1)
    await store.put("b", 1)
    return "".join(key for key, _ in await store.list())


def test_a_crash_of_redis_loses_its_latest_writes():
    assert list_results(Redis, write_two_keys, crashes=1) == {"", "a", "b", "ab"}
    assert list_results(Redis, write_two_keys, crashes=1, is_durable=True) == {"ab"}
    assert list_results(Redis, write_two_keys) == {"ab"}


class Bank(Redis):
    @remote
    def transfer(self):
        self.increment("from", -1)
        self.increment("to")


async def transfer(bank):
    await bank.transfer()
    return tuple(value for _, value in await bank.list())


def test_a_crash_of_redis_keeps_all_or_nothing_of_a_script():
    assert list_results(Bank, transfer, crashes=1) == {(), (-1, 1)}


def test_a_crash_of_redis_ends_a_watch():
    async def script(redis):
        _, version = await redis.get_versioned("k")
        return await redis.put("k", 1, if_version=version)

    assert list_results(Redis, script, crashes=1, is_durable=True) == {True, False}


async def increment(store):
    return await store.increment("k")


async def create(store):
    return await store.put("k", 1, if_absent=True)


@pytest.mark.parametrize("service", [Redis, S3, DynamoDB])
def test_a_client_may_repeat_a_request_or_give_up(service):
    assert list_results(service, create, losses=1) == {True, False, "timeout"}


@pytest.mark.parametrize(("service", "attempts"), [(S3, 3), (SQS, 3), (SQSFifo, 3), (DynamoDB, 4)])
def test_the_clients_of_aws_have_the_attempts_of_botocore(service, attempts):
    assert service.max_attempts == attempts


@pytest.mark.parametrize("service", [Redis, DynamoDB])
def test_a_repeated_increment_counts_twice(service):
    assert list_results(service, increment, losses=1) == {1, 2, "timeout"}


@pytest.mark.parametrize("service", [S3, Etcd, Kubernetes])
def test_a_store_without_an_increment_refuses_it(service):
    with pytest.raises(ModelError, match="no request that adds to a number; call get_versioned"):
        list_results(service, increment)


async def put_with_ttl(store):
    await store.put("k", 1, expires=True)


async def put_and_renew(store):
    await store.put("k", 1)
    await store.renew("k")


@pytest.mark.parametrize("script", [put_with_ttl, put_and_renew])
@pytest.mark.parametrize("service", [S3, Kubernetes])
def test_a_store_without_a_ttl_refuses_it(service, script):
    with pytest.raises(ModelError, match=f"'k' cannot expire, since {service.__name__} "):
        list_results(service, script)


@pytest.mark.parametrize("consistent", [False, True])
@pytest.mark.parametrize("skip_expired", [False, True])
def test_dynamodb_returns_an_expired_item_unless_the_client_skips_it(consistent, skip_expired):
    async def script(table):
        await table.put("k", "token", expires=True)
        await table.put("other", 1)
        require("k" in table.expired)
        return await table.get("k", consistent=consistent, skip_expired=skip_expired)

    assert list_results(DynamoDB, script) == ({None} if skip_expired else {None, "token"})


@pytest.mark.parametrize(
    ("condition", "results"), [("if_absent", {True, False}), ("if_absent_or_expired", {True})]
)
def test_an_expired_item_of_dynamodb_blocks_a_put_unless_the_condition_allows_it(condition, results):
    async def script(table):
        await table.put("lock", "old", expires=True)
        require("lock" in table.expired)
        is_taken = await table.put("lock", "new", **{condition: True})
        assert not await table.put("lock", "third", **{condition: True}) or not is_taken
        return is_taken

    assert list_results(DynamoDB, script) == results


def test_retries_end_and_apply_to_own_methods_unless_they_are_idempotent():
    assert list_results(DynamoDB, increment, losses=2, max_attempts=2) == {1, 2, "timeout"}
    assert list_results(Etcd, create, losses=1) == {True, "timeout"}
    assert (-2, 2) in list_results(Bank, transfer, losses=1)
    assert list_results(Bank, transfer, losses=1, idempotent_methods=("transfer",)) == {(-1, 1), "timeout"}


def test_a_retried_call_without_await_is_refused_at_its_line():
    async def script(store):
        store.put("k", 1)

    with pytest.raises(ModelError, match=r"put\(...\) \(test_systems.py, line \d+\) never runs"):
        list_results(S3, script)


async def write_after_recreation(store):
    version = await store.put_versioned("k", "first")
    await store.delete("k")
    await store.put("k", "second")
    return await store.put("k", "third", if_version=version)


@pytest.mark.parametrize(
    ("service", "settings", "is_written"),
    [(Etcd, {}, False), (Etcd, {"compares": "version"}, True), (DynamoDB, {}, True)],
)
def test_a_version_may_start_again_after_a_delete(service, settings, is_written):
    assert list_results(service, write_after_recreation, **settings) == {is_written}


@pytest.mark.parametrize(
    ("service", "settings", "versions"),
    [(Etcd, {"compares": "version"}, (1, 3, 4)), (DynamoDB, {}, (1, 2, 3))],
)
def test_which_writes_a_version_counts(service, settings, versions):
    async def script(store):
        first = await store.put_versioned("k", 1)
        await store.put("k", 2)
        second = await store.put_versioned("k", 3)
        return first, second, await store.put_versioned("k", 4, if_version=second)

    assert list_results(service, script, **settings) == {versions}


def test_the_revisions_of_etcd_order_the_writes_of_all_keys():
    async def script(store):
        for key in "abca":
            await store.put(key, 1)
        versions = {key: (await store.get_versioned(key))[1] for key in "cab"}
        versions["d"] = await store.put_versioned("d", 1)
        return tuple(sorted(versions, key=versions.get)), len(set(versions.values()))

    assert list_results(Etcd, script) == {(("b", "c", "a", "d"), 4)}


@pytest.mark.parametrize("service", [Redis, Etcd, S3, DynamoDB, Kubernetes])
def test_endless_writes_are_finite_if_no_version_is_read(service):
    async def script(store):
        while True:
            await store.put("a", 1)
            await store.put("b", 1)
            await store.delete("a")

    assert list_results(service, script, crashes=1) == set()


@pytest.mark.parametrize("consistent", [False, True])
def test_dynamodb_may_return_an_old_value_with_its_old_version(consistent):
    async def script(table):
        await table.put("k", "b", if_version=await table.put_versioned("k", "a"))
        return await table.get_versioned("k", consistent=consistent)

    stale = set() if consistent else {(None, 0), ("a", 1)}
    assert list_results(DynamoDB, script) == {("b", 2), *stale}


class Lagging(Store):
    stale_reads = True

    @Store.replica_read
    def exists(self, key):
        return self.get(key) is not None

    def get(self, key):
        return super().get(key)


def test_a_marked_read_and_an_override_of_one_may_be_stale():
    async def script(store):
        await store.put("k", 1)
        return await store.exists("k"), await store.get("k")

    assert list_results(Lagging, script) == {(True, 1), (True, None), (False, 1), (False, None)}


def test_only_a_conditional_delete_of_s3_can_fail():
    async def script(bucket):
        version = await bucket.put_versioned("k", 1)
        results = [await bucket.delete("k", if_version=version) for _ in range(2)]
        return *results, await bucket.delete("k")

    assert list_results(S3, script) == {(True, False, True)}


class ConfigMaps(Kubernetes):
    def is_graceful(self, key):
        return False


@pytest.mark.parametrize(("service", "results"), [(Kubernetes, {True, False}), (ConfigMaps, {True})])
def test_a_deleted_object_stays_for_its_finalizers_and_its_grace_period(service, results):
    async def script(api):
        await api.put("k", 1)
        assert await api.add_finalizer("k", "mine")
        _, version = await api.get_versioned("k")
        assert await api.delete("k")
        assert await api.is_terminating("k")
        assert not await api.put("k", 2, if_version=version)
        assert not await api.add_finalizer("k", "another")
        await api.remove_finalizer("k", "mine")
        return await api.put("k", 2, if_absent=True)

    assert list_results(service, script) == results


class Finalizing(Model):
    def setup(self):
        [self.api] = self.make(Kubernetes, 1, "api")
        self.api.put("volume", 1)
        self.api.add_finalizer("volume", "mine")
        self.make(Informer, 1, "controller")[0].watch(self.api)

    @process
    async def delete(self):
        await self.api.delete("volume")

    @process
    async def reconcile(self, c: Informer):
        while True:
            key = await c.wait_for_change()
            if await self.api.is_terminating(key):
                await self.api.remove_finalizer(key, "mine")

    @eventually
    def disappears(self):
        return not self.api.data


def test_a_controller_gets_an_event_when_a_deletion_starts():
    assert explore(Finalizing(), strict=True).verdict is Verdict.HOLDS


# -- queues


async def ack_and_receive(queue):
    await queue.publish("a")
    if message := await queue.receive(wait=False):
        await queue.ack(message)
    again = await queue.receive(wait=False)
    return message and message.body, again and again.body


def test_only_a_standard_queue_of_sqs_delivers_a_deleted_message():
    assert ("a", "a") in list_results(SQS, ack_and_receive, timeouts=0)
    assert ("a", "a") not in list_results(SQS, ack_and_receive, timeouts=0, duplicates=0)
    assert list_results(SQSFifo, ack_and_receive, timeouts=0) == {("a", None)}


@pytest.mark.parametrize(
    ("service", "timeouts", "counts"), [(SQS, 0, {1, 2}), (SQSFifo, 0, {1}), (SQSFifo, 1, {1, 2})]
)
def test_a_retry_adds_a_message_twice_unless_its_id_is_still_known(service, timeouts, counts):
    async def script(queue):
        await queue.publish("a")
        return len(queue.messages)

    assert list_results(service, script, losses=1, timeouts=timeouts) == {*counts, "timeout"}


def test_a_retried_receive_may_use_up_a_delivery():
    async def script(queue):
        await queue.publish("a")
        return (await queue.receive()).deliveries

    assert list_results(SQSFifo, script, losses=1, timeouts=0) == {1, 2, "timeout"}


class Grouped(SQSFifo):
    def get_group(self, body):
        return body.isupper()


async def receive_two_batches(queue):
    for body in "abC":
        await queue.publish(body)
    batches = [await queue.receive_batch(2, wait=False) for _ in range(2)]
    return tuple("".join(message.body for message in batch) for batch in batches)


def test_a_fifo_batch_has_its_groups_in_order_and_blocks_them():
    assert list_results(SQSFifo, receive_two_batches, timeouts=0) == {("a", ""), ("ab", "")}
    assert ("ab", "ab") in list_results(SQSFifo, receive_two_batches)
    assert list_results(Grouped, receive_two_batches, timeouts=0) == {
        ("a", "C"),
        ("ab", "C"),
        ("aC", ""),
        ("Ca", ""),
        ("C", "a"),
        ("C", "ab"),
    }


@pytest.mark.parametrize("service", [RabbitMQ, Beanstalkd])
@pytest.mark.parametrize(("is_durable", "counts"), [(False, {0, 1}), (True, {1})])
def test_a_crash_loses_the_messages_of_a_queue_that_is_not_durable(service, is_durable, counts):
    async def script(queue):
        await queue.publish("a")
        return int(await queue.receive(wait=False) is not None)

    assert list_results(service, script, crashes=1, is_durable=is_durable) == counts


def test_a_crash_of_rabbitmq_may_mark_a_new_message_as_redelivered():
    async def script(queue):
        await queue.publish("a")
        return (await queue.receive()).redelivered

    assert list_results(RabbitMQ, script, crashes=1, is_durable=True) == {False, True}


def test_one_timeout_of_rabbitmq_may_give_back_all_messages_of_a_consumer():
    async def script(queue):
        for body in "ab":
            await queue.publish(body)
        return "".join([(await queue.receive()).body for _ in range(4)])

    assert "abab" in list_results(RabbitMQ, script)


def test_a_crash_of_rabbitmq_may_undo_an_ack():
    async def script(queue):
        await queue.publish("a")
        await queue.ack(await queue.receive())
        return len(queue.messages), await queue.receive(wait=False) is not None

    assert (0, True) in list_results(RabbitMQ, script, crashes=1, is_durable=True, timeouts=0)
    assert (0, True) not in list_results(Beanstalkd, script, crashes=1, is_durable=True, timeouts=0)


@pytest.mark.parametrize(
    ("settings", "counts"),
    [
        ({}, {0}),
        ({"has_dead_letter_exchange": True}, {0, 1}),
        ({"has_dead_letter_exchange": True, "lost_dead_letters": 0}, {1}),
    ],
)
def test_rabbitmq_may_lose_a_dead_letter(settings, counts):
    async def script(queue):
        await queue.publish("a")
        await queue.reject(await queue.receive())
        require(not queue.messages)
        return len(queue.dead_letters)

    assert list_results(RabbitMQ, script, timeouts=0, **settings) == counts


@pytest.mark.parametrize("service", [SQS, SQSFifo])
def test_sqs_has_no_request_that_makes_a_dead_letter(service):
    with pytest.raises(ModelError, match="set max_deliveries and call nack"):
        list_results(service, reject)


@pytest.mark.parametrize("method", ["ack", "nack"])
def test_a_fifo_queue_refuses_a_stale_request(method):
    async def script(queue):
        await queue.publish("a")
        message = await queue.receive()
        try:
            await (queue.ack(message) if method == "ack" else queue.nack(message))
        except ReceiptExpired:
            return "expired", tuple(queue.ready), len(queue._receipts)
        return "done"

    assert list_results(SQSFifo, script) == {"done", ("expired", ("a",), 0)}
    assert list_results(SQSFifo, script, timeouts=0) == {"done"}


class AckThenMail(Model):
    service = RabbitMQ
    crashes: int = budget("crash", 0)
    losses: int = budget("lose", 0)
    mails: int = var(0)

    def setup(self):
        [self.queue] = self.make(self.service, 1, "queue")
        self.queue.timeouts = 0
        self.queue.publish("welcome")
        self.make(Worker, 1, "w")

    @process
    async def consume(self, w: Worker):
        while True:
            with suppress(TimeoutError):
                await self.queue.ack(await self.queue.receive())
                self.mails += 1

    @always
    def mails_once(self):
        return self.mails <= 1


@pytest.mark.parametrize("fault", ["crashes", "losses"])
def test_an_ack_that_has_returned_may_be_lost_in_rabbitmq_but_not_in_beanstalkd(fault):
    class OnBeanstalkd(AckThenMail):
        service = Beanstalkd

    assert explore(AckThenMail(**{fault: 1})).finding.name == "mails_once"
    assert explore(OnBeanstalkd(**{fault: 1})).verdict is Verdict.HOLDS


def test_without_a_fault_an_ack_reaches_rabbitmq():
    assert explore(AckThenMail(), strict=True).verdict is Verdict.HOLDS


def test_a_second_ack_to_rabbitmq_is_refused_while_the_first_is_on_its_way():
    async def script(queue):
        await queue.publish("a")
        message = await queue.receive()
        await queue.ack(message)
        require(queue.messages)
        await queue.ack(message)

    with pytest.raises(ModelError, match="already settled"):
        list_results(RabbitMQ, script, timeouts=0)


def test_endless_nacks_to_rabbitmq_have_finitely_many_states():
    async def script(queue):
        for body in "ab":
            await queue.publish(body)
        while True:
            await queue.nack(await queue.receive())

    assert list_results(RabbitMQ, script, timeouts=0, count_limit=1) == set()


@pytest.mark.parametrize(
    ("ending", "settings", "deliveries"),
    [
        ("nack", {"timeouts": 0}, 3),
        ("timeout", {"timeouts": 2}, 3),
        ("reject", {"timeouts": 0}, 2),
        ("nack", {"timeouts": 0, "counts_all_deliveries": True}, 2),
        ("timeout", {"timeouts": 2, "counts_all_deliveries": True}, 2),
    ],
)
def test_which_deliveries_count_towards_the_limit_of_rabbitmq(ending, settings, deliveries):
    async def script(queue):
        await queue.publish("poison")
        count = 0
        while count < 3:
            message = await queue.receive(wait=False)
            if message is None and not queue.messages:
                break
            if message is not None:
                count = message.deliveries
                if ending != "timeout":
                    await (queue.nack(message) if ending == "nack" else queue.reject(message, requeue=True))
        return count

    assert list_results(RabbitMQ, script, max_deliveries=2, **settings) == {deliveries}


# -- logs


class Forwarding(Model):
    """A worker copies a record to another topic, and commits."""

    flushes: bool = param(False)
    crashes: int = budget("crash", 1)

    def setup(self):
        self.source, self.target = self.make(Kafka, 2, "topic")
        self.source.timeouts = 0
        self.source.send("order")
        self.make(Worker, 1, "w")

    @process
    async def forward(self, w: Worker):
        consumer = self.source.subscribe("g", auto_commit=False, auto_offset_reset="earliest")
        while True:
            for record in await consumer.poll():
                await self.target.send(record.value)
            if self.flushes:
                await self.target.flush()
            await consumer.commit()

    @leads_to
    def loses_nothing(self):
        return self.source.lag("g") == 0, bool(self.target.records())


def test_a_commit_after_a_send_loses_a_record_in_a_crash_unless_it_follows_a_flush():
    assert explore(Forwarding()).finding.name == "loses_nothing"
    assert explore(Forwarding(crashes=0), strict=True).verdict is Verdict.HOLDS
    assert explore(Forwarding(flushes=True), strict=True).verdict is Verdict.HOLDS


def list_values(log):
    return tuple("".join(one.value for one in log.records(number)) for number in range(log.partitions))


def test_a_producer_keeps_the_order_and_the_partition_of_a_key():
    async def script(log):
        await log.send("a", key="k")
        await log.send("b", key="k")
        await log.append("c", key="k")
        return list_values(log)

    assert list_results(Kafka, script, partitions=2) == {("abc", ""), ("", "abc")}


def test_a_record_may_overtake_one_of_another_partition():
    async def script(log):
        await log.send("a", partition=0)
        await log.send("b", partition=1)
        return list_values(log)

    assert list_results(Kafka, script, partitions=2) == {("", ""), ("a", ""), ("", "b"), ("a", "b")}


def test_a_flush_does_not_report_a_lost_record():
    async def script(log):
        await log.send("a")
        await log.flush()
        return list_values(log)

    assert list_results(Kafka, script) == {("a",)}
    assert list_results(Kafka, script, losses=1) == {("a",), ("",), "timeout"}


def test_a_send_without_await_is_refused_at_its_line():
    async def script(log):
        log.send("a")

    with pytest.raises(ModelError, match=r"send\(...\) \(test_systems.py, line \d+\) never runs"):
        list_results(Kafka, script)


async def poll_and_close(log):
    await log.append("old")
    consumer = log.subscribe("group")
    records = await consumer.poll(wait=False)
    await consumer.close()
    return len(records), log.committed("group")


def test_a_consumer_of_kafka_starts_at_the_end_and_commits_by_itself():
    assert list_results(Kafka, poll_and_close) == {(0, None), (0, 1)}
    assert list_results(Log, poll_and_close) == {(0, None), (1, None)}


# -- what a run assumes


async def read_and_delete(store):
    _, version = await store.get_versioned("k")
    await store.delete("k", if_version=version)


async def reject(queue):
    await queue.publish("a")
    await queue.reject(await queue.receive())


@pytest.mark.parametrize(
    ("service", "script", "options", "text", "exact"),
    [
        (Store, create, {"crashes": 1}, "survives a crash", Redis),
        (Store, create, {"losses": 1}, "repeats a request", DynamoDB),
        (Store, read_and_delete, {}, "never stale", DynamoDB),
        (Store, read_and_delete, {}, "never repeats after a delete", DynamoDB),
        (Store, read_and_delete, {"versions": "s3"}, "whether the key existed", S3),
        (Store, read_and_delete, {"versions": "kubernetes"}, "finalizer", Kubernetes),
        (Store, read_and_delete, {"stale_reads": True}, "get_versioned reads no replica", DynamoDB),
        (Queue, ack_and_receive, {"timeouts": 0}, "after a timely ack", SQS),
        (Queue, ack_and_receive, {"order": "strict", "timeouts": 0}, "no batch", SQSFifo),
        (Queue, ack_and_receive, {"losses": 1}, "repeats a request", SQS),
        (Queue, reject, {"crashes": 1}, "survive a crash", Beanstalkd),
        (Queue, reject, {}, "no dead letter", RabbitMQ),
        (Log, poll_and_close, {}, "never commit by themselves", Kafka),
        (Log, poll_and_close, {}, "starts at the first record", Kafka),
    ],
)
def test_a_general_class_states_where_it_is_kinder(service, script, options, text, exact):
    [assumption] = [one for one in list_assumptions(service, script, **options) if text in one]
    assert exact.__name__ in assumption
    assert assumption not in list_assumptions(exact, script, **options)


def list_assumptions(service, script, **options):
    result = explore(build_model(service, script, **options), audit="none")
    return [one for one in result.account.assumptions if "s1" in one]


@pytest.mark.parametrize(
    ("service", "script", "options", "text"),
    [
        (RabbitMQ, ack_and_receive, {}, "uses the channel of its delivery"),
        (SQS, ack_and_receive, {}, "no stale ack or nack"),
        (Beanstalkd, ack_and_receive, {}, "no stale ack or nack"),
        (Kafka, poll_and_close, {}, "keeps its offsets"),
        (Kafka, poll_and_close, {"losses": 1}, "waits for the broker"),
        (DynamoDB, put_with_ttl, {}, "can wait for days"),
    ],
)
def test_a_class_states_what_it_leaves_out_of_its_system(service, script, options, text):
    assert any(text in one for one in list_assumptions(service, script, **options))


def test_a_difference_that_cannot_matter_is_not_listed():
    assert list_assumptions(Store, create) == []


# -- designs


class Charging(Model):
    """A worker charges for each message of SQS, unless DynamoDB has its id."""

    is_fixed: bool = param(False)
    losses: int = budget("lose", 1)
    charges: int = var(0)

    def setup(self):
        [self.queue], [self.table] = self.make(SQS, 1, "queue"), self.make(DynamoDB, 1, "table")
        self.queue.timeouts = 0
        self.queue.publish("order")
        self.make(Worker, 1, "w")

    @process
    async def work(self, w: Worker):
        while True:
            with suppress(TimeoutError):
                message = await self.queue.receive()
                is_new = self.is_fixed or await self.table.get(message.body) is None
                if is_new and await self.table.put(message.body, "charged", if_absent=self.is_fixed):
                    self.charges += 1
                await self.queue.ack(message)

    @always
    def charges_once(self):
        return self.charges <= 1


@pytest.mark.exhaustive
def test_a_duplicate_needs_a_conditional_write():
    assert explore(Charging(losses=0)).finding.name == "charges_once"
    assert explore(Charging(is_fixed=True), strict=True).verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    ("service", "settings", "is_lost"),
    [
        (RabbitMQ, {}, True),
        (RabbitMQ, {"is_durable": True}, False),
        (Beanstalkd, {}, True),
        (Beanstalkd, {"is_durable": True}, False),
        (SQSFifo, {}, False),
    ],
)
def test_a_job_from_setup_is_done_unless_a_crash_loses_it(service, settings, is_lost):
    configured = type("Configured", (service,), settings)

    class Working(Model):
        crashes: int = budget("crash", 1)
        is_done: bool = var(False)

        def setup(self):
            [self.queue] = self.make(configured, 1, "queue")
            self.queue.publish("job")
            self.make(Worker, 2, "w")

        @process
        async def work(self, w: Worker):
            while True:
                message = await self.queue.receive()
                self.is_done = True
                with suppress(ReceiptExpired):
                    await self.queue.ack(message)

        @eventually
        def finishes(self):
            return self.is_done and not self.queue.messages

    result = explore(Working(), strict=True)
    assert result.verdict is (Verdict.VIOLATED if is_lost else Verdict.HOLDS), result
