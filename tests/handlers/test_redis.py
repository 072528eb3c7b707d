"""Handlers on a real Redis server."""

import socket
import time
import uuid
from contextlib import ExitStack, suppress

import pytest
import redis
import redis.asyncio
from redis.backoff import NoBackoff
from redis.retry import Retry

from dscheck import DscheckError
from dscheck.recording.systems.key_value.redis import Redis
from dscheck.testing import concurrently, database
from dscheck.testing.handlers.databases.base import open_store
from dscheck.testing.handlers.databases.relay import HOST, get_relay
from faults.recording.available import is_installed, started_open
from handlers.checks import fails, is_refused, passes

pytestmark = [pytest.mark.server, pytest.mark.skipif(not is_installed("redis"), reason="needs Redis")]
PASSWORD = uuid.uuid4().hex


def connect(url, **options):
    return redis.Redis.from_url(url, retry=Retry(NoBackoff(), 0), **options)


@pytest.fixture(scope="module")
def private():
    with database("redis") as db:
        yield db


@pytest.fixture(scope="module")
def server_url():
    """A server that stands for a user's."""
    with started_open(Redis) as system:
        address = f"127.0.0.1:{system.ports[0]}"
        with connect(f"redis://{address}") as client:
            client.config_set("requirepass", PASSWORD)
        yield f"redis://:{PASSWORD}@{address}"


@pytest.fixture
def direct(server_url):
    with connect(server_url) as client:
        yield client
        client.flushall()


@pytest.fixture
def shared(server_url, direct):
    with database(server_url) as db:
        yield db


@pytest.fixture(params=["private", "shared"])
def db(request):
    return request.getfixturevalue(request.param)


@pytest.fixture(params=[2, 3], ids=["resp2", "resp3"])
def client(request, db):
    with connect(db.url, protocol=request.param) as client:
        client.flushdb()
        yield client


@pytest.mark.smoke
def test_only_a_transaction_makes_a_pipeline_atomic(db, client):
    def create_body(transaction):
        def claim():
            return client.pipeline(transaction).get("owner").set("owner", "me").execute()[0]

        return lambda: concurrently(claim, claim)

    assert "SET owner me" in fails(create_body(False), db)
    assert passes(create_body(True), db)


def test_watch_with_retries(db, client):
    def add(pipeline):
        count = int(pipeline.get("count") or 0)
        pipeline.multi()
        pipeline.set("count", count + 1)

    def create_body(watched):
        return lambda: concurrently(*[lambda: client.transaction(add, watched)] * 2)

    assert "MULTI; SET count 1; EXEC" in fails(create_body("other"), db)
    assert passes(create_body("count"), db)


def test_loading_a_script_is_no_step(db, client):
    script = client.register_script(f"return redis.call('INCR', 'made' .. 'up') -- {uuid.uuid4()}")

    def body():
        assert sorted(concurrently(script, script)) == [1, 2]

    assert passes(body, db) == passes(body, db)


@pytest.mark.smoke
def test_blocking_pop_gets_a_job_or_times_out(db, client):
    def take():
        return bool(client.blpop("jobs", 3))

    def body():
        first, second, _ = concurrently(take, take, lambda: client.rpush("jobs", "a"))
        assert first != second

    assert passes(body, db, schedules=10)


def test_pop_without_a_timeout_hangs(private):
    with connect(private.url, socket_timeout=None) as client:
        report = fails(lambda: concurrently(lambda: client.blpop("none"), lambda: client.get("a")), private)
    assert "BLPOP none 0" in report


def test_stream_read_from_the_end_misses_an_entry(db, client):
    def create_body(start):
        def body():
            entries, _ = concurrently(
                lambda: client.xread({"log": start}, block=3000), lambda: client.xadd("log", {"a": 1})
            )
            assert entries

        return body

    assert "XREAD BLOCK 3000" in fails(create_body("$"), db, compare=False)
    assert passes(create_body("0"), db)


def test_late_subscriber_misses_a_message(db, client):
    def finish():
        client.set("done", 1)
        client.publish("news", "done")

    def create_body(checks_again):
        def wait():
            if client.get("done"):
                return
            with client.pubsub() as news:
                news.subscribe("news")
                assert news.get_message(timeout=3)["channel"] == b"news"
                assert (checks_again and client.get("done")) or news.get_message(timeout=3)

        return lambda: concurrently(wait, finish)

    assert "PUBLISH news done" in fails(create_body(False), db)
    assert passes(create_body(True), db)


def test_time_to_live_of_another_handler_is_a_race(private):
    def store_in_two_steps(value, seconds):
        client.set("session", value)
        client.expire("session", seconds)

    def store(value, seconds):
        client.set("session", value, ex=seconds)

    def create_body(handle):
        return lambda: concurrently(lambda: handle("short", 600), lambda: handle("long", 86400))

    with connect(private.url) as client:
        client.set("from a fixture", 1, ex=9000)
        assert "EXPIRE session 600" in fails(create_body(store_in_two_steps), private)
        assert "session.expires" in passes(create_body(store), private)
        client.flushall()


