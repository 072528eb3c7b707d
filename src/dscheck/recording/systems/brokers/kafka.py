"""Kafka: a topic with one partition, replicated on every node.

Each node is both a broker and a KRaft controller. The only interface is the log: `send` is a produce request,
and `poll` a fetch request. Kafka's offsets start at 0 and those of a history at 1, so the session adds one.

"Partition" means the topic's partition, unless it says "network partition".

The session sends kafka-python's requests on dscheck's own socket. The library's producer and consumer would
choose nodes themselves, in threads.
"""

import os
import re
import socket
from contextlib import closing, suppress
from operator import attrgetter
from pathlib import Path
from typing import Any, ClassVar, Final

from dscheck.common.errors import DscheckError
from dscheck.recording.processes import Server, build_java_command, find_free_port, run_setup_command
from dscheck.recording.systems.findings import LostDataError
from dscheck.recording.systems.programs import require_supported
from dscheck.recording.systems.server_settings import SettingRules, format_properties
from dscheck.recording.systems.system import NoEffect, Session, System, open_connection

_TOPIC: Final = "records"
_FETCH_BYTES: Final = 2048
"""About thirty records."""
_ACK_TIMEOUT_MS: Final = 1000
"""The leader's time limit for acknowledgements from its replicas."""
_OFFSET_OUT_OF_RANGE: Final = 1
"""An error code of Kafka's protocol."""
_SETTINGS: Final = {
    "process.roles": "broker,controller",
    "controller.listener.names": "CONTROLLER",
    "broker.heartbeat.interval.ms": 300,
    "broker.session.timeout.ms": 2000,
    "replica.lag.time.max.ms": 2000,
    "log.cleaner.dedupe.buffer.size": 2 << 20,  # the default would take half of the JVM's heap
}
"""The settings of every node. The timeouts are short, so that a leader is replaced during a fault."""


def find_server_jar() -> Path:
    """Return the server's jar, which is in the same folder as all others. Raises DscheckError if missing."""
    home = os.environ.get("KAFKA_HOME")
    if home and (matches := sorted(Path(home).glob("libs/kafka_*[0-9].jar"))):
        return matches[-1]
    raise DscheckError("Kafka was not found: unpack Apache's release 4, and set KAFKA_HOME to its folder")


