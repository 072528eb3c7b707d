"""What could hide a race from the search, or fake one: state in memory, random values, clocks, bypasses."""

import asyncio
import hashlib
import random
import re
import socket
import sqlite3
import ssl
import threading
import time
from collections import OrderedDict, deque
from contextlib import ExitStack, closing, suppress
from dataclasses import dataclass, field
from functools import cache, partial
from itertools import count

import pytest

from dscheck.testing import concurrently, database
from dscheck.testing.handlers.execution.fixtures import Fixtures
from handlers.checks import fails, is_refused, passes, sql

pytestmark = pytest.mark.slow


@pytest.fixture
def db():
    with database("sqlite") as db:
        sql(db, "CREATE TABLE items (value)")
        yield db


@dataclass(slots=True)
class Service:
    sent: set[str] = field(default_factory=set)
    connection: object = None


def test_each_run_gets_the_data_of_a_fixture_as_it_was(db):
    def body(service):
        def send_once():
            if "mail" not in service.sent:
                sql(db, "INSERT INTO items VALUES ('mail')")
                service.sent.add("mail")

        concurrently(send_once, send_once)

    assert "No serial order" in fails(body, db, fixtures={"service": Service()})


def test_fixture_is_restored_without_a_database():
    def body(cache):
        def get():
            if "key" not in cache:
                cache["key"] = object()
            return cache["key"]

        first, second = concurrently(get, get)
        assert first is second

    assert "An assertion fails" in fails(body, fixtures={"cache": {}}, compare=False)


def test_containers_and_attributes_are_restored():
    class Holder:
        pass

    holder = Holder()
    holder.parts = parts = (OrderedDict(a=[1], b=2), deque([1], maxlen=2), {3}, Service())
    fixtures = Fixtures({"holder": holder}, lambda cls: cls in (Holder, Service))
    parts[0]["a"].append(2)
    parts[0].move_to_end("a")
    parts[1].extend([2, 3])
    parts[2].clear()
    parts[3].connection = "open"
    holder.parts, holder.added = None, 1
    fixtures.restore()
    assert vars(holder) == {"parts": (OrderedDict(a=[1], b=2), deque([1]), {3}, Service())}
    assert holder.parts is parts


def test_fixture_that_gains_a_resource_is_a_doubt(db):
    def body(service):
        service.connection = service.connection or sqlite3.connect(":memory:")
        concurrently(*[partial(sql, db, "SELECT value FROM items")] * 2)

    service = Service()
    message = is_refused(body, db, fixtures={"service": service})
    assert "runs have changed `service`" in message
    assert 'accept=["unrestored-fixture:service"]' in message
    service.connection.close()


def test_request_that_only_the_first_run_makes_is_a_doubt(db):
    cache = []

    def read():
        if not cache:
            cache.append(sql(db, "SELECT count(*) FROM items"))
        sql(db, "SELECT value FROM items")

    def body():
        cache.clear()
        concurrently(read, read)

    assert "only the first run made the request at" in is_refused(lambda: concurrently(read, read), db)
    assert passes(body, db, preemptions=1)


def test_cache_that_leaves_no_request_is_named_in_the_error(db):
    read = cache(partial(sql, db, "SELECT value FROM items"))
    message = is_refused(lambda: concurrently(read, read), db)
    assert "only the first run" in message
    assert "connect to db.url" not in message


def test_generator_of_a_fixture_repeats_its_values(db):
    drawn = set()

    def body(generator):
        drawn.add(generator.random())
        concurrently(*[partial(sql, db, "SELECT value FROM items")] * 2)

    assert "random generators in fixtures" in passes(body, db, fixtures={"generator": random.Random(1)})
    assert drawn == {random.Random(1).random()}


def test_race_that_needs_the_same_random_choice_is_found_and_replayed(db):
    sql(db, "INSERT INTO items VALUES (1), (2), (3), (4)")

    def claim():
        value = random.choice(sql(db, "SELECT value FROM items"))
        sql(db, "DELETE FROM items WHERE value = ?", value)
        return value

    def claim_twice():
        first, second = concurrently(claim, claim)
        assert first != second

    replay = re.search(r'replay="(.* seed \d+)"', fails(claim_twice, db))[1]
    assert replay in fails(claim_twice, db, replay=replay, schedules=1)
    assert "no race needs other random values (1 seed tried)" in passes(claim_twice, db, schedules=6)


