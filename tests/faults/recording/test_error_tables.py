"""The outcome that each client records for each reply. A wrong "failed" would accuse a correct server."""

from __future__ import annotations

import json
import struct
from contextlib import closing
from functools import partial
from itertools import count
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from dscheck import DscheckError
from dscheck.recording.network.hosts import Network
from dscheck.recording.processes import NotReadyError
from dscheck.recording.systems.brokers.kafka import Kafka
from dscheck.recording.systems.brokers.nats import Nats
from dscheck.recording.systems.brokers.rabbitmq import RabbitMQ
from dscheck.recording.systems.databases.mariadb import MariaDB
from dscheck.recording.systems.databases.postgres import Postgres
from dscheck.recording.systems.key_value.etcd import Etcd
from dscheck.recording.systems.key_value.etcd_keys import EtcdKeys
from dscheck.recording.systems.key_value.etcd_store import EtcdStore
from dscheck.recording.systems.key_value.memcached import Memcached
from dscheck.recording.systems.key_value.redis import Redis
from dscheck.recording.systems.key_value.redis_keys import RedisKeys, describe_server
from dscheck.recording.systems.key_value.zookeeper import ZooKeeper
from dscheck.recording.systems.s3 import prefix as s3_prefix
from dscheck.recording.systems.s3.bucket import S3Session
from dscheck.recording.systems.s3.connection import Connection, ReplyError
from dscheck.recording.systems.system import NoEffect
from faults.recording.scripted import Outcome, Script, find_outcome

FAILED, UNKNOWN, INVALID, LOST = Outcome


@pytest.fixture
def create(tmp_path_factory):
    """Return a function that makes a system whose server is never started."""

    def create_system(cls, level=""):
        if cls.driver:
            pytest.importorskip(cls.driver)
        system = cls(tmp_path_factory.getbasetemp(), level)
        system.ports, system._private_password = [7], ""
        return system

    return create_system


@pytest.fixture
def play(create, monkeypatch):
    """Return a function that checks the outcome of a call, and returns its requests."""

    def check(cls, call, replies, expected, level=""):
        script = Script(monkeypatch, replies)
        with closing(create(cls, level).session()) as session:
            assert find_outcome(session, lambda: eval(call, {"s": session, "Store": EtcdStore})) == expected
        assert script.is_finished
        assert set(script.ports) <= {7}
        return script.sent

    return check


@pytest.mark.parametrize("cls", [Redis, Etcd, Memcached, ZooKeeper, Nats])
def test_a_call_fails_if_it_cannot_connect_and_the_server_counts_as_down(cls, play, create, monkeypatch):
    play(cls, "s.write(1, 2)", None, FAILED)
    assert create(cls).answers() is False
    Script(monkeypatch, b"")
    assert create(cls).answers() is False


# -- Redis


def encode_resp(*replies) -> bytes:
    def encode(reply):
        if isinstance(reply, list):
            return f"*{len(reply)}\r\n{''.join(map(encode, reply))}"
        if isinstance(reply, str):
            return f"{reply}\r\n" if reply.startswith("-") else f"${len(reply)}\r\n{reply}\r\n"
        return "$-1\r\n" if reply is None else f":{reply}\r\n"

    return "".join(map(encode, replies)).encode()


def decode_resp(requests: list[bytes]) -> list[str]:
    return [" ".join(request.decode().split("\r\n")[2::2]) for request in requests]


ENTRY = ["1-0", ["job", "5"]]