def test_key_that_expires_only_in_a_serial_order_is_no_race(private):
    def count_atomically():
        client.incr("requests")
        client.expire("requests", 10)
        time.sleep(6)

    def count():
        client.set("requests", int(client.get("requests") or 0) + 1, ex=10)
        client.set("work", 1)

    with connect(private.url) as client:
        client.set("bystander", 1, ex=9)
        assert passes(lambda: concurrently(count_atomically, count_atomically), private, preemptions=1)
        assert "requests is '1'" in fails(lambda: concurrently(count, count), private)
        client.flushall()


def test_lease_expires_during_a_sleep(db, client):
    def create_body(lease):
        def add():
            while not client.set("lock", 1, nx=True, ex=lease):
                time.sleep(400)
            count = int(client.get("count") or 0)
            time.sleep(1000)
            client.set("count", count + 1)
            client.delete("lock")

        def body():
            concurrently(add, add)
            assert client.get("count") == b"2"

        return body

    assert "SET lock 1" in fails(create_body(100), db)
    assert passes(create_body(5000), db, schedules=20)


@pytest.mark.parametrize("fault", ["crash", "lose_replies"])
def test_retry_needs_an_idempotent_command(private, fault):
    def create_body(write):
        return lambda: concurrently(lambda: bool(write("paid", 1) + 1), lambda: client.get("other"))

    with connect(private.url) as client:
        assert "RPUSH paid 1" in fails(create_body(client.rpush), private, **{fault: True})
        assert passes(create_body(client.sadd), private, **{fault: True})


def test_asyncio_with_a_lock(db):
    def create_body(names):
        async def add(client, name):
            async with client.lock(name, timeout=600):
                await client.set("sum", int(await client.get("sum") or 0) + 1)

        async def body():
            async with redis.asyncio.Redis.from_url(db.url) as client:
                await concurrently(lambda: add(client, names[0]), lambda: add(client, names[1]))

        return body

    assert "SET sum 1" in fails(create_body("ab"), db)
    assert passes(create_body("aa"), db, schedules=20)


def call(db, method, *arguments):
    with get_relay().lock():
        return getattr(open_store(db), method)(*arguments)


@pytest.mark.smoke
def test_all_types_are_restored_and_read(db, client):
    client.set(b"\xfe", b"\xff\0", ex=9000)
    client.rpush("list", "é", "a")
    client.sadd("set", "a")
    client.hset("hash", "a", 1)
    client.zadd("zset", {"a": 1.5})
    client.xadd("stream", {"a": 1})
    client.xgroup_create("stream", "all", 0)
    client.xreadgroup("all", "ann", {"stream": ">"})
    call(db, "save")
    call(db, "pass_time", 5000)
    assert 0 < client.ttl(b"\xfe") <= 4000
    client.rename("list", "new")
    call(db, "restore")
    assert client.ttl(b"\xfe") > 4000
    [table] = call(db, "read")
    assert [row["key"] for row in table.rows if row["expires"]] == [b"\xfe"]
    assert {row["key"]: row["value"] for row in table.rows} == {
        b"\xfe": b"\xff\0",
        "list": ["é", "a"],
        "set": {"a"},
        "hash": {"a": "1"},
        "zset": {"a": 1.5},
        "stream": {"entry 1": {"a": "1"}, "group 'all'": {"unread": 0, "pending": [["entry 1", "ann"]]}},
    }


@pytest.mark.parametrize(("seconds", "is_written", "commits"), [(1, 0, 1), (1, 1, 0), (9001, 0, 0)])
def test_time_breaks_a_watch_only_by_expiry(db, client, seconds, is_written, commits):
    client.set("a", 1, ex=9000)
    with client.pipeline() as pipeline, suppress(redis.WatchError):
        pipeline.watch("a")
        if is_written:
            client.incr("a")
        call(db, "pass_time", seconds)
        pipeline.multi()
        pipeline.set("b", 1).execute()
    assert client.exists("b") == commits


def test_private_server_has_all_databases(private):
    with connect(f"redis://{private.host}:{private.port}/3") as client:
        call(private, "save")
        client.set("a", 1)
        assert "a (database 3)" in [row["key"] for row in call(private, "read")[0].rows]
        call(private, "restore")
        assert not client.keys()


def test_replies_are_those_of_a_direct_connection(client, server_url, direct):
    script = (
        "SET a x;INCR a;MULTI;INCR a;BLPOP b 9;EXEC;MULTI;GET;EXEC;EXEC;BLPOP b x;BLPOP a 1;BLPOP b 0.01;"
        "BLMOVE b c LEFT LEFT 0.01;XREAD BLOCK 1 STREAMS s $;ZADD z 1.5 a;BZPOPMIN z 1;EVALSHA abc 0"
    )

    def run(client):
        connection, replies = client.connection_pool.get_connection(), []
        for command in script.split(";"):
            connection.send_command(*command.split())
            try:
                replies.append(repr(connection.read_response()))
            except redis.ResponseError as error:
                replies.append(str(error))
        return replies

    with connect(server_url, protocol=client.get_connection_kwargs()["protocol"]) as same_protocol:
        assert run(client) == run(same_protocol)