@pytest.mark.parametrize("is_serial_slow", [False, True])
def test_signed_timestamps_may_be_equal_or_not(db, is_serial_slow, monkeypatch):
    """The clock moves on to the next second only in serial runs, or only when the handlers overlap."""
    now = [time.time() // 1]
    monkeypatch.setattr("dscheck.testing.handlers.execution.clock.time", lambda: now[0])

    def body():
        now[0] += 1
        running = []

        def sign():
            running.append(None)
            sql(db, "SELECT value FROM items")
            signature = hashlib.sha256(b"%d" % time.time()).hexdigest()
            now[0] += (len(running) > 1) != is_serial_slow
            running.pop()
            sql(db, "INSERT INTO items VALUES (?)", signature)

        concurrently(sign, sign)

    assert "as they depend on the second: items.value" in passes(body, db, preemptions=1)


def test_long_lease_on_the_clock_of_the_database_is_a_doubt(db):
    def hold():
        sql(db, "INSERT INTO items VALUES (julianday('now') > 0)")
        time.sleep(60)

    assert "no lease could expire" in is_refused(lambda: concurrently(hold, hold), db, preemptions=1)


@pytest.mark.parametrize("lease", [0.02, 3600])
def test_short_sleeps_are_really_waited_for_if_a_request_reads_the_clock(db, lease):
    sql(db, "INSERT INTO items VALUES (0)")
    now = "julianday('now') * 86400"

    def body():
        holders = []

        def work(delay):
            time.sleep(delay)
            if sql(db, f"UPDATE items SET value = {now} + {lease} WHERE value < {now} RETURNING 1"):
                holders.append(delay)
                assert len(holders) == 1
                time.sleep(0.05)
                holders.pop()

        concurrently(partial(work, 0), partial(work, 0.04))

    options = {"compare": False, "schedules": 4}
    if lease < 1:
        assert "An assertion fails" in fails(body, db, **options)
    else:
        assert "clock" not in passes(body, db, **options)


def test_request_to_another_server_is_an_error(db):
    with (
        socket.create_server(("127.0.0.1", 0)) as server,
        socket.create_connection(server.getsockname()) as client,
    ):

        def handle():
            sql(db, "SELECT value FROM items")
            client.sendall(b"INCR count")

        message = f"handlers sent requests to 127.0.0.1:{server.getsockname()[1]}"
        assert message in is_refused(lambda: concurrently(handle, handle), db)
        assert message in passes(lambda: concurrently(handle, handle), db, accept="unscheduled-requests")


@pytest.mark.parametrize("needs_race", [False, True])
@pytest.mark.parametrize("is_encrypted", [False, True])
def test_request_to_another_server_ends_the_test_with_its_run(db, needs_race, is_encrypted):
    runs, sending_runs = [], set()
    with socket.create_server(("127.0.0.1", 0)) as server, ExitStack() as stack:
        client = socket.create_connection(server.getsockname())
        if is_encrypted:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            client = context.wrap_socket(client, server_hostname="localhost", do_handshake_on_connect=False)
            client.setblocking(False)
        stack.enter_context(client)

        def handle():
            before = sql(db, "SELECT count(*) FROM items")
            if sql(db, "SELECT count(*) FROM items") != before or not needs_race:
                sending_runs.add(len(runs))
                with suppress(ssl.SSLWantReadError):  # the server makes no handshake
                    client.sendall(b"POST /charge")
            sql(db, "INSERT INTO items VALUES (1)")

        def body():
            runs.append(None)
            concurrently(handle, handle)

        assert "which were not scheduled" in is_refused(body, db)
    assert sending_runs == {len(runs)}
    assert (len(runs) > 1) == needs_race


@pytest.mark.parametrize("is_async", [False, True])
def test_change_to_another_sqlite_file_is_an_error(db, tmp_path, is_async):
    with closing(sqlite3.connect(tmp_path / "other", isolation_level=None, check_same_thread=False)) as other:
        other.execute("CREATE TABLE counter AS SELECT 0 AS n")

        def handle(statement):
            sql(db, "SELECT value FROM items")
            other.execute(statement).fetchall()

        async def handle_async(statement):
            await asyncio.sleep(0)
            handle(statement)

        def create_body(statement):
            return partial(concurrently, *[partial(handle_async if is_async else handle, statement)] * 2)

        assert str(tmp_path / "other") in is_refused(create_body("UPDATE counter SET n = n + 1"), db)
        assert "not scheduled" not in passes(create_body("SELECT n FROM counter"), db, allow_vacuous=True)
        other.execute("CREATE TEMP TABLE scratch (n)")
        assert "handlers may have changed" in is_refused(create_body("INSERT INTO scratch VALUES (1)"), db)


def test_database_in_memory_is_no_other_server(db):
    def handle():
        with closing(sqlite3.connect(":memory:")) as scratch:
            scratch.executescript("CREATE TABLE numbers (n); INSERT INTO numbers VALUES (1)")
        sql(db, "INSERT INTO items VALUES (1)")

    assert passes(lambda: concurrently(handle, handle), db)


def test_pass_says_that_the_order_of_times_is_not_checked(db):
    def touch(read_clock):
        sql(db, "INSERT INTO items VALUES (?)", read_clock())

    for read_clock, is_time in ((lambda: time.time(), True), (int, False)):
        body = partial(concurrently, *[partial(touch, read_clock)] * 2)
        assert ("replaces an id or time by an older one" in passes(body, db)) == is_time


def test_pass_names_a_fixture_that_is_too_large_to_be_restored(db, monkeypatch):
    def body(rows):
        concurrently(*[partial(sql, db, "SELECT value FROM items")] * 2)

    monkeypatch.setattr("dscheck.testing.handlers.execution.fixtures._MAX_OBJECTS", 2)
    assert "runs do not change `rows`" in passes(body, db, fixtures={"rows": [[], [], []]})


def test_older_thread_is_an_error_without_the_comparison_too(db):
    requested, done = threading.Semaphore(0), threading.Semaphore(0)

    def serve():
        requested.acquire()
        sql(db, "DELETE FROM items")
        done.release()

    worker = threading.Thread(target=serve)
    worker.start()

    def body():
        concurrently(*[partial(sql, db, "SELECT value FROM items")] * 2)
        requested.release()
        worker.join()

    assert "its thread is older" in is_refused(body, db, compare=False)


def test_older_event_loop_is_an_error_and_gets_no_work(db):
    loop, calls = asyncio.new_event_loop(), []

    def handle():
        loop.call_soon_threadsafe(calls.append, None)

    assert "TestClient" in is_refused(lambda: concurrently(handle, handle), db)
    loop.run_until_complete(asyncio.sleep(0))
    loop.close()
    assert calls == []


def claim_once(db):
    is_first = not sql(db, "SELECT value FROM items")
    sql(db, "INSERT INTO items SELECT 1 WHERE NOT EXISTS (SELECT * FROM items)")
    return is_first


def test_messages_of_exceptions_are_compared(db):
    def pay():
        raise ValueError("declined" if claim_once(db) else "already tried")

    assert "declined" in fails(lambda: concurrently(pay, pay, return_exceptions=True), db)


def test_a_handler_that_always_raises_is_a_doubt_unless_it_refuses_beside_one_that_works(db):
    def work():
        return sql(db, "SELECT value FROM items")

    def slip():
        return work()[0]

    def refuse():
        raise PermissionError(work())

    def race(*handlers):
        return partial(concurrently, *handlers, return_exceptions=True)

    assert "refuse 1 raised an exception in every schedule" in is_refused(race(refuse, refuse), db)
    assert 'accept=["always-raised:slip"]' in is_refused(race(work, slip), db)
    assert "accepted  slip raised" in passes(race(work, slip), db, accept="always-raised:slip")
    assert passes(race(work, refuse), db)


def test_an_accepted_doubt_hides_no_other(db):
    body = partial(concurrently, partial(sql, db, "SELECT value FROM items"), int, str)
    assert 'accept=["no-request:int"]' in is_refused(body, db)
    assert 'accept=["no-request:str"]' in is_refused(body, db, accept="no-request:int")


def test_a_difference_that_does_not_repeat_fails(db):
    once = ["wrong"]

    def handle():
        before = sql(db, "SELECT count(*) FROM items")
        has_raced = sql(db, "SELECT count(*) FROM items") != before
        sql(db, "INSERT INTO items VALUES (1)")
        return once.pop() if has_raced and once else None

    assert "passed when it was repeated" in fails(lambda: concurrently(handle, handle), db)


def test_a_value_that_varies_between_serial_runs_is_a_doubt_only_if_a_schedule_has_a_new_one(db):
    def draw(source):
        sql(db, "SELECT value FROM items")
        return {"number": source()}

    def race(source):
        return partial(concurrently, *[partial(draw, source)] * 2)

    assert "as random values: draw().number" in passes(race(lambda: random.randrange(50)), db)
    message = is_refused(race(partial(next, count(0.5))), db)
    assert 'accept=["varying-value:draw.number"]' in message


@pytest.mark.parametrize("name", ["", "order_id"])
def test_a_number_that_is_right_only_as_an_id_is_a_doubt_unless_it_is_named_like_one(db, name):
    sql(db, "CREATE TABLE orders (id INTEGER PRIMARY KEY, owner)")

    def order(owner):
        [number] = sql(db, "INSERT INTO orders (owner) VALUES (?) RETURNING id", owner)
        sql(db, "UPDATE items SET value = ?", owner)
        return {name: number} if name else number

    sql(db, "INSERT INTO items VALUES ('')")
    body = partial(concurrently, partial(order, "ann"), partial(order, "bob"))
    if name:
        assert "order().order_id" in passes(body, db)
    else:
        assert 'accept=["guessed-id:order"]' in is_refused(body, db)


def test_single_preemptions_are_finished_beyond_the_default_number_of_schedules(db, monkeypatch):
    def body():
        concurrently(*[partial(sql, db, "UPDATE items SET value = 1")] * 2)

    monkeypatch.setattr("dscheck.testing.handlers.exploration._DATABASE_SCHEDULES", 2)
    assert "complete" in passes(body, db)
    assert "left out  the schedules beyond schedules=3" in passes(body, db, schedules=3)
    assert "unfinished-preemptions" in is_refused(body, db, schedules=3, preemptions=1)
    monkeypatch.setattr("dscheck.testing.handlers.exploration._SINGLE_PREEMPTION_FACTOR", 1)
    assert "unfinished-preemptions" in is_refused(body, db)


@pytest.mark.parametrize("is_atomic", [False, True])
def test_long_handlers_get_every_single_preemption(db, is_atomic):
    def body():
        counter = [0]

        def take():
            for other in range(9):
                if other == 4:
                    number = counter[0]
                    counter[0] += is_atomic
                sql(db, "SELECT value FROM items WHERE value = ?", other)
                if other == 4 and not is_atomic:
                    counter[0] = number + 1
            return number

        concurrently(take, take)

    if is_atomic:  # the reduction has only one order, but the results show two
        assert "complete to 1 preemption" in passes(body, db, schedules=50)
    else:
        assert "No serial order" in fails(body, db)


def test_pass_says_if_there_was_nothing_to_compare(db):
    def run(statement):
        sql(db, statement)

    for statement, is_empty in (("SELECT value FROM items", True), ("INSERT INTO items VALUES (1)", False)):
        body = partial(concurrently, partial(run, statement), partial(run, statement))
        assert ("no handler returned a value" in passes(body, db)) == is_empty


def test_lazy_body_of_a_response_is_compared(db):
    werkzeug = pytest.importorskip("werkzeug")

    def respond():
        return werkzeug.Response(iter([b"won" if claim_once(db) else b"lost"]))

    assert "'lost'" in fails(lambda: concurrently(respond, respond), db)


def test_tasks_get_their_own_threads_for_synchronous_calls(db):
    claim = pytest.importorskip("asgiref.sync").sync_to_async(partial(claim_once, db))

    async def handle():
        await asyncio.sleep(0)
        return await claim()

    assert "returns True" in fails(lambda: concurrently(handle, handle), db)


def read_items(db, count):
    for number in range(count):
        sql(db, "SELECT value FROM items WHERE value = ?", number)


def test_shared_context_races_in_long_handlers(db):
    def show(context, tenant):
        context["tenant"] = tenant
        read_items(db, 12)
        sql(db, "INSERT INTO items VALUES (?)", tenant)
        return context["tenant"]

    def body():
        context = {}
        assert concurrently(partial(show, context, "a"), partial(show, context, "b")) == ["a", "b"]

    assert "An assertion fails" in fails(body, db)


def test_three_handlers_race_through_memory(db):
    def handle(seen):
        read_items(db, 2)
        is_first = not seen
        read_items(db, 1)
        seen.add("paid")
        return is_first

    assert "No serial order" in fails(lambda: concurrently(*[partial(handle, set())] * 3), db)


def test_long_handlers_without_a_conflict_pass(db):
    sql(db, "CREATE TABLE users (id)")

    def add_users():
        for user in range(12):
            sql(db, "INSERT INTO users VALUES (?)", user)

    summary = passes(lambda: concurrently(partial(read_items, db, 12), add_users), db)
    assert "complete for any number of preemptions" in summary


def test_write_that_depends_on_memory_withdraws_complete_without_the_comparison(db, monkeypatch):
    monkeypatch.setattr("dscheck.testing.handlers.exploration._DATABASE_SCHEDULES", 50)

    def body():
        state = ["idle"]

        def work():
            state[0] = "busy"
            read_items(db, 10)
            state[0] = "idle"

        def report():
            seen = state[0]
            sql(db, "INSERT INTO log VALUES (?)", seen)
            for number in range(10):
                sql(db, "SELECT * FROM log WHERE state = ?", number)

        concurrently(work, report)

    sql(db, "CREATE TABLE log (state)")
    assert "complete to 1 preemption" in passes(body, db, compare=False)