@pytest.mark.parametrize(
    ("call", "replies", "expected"),
    [
        ("s.write(1, 2)", [], UNKNOWN),
        ("s.write(1, 2)", ["-READONLY replica"], FAILED),
        ("s.write(1, 2)", ["-ERR timeout"], UNKNOWN),
        ("s.write(1, 2)", ["-ERR Unknown command 'SET'"], INVALID),
        ("s.cas(1, 2, 3)", ["-WRONGTYPE in the script"], INVALID),
        ("s.cas(1, 2, 3)", ["-ERR no such key"], UNKNOWN),
        ("s.run('RENAME', 'a', 'b')", ["-ERR No such key"], FAILED),
        ("s.receive()", [[["jobs", [ENTRY]]]], (5, "1-0")),
        ("s.receive()", [None, ["0-0", [ENTRY], []]], (5, "1-0")),
        ("s.receive()", [None, ["0-0", []], 1], FAILED),
        ("s.receive()", ["-NOGROUP no such key"], LOST),
        ("s.receive()", ["-LOADING"], FAILED),
        ("s.acknowledge('1-0')", [0], FAILED),
    ],
)
def test_redis(call, replies, expected, play):
    play(Redis, call, encode_resp(*replies), expected)


def test_redis_reports_an_empty_queue_only_after_looking_for_held_jobs(play):
    assert decode_resp(play(Redis, "s.receive()", encode_resp(None, ["0-0", []], 0), None)) == [
        "XREADGROUP GROUP workers worker COUNT 1 STREAMS jobs >",
        "XAUTOCLAIM jobs workers worker 1000 0 COUNT 1",
        "XLEN jobs",
    ]
    [request] = decode_resp(play(Redis, "s.acknowledge('1-0')", encode_resp(1), None))
    assert request.startswith("EVAL \nif redis.call('XACK'")
    assert request.endswith(" 1 jobs workers 1-0")


def hello(role: str, mode: str = "standalone") -> list[str]:
    return ["server", "valkey", "version", "8.1.0", "mode", mode, "role", role]


OLD_SERVER = "-ERR Unknown command HELLO"


@pytest.mark.parametrize(
    ("replies", "description"),
    [
        ([hello("master")], ("Valkey 8.1.0", "standalone", "master")),
        ([[]], ("Redis ", "", "")),
        (
            [OLD_SERVER, "redis_version:5.0 redis_mode:cluster role:slave"],
            ("Redis 5.0", "cluster", "replica"),
        ),
        ([OLD_SERVER, "server_name:kv kv_version:2 server_mode:sentinel"], ("Kv 2", "sentinel", "")),
        ([OLD_SERVER, "role:master"], ("Redis ", "", "")),
    ],
)
def test_a_redis_server_is_described_by_hello_or_else_by_info(replies, description, monkeypatch):
    script = Script(monkeypatch, encode_resp(*replies))
    assert describe_server(RedisKeys("redis://127.0.0.1", "run").connect(0)) == description
    assert decode_resp(script.sent) == ["HELLO 2", "INFO"][: len(replies)]


@pytest.mark.parametrize(
    ("nodes", "replies", "ports"),
    [
        ("127.0.0.1:1", [], [1]),
        ("127.0.0.1:1,127.0.0.1:2", [hello("master")], [1]),
        ("127.0.0.1:1,127.0.0.1:2", [hello("replica"), hello("master")], [1, 2]),
        ("127.0.0.1:1,127.0.0.1:2", ["-NOAUTH", hello("master")], [1, 2]),
    ],
)
def test_redis_writes_go_to_the_first_primary(nodes, replies, ports, monkeypatch):
    script = Script(monkeypatch, encode_resp(*replies))
    assert RedisKeys(f"redis://{nodes}", "run").connect_to_primary()
    assert (script.ports, script.is_finished) == (ports, True)


@pytest.mark.parametrize(("replies", "suspects_tls"), [([], True), (["-LOADING"] * 2, False)])
def test_tls_is_suspected_only_if_a_users_server_gives_no_known_refusal(replies, suspects_tls, monkeypatch):
    Script(monkeypatch, encode_resp(*replies))
    with pytest.raises(DscheckError) as raised:
        RedisKeys("redis://127.0.0.1", "run").reserve()
    assert ("TLS" in str(raised.value)) is suspects_tls


def test_an_error_before_the_first_redis_command_is_a_failure(monkeypatch):
    script = Script(monkeypatch, encode_resp("OK"))
    with pytest.raises(NoEffect, match="closed the connection"):
        RedisKeys("redis://ann:pw@127.0.0.1/3", "run").connect(0)
    assert decode_resp(script.sent) == ["AUTH ann pw", "SELECT 3"]
    with pytest.raises(NoEffect, match=r"no node accepts writes \(127.0.0.1:2: the server closed.*:1: the"):
        RedisKeys("redis://127.0.0.1:1,127.0.0.1:2", "run").connect_to_primary(1)