def _size_internal_topics(brokers: int) -> dict[str, int]:
    """Return the settings without which consumer groups and transactions need three brokers."""
    replicas = min(brokers, 3)
    settings = {"offsets.topic.replication.factor": replicas}
    for topic in ("transaction.state.log", "share.coordinator.state.topic"):
        settings |= {f"{topic}.replication.factor": replicas, f"{topic}.min.isr": replicas // 2 + 1}
    return settings


class Kafka(System):
    """A record is acknowledged by `all` in-sync replicas (at least a majority), or by the `leader` alone."""

    name = driver = extra = "kafka"
    levels: ClassVar = {"all": "-1", "leader": "1"}
    """Each level's value of `acks` in a produce request."""
    offers = ("log",)
    sizes = range(1, 10)
    election_seconds = 8.0
    _setting_rules = SettingRules(
        reserved="listener|^((node|broker)_id|process_roles|controller_quorum_(voters|bootstrap)|num_partitions"
        "|auto_create_topics|config_providers|security_|sasl_)|reporters$"
    )

    def start(self) -> None:
        require_supported(self.version())  # an older one may not start
        hosts = self.network.hosts
        jvm = [*build_java_command(find_server_jar().with_name("*")), "-Dlog4j2.level=INFO"]
        self.ports = [find_free_port() for _ in hosts]
        voters = [f"{host.address}:{find_free_port()}" for host in hosts]
        for node, host in enumerate(hosts):
            data = self.folder / f"node-{node + 1}"
            settings = _SETTINGS | {
                "node.id": node,
                "log.dirs": data,
                "listeners": f"PLAINTEXT://{host.address}:{self.ports[node]},CONTROLLER://{voters[node]}",
                "controller.quorum.voters": ",".join(
                    f"{index}@{voter}" for index, voter in enumerate(voters)
                ),
                "default.replication.factor": len(hosts),
                "min.insync.replicas": len(hosts) // 2 + 1,
                **(_size_internal_topics(len(hosts)) if self._is_role else {}),
                **self.server_settings,
            }
            file = data.with_suffix(".properties")
            file.write_text(format_properties(settings), "utf-8")
            run_setup_command(
                [*jvm, "kafka.tools.StorageTool", "format", "--cluster-id=dscheck", "--config", file]
            )
            self.servers.append(Server([*jvm, "kafka.Kafka", file], data.with_suffix(".log"), host=host))
        self.launch()

    def _confirm_server_settings(self) -> None:
        """Refuse a setting of the user whose name Kafka does not know.

        Kafka ignores such a name silently. But at start-up it logs all settings that it knows, so the names
        are compared with that list. The topic inherits the broker's values, and needs no check of its own.
        """
        blocks = re.findall(r"KafkaConfig values: *\n((?:\t.*\n)+)", self.servers[0].read_log())
        if known := re.findall(r"\t(\S+) = ", "".join(blocks)):
            for name in self.server_settings:
                self.server_settings.require_known(name, known)
                self.server_settings.confirm(name)

    def session(self, client: int = 0) -> KafkaSession:
        return KafkaSession(self, client % len(self.ports))

    def version(self) -> str:
        return f"Kafka {find_server_jar().stem.partition('-')[2]}"

    def _get_partition(self, node: int) -> Any:
        """Return a node's metadata for the partition, or None unless its leader is serving clients."""
        with closing(self.session(node)) as session, suppress(NoEffect, OSError):
            partition = session.connect()
            session.poll(0)  # raises an error unless the leader serves fetches
            return partition
        return None

    def answers(self, node: int = 0) -> bool:
        return self._get_partition(node) is not None

    def leader(self) -> int | None:
        """Return the partition's leader, if all nodes name the same one and all replicas are in sync."""
        partitions = [self._get_partition(node) for node in range(len(self.ports))]
        leaders = {
            partition.leader_id
            if partition and len(partition.isr_nodes) == len(partition.replica_nodes)
            else None
            for partition in partitions
        }
        return leaders.pop() if len(leaders) == 1 else None


class KafkaSession(Session):
    """A connection to the partition leader, according to one node's metadata. Offsets start at 1.

    kafka-python only encodes requests and decodes responses. Its producer and consumer are not used, because
    they contact other nodes from background threads.
    """

    errors = (OSError,)

    def __init__(self, system: Kafka, node: int) -> None:
        self._system, self._node, self._kafka = system, node, system.module
        self._socket: socket.socket | None = None

    @property
    def is_open(self) -> bool:
        return self._socket is not None

    def close(self) -> None:
        if self._socket is not None:
            self._socket.close()
        self._socket = None

    def _connect_to(self, node: int) -> None:
        """Connect from the session's own host to a node, so that a network partition can cut it off."""
        self.close()
        hosts = self._system.network.hosts
        self._socket = open_connection(hosts[self._node], hosts[node].address, self._system.ports[node])

    def connect(self) -> Any:
        """Connect to the leader and return the partition's metadata. Raises NoEffect if there is no leader.

        The first metadata request creates the topic.
        """
        self._connect_to(self._node)
        with suppress(OSError):
            metadata = self.run("metadata.MetadataRequest", [(_TOPIC,)], True)  # True: create the topic
            for partition in metadata.topics[0].partitions:
                if partition.leader_id >= 0:  # it is negative while there is no leader
                    self._connect_to(partition.leader_id)
                    return partition
        self.close()
        raise NoEffect("no leader is known")

    def run(self, statement: str, *values: Any) -> Any:
        """Send a request in version 4 of its format, and return the response.

        `statement` is the path of the request's class in `kafka.protocol`, and `values` are its fields.
        """
        if self._socket is None:
            self.connect()
        assert self._socket is not None
        protocol = self._kafka.protocol.parser.KafkaProtocol()
        protocol.send_request(attrgetter(statement)(self._kafka.protocol)(*values, version=4))
        self._socket.sendall(protocol.send_bytes())
        while data := self._socket.recv(_FETCH_BYTES):
            if responses := protocol.receive_bytes(data):
                _, response = responses[0]
                return response
        raise ConnectionError("the node closed the connection")

    def _raise_on_error(self, response: Any) -> None:
        """Treat every error as indeterminate: even a deposed leader may have replicated the record first."""
        if response.error_code:
            raise OSError(f"Kafka returned {self._kafka.errors.for_code(response.error_code).message}")

    def send(self, value: int) -> int:
        batch = self._kafka.record.MemoryRecordsBuilder(magic=2, compression_type=0, batch_size=_FETCH_BYTES)
        batch.append(timestamp=None, key=None, value=str(value).encode())
        batch.close()
        acks = int(self._system.levels[self._system.level])
        topic_data = [(_TOPIC, [(0, batch.buffer())])]  # for partition 0; None below means no transaction
        [topic] = self.run("producer.ProduceRequest", None, acks, _ACK_TIMEOUT_MS, topic_data).responses
        [response] = topic.partition_responses
        self._raise_on_error(response)
        return int(response.base_offset) + 1

    def poll(self, after: int) -> list[tuple[int, int]]:
        """Return some (offset, value) pairs that follow the history's offset `after`; 0 means from the start.

        The history's offset `after + 1` is Kafka's offset `after`, so the fetch begins there.
        """
        options = -1, 0, 0, _FETCH_BYTES, 0  # replica id, max wait, min bytes, max bytes, isolation level
        topics = [(_TOPIC, [(0, after, _FETCH_BYTES)])]  # partition 0, from Kafka's offset `after`
        [topic] = self.run("consumer.FetchRequest", *options, topics).responses
        [response] = topic.partitions
        # Offset 0 is in range even for an empty log, unless the start of the log has been deleted.
        if response.error_code == _OFFSET_OUT_OF_RANGE and not after:
            raise LostDataError(f"the first records of the topic {_TOPIC} are gone: offset 0 is out of range")
        self._raise_on_error(response)
        batches = self._kafka.record.MemoryRecords(response.records)
        records = [(record.offset + 1, int(record.value)) for batch in batches for record in batch]
        # The high watermark is the offset after the last committed record. A fetch may be empty although
        # records remain, as when a quota throttles the client. An empty result would wrongly claim that the
        # log ends here.
        if not records and response.high_watermark > after:
            raise NoEffect("the fetch is empty, but the log has more records")
        return records
