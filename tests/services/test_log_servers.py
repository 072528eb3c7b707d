"""Compares `Log` with Kafka. Set DSCHECK_LOG_SEED for other programs.

Most programs send the requests of the group protocol themselves, so that their schedules need no timer. They
expel a member with the request that an administrator would use. Others use kafka-python's consumer.
"""

from __future__ import annotations

import os
import socket
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from functools import partial
from operator import attrgetter
from random import Random
from threading import RLock

import pytest

from dscheck.recording.systems.brokers.kafka import Kafka
from dscheck.services.log import Log
from faults.recording.available import is_installed
from services.log_replay import PARTITIONS, Event, list_impossible

pytestmark = [pytest.mark.server, pytest.mark.filterwarnings("ignore::DeprecationWarning")]  # of kafka-python

SEED = int(os.environ.get("DSCHECK_LOG_SEED", "0"))
PROGRAMS = 16
CALLS = 18
NEVER_MS = 600_000
ILLEGAL_GENERATION, UNKNOWN_MEMBER_ID, MEMBER_ID_REQUIRED = 22, 25, 79
SETTINGS = {
    "group.initial.rebalance.delay.ms": "0",
    "offsets.topic.replication.factor": "1",
    "offsets.topic.num.partitions": "1",
}


def wait_for(get):
    """Poll until `get` returns a true value, and return that."""
    deadline = time.monotonic() + 60
    while not (value := get()):
        assert time.monotonic() < deadline, "the server has not reached the expected state"
        time.sleep(0.02)
    return value


@pytest.fixture(scope="module")
def broker():
    if not is_installed("kafka"):
        pytest.skip("kafka is not installed")
    with Kafka.started(settings=SETTINGS) as system:
        print(system.version())
        yield system


class Connection:
    def __init__(self, broker):
        self.protocol = broker.module.protocol
        self.parser = self.protocol.parser.KafkaProtocol()
        self.socket = socket.create_connection((broker.network.hosts[0].address, broker.ports[0]), 60)

    def send(self, request, version=4, **fields):
        self.parser.send_request(attrgetter(request)(self.protocol)(version=version, **fields))
        self.socket.sendall(self.parser.send_bytes())

    def receive(self):
        while data := self.socket.recv(65536):
            if responses := self.parser.receive_bytes(data):
                return responses[0][1]
        raise ConnectionError("the broker has closed the connection")

    def call(self, request, version=4, **fields):
        self.send(request, version, **fields)
        return self.receive()


class Topic:
    """A new topic with a group of the same name, and the events on them."""

    def __init__(self, broker, name):
        self.broker, self.name, self.events, self.connections = broker, name, [], []
        self.admin = self.connect()
        topics = [(name, PARTITIONS, 1, [], [])]
        self.admin.call("admin.CreateTopicsRequest", topics=topics, timeout_ms=60_000, validate_only=False)
        wait_for(lambda: all(self.fetch(p, 0).error_code == 0 for p in range(PARTITIONS)))
        wait_for(lambda: self.admin.call("metadata.FindCoordinatorRequest", 1, key=name).error_code == 0)
        wait_for(lambda: self.fetch_offsets().error_code == 0)

    def connect(self):
        self.connections.append(Connection(self.broker))
        return self.connections[-1]

    def close(self):
        for connection in self.connections:
            connection.socket.close()

    def note(self, *event):
        self.events.append(Event(*event))

    def append(self, client, partition):
        value = f"r{len(self.events)}"
        batch = self.broker.module.record.MemoryRecordsBuilder(magic=2, compression_type=0, batch_size=999)
        batch.append(timestamp=None, key=None, value=value.encode())
        batch.close()
        data = [(self.name, [(partition, batch.buffer())])]
        reply = self.admin.call("producer.ProduceRequest", acks=-1, timeout_ms=60_000, topic_data=data)
        [result] = reply.responses[0].partition_responses
        self.note(client, "append", (value, None, partition), (partition, result.base_offset))

    def fetch(self, partition, offset):
        topics = [(self.name, [(partition, offset, 65536)])]
        reply = self.admin.call("consumer.FetchRequest", max_wait_ms=0, min_bytes=0, topics=topics)
        return reply.responses[0].partitions[0]

    def read(self, partition, offset):
        batches = self.broker.module.record.MemoryRecords(self.fetch(partition, offset).records)
        return [(one.value.decode(), partition, one.offset) for batch in batches for one in batch]

    def find_end(self, partition):
        return self.fetch(partition, 0).high_watermark

    def fetch_offsets(self):
        topics = [(self.name, list(range(PARTITIONS)))]
        return self.admin.call("consumer.OffsetFetchRequest", group_id=self.name, topics=topics)

    def list_committed(self):
        entries = sorted(self.fetch_offsets().topics[0].partitions, key=attrgetter("partition_index"))
        return tuple(None if entry.committed_offset < 0 else entry.committed_offset for entry in entries)

    def list_members(self):
        [group] = self.admin.call("admin.DescribeGroupsRequest", 2, groups=[self.name]).groups
        return {member.member_id for member in group.members}


