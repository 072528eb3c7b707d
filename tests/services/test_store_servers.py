"""`Store` and `Informer` against Redis, etcd and MinIO. DSCHECK_STORE_SEED selects other programs."""

from __future__ import annotations

import os
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from random import Random
from typing import NamedTuple

import pytest

from dscheck import (
    Model,
    Verdict,
    action,
    always,
    budget,
    choose,
    explore,
    remote,
    require,
    services,
    sometimes,
    var,
)
from dscheck.recording.network.hosts import Network
from dscheck.recording.processes import Server, find_free_port, limit_starts, wait_until
from dscheck.recording.systems.key_value.etcd import Etcd
from dscheck.recording.systems.key_value.redis import Redis
from dscheck.recording.systems.s3.connection import Connection
from dscheck.recording.systems.s3.settings import Credentials, Settings
from dscheck.recording.systems.system import NoEffect
from dscheck.services.redis_lists import ListValue
from dscheck.services.store import Informer
from faults.recording.available import system_param
from faults.recording.conftest import TIMEOUT_SECONDS, has_network  # noqa: F401
from faults.recording.s3.conftest import ACCESS_KEY, SECRET_KEY, loopback_alone  # noqa: F401
from services import scripts
from services.store_programs import (
    KEYS,
    LAST,
    Program,
    Scheduled,
    call,
    generate_calls,
    generate_list_call,
    generate_list_program,
    generate_program,
    list_terminal_states,
    normalize,
    run_in_model,
    run_on_server,
)
from services.store_servers import EtcdStore, EtcdWatch, RedisStore, RedisWithLists, S3Store

FIRST_SEED = int(os.environ.get("DSCHECK_STORE_SEED", "0"))
KEY = KEYS[0]
PREFIXES = ("a/", "b/")


@pytest.fixture(autouse=True)
def long_request_timeout(monkeypatch):
    monkeypatch.setattr("dscheck.recording.systems.system.REQUEST_TIMEOUT_SECONDS", TIMEOUT_SECONDS)
    monkeypatch.setattr("dscheck.recording.systems.s3.connection._TIMEOUT_SECONDS", TIMEOUT_SECONDS)


@pytest.fixture(params=[system_param("redis")])
def redis():
    with limit_starts(TIMEOUT_SECONDS), Redis.started(network=Network(2)) as system:
        yield system


@pytest.fixture(params=[system_param("etcd")])
def etcd():
    with limit_starts(TIMEOUT_SECONDS), Etcd.started() as system:
        yield system


@pytest.fixture(params=[system_param("s3")])
def minio(loopback_alone, tmp_path, monkeypatch):  # noqa: F811
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    address = f"127.0.0.1:{find_free_port()}"
    settings = {"HOME": tmp_path, "MINIO_ROOT_USER": ACCESS_KEY, "MINIO_ROOT_PASSWORD": SECRET_KEY}
    settings |= dict.fromkeys(("MINIO_UPDATE", "MINIO_BROWSER", "MINIO_CALLHOME_ENABLE"), "off")
    command = ["minio", "server", "--quiet", "--address", address, tmp_path / "data"]
    server = Server(command, tmp_path / "minio.log", settings=settings)
    credentials = Credentials(ACCESS_KEY, SECRET_KEY, "")
    bucket = Connection(Settings("bucket", "", f"http://{address}", "us-east-1", None, credentials))

    def try_create():
        try:
            return bool(bucket.request("create_bucket"))
        except NoEffect, OSError:
            return False

    server.start()
    try:
        with limit_starts(TIMEOUT_SECONDS):
            server.wait_until(try_create)
        yield S3Store(bucket)
    finally:
        bucket.close()
        server.kill()


def race(setup, *others):
    """Return a program in which some calls may come between a read and a write of that version."""
    return Program(setup, ((call("get_versioned", KEY), call("put", KEY, 2, if_version=LAST)), others, ()))


PUT, DELETE = call("put", KEY, 1), call("delete", KEY)
PUT_WITH_TTL = call("put", KEY, 1, expires=True)
RECREATE, CREATE_AND_DELETE, REWRITE = race((PUT,), DELETE, PUT), race((), PUT, DELETE), race((PUT,), PUT)
OVERWRITE_TTL = race((PUT_WITH_TTL,), call("let_expire", KEY))
INCREMENT_TTL = Program((PUT_WITH_TTL,), ((call("increment", KEY, 1),), (), ()))
DELETE_VERSION = Program(
    (PUT,), ((call("get_versioned", KEY), call("delete", KEY, if_version=LAST)), (call("put", KEY, 2),), ())
)


