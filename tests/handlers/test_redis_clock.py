"""The clocks of Redis follow the sleeps."""

import time

import pytest

from dscheck.testing import concurrently
from handlers.checks import fails, passes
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