class Member:
    """What a consumer knows."""

    def __init__(self, client, connection, reset):
        self.client, self.connection, self.reset = client, connection, reset
        self.id, self.generation, self.positions = "", -1, {}
        self.is_joining = self.is_fenced = False


class Group(Topic):
    def __init__(self, broker, name, random):
        super().__init__(broker, name)
        self.random, self.members, self.delayed = random, {}, {}

    def subscribe(self, client, reset="earliest"):
        self.members[client] = Member(client, self.connect(), reset)
        self.note(client, "subscribe", (("auto_offset_reset", reset),))

    def call_as(self, member, request, **fields):
        return member.connection.call(request, 2, group_id=self.name, member_id=member.id, **fields)

    def poll(self, client, *, sends_heartbeat=True):
        """Without a heartbeat, the member does not notice a rebalance."""
        member = self.members[client]
        self.note(client, "poll")
        if not member.id or member.is_fenced:
            self.join(member)
        elif not sends_heartbeat:
            self.return_records(member)
        elif self.call_as(member, "consumer.HeartbeatRequest", generation_id=member.generation).error_code:
            self.join(member)
        else:
            self.return_records(member)

    def join(self, member):
        fields = {"session_timeout_ms": NEVER_MS, "rebalance_timeout_ms": NEVER_MS, "group_id": self.name}
        fields |= {"protocol_type": "test", "protocols": [("any", b"")]}
        if member.id not in self.list_members():
            reply = member.connection.call("consumer.JoinGroupRequest", member_id="", **fields)
            assert reply.error_code == MEMBER_ID_REQUIRED
            member.id = reply.member_id
        member.connection.send("consumer.JoinGroupRequest", member_id=member.id, **fields)
        member.is_joining = True
        wait_for(lambda: member.id in self.list_members())
        self.finish_rebalance()

    def finish_rebalance(self):
        """If all members have joined, make a random assignment, and let their polls return."""
        joining = [member for member in self.members.values() if member.is_joining]
        if not joining or {member.id for member in joining} != self.list_members():
            return
        for member in joining:
            reply = member.connection.receive()
            assert reply.error_code == 0
            member.generation, leader = reply.generation_id, reply.leader
        owners = [self.random.choice(joining) for _ in range(PARTITIONS)]
        plan = [(m.id, bytes(p for p, owner in enumerate(owners) if owner is m)) for m in joining]
        committed = self.list_committed()
        for member in sorted(joining, key=lambda member: member.id != leader):
            fields = {"generation_id": member.generation, "assignments": plan if member.id == leader else []}
            reply = self.call_as(member, "consumer.SyncGroupRequest", **fields)
            assert reply.error_code == 0
            member.is_joining = member.is_fenced = False
            member.positions = {partition: committed[partition] for partition in reply.assignment}
            for partition in [p for p, offset in member.positions.items() if offset is None]:
                member.positions[partition] = self.find_end(partition) if member.reset == "latest" else 0
            self.return_records(member)

    def return_records(self, member):
        batch = []
        for partition in self.random.sample(list(member.positions), len(member.positions)):
            records = self.read(partition, member.positions[partition])[: self.random.randint(1, 2)]
            member.positions[partition] += len(records)
            batch += records
        self.note(member.client, "polled", None, (tuple(member.positions), tuple(batch)))

    def build_commit(self, member, offsets):
        partitions = [(partition, offset, "") for partition, offset in offsets]
        fields = {"group_id": self.name, "member_id": member.id, "topics": [(self.name, partitions)]}
        return {**fields, "generation_id_or_member_epoch": member.generation}

    def send_commit(self, client, call, argument, fields):
        reply = self.admin.call("consumer.OffsetCommitRequest", **fields)
        [error] = {partition.error_code for partition in reply.topics[0].partitions}
        assert error in (0, ILLEGAL_GENERATION, UNKNOWN_MEMBER_ID)
        self.note(client, call, argument, error == 0)
        self.note(client, "committed", None, self.list_committed())
        return error == 0

    def commit(self, client, offsets=None):
        member = self.members[client]
        fields = self.build_commit(member, offsets or member.positions.items())
        member.is_fenced |= not self.send_commit(client, "commit", offsets, fields)

    def delay_commit(self, client, offsets):
        self.delayed[client] = self.build_commit(self.members[client], offsets)
        self.note(client, "delay commit", offsets)

    def deliver_commit(self, client):
        self.send_commit(client, "late commit", None, self.delayed.pop(client))

    def remove(self, client, call):
        """Take a member out of the group. After "expel", it goes on."""
        member = self.members[client] if call == "expel" else self.members.pop(client)
        self.admin.call("consumer.LeaveGroupRequest", 2, group_id=self.name, member_id=member.id)
        if call == "crash":
            self.delayed.pop(client, None)
        self.note(client, call)
        self.finish_rebalance()

    def call_randomly(self):
        random = self.random
        client = random.choice(
            [c for c in range(3) if c not in self.members or not self.members[c].is_joining]
        )
        if client not in self.members:
            self.subscribe(client, random.choice(["earliest", "earliest", "latest"]))
            self.poll(client)
            return
        member, partition = self.members[client], random.randrange(PARTITIONS)
        offsets = ((partition, random.randint(0, self.find_end(partition))),)
        calls = ["append", "poll", "poll", "poll", "commit offsets", "close", "crash"]
        calls += ["commit"] * 3 if member.positions else []
        calls += ["expel"] * 2 if member.id in self.list_members() else []
        calls += ["deliver"] * 3 if client in self.delayed else ["delay"] * 2
        match call := random.choice(calls):
            case "append":
                self.append(client, partition)
            case "poll":
                self.poll(client, sends_heartbeat=random.random() < 0.7)
            case "commit" | "commit offsets":
                self.commit(client, None if call == "commit" else offsets)
            case "delay":
                self.delay_commit(client, offsets)
            case "deliver":
                self.deliver_commit(client)
            case _:
                self.remove(client, call)