class KeepsTtl(Scheduled):
    def put(self, key, value, **options):
        return super().put(key, value, **{**options, "expires": key in self.expiring or "expires" in options})


class IncrementDropsTtl(Scheduled):
    def increment(self, key, amount=1):
        self.expiring.discard(key)
        return super().increment(key, amount)


class RestartsVersions(Scheduled):
    def delete(self, key, **conditions):
        is_deleted = super().delete(key, **conditions)
        self._drop_new_versions(key)
        return is_deleted


class Minio(Scheduled):
    """The release of January 2025 checks If-Match only in a put of a key that exists."""

    def put(self, key, value, **options):
        if key not in self.data:
            options.pop("if_version", None)
        return super().put(key, value, **options)

    def delete(self, key, if_version=None):
        return if_version != 0 and super().delete(key)


class ScheduledEtcd(Scheduled, services.Etcd): ...


class ScheduledRedis(Scheduled, services.Redis): ...


def compare(server, store_class, product, count, *examples):
    programs = [*examples, *(generate_program(FIRST_SEED + index, product) for index in range(count))]
    expected = run_in_model(store_class, product, programs)
    for program, outcomes in zip(programs, expected, strict=True):
        assert run_on_server(server, product, program) == outcomes, program
    print(f"{product}: {len(programs)} programs, {sum(map(len, expected))} interleavings")


def refutes(server, product, program, store_class, versions=None):
    """Return whether the server has an outcome that this model lacks."""
    [outcomes] = run_in_model(store_class, product, [program], versions)
    return not run_on_server(server, product, program) <= outcomes


def test_redis_has_the_outcomes_of_the_model(redis):
    with closing(RedisStore(redis)) as server:
        renewals = race((PUT_WITH_TTL,), call("renew", KEY), call("persist", KEY))
        compare(server, Scheduled, "redis", 100, RECREATE, CREATE_AND_DELETE, OVERWRITE_TTL, renewals)
        compare(server, ScheduledRedis, "redis", 20)
        assert refutes(server, "redis", OVERWRITE_TTL, KeepsTtl)
        assert refutes(server, "redis", INCREMENT_TTL, IncrementDropsTtl)
        assert refutes(server, "redis", CREATE_AND_DELETE, Scheduled, "etcd")


class KeepsEmptyLists(ScheduledRedis):
    def _write_list(self, key, elements):
        self._write(key, ListValue(elements))


class RotatesInTwoSteps(ScheduledRedis):
    @remote
    def rpoplpush(self, src, dst):
        self.lpush(dst, element := self.rpop(src))
        return element


@pytest.fixture
def redis_lists(redis):
    with closing(RedisWithLists(redis)) as server:
        server.execute("CONFIG", "SET", "hz", 500)  # so that short timeouts end soon
        yield server


def test_the_lists_of_redis_have_the_outcomes_of_the_model(redis_lists):
    single = call("rpush", KEY, 1), call("renew", KEY)
    rotation = Program(single, ((call("rpoplpush", KEY, KEY),), ()))
    programs = [rotation, *(generate_list_program(FIRST_SEED + index) for index in range(300))]
    compare(redis_lists, ScheduledRedis, "redis", 0, *programs)
    assert refutes(redis_lists, "redis", Program(single, ((call("lpop", KEY),), ())), KeepsEmptyLists)
    assert refutes(redis_lists, "redis", rotation, RotatesInTwoSteps)