@pytest.mark.parametrize(
    ("command", "replies", "expected"),
    [
        ("ping", ["PONG"], "PONG"),
        ("GET", [["run:a"], "5"], "5"),
        ("GET", ["-LOADING"], FAILED),
        ("GET", [], FAILED),
        ("GET", [["run:a", "other"]], DscheckError),
        ("FLUSHALL", [[]], DscheckError),
        ("FLUSHALL", ["-ERR no keys"], DscheckError),
        ("GET", ["-NOPERM"], DscheckError),
        ("move", [["run:a"]], DscheckError),
    ],
)
def test_on_a_users_redis_a_command_must_name_the_runs_keys(command, replies, expected, create, monkeypatch):
    script, system = Script(monkeypatch, encode_resp(*replies)), create(Redis)
    system.key_space = RedisKeys("redis://127.0.0.1", "run")
    session = system.session()
    if expected is DscheckError:
        with pytest.raises(DscheckError, match=f"`{command}.*is refused"):
            session.run(command, "x")
    else:
        assert find_outcome(session, lambda: session.run(command, "x")) == expected
    assert decode_resp(script.sent)[0] == ("ping x" if command == "ping" else f"COMMAND GETKEYS {command} x")


# -- memcached


@pytest.mark.parametrize(
    ("call", "replies", "expected"),
    [
        ("s.read(1)", "END\n", None),
        ("s.read(1)", "VALUE 1 0 1\n5\nEND\n", 5),
        ("s.read(1)", "VALUE 1 0 2\n5", UNKNOWN),
        ("s.write(1, 2)", "SERVER_ERROR out of memory\n", UNKNOWN),
        ("s.write(1, 2)", "CLIENT_ERROR bad data chunk\n", INVALID),
        ("s.cas(1, None, 2)", "NOT_STORED\n", False),
        ("s.cas(1, 4, 2)", "VALUE 1 0 1 9\n5\nEND\n", False),
        ("s.cas(1, 5, 2)", "VALUE 1 0 1 9\n5\nEND\nEXISTS\n", False),
        ("s.cas(1, 5, 2)", "VALUE 1 0 1 9\n5\nEND\nSTORED\n", True),
    ],
)
def test_memcached(call, replies, expected, play):
    play(Memcached, call, replies.replace("\n", "\r\n").encode(), expected)


@pytest.mark.parametrize(
    ("cls", "reply", "request_"),
    [
        (Memcached, b"VERSION 1.6\r\n", b"version\r\n"),
        (ZooKeeper, b"Zookeeper version: 3.8\nMode: standalone\n", b"srvr"),
        (Redis, b"+PONG\r\n", b"*1\r\n$4\r\nPING\r\n"),
    ],
)
def test_a_server_that_replies_counts_as_up(cls, reply, request_, create, monkeypatch):
    script = Script(monkeypatch, reply)
    assert (create(cls).answers(), script.sent, script.ports) == (True, [request_], [7])


# -- ZooKeeper

NO_NODE, BAD_VERSION, NODE_EXISTS, CONNECTION_LOSS = -101, -103, -110, -4
FIVE_AT_VERSION_3 = struct.pack(">i1s32xi", 1, b"5", 3)


def encode_zookeeper(*replies: int | bytes) -> bytes:
    """Return the reply to the handshake, and then each error code or payload, with the zxid 9."""
    pairs = [(reply, b"") if isinstance(reply, int) else (0, reply) for reply in replies]
    frames = [b"", *(struct.pack(">iqi", 0, 9, code) + payload for code, payload in pairs)]
    return b"".join(struct.pack(">i", len(frame)) + frame for frame in frames)


