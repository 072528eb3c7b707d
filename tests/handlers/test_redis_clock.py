"""The clocks of Redis follow the sleeps."""

import time
from functools import partial

import pytest

from dscheck.testing import concurrently
from dscheck.testing.handlers.databases.redis import known
from handlers.checks import fails, is_refused, passes
from handlers.test_redis import call, client, connect, db, direct, private, pytestmark, server_url, shared

__all__ = ["client", "db", "direct", "private", "pytestmark", "server_url", "shared"]

DAY = 86400
RUN = "return redis.call(unpack(ARGV))"


@pytest.fixture(params=["alone", "script", "transaction"])
def send(request, db, client):
    """A function that returns the raw reply to a command, after a day has passed."""

    def send(*words):
        if request.param == "transaction":
            return client.pipeline().execute_command(*words).execute()[0]
        return client.execute_command(*(("EVAL", RUN, 0) if request.param == "script" else ()), *words)

    client.response_callbacks.clear()
    call(db, "save")
    call(db, "pass_time", DAY)
    yield send
    call(db, "restore")


def test_time_and_stream_ids(send):
    before = time.time() + DAY
    seconds, microseconds = map(int, send("TIME"))
    ids = [send("XADD", "log", "MAXLEN", "~", 9, "*", "a", "*").split(b"-") for _ in range(3)]
    times = [seconds + microseconds / 1e6, *(int(milliseconds) / 1000 for milliseconds, _ in ids)]
    assert all(before - 0.001 <= one <= time.time() + DAY for one in times)
    assert send("XADD", "other", "1-1", "a", "*") == b"1-1"


@pytest.mark.parametrize(
    ("command", "unit"),
    [("SET a 1 EXAT", 1), ("SET a 1 GET pxat", 1000), ("GETEX a EXAT", 1), ("PEXPIREAT a", 1000)],
)
def test_deadline(db, send, command, unit):
    deadline = int(time.time()) + DAY + 9000
    send("SET", "a", 1)
    assert send("EXPIRETIME", "a") == -1
    send(*command.split(), deadline * unit)
    assert (send("EXPIRETIME", "a"), send("PEXPIRETIME", "a")) == (deadline, deadline * 1000)
    call(db, "pass_time", 9001)
    assert not send("EXISTS", "a")


def test_idle_times(db, client):
    client.xadd("jobs", {"a": 1})
    client.xgroup_create("jobs", "all", 0)
    call(db, "save")
    call(db, "pass_time", DAY)
    client.set("a", 1)
    client.xreadgroup("all", "ann", {"jobs": ">"})
    call(db, "pass_time", 9000)
    [entry], [consumer] = (
        client.xpending_range("jobs", "all", "-", "+", 9),
        client.xinfo_consumers("jobs", "all"),
    )
    idle_times = entry["time_since_delivered"] / 1000, consumer["idle"] / 1000, client.object("idletime", "a")
    call(db, "restore")
    assert all(9000 <= seconds < DAY for seconds in idle_times)
    assert entry["times_delivered"] == 1


def test_message_of_a_slow_worker_is_claimed(private):
    def work():
        for _, [(key, _)] in store.xreadgroup("all", "slow", {"jobs": ">"}):
            time.sleep(2000)
            store.incr("done")
            store.xack("jobs", "all", key)

    def reap():
        time.sleep(1500)
        if store.xautoclaim("jobs", "all", "reaper", min_idle_time=1_000_000)[1]:
            store.incr("done")

    def body():
        store.xgroup_create("jobs", "all", mkstream=True)
        store.xadd("jobs", {"n": 1})
        concurrently(work, reap)
        assert store.get("done") == b"1"

    with connect(private.url, protocol=2) as store:
        store.flushall()
        assert "XAUTOCLAIM" in fails(body, private)


@pytest.mark.parametrize("seconds", [0, 1])
def test_function_that_reads_the_clock_is_a_doubt(private, seconds):
    def read():
        time.sleep(seconds)
        store.fcall("now", 0)

    with connect(private.url) as store:
        source = "#!lua name=clock\nredis.register_function('now', function() return redis.call('TIME') end)"
        store.function_load(source, replace=True)
        summary = passes(lambda: concurrently(read, read), private, accept="simplified:shows_real_time")
    assert ("did not follow the sleeps" in summary) == bool(seconds)


def require_command(db, name):
    with connect(db.url, protocol=2) as client:
        client.response_callbacks.clear()
        if client.execute_command("COMMAND", "INFO", name) == [None]:
            pytest.skip(f"needs a server with {name}")