def test_a_blocked_client_of_redis_is_one_whose_call_comes_right_after_the_push(redis_lists):
    waits = [
        call("blpop", KEYS[:2]),
        call("brpop", KEYS[1::-1], 60),
        call("blmove", KEY, KEYS[1], 0, "LEFT", "LEFT"),
        call("brpoplpush", KEY, KEYS[2]),  # that key holds no list
    ]
    setup, push = (call("put", KEYS[2], 1),), call("rpush", KEY, 1, 2)
    programs = [Program(setup, ((push, wait),)) for wait in waits]
    for wait, program, outcomes in zip(
        waits, programs, run_in_model(ScheduledRedis, "redis", programs), strict=True
    ):
        redis_lists.clear()
        setup[0].send(redis_lists)
        with ThreadPoolExecutor(1) as pool:
            waiting = pool.submit(wait.send, redis_lists)
            assert wait_until(lambda: redis_lists.client.info("clients")["blocked_clients"], TIMEOUT_SECONDS)
            results = [push.send(redis_lists), waiting.result(TIMEOUT_SECONDS)]
        final = redis_lists.list(""), redis_lists.list_expiring()
        assert outcomes == {((0, 0), normalize("redis", program, [results], *final))}


class Transactional(services.Redis):
    @remote
    def try_pop(self):
        return self.blpop("jobs")


def test_a_pop_in_a_transaction_of_redis_does_not_block(redis_lists):
    [observed] = redis_lists.client.pipeline().blpop("jobs").execute()
    scripts.compare(observed, Transactional, lambda store: store.try_pop())


def test_etcd_has_the_outcomes_of_the_model(etcd):
    with closing(EtcdStore(etcd)) as server:
        renewal = race((PUT_WITH_TTL,), call("keep_alive", KEY))
        compare(server, Scheduled, "etcd", 30, RECREATE, CREATE_AND_DELETE, OVERWRITE_TTL, renewal)
        compare(server, ScheduledEtcd, "etcd", 10, RECREATE, CREATE_AND_DELETE, REWRITE)
        assert refutes(server, "etcd", OVERWRITE_TTL, KeepsTtl)
        assert refutes(server, "etcd", RECREATE, RestartsVersions)
        assert refutes(server, "etcd", REWRITE, Scheduled, "kubernetes")
        assert refutes(server, "etcd", CREATE_AND_DELETE, Scheduled, "redis")


def test_minio_has_the_outcomes_of_the_model_but_for_two_ignored_conditions(minio):
    compare(minio, Minio, "s3", 10, RECREATE, CREATE_AND_DELETE, DELETE_VERSION)
    assert refutes(minio, "s3", REWRITE, Minio, "etcd")
    assert refutes(minio, "s3", RECREATE, Scheduled)
    assert refutes(minio, "s3", DELETE_VERSION, Scheduled)


def test_a_lease_that_runs_out_is_a_delete(etcd):
    with closing(EtcdStore(etcd)) as server, closing(EtcdWatch(etcd, server, "a/")) as watch:
        server.ttl = 2
        version = server.put_versioned(KEY, 1, expires=True)
        assert wait_until(lambda: server.get(KEY) is None, TIMEOUT_SECONDS)
        assert not server.put(KEY, 2, if_version=version)
        for cache in ({KEY: (1, version)}, {}):
            watch.receive_event()
            assert watch.cache == cache


def generate_writes(random, product, count):
    writes = []
    while len(writes) < count:
        calls = generate_calls(random, product, random.choice(KEYS))
        if not calls[0].method.startswith(("get", "list")):
            writes += calls
    return tuple(writes[:count])


def generate_list_writes(random):
    return call("rpush", KEY, 1, 2, 1), *(generate_list_call(random) for _ in range(5))


@pytest.mark.parametrize(
    ("store_class", "generate"),
    [(Scheduled, lambda random: generate_writes(random, "redis", 6)), (ScheduledRedis, generate_list_writes)],
    ids=["plain", "lists"],
)
def test_a_failover_leads_to_the_states_that_a_redis_replica_goes_through(redis, store_class, generate):
    programs = tuple(generate(Random(FIRST_SEED + index)) for index in range(30))

    class FailingOver(Model):
        number: int = var(0)

        def setup(self):
            [self.store] = self.make(store_class, 1, "store")
            self.store.failovers, self.number = 1, choose(range(len(programs)))
            for write in programs[self.number]:
                write.send(self.store)

        @always
        def fails_over_once(self):
            return self.store.failovers >= 0

    expected, observed = set(), set()
    for state in list_terminal_states(FailingOver()):
        pairs = tuple(sorted(state("store1.data").items()))
        expected.add((state("number"), repr(pairs), *sorted(state("store1.expiring"))))
    with closing(RedisWithLists(redis)) as primary, closing(RedisStore(redis, 1)) as replica:
        for number, writes in enumerate(programs):
            for write in (call("clear"), *writes):
                write.send(primary)
                primary.execute(
                    "PUBLISH", "marker", 1
                )  # WAIT covers only what precedes this connection's write
                assert primary.execute("WAIT", 1, 0) == 1
                observed.add((number, repr(replica.list("")), *replica.list_expiring()))
    assert observed == expected


