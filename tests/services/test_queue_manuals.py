"""Programs from the manuals of RabbitMQ, beanstalkd and Kafka, each on the server and in the model.

Each docstring names the page that the program comes from, whether or not the model has that feature.
"""

from contextlib import closing

import pytest

from dscheck.services import Beanstalkd, CommitFailed, Kafka, RabbitMQ
from services.scripts import compare
from services.test_log_servers import Topic, broker  # noqa: F401
from services.test_queue_servers import RabbitQueue, rabbit, start_beanstalkd, wait_for  # noqa: F401

pytestmark = [pytest.mark.server, pytest.mark.filterwarnings("ignore::DeprecationWarning")]  # of kafka-python

CLASSIC = {"x-queue-type": "classic"}


def receive(queue, client):
    """Wait for a message, and return its handle, and its body with its count or its flag `redelivered`."""
    return wait_for(lambda: queue.receive(client))


def test_rabbitmq_restart(rabbit):  # noqa: F811
    """Confirms: a confirmed persistent message survives kill -9. Only a redelivery should have the flag."""
    with closing(RabbitQueue(rabbit, "restart", CLASSIC)) as queue:
        queue.publish(0, "a")
        rabbit._eval_erlang("Result = rpc:call(Node, mnesia, sync_log, [])")  # or it may lose the new queue
        rabbit.servers[0].kill()
        queue.close()
        rabbit.restart()
        _, observed = receive(queue, 0)

    async def script(queue):
        await queue.publish("a")
        message = await queue.receive()
        return message.body, message.redelivered

    compare(observed, RabbitMQ, script, crashes=1, is_durable=True)


def test_rabbitmq_repeated_requeues(rabbit):  # noqa: F811
    """Quorum queues: without a delivery limit, a nacked message goes to the back."""
    with closing(RabbitQueue(rabbit, "requeues", {"x-queue-type": "quorum"})) as queue:
        for body in "abc":
            queue.publish(0, body)
        queue.settle(0, "nack", receive(queue, 0)[0])
        observed = tuple(receive(queue, 0)[1] for _ in range(3))

    async def script(queue):
        for body in "abc":
            await queue.publish(body)
        await queue.nack(await queue.receive())
        messages = [await queue.receive() for _ in range(3)]
        return tuple((message.body, message.deliveries) for message in messages)

    compare(observed, RabbitMQ, script, is_durable=True)


def test_rabbitmq_delivery_limit(rabbit):  # noqa: F811
    """Quorum queues: in all versions, a basic.reject with requeue counts towards the delivery limit."""
    with closing(RabbitQueue(rabbit, "limit", {"x-queue-type": "quorum", "x-delivery-limit": 1})) as queue:
        queue.publish(0, "a")
        for _ in range(2):
            queue.settle(0, "nack", receive(queue, 0)[0])  # sends basic.reject
        wait_for(queue.is_empty)

    async def script(queue):
        await queue.publish("a")
        for _ in range(2):
            await queue.reject(await queue.receive(), requeue=True)
        return tuple(queue.dead_letters)

    settings = {"max_deliveries": 2, "has_dead_letter_exchange": True, "timeouts": 0}
    compare(queue.list_dead_letters(), RabbitMQ, script, **settings)


def set_rabbit_option(system, name, value):
    assert system._eval_erlang(f"Result = rpc:call(Node, application, set_env, [rabbit, {name}, {value}])")


def read_forever(session):
    while True:
        session._connection.drain_events()


def test_rabbitmq_acknowledgement_timeout(rabbit):  # noqa: F811
    """Confirms: a channel that is closed, here for a late ack, gives back all its messages."""
    with closing(RabbitQueue(rabbit, "timeout", CLASSIC)) as queue:
        for body in "ab":
            queue.publish(0, body)
        set_rabbit_option(rabbit, "channel_tick_interval", 100)
        set_rabbit_option(rabbit, "consumer_timeout", 500)
        queue.sessions[1].connect()  # a channel reads these options when it opens
        set_rabbit_option(rabbit, "consumer_timeout", 1_800_000)
        queue.sessions[1].run("basic_consume", "timeout", callback=lambda message: None)
        with pytest.raises(rabbit.module.PreconditionFailed, match="timed out"):
            read_forever(queue.sessions[1])
        observed = tuple(receive(queue, 0)[1] for _ in range(2))

    async def script(queue):
        for body in "ab":
            await queue.publish(body)
        messages = [await queue.receive() for _ in range(4)]
        return tuple((message.body, message.redelivered) for message in messages[2:])

    compare(observed, RabbitMQ, script)