def check(histories):
    events = [event for history in histories for event in history]
    calls = Counter(event.call + (" failed" if event.result is False else "") for event in events)
    print(len(histories), "programs:", dict(calls))
    impossible = list_impossible(Log, histories)
    assert not impossible, "\n".join(map(str, impossible[0]))


def test_the_model_allows_what_the_broker_does(broker):
    histories = []
    for number in range(PROGRAMS):
        with closing(Group(broker, f"random-{number}", Random(f"{SEED} {number}"))) as group:
            for partition in (0, 1, 0):
                group.append(0, partition)
            for _ in range(CALLS):
                group.call_randomly()
            histories.append(tuple(group.events))
    check(histories)


def create_consumer(topic, *names, **options):
    defaults = {
        "group_id": topic.name,
        "bootstrap_servers": f"{topic.broker.network.hosts[0].address}:{topic.broker.ports[0]}",
        "auto_offset_reset": "earliest",
        "auto_commit_interval_ms": NEVER_MS,
        "session_timeout_ms": NEVER_MS // 3,
        "fetch_max_wait_ms": 10,
    }
    return topic.broker.module.KafkaConsumer(*names, **defaults | options)


def consume_randomly(topic, client, random):
    """Run one of kafka-python's consumers, until it closes."""
    kafka, reset = topic.broker.module, random.choice(["earliest", "earliest", "latest"])
    auto_commit = random.random() < 0.5
    consumer = create_consumer(topic, topic.name, auto_offset_reset=reset, enable_auto_commit=auto_commit)
    topic.note(client, "subscribe", (("auto_offset_reset", reset), ("auto_commit", auto_commit)))

    def poll(timeout_ms=100):
        limit = random.randint(1, 3)
        batches = consumer.poll(timeout_ms=timeout_ms, max_records=limit).values()
        batch = tuple((one.value.decode(), one.partition, one.offset) for part in batches for one in part)
        for partition in consumer.assignment():
            consumer.position(partition)  # waits for the lookup of the offset
        assignment = tuple(sorted(partition.partition for partition in consumer.assignment()))
        if assignment:
            topic.note(client, "poll", limit)
            topic.note(client, "polled", None, (assignment, batch))
        return assignment

    with closing(consumer):
        wait_for(lambda: consumer.partitions_for_topic(topic.name))  # or it would assign none
        wait_for(lambda: poll(1000))
        for call in random.choices(["poll", "poll", "append", "commit", "seek"], k=5):
            partition = random.randrange(PARTITIONS)
            if call == "poll":
                poll()
            elif call == "append":
                topic.append(client, partition)
            elif call == "commit":
                consumer.commit()
                topic.note(client, "commit", None, True)
            else:
                offset = random.randint(0, topic.find_end(partition))
                consumer.seek(kafka.TopicPartition(topic.name, partition), offset)
                topic.note(client, "seek", (partition, offset))
    topic.note(client, "close")
    topic.note(client, "committed", None, topic.list_committed())