class Observation(NamedTuple):
    step: str
    prefix: str
    crashes_left: int
    entries: tuple[tuple[str, int, bool], ...]
    """Each key in the cache after the step, its value, and whether its version is current."""


def observe_watches(etcd, server, writes, random):
    """Run a random schedule of writes, lists, events and a crash."""
    server.clear()
    watches, observations, remaining, crashes_left = {}, [], list(writes), 1
    with ExitStack() as stack:
        for _ in range(24):
            step = random.choices(("write", "receive", "list", "crash"), (8, 8, 1, 1))[0]
            prefix = random.choice(PREFIXES)
            if step == "write" and remaining:
                remaining.pop(0).send(server)
            elif step == "crash" and crashes_left:
                watches, crashes_left = {}, 0
            elif step == "list" or prefix not in watches:
                step = "relist" if prefix in watches else "start"
                watches[prefix] = stack.enter_context(closing(EtcdWatch(etcd, server, prefix)))
            else:
                step = "receive" if watches[prefix].receive_event() else "no event"
            cache = sorted(item for watch in watches.values() for item in watch.cache.items())
            entries = tuple((key, entry[0], entry == server.get_versioned(key)) for key, entry in cache)
            observations.append(Observation(step, prefix, crashes_left, entries))
    return tuple(observations)


def accepts(informer_class, writes, observations):
    """Return whether the model can take the same steps, and has the same cache after each."""

    class Following(informer_class):
        start_watch = receive_event = relist = None  # only `follow` takes these steps

    class Watching(Model):
        crashes: int = budget("crash", 1)
        written: int = var(0)
        position: int = var(0)

        def setup(self):
            [self.store] = self.make(Scheduled, 1, "store")
            [self.informer] = self.make(Following, 1, "informer")
            self.informer.watch(self.store, *PREFIXES)

        @action
        def follow(self):
            require(self.position < len(observations))
            step, prefix, crashes_left, entries = observations[self.position]
            require(self.crashes == crashes_left)
            is_lagging = any(event.prefix == prefix for event in self.informer._pending)
            if step == "write":
                writes[self.written].send(self.store)
                self.written += 1
            elif step == "start":
                Informer.start_watch(self.informer)
            elif step == "receive":
                informer_class.receive_event(self.informer)
            elif step == "relist" and is_lagging:
                Informer.relist(self.informer)
            require(step != "no event" or not is_lagging)
            cached = [(one.key, one.value, one.version) for one in self.informer._cached]
            require(entries == tuple((k, value, one == self.store.version(k)) for k, value, one in cached))
            self.position += 1

        @sometimes
        def is_accepted(self):
            return self.position == len(observations)

    result = explore(Watching(), audit="none")
    assert result.verdict is not Verdict.INVALID, result
    return not result.unreached


class OneChannel(Informer):
    """Both watches share one order."""

    def _notify(self, key):
        if key[:2] in self._listed:
            self._pending += (self._make_event(key[:2], key),)

    def receive_event(self):
        require(self._pending)
        self._apply(self._pending[0])
        self._pending = self._pending[1:]


class NeverLists(Informer):
    def _list(self, prefix):
        self._listed.add(prefix)


class KeepsCache(Informer):
    _cached: tuple = var(())


class KeepsEvents(Informer):
    _pending: tuple = var(())
    _listed: set[str] = var(set())


def test_the_caches_of_an_etcd_watcher_are_those_of_the_model(etcd):
    with closing(EtcdStore(etcd)) as server:

        def record(seed):
            random = Random(seed)
            writes = generate_writes(random, "etcd", 9)
            return writes, observe_watches(etcd, server, writes, random)

        for seed in range(FIRST_SEED, FIRST_SEED + 50):
            assert accepts(Informer, *record(seed)), seed
        for wrong in (OneChannel, NeverLists, KeepsCache, KeepsEvents):
            assert not all(accepts(wrong, *record(seed)) for seed in range(40)), wrong