@pytest.mark.parametrize(
    ("call", "replies", "expected"),
    [
        ("s.read(1)", [NO_NODE], None),
        ("s.read(1)", [FIVE_AT_VERSION_3], 5),
        ("s.write(1, 2)", [], UNKNOWN),
        ("s.write(1, 2)", [NO_NODE, 0], None),
        ("s.write(1, 2)", [NO_NODE, NODE_EXISTS], FAILED),
        *(("s.write(1, 2)", [code], UNKNOWN) for code in (CONNECTION_LOSS, -7, -9)),
        *(("s.write(1, 2)", [code], INVALID) for code in (-5, -6, -8)),
        ("s.cas(1, 4, 2)", [FIVE_AT_VERSION_3], FAILED),
        ("s.cas(1, 5, 2)", [FIVE_AT_VERSION_3, BAD_VERSION], False),
        ("s.cas(1, 5, 2)", [FIVE_AT_VERSION_3, NO_NODE], FAILED),
        ("s.cas(1, None, 2)", [NO_NODE, NODE_EXISTS], False),
        ("s.add(1)", [NO_NODE, 0, 0], FAILED),
        ("s.elements()", [NO_NODE, 0, NO_NODE], LOST),
        ("s.elements()", [struct.pack(">ii1si2s", 2, 1, b"5", 2, b"12")], [5, 12]),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_zookeeper(call, replies, expected, play):
    play(ZooKeeper, call, encode_zookeeper(*replies), expected)


def test_a_zookeeper_cas_writes_at_the_version_that_it_read_or_creates_the_node(play):
    write = play(ZooKeeper, "s.cas(1, 5, 2)", encode_zookeeper(FIVE_AT_VERSION_3, 0), True)[-1]
    assert write[4:] == struct.pack(">iii2si1si", 0, 5, 2, b"/1", 1, b"2", 3)
    _, read, creation = play(ZooKeeper, "s.cas(1, None, 2)", encode_zookeeper(NO_NODE, 0), True)
    assert read[4:] == struct.pack(">iii2s?", 0, 4, 2, b"/1", False)
    assert creation[4:].startswith(struct.pack(">iii2si1s", 0, 1, 2, b"/1", 1, b"2"))


def test_a_new_zookeeper_session_needs_a_node_that_is_not_behind_the_last(play):
    sent = play(ZooKeeper, "s.read(1), s.close(), s.read(1)", encode_zookeeper(NO_NODE), FAILED)
    handshakes = [struct.unpack(">iiqiqi16s", request) for request in sent[::2]]
    assert handshakes == [(44, 0, zxid, 60_000, 0, 16, bytes(16)) for zxid in (0, 9)]


# -- etcd


def encode_http(*replies: dict) -> bytes:
    """A reply with a `message` is an error."""
    texts = [(400 if "message" in reply else 200, json.dumps(reply)) for reply in replies]
    return "".join(
        f"HTTP/1.1 {code} X\r\nContent-Length: {len(text)}\r\n\r\n{text}" for code, text in texts
    ).encode()


NO_LEASE = {"code": 5, "message": "etcdserver: requested lease not found"}
COMPACTED = {"code": 11, "message": "mvcc: required revision has been compacted"}
GET_AT = "Store(s).call('get', {'key': 'a', 'at': 3})"


@pytest.mark.parametrize(
    ("call", "reply", "expected"),
    [
        ("s.write(1, 2)", {"code": 14, "message": "etcdserver: request timed out"}, UNKNOWN),
        *(("s.write(1, 2)", {"code": code, "message": "no"}, INVALID) for code in (3, 7, 12)),
        ("s.cas(1, 2, 3)", {}, False),
        ("s.cas(1, 2, 3)", {"succeeded": True}, True),
        ("Store(s).call('put', {'key': 'a', 'value': 1, 'lease': 1})", NO_LEASE, {"error": "no-lease"}),
        ("Store(s).call('revoke', {'lease': 1})", NO_LEASE, {"succeeded": False}),
        ("Store(s).call('renew', {'lease': 1})", NO_LEASE, UNKNOWN),
        ("Store(s).call('renew', {'lease': 1})", {"result": {}}, FAILED),
        ("Store(s).call('renew', {'lease': 1})", {"result": {"TTL": "1"}}, {"succeeded": True}),
        (
            GET_AT,
            {"code": 11, "message": "mvcc: required revision is a future revision"},
            {"error": "future"},
        ),
        (GET_AT, COMPACTED, {"error": "compacted"}),
        (GET_AT, {"code": 14, "message": "etcdserver: no leader"}, UNKNOWN),
        (GET_AT, {"header": {"revision": "4"}}, {"value": None, "revision": 4}),
    ],
)
def test_etcd(call, reply, expected, play):
    play(Etcd, call, encode_http(reply), expected)


def test_on_a_users_etcd_another_client_may_have_compacted(create, monkeypatch):
    Script(monkeypatch, encode_http(COMPACTED, {"header": {}}))
    system = create(Etcd)
    system.key_space = EtcdKeys("etcd://127.0.0.1", "run")
    session = system.session()
    assert find_outcome(session, lambda: EtcdStore(session).call("get", {"key": "a", "at": 3})) is FAILED
    assert (system.answers(), system.answers()) == (True, False)


def test_after_an_error_the_keys_of_a_users_etcd_are_managed_through_the_next_node(monkeypatch):
    script = Script(monkeypatch, b"")
    keys = EtcdKeys("etcd://127.0.0.1:1,127.0.0.1:2,127.0.0.1:3", "run")
    for _ in range(4):
        with pytest.raises(OSError, match="closed connection"):
            keys._probe_removal()
    assert script.ports == [1, 2, 3, 1]
    assert script.sent[0].startswith(b"POST /v3/kv/deleterange ")


# -- NATS. test_nats_replies.py has the replies that leave the outcome unknown.


def encode_nats(*replies: object) -> bytes:
    """A string is a status, and all else is JSON. The session connects again after the status 503."""
    text = "INFO {}\r\n"
    for reply in replies:
        data = f"NATS/1.0 {reply}\r\n\r\n" if isinstance(reply, str) else json.dumps(reply)
        head = f"HMSG inbox 1 {len(data)}" if isinstance(reply, str) else "MSG inbox 1 ack"
        text += f"{head} {len(data)}\r\n{data}\r\n" + ("INFO {}\r\n" if reply == "503" else "")
    return text.removesuffix("INFO {}\r\n").encode()


def consumer(pending: int, delivered: int) -> dict:
    return {"num_ack_pending": pending, "delivered": {"stream_seq": delivered}}


FIVE_AT_3 = {"message": {"data": "NQ==", "seq": 3}}


@pytest.mark.parametrize(
    ("call", "replies", "expected"),
    [
        ("s.write(1, 2)", ["503"], FAILED),
        ("s.cas(1, 4, 2)", [FIVE_AT_3], FAILED),
        ("s.receive()", [5], (5, "ack")),
        ("s.receive()", ["404", consumer(1, 3), FIVE_AT_3], FAILED),
        ("s.receive()", ["404", consumer(0, 2), FIVE_AT_3], FAILED),
        ("s.receive()", ["503", consumer(0, 0)], FAILED),
        ("s.receive()", ["503", {"error": {"err_code": 10014}}], LOST),
        ("s.elements()", [{"state": {"subjects": [f"element.{n}"]}, "total": 2} for n in (1, 2)], [1, 2]),
        ("s.elements()", [{"state": {"subjects": [f"element.{n}"]}, "total": n} for n in (2, 3)], FAILED),
        ("s.elements()", [{"state": {"subjects": ["element.1"]}, "total": 2}] * 2, UNKNOWN),
    ],
)
def test_nats(call, replies, expected, play):
    play(Nats, call, encode_nats(*replies), expected)


def test_a_nats_queue_is_empty_only_if_its_consumer_has_seen_the_newest_job(play):
    _, *requests = play(Nats, "s.receive()", encode_nats("404", consumer(0, 3), FIVE_AT_3), None)
    assert [request.split(b"HPUB $JS.API.")[1].split()[0] for request in requests] == [
        b"CONSUMER.MSG.NEXT.dscheck.workers",
        b"CONSUMER.INFO.dscheck.workers",
        b"STREAM.MSG.GET.dscheck",
    ]


def test_a_nats_client_answers_a_ping_while_it_waits_for_a_reply(play):
    replies = encode_nats(5).replace(b"MSG", b"PING\r\nMSG")
    assert play(Nats, "s.receive()", replies, (5, "ack"))[-1] == b"PONG\r\n"


def test_a_nats_consumer_is_lost_only_after_a_request_for_that_consumer(play):
    *_, request = play(Nats, "s.receive()", encode_nats("503", {"error": {"err_code": 10014}}), LOST)
    assert b"HPUB $JS.API.CONSUMER.INFO.dscheck.workers " in request


def test_a_nats_cas_expects_the_message_that_it_read(play):
    *_, read, write = play(Nats, "s.cas(1, 5, 2)", encode_nats(FIVE_AT_3, {"seq": 4}), True)
    assert b"HPUB $JS.API.STREAM.MSG.GET.dscheck " in read
    assert read.endswith(b'{"last_by_subj": "value.1"}\r\n')
    assert b"HPUB value.1 " in write
    assert write.endswith(b"Nats-Expected-Last-Subject-Sequence: 3\r\n\r\n2\r\n")


def test_nats_has_at_most_the_five_replicas_of_a_stream(tmp_path):
    with pytest.raises(DscheckError, match="nats supports 1 to 5 nodes, not 6"):
        Nats(tmp_path, network=Network(6))


def test_the_reason_why_nats_refuses_its_stream_is_reported(create, monkeypatch):
    def wait_in_vain(is_ready, goal):
        assert not is_ready()
        raise NotReadyError("nats-server was not ready", "an unrelated line", "wait longer")

    Script(monkeypatch, encode_nats({"error": {"description": "insufficient storage resources available"}}))
    system = create(Nats)
    system.servers = [SimpleNamespace(wait_until=wait_in_vain)]
    with pytest.raises(NotReadyError, match="its last reply was 'insufficient storage"):
        system._create_stream()


def test_a_nats_stream_exists_only_if_the_server_confirms_its_creation(create, monkeypatch):
    for reply, exists in (({"config": {}}, True), ("503", False), ("404", False)):
        script = Script(monkeypatch, encode_nats(reply))
        assert create(Nats)._try_create_stream() is exists
        assert b"HPUB $JS.API.STREAM.CREATE.dscheck " in script.sent[-1]


@pytest.mark.parametrize(("error", "expected"), [("Maximum Payload Violation", INVALID), ("Stale", UNKNOWN)])
def test_a_nats_protocol_error(error, expected, play):
    play(Nats, "s.write(1, 2)", f"INFO {{}}\r\n-ERR '{error}'\r\n".encode(), expected)


@pytest.mark.parametrize(("code", "expected"), [(10059, LOST), (10008, FAILED)])
def test_a_nats_stream_is_lost_only_if_the_server_says_so(code, expected, create, monkeypatch):
    Script(monkeypatch, encode_nats("503", {"error": {"err_code": code}}))
    session = create(Nats).session()

    def write():
        with session.transaction():
            session.write(1, 2)

    assert find_outcome(session, write) is expected


# -- Kafka and RabbitMQ, whose drivers encode the requests


@pytest.mark.parametrize(
    ("after", "code", "end", "expected"),
    [(3, 0, 3, []), (3, 0, 4, FAILED), (0, 1, 0, LOST), (3, 1, 0, UNKNOWN), (0, 6, 0, UNKNOWN)],
)
def test_an_empty_kafka_fetch_is_a_result_only_at_the_end_of_the_log(after, code, end, expected, create):
    session = create(Kafka).session()
    partition = SimpleNamespace(error_code=code, records=b"", high_watermark=end)

    def fetch(*request):
        assert request == ("consumer.FetchRequest", -1, 0, 0, 2048, 0, [("records", [(0, after, 2048)])])
        return SimpleNamespace(responses=[SimpleNamespace(partitions=[partition])])

    session.run = fetch
    assert find_outcome(session, lambda: session.poll(after)) == expected


@pytest.mark.parametrize("leader", [0, -1])
def test_a_kafka_client_fails_while_no_leader_is_known(leader, create, monkeypatch):
    script, session = Script(monkeypatch, b""), create(Kafka).session()
    partition = SimpleNamespace(leader_id=leader)
    metadata = SimpleNamespace(topics=[SimpleNamespace(partitions=[partition])])
    session.run = lambda *request: request == ("metadata.MetadataRequest", [("records",)], True) and metadata
    assert find_outcome(session, session.connect) == (partition if leader == 0 else FAILED)
    assert (session.is_open, len(script.ports)) == ((True, 2) if leader == 0 else (False, 1))


@pytest.mark.parametrize(
    ("message", "others", "has_jobs", "expected"),
    [
        (SimpleNamespace(body="5", delivery_tag=2), {"other"}, True, (5, 2)),
        (None, set(), False, None),
        (None, set(), True, FAILED),
        (None, {"other"}, False, FAILED),
    ],
)
def test_a_rabbitmq_queue_is_empty_only_if_no_job_is_held(message, others, has_jobs, expected, create):
    system = create(RabbitMQ)
    system.consumers, system.has_jobs = set(others), lambda: has_jobs
    session = system.session()
    session.run = lambda *request: {("basic_get", "jobs"): message}[request]
    assert find_outcome(session, session.receive) == expected


@pytest.mark.parametrize(
    ("failing", "expected", "is_up"), [("connect", FAILED, False), ("", LOST, True)], ids=["down", "no queue"]
)
def test_a_rabbitmq_error(failing, expected, is_up, create, monkeypatch):
    system = create(RabbitMQ)
    system.consumers = set()

    def respond(name, *arguments, **options):
        if name == failing:
            raise ConnectionRefusedError
        creates_queue = name == "queue_declare" and not options.get("passive")
        if arguments == ("jobs",) and not creates_queue:
            raise system.module.exceptions.NotFound("no queue 'jobs' in vhost '/'")
        return connection

    names = ("connect", "channel", "collect", "settimeout", "basic_get", "queue_declare")
    connection = SimpleNamespace(
        server_properties={"version": "4.1"}, **{n: partial(respond, n) for n in names}
    )
    connection.sock = connection
    monkeypatch.setattr(system.module, "Connection", lambda address, **options: connection)
    Script(monkeypatch, None)
    session = system.session()
    assert (find_outcome(session, session.receive), system.answers()) == (expected, is_up)


# -- S3


def test_an_s3_request_fails_only_if_it_was_not_sent():
    errors = pytest.importorskip("botocore.exceptions")
    connection = object.__new__(Connection)  # without boto3's client, which is slow to create
    connection._settings = SimpleNamespace(bucket="b", credentials=SimpleNamespace(redact=str))
    for error, expected in (
        (errors.ConnectTimeoutError(endpoint_url=""), NoEffect),
        (errors.EndpointConnectionError(endpoint_url="", error=ConnectionRefusedError("refused")), NoEffect),
        (errors.ReadTimeoutError(endpoint_url=""), OSError),
        (errors.ConnectionClosedError(endpoint_url=""), OSError),
    ):
        connection._client = Mock(**{"put_object.side_effect": error})
        with pytest.raises(expected):
            connection.request("put_object", Key="a")


NO_BUCKET = ReplyError("no such bucket", 404, "NoSuchBucket")


@pytest.mark.parametrize(
    ("listing", "expected"),
    [
        (NO_BUCKET, LOST),
        (ReplyError("busy", 503, "SlowDown"), UNKNOWN),
        (OSError(), UNKNOWN),
        (None, UNKNOWN),
    ],
)
def test_an_s3_bucket_is_lost_only_if_a_listing_confirms_it(listing, expected, monkeypatch):
    Script(monkeypatch, None)
    session = S3Session(Mock(), Mock())
    session.list_objects = Mock(side_effect=listing)

    def write():
        with session.transaction():
            raise NO_BUCKET

    assert find_outcome(session, write) is expected


def test_the_removal_of_an_s3_prefix_is_retried_until_it_succeeds_or_the_time_is_over(monkeypatch):
    monkeypatch.setattr(s3_prefix, "Connection", Mock())
    monkeypatch.setattr(s3_prefix, "sleep", Mock())
    monkeypatch.setattr(s3_prefix, "monotonic", count(0, 5).__next__)
    prefix = s3_prefix.Prefix(Mock(folder=""), "run")
    prefix._is_owned = True
    slow_down = OSError("slow down")
    batches = Mock(side_effect=[slow_down, NoEffect(), "a key", slow_down, slow_down, None, *[slow_down] * 3])

    def remove_batch():
        if key := batches():  # progress postpones the deadline
            prefix._removed.add(key)
        return bool(key)

    prefix._remove_batch = remove_batch
    prefix.release()
    with pytest.raises(DscheckError, match=r"objects under run/ are left behind.*slow down"):
        prefix.release()


# -- SQL


def classify(system, error: Exception) -> set[str]:
    tests = ("is_refused", "is_conflict", "is_invalid", "_is_read_only_error")
    return {name.split("is_")[1] for name in tests if getattr(system, name)(error)}


def test_postgres_errors(create):
    system = create(Postgres)
    meanings = {
        "40001 40P01": {"refused", "conflict"},
        "23505 25P02": {"refused"},
        "55P03": {"conflict"},
        "25006": {"read_only_error"},
        "42601 42P01 3F000 0A000": {"invalid"},
        "42P06 42P07 42701 42710 40003 57P01 08006 53100": set(),
    }
    for states, meaning in meanings.items():
        for state in states.split():
            assert classify(system, system.module.errors.lookup(state)()) == meaning, state
    assert classify(system, system.module.OperationalError("connection lost")) == set()
    assert classify(system, system.module.ProgrammingError("too few parameters")) == {"invalid"}


def test_mariadb_errors(create):
    system = create(MariaDB)
    names = (
        "BAD_DB_ERROR BAD_TABLE_ERROR NON_UNIQ_ERROR BAD_FIELD_ERROR NONUNIQ_TABLE KEY_COLUMN_DOES_NOT_EXITS "
        "UNKNOWN_TABLE KEY_DOES_NOT_EXITS UNKNOWN_SYSTEM_VARIABLE SP_DOES_NOT_EXIST FIELD_SPECIFIED_TWICE "
        "WRONG_VALUE_COUNT_ON_ROW WRONG_NUMBER_OF_COLUMNS_IN_SELECT OPERAND_COLUMNS SP_WRONG_NO_OF_ARGS "
        "NO_DEFAULT_FOR_FIELD UPDATE_TABLE_USED NO_TABLES_USED INVALID_GROUP_FUNC_USE WRONG_USAGE "
        "NOT_SUPPORTED_YET "
        "DERIVED_MUST_HAVE_ALIAS DBACCESS_DENIED_ERROR TABLEACCESS_DENIED_ERROR COLUMNACCESS_DENIED_ERROR "
        "SPECIFIC_ACCESS_DENIED_ERROR PROCACCESS_DENIED_ERROR"
    )
    codes = system.module.constants.ER
    invalid = (
        *(getattr(codes, name) for name in names.split()),
        1582,
        1630,
        4078,
    )  # PyMySQL lacks three names
    meanings = {
        (codes.LOCK_DEADLOCK, codes.LOCK_WAIT_TIMEOUT, codes.CHECKREAD): {"refused", "conflict"},
        (codes.OPTION_PREVENTS_STATEMENT, 1836): {"read_only_error"},
        invalid: {"invalid"},
        (codes.ERROR_DURING_COMMIT, codes.SERVER_SHUTDOWN, codes.QUERY_INTERRUPTED, 2006, 2013): set(),
    }
    for numbers, meaning in meanings.items():
        for number in numbers:
            assert classify(system, system.module.OperationalError(number, "text")) == meaning, number
    assert classify(system, system.module.OperationalError()) == set()