def test_the_model_allows_what_a_real_consumer_does(broker):
    histories = []
    for number in range(PROGRAMS // 2):
        with closing(Topic(broker, f"consumer-{number}")) as topic:
            random = Random(f"{SEED} {number}")
            for partition in (0, 1, 0):
                topic.append(0, partition)
            for client in range(2):
                consume_randomly(topic, client, random)
            histories.append(tuple(topic.events))
    check(histories)


class Listening:
    """One of kafka-python's consumers, and its listener. Polls in a row without records count as one."""

    def __init__(self, group, client):
        self.group, self.client, self.kafka = group, client, group.broker.module
        self.random = Random(group.random.random())
        self.is_assigned = False
        auto_commit = self.random.random() < 0.5
        self.consumer = create_consumer(group, enable_auto_commit=auto_commit, heartbeat_interval_ms=50)
        # If a poll's time ends during a join, the client may skip a commit or join twice. `Log` does not.
        join = self.consumer._coordinator.ensure_active_group
        self.consumer._coordinator.ensure_active_group = lambda timeout_ms: join(60_000)
        callbacks = {
            "on_partitions_assigned": staticmethod(partial(self.call_back, "on_assign")),
            "on_partitions_revoked": staticmethod(partial(self.call_back, "on_revoke")),
            "on_partitions_lost": staticmethod(partial(self.call_back, "on_lost")),
        }
        listener = type("Listener", (self.kafka.AsyncConsumerRebalanceListener,), callbacks)()
        self.consumer.subscribe([group.name], listener=listener)
        wait_for(lambda: self.consumer.partitions_for_topic(group.name))
        self.note("listen", (("auto_commit", auto_commit),))

    def note(self, *event):
        with self.group.lock:
            self.group.note(self.client, *event)

    async def call_back(self, name, topic_partitions):
        partitions = tuple(sorted(one.partition for one in topic_partitions))
        self.is_assigned = False
        if partitions or name == "on_assign":  # the Java client makes only these calls
            with self.group.lock:
                self.note(name, partitions)
                self.note("committed", None, self.group.list_committed())
                if partitions:
                    await self.act_in_callback(name, self.random.choice(partitions))
                self.note("return")
        self.is_assigned = name == "on_assign"
        if not self.is_assigned:  # the Java client forgets its positions here
            self.consumer._subscription.assign_from_subscribed([])

    async def act_in_callback(self, name, partition):
        offset = self.random.randint(0, self.group.find_end(partition))
        if name == "on_assign" and self.random.random() < 0.5:
            self.consumer.seek(self.kafka.TopicPartition(self.group.name, partition), offset)
            self.note("seek", (partition, offset))
        elif self.random.random() < 0.7:
            if name == "on_revoke" and self.random.random() < 0.2:
                self.expel()
            await self.commit_in_loop(partition, offset)

    def commit(self, partition, offset):
        self.consumer._coordinator._net.run(self.commit_in_loop, partition, offset)

    async def commit_in_loop(self, partition, offset):
        """A callback runs in the client's event loop, where the public `commit` cannot wait."""
        offsets = {
            self.kafka.TopicPartition(self.group.name, partition): self.kafka.OffsetAndMetadata(offset)
        }
        try:
            await self.consumer._coordinator._commit_offsets_sync_async(offsets)
        except self.kafka.errors.CommitFailedError:
            self.note("commit", ((partition, offset),), False)
        else:
            self.note("commit", ((partition, offset),), True)

    def expel(self):
        member = self.consumer.group_metadata().member_id
        if member in self.group.list_members():
            self.group.admin.call("consumer.LeaveGroupRequest", 2, group_id=self.group.name, member_id=member)
            self.note("expel")

    def poll_until(self, is_done):
        def poll():
            was_done = is_done()
            batches = self.consumer.poll(timeout_ms=100).values()
            batch = tuple((one.value.decode(), one.partition, one.offset) for part in batches for one in part)
            if batch or was_done:
                self.note(
                    "polled", None, (tuple(sorted(p.partition for p in self.consumer.assignment())), batch)
                )
            if batch and not was_done:
                self.note("poll")
            return was_done

        self.note("poll")
        wait_for(poll)
        for partition in self.consumer.assignment():
            self.consumer.position(partition)  # waits for the lookup of the offset

    def close(self):
        self.note("begin close")
        self.consumer.close()
        self.note("closed")


class ListeningGroup(Topic):
    """Its consumers poll in threads of their own while it rebalances, and otherwise take turns."""

    def __init__(self, broker, name, random):
        super().__init__(broker, name)
        self.random, self.consumers, self.lock = random, {}, RLock()

    def rebalance(self):
        def is_stable():
            with self.lock:
                [group] = self.admin.call("admin.DescribeGroupsRequest", 2, groups=[self.name]).groups
                is_complete = group.group_state == "Stable" and len(group.members) == len(self.consumers)
                return is_complete and all(one.is_assigned for one in self.consumers.values())

        for consumer in self.consumers.values():
            consumer.is_assigned = False
        with ThreadPoolExecutor(2) as pool:
            list(pool.map(lambda one: one.poll_until(is_stable), self.consumers.values()))

    def change_members(self, client):
        if client not in self.consumers:
            self.consumers[client] = Listening(self, client)
        elif self.random.random() < 0.6:
            self.consumers[client].expel()
            if self.random.random() < 0.5:
                self.consumers[client].commit(0, 0)
        else:
            self.consumers.pop(client).close()
        self.rebalance()

    def close(self):
        while self.consumers:
            self.consumers.popitem()[1].consumer.close()
        super().close()


@pytest.fixture(scope="module")
def listener_histories(broker):
    histories = []
    for number in range(PROGRAMS // 2):
        with closing(ListeningGroup(broker, f"listener-{number}", Random(f"{SEED} {number}"))) as group:
            for partition in (0, 1, 0):
                group.append(0, partition)
            group.change_members(0)
            for partition in range(PARTITIONS):  # or an automatic commit would depend on an unfinished lookup
                group.consumers[0].commit(partition, 0)
            for client in (1, *group.random.choices(range(2), k=3)):
                group.change_members(client)
            histories.append(tuple(group.events))
    return histories


class FencesBeforeOnRevoke(Log):
    def _begin_callback(self, consumer, event):
        super()._begin_callback(consumer, event)
        if "on_revoke" in event:
            self._fence(consumer)


class NeverLoses(Log):
    def _list_departures(self, consumer):
        return ["to call on_revoke"]


class LooksUpBeforeOnAssign(Log):
    def _begin_callback(self, consumer, event):
        if "on_assign" in event:
            self._end_callback(consumer, event)
        super()._begin_callback(consumer, event)


def test_the_model_allows_what_a_real_listener_sees(listener_histories):
    check(listener_histories)
    for wrong in (FencesBeforeOnRevoke, NeverLoses, LooksUpBeforeOnAssign):
        assert any(list_impossible(wrong, [history]) for history in listener_histories), wrong


class AcceptsZombies(Log):
    def _commit(self, ticket, offsets):
        self._store_offsets(ticket.consumer.group, offsets)


class FencesBeforeTheRebalance(Log):
    def _commit(self, ticket, offsets):
        if self._must_rejoin[ticket.consumer]:
            self._valid_tickets[ticket.consumer] = ()
        super()._commit(ticket, offsets)


class NeverMovesBack(Log):
    def _store_offsets(self, group, offsets):
        super()._store_offsets(group, [(p, max(at, self.committed(group, p) or 0)) for p, at in offsets])


class KeepsGenerations(Log):
    def _set_status(self, consumer, status):
        tickets = self._valid_tickets[consumer] if status == "active" else ()
        super()._set_status(consumer, status)
        self._valid_tickets[consumer] = tickets


@pytest.fixture(scope="module")
def eventful_history(broker):
    with closing(Group(broker, "eventful", Random(0))) as group:
        group.append(0, 0)
        group.subscribe(0)
        group.poll(0)
        group.delay_commit(0, ((0, 0),))
        group.subscribe(1)
        group.poll(1)
        group.commit(0, ((0, 1),))
        group.poll(0)
        group.deliver_commit(0)
        group.remove(1, "expel")
        group.commit(1, ((0, 1),))
        group.commit(0, ((0, 0),))
    history = tuple(group.events)
    check([history])
    return history


@pytest.mark.parametrize(
    "wrong", [AcceptsZombies, FencesBeforeTheRebalance, NeverMovesBack, KeepsGenerations]
)
def test_kafka_refutes_a_wrong_model(eventful_history, wrong):
    assert list_impossible(wrong, [eventful_history]) == [eventful_history]