@pytest.mark.parametrize(
    "command",
    [
        pytest.param("FLUSHALL", marks=pytest.mark.smoke),
        *("SELECT 0", "SWAPDB 0 15", "MOVE a 0", "COPY a b DB 0", "RESET", "SCRIPT FLUSH", "CONFIG SET hz 9"),
        *("EVAL redis.call('flushall') 0", "EVAL redis.pcall('select',0);redis.call('del','theirs') 0"),
    ],
)
def test_url_refuses_what_reaches_other_data(shared, direct, command):
    direct.set("theirs", 1)
    with connect(shared.url) as client:
        client.set("a", 1)
        assert "is refused" in is_refused(lambda: client.execute_command(*command.split()), shared)
    assert direct.keys() == [b"theirs"]


def test_url_claims_only_unused_databases(server_url, direct):
    for number in range(3, 16):
        direct.set("theirs", 1)
        direct.move("theirs", number)
    before = direct.info("keyspace")
    with ExitStack() as stack:
        first, second, third = (stack.enter_context(database(server_url)) for _ in range(3))
        assert (first.name, second.name) == ("2", "1")
        stack.enter_context(connect(first.url)).set("ours", 1)
        with pytest.raises(DscheckError, match="there is none"):
            open_store(third)
    assert direct.info("keyspace") == before


def test_url_keeps_a_key_that_another_program_adds(shared, server_url):
    with connect(f"{server_url}/{shared.name}") as other:
        other.set("theirs", 1)
        with pytest.raises(DscheckError, match="'theirs' in database"):
            call(shared, "restore")
        shared.close()
        assert other.keys() == [b"theirs"]


def test_url_has_its_own_channels(shared, direct):
    with direct.pubsub() as theirs, connect(shared.url) as client:
        theirs.subscribe("news")
        theirs.get_message(timeout=None)
        assert client.publish("news", 1) == client.eval("return redis.call('publish', 'news', 1)", 0) == 0


def test_url_has_its_own_password(shared):
    assert PASSWORD not in shared.url
    for login in ("", f":{PASSWORD}@"):
        with (
            connect(f"redis://{login}{shared.host}:{shared.port}") as client,
            pytest.raises(redis.AuthenticationError),
        ):
            client.get("a")


@pytest.mark.parametrize("typo", ["x", "/"])
def test_errors_hide_the_password(server_url, typo):
    with pytest.raises(DscheckError) as caught:
        open_store(database(server_url.replace("@", f"{typo}@")))
    caught.traceback = caught.traceback[1:]
    assert PASSWORD not in str(caught.getrepr(funcargs=True, showlocals=True))


def test_reply_is_not_held_behind_a_blocked_command(private):
    with connect(private.url, socket_timeout=None) as client:
        connection = client.connection_pool.get_connection()
        connection.send_packed_command(connection.pack_commands([("SET", "a", 1), ("BLPOP", "jobs", 0)]))
        assert connection.read_response() == b"OK"
        client.rpush("jobs", "a")
        assert connection.read_response() == [b"jobs", b"a"]
        client.flushall()


def test_task_gets_a_reply_before_a_blocked_command_ends(private):
    async def take(client):
        connection = await client.connection_pool.get_connection()
        await connection.send_packed_command(connection.pack_commands([("INCR", "a"), ("BLPOP", "jobs", 0)]))
        await client.rpush("jobs", await connection.read_response())
        await connection.read_response()

    async def body():
        async with redis.asyncio.Redis.from_url(private.url) as client:
            await concurrently(lambda: take(client), lambda: client.exists("other"))

    assert "pipeline" not in passes(body, private)


def test_reply_that_a_blocking_driver_does_not_get_is_named(private):
    def take():
        client.pipeline(transaction=False).incr("a").blpop("jobs", 1).execute()

    with connect(private.url) as client:
        assert "a pipeline's first replies" in passes(lambda: concurrently(take, take), private)


def test_the_relay_gets_what_a_client_holds_back_by_nagles_algorithm(private):
    """Otherwise a program would seem idle before its request has come, and another handler would get it."""
    relay = get_relay()
    with socket.create_connection((HOST, private.port)) as client:
        for _ in range(20):  # after a few exchanges, Linux delays its acknowledgements
            client.sendall(b"*1\r\n$4\r\nPING\r\n")
            assert client.recv(99) == b"+PONG\r\n"
        with relay.lock():
            [link] = [link for link in relay.links if link.ports[0] == client.getsockname()[1]]
            before = link.received_bytes
            sent = client.send(b"*1\r\n") + client.send(b"$4\r\nPING\r\n")
            relay.pump()
            assert link.received_bytes == before + sent


def test_a_nearly_full_server_is_refused(server_url, direct):
    direct.set("theirs", 1)
    direct.config_set("maxmemory", "8mb")
    try:
        with pytest.raises(DscheckError, match="MB are free"), database(server_url) as db:
            connect(db.url)
    finally:
        direct.config_set("maxmemory", 0)