@pytest.mark.parametrize(
    ("command", "query"),
    [
        ("MSETEX 2 a 1 exat 2 EXAT {}", "TTL a"),
        ("INCREX a EXAT {}", "TTL a"),
        ("HSETEX a EXAT {} FIELDS 1 f 1", "HTTL a FIELDS 1 f"),
    ],
)
def test_deadline_of_a_recent_command(db, send, command, query):
    require_command(db, command.split()[0])
    send(*command.format(int(time.time()) + DAY + 9000).split())
    reply = send(*query.split())
    assert 0 < (reply[0] if isinstance(reply, list) else reply) <= 9000
    call(db, "pass_time", 9001)
    assert not send("EXISTS", "a")


def test_fields_of_a_hash_age_and_are_restored(db, client):
    require_command(db, "HEXPIRE")
    client.hset("leases", mapping={"short": 1, "long": 2, "lasting": b"\xff"})
    client.hexpire("leases", DAY, "short")
    client.hexpire("leases", 3 * DAY, "long")
    client.expire("leases", 9 * DAY)
    call(db, "save")
    for _ in range(2):
        [table] = call(db, "read")
        rows = {row["key"]: (row["value"], round(row["expires"] / DAY)) for row in table.rows}
        assert rows == {
            "leases": ({"lasting": b"\xff"}, 9),
            "leases (field short)": ("1", 1),
            "leases (field long)": ("2", 3),
        }
        call(db, "pass_time", 2 * DAY)
        gone, left, lasting = client.httl("leases", "short", "long", "lasting")
        assert (gone, round(left / DAY), lasting) == (-2, 1, -1)
        call(db, "restore")


def test_subscriber_learns_that_a_field_has_expired(private):
    require_command(private, "HEXPIRE")
    with connect(private.url) as store, store.pubsub() as events:
        store.config_set("notify-keyspace-events", "Eh")
        store.hset("leases", "job", 1)
        store.hexpire("leases", DAY, "job")
        events.subscribe("__keyevent@0__:hexpired")
        assert events.get_message(timeout=60)["type"] == "subscribe"
        call(private, "pass_time", 2 * DAY)
        store.ping()  # the relay then passes on what was published
        assert events.get_message(timeout=60)["data"] == b"leases"
        store.config_set("notify-keyspace-events", "")


@pytest.mark.parametrize("lease", [2000, 9000])
def test_lease_in_a_field_runs_out(private, lease):
    def body():
        holders = []

        def work(delay):
            time.sleep(delay)
            if store.hsetnx("leases", "job", 1):
                store.hexpire("leases", lease, "job")
                holders.append(delay)
                assert len(holders) == 1
                time.sleep(5000)
                holders.pop()

        concurrently(partial(work, 0), partial(work, 3000))

    require_command(private, "HEXPIRE")
    with connect(private.url) as store:
        store.flushall()
        if lease < 5000:
            assert "An assertion fails" in fails(body, private, compare=False, preemptions=1)
        else:
            assert passes(body, private, compare=False, preemptions=1)


def test_ignoring_a_hash_ignores_its_expiring_fields(private):
    def count():
        store.hset("counts", "a", int(store.hget("counts", "a") or 0) + 1)
        store.hexpire("counts", DAY, "a")

    require_command(private, "HEXPIRE")
    with connect(private.url) as store:
        store.flushall()
        assert "counts (field a)" in fails(lambda: concurrently(count, count), private)
        assert passes(lambda: concurrently(count, count), private, ignore=["counts"])


@pytest.mark.parametrize("is_in_script", [False, True])
def test_command_that_may_have_an_unknown_timer_is_a_doubt_after_a_sleep(private, monkeypatch, is_in_script):
    def race(seconds, expected=b"1"):
        def work():
            if is_in_script:
                store.eval("return redis.call(ARGV[1], KEYS[1], 1)", 1, "a", "setnx")
            else:
                store.setnx("a", 1)
            if seconds:
                time.sleep(seconds)
            assert store.get("a") == expected

        return partial(concurrently, work, work)

    monkeypatch.setattr(known, "_WITH_KNOWN_TIMERS", known._WITH_KNOWN_TIMERS - {"SETNX"})
    with connect(private.url) as store:
        store.flushall()
        assert passes(race(0), private)
        assert 'accept=["unknown-timer:SETNX"]' in is_refused(race(9), private)
        assert "SETNX may have a timer" in is_refused(race(9, expected=None), private)