def test_rabbitmq_prefetch(rabbit):  # noqa: F811
    """Confirms: a consumer has more messages than it has handled, and loses them with its connection."""
    with closing(RabbitQueue(rabbit, "prefetch", CLASSIC)) as queue:
        for body in "ab":
            queue.publish(0, body)
        buffer, session = [], queue.sessions[1]
        session.run("basic_consume", "prefetch", callback=buffer.append)
        while len(buffer) < 2:
            session._connection.drain_events()
        queue.settle(1, "ack", buffer[0])
        queue.disconnect(1)
        _, observed = receive(queue, 0)

    async def script(queue):
        for body in "ab":
            await queue.publish(body)
        await queue.ack(await queue.receive())
        message = await queue.receive()
        return message.body, message.redelivered

    compare(observed, RabbitMQ, script, assumed="prefetch nothing")


def test_beanstalkd_binlog(start_beanstalkd, tmp_path):  # noqa: F811
    """Option -b: after kill -9, a deleted job is gone, a buried one stays so, and a reserved one is ready."""
    queue = start_beanstalkd("-b", tmp_path)
    for body in "abc":
        queue.publish(0, body)
    queue.settle(0, "ack", receive(queue, 0)[0])
    queue.settle(0, "reject", receive(queue, 0)[0])
    receive(queue, 0)
    queue.close()
    queue.server.start()
    observed = receive(queue, 0)[1], queue.list_dead_letters()

    async def script(queue):
        for body in "abc":
            await queue.publish(body)
        await queue.ack(await queue.receive())
        await queue.reject(await queue.receive())
        await queue.receive()
        message = await queue.receive()
        return (message.body, message.deliveries), tuple(queue.dead_letters)

    compare(observed, Beanstalkd, script, crashes=1, is_durable=True)


def test_beanstalkd_release_with_a_delay(start_beanstalkd):  # noqa: F811
    """Job lifecycle: a job that is released with a delay is not ready until a kick."""
    queue = start_beanstalkd()
    queue.publish(0, "a")
    job, _ = receive(queue, 0)
    queue.request(0, f"release {job} 0 1000")
    queue.publish(0, "b")
    job, first = receive(queue, 0)
    queue.settle(0, "ack", job)
    is_empty = queue.receive(0) is None
    queue.request(0, "kick 1")
    observed = first[0], is_empty, receive(queue, 0)[1][0]

    async def script(queue):
        await queue.publish("a")
        await queue.nack(await queue.receive())
        await queue.publish("b")
        first = await queue.receive()
        await queue.ack(first)
        is_empty = await queue.receive(wait=False) is None
        return first.body, is_empty, (await queue.receive()).body

    compare(observed, Beanstalkd, script)


def open_consumer(topic, **options):
    address = f"{topic.broker.network.hosts[0].address}:{topic.broker.ports[0]}"
    return topic.broker.module.KafkaConsumer(group_id=topic.name, bootstrap_servers=address, **options)


def count_next_batch(consumer):
    return sum(map(len, wait_for(lambda: consumer.poll(timeout_ms=200)).values()))


def test_kafka_automatic_commit(broker):  # noqa: F811
    """KafkaConsumer: with all defaults, it skips old records, and commits those that it has only buffered."""
    with closing(Topic(broker, "automatic")) as topic:
        topic.append(0, 0)
        with closing(open_consumer(topic)) as consumer:
            consumer.subscribe([topic.name])
            wait_for(lambda: consumer.partitions_for_topic(topic.name))
            wait_for(lambda: consumer.poll(timeout_ms=1000) or consumer.assignment())
            for partition in consumer.assignment():
                consumer.position(partition)  # waits for the lookup of the offset
            topic.append(0, 0)
            count = count_next_batch(consumer)
        observed = count, topic.list_committed()[0]

    async def script(log):
        await log.append("old")
        consumer = log.subscribe("group")
        await consumer.poll(wait=False)
        await log.append("new")
        buffer = await consumer.poll()
        await consumer.close()
        return len(buffer), log.committed("group")

    compare(observed, Kafka, script)


def test_kafka_manual_assignment(broker):  # noqa: F811
    """KafkaConsumer: two consumers of a group that assign a partition to themselves both read and commit."""
    options = {"enable_auto_commit": False, "auto_offset_reset": "earliest"}
    with (
        closing(Topic(broker, "assigned")) as topic,
        closing(open_consumer(topic, **options)) as first,
        closing(open_consumer(topic, **options)) as second,
    ):
        topic.append(0, 0)
        counts = []
        for consumer in (first, second):
            consumer.assign([broker.module.TopicPartition(topic.name, 0)])
            counts.append(count_next_batch(consumer))
        first.commit()
        second.commit()

    async def script(log):
        await log.append("a")
        consumers = [
            log.subscribe("group", auto_commit=False, auto_offset_reset="earliest") for _ in range(2)
        ]
        counts = [len(await consumer.poll()) for consumer in consumers]
        try:
            for consumer in consumers:
                await consumer.commit()
        except CommitFailed:
            return "failed"
        return tuple(counts)

    compare(tuple(counts), Kafka, script, left_out="`assign`")
