"""`Store` and `Informer` without a server: their rules, their faults, and some designs that use them."""

from ast import literal_eval
from contextlib import suppress

import pytest

from dscheck import (
    Model,
    ModelError,
    Node,
    Verdict,
    action,
    always,
    always_eventually,
    at,
    budget,
    caller,
    eventually,
    explore,
    param,
    process,
    remote,
    require,
    var,
)
from dscheck.services.store import Informer, Store

pytestmark = pytest.mark.slow


class Client(Node):
    pass


class Controller(Informer):
    pass


class Base(Model):
    crashes: int = budget("crash", 0)
    losses: int = budget("lose", 0)
    result: object = var(None)

    def setup(self):
        [self.store] = self.make(Store, 1, "store")

    @always
    def only_keys_expire(self):
        return all(key in self.store.data for key in self.store.expiring)


def list_ends(model, variable="result"):
    """Return the values of a variable in the terminal states, each once."""
    result = explore(model, audit="none")
    assert result.verdict is Verdict.HOLDS, result
    graph = result.to_networkx()
    texts = {graph.nodes[state]["variables"][variable] for state in graph if not graph.out_degree(state)}
    return [literal_eval(text) for text in sorted(texts)]


def run(script, losses=0, crashes=0, **settings):
    """Return the possible results of a generator function that gets a store."""

    class Script(Base):
        accepted_doubts = ("unused-budget:crashes",)  # only the store crashes

        def setup(self):
            super().setup()
            for name, value in settings.items():
                setattr(self.store, name, value)

        @process
        def run(self):
            self.result = yield from script(self.store)

    return list_ends(Script(losses=losses, crashes=crashes))


def assert_holds(model):
    result = explore(model, strict=True)
    assert result.verdict is Verdict.HOLDS, result
    assert "sharing" not in result.to_networkx(limit=50_000).nodes[0]["variables"]


def find_violated(model):
    result = explore(model, audit="none")
    assert result.verdict is Verdict.VIOLATED, result
    return result.finding.name


def test_calls_check_their_conditions_and_data_survives_a_crash():
    def script(store):
        assert not (yield from store.put("a/2", 1, if_exists=True))
        assert (yield from store.put("a/2", 1, if_absent=True))
        assert not (yield from store.put("a/2", 2, if_absent=True))
        assert not (yield from store.put("a/2", 2, if_value=None))
        assert (yield from store.put("a/2", 2, if_value=1, if_exists=True))
        assert not (yield from store.delete("a/2", if_value=1))
        assert (yield from store.increment("a/1", 3)) == 3
        assert (yield from store.put("b", 0, if_version=0))
        assert not (yield from store.delete("b", if_version=0))
        pairs = yield from store.list("a/")
        assert (yield from store.delete("a/2", if_value=2))
        assert not (yield from store.delete("a/2"))
        return pairs, (yield from store.get("a/2"))

    assert run(script, crashes=1) == [((("a/1", 3), ("a/2", 2)), None)]


@pytest.mark.parametrize(
    ("versions", "expected"),
    [
        ("etcd", (False, False, True)),
        ("kubernetes", (True, False, True)),
        ("redis", (False, False, False)),
        ("s3", (True, True, True)),
    ],
)
def test_each_product_has_its_own_aba_problem(versions, expected):
    def is_unchanged(store, key, values):
        _, version = yield from store.get_versioned(key)
        for value in values:
            yield from store.delete(key) if value is None else store.put(key, value)
        return (yield from store.put(key, 1, if_version=version))

    def script(store):
        yield from store.put("k", 1)
        after_equal_put = yield from is_unchanged(store, "k", [1])
        after_recreation = yield from is_unchanged(store, "k", [None, 1])
        return after_equal_put, after_recreation, (yield from is_unchanged(store, "absent", [1, None]))

    assert run(script, versions=versions) == [expected]


def test_versions_can_be_fencing_tokens():
    def script(store):
        first = yield from store.put_versioned("lock", "a", if_absent=True, expires=True)
        second = yield from store.put_versioned("lock", "b", if_absent=True)
        return second and second > first

    assert run(script) == [None, True]


def test_endless_writes_are_finite_if_no_version_is_read():
    class Endless(Base):
        def setup(self):
            super().setup()
            self.store.stale_reads = True

        @process
        def run(self):
            while True:
                yield from self.store.put("k", 1, expires=True)
                yield from self.store.delete("k")

    assert_holds(Endless())


@pytest.mark.parametrize(
    ("method", "arguments", "expected"),
    [
        ("put", ("k", 2), [{"k": 2}]),
        ("increment", ("k",), [{"k": 1}, {}]),
        ("renew", ("k",), [{}]),
        ("persist", ("k",), [{"k": 5}, {}]),
    ],
)
def test_what_a_call_does_to_a_ttl(method, arguments, expected):
    class Expiring(Base):
        @process
        def run(self):
            yield from self.store.put("k", 5, expires=True)
            yield from getattr(self.store, method)(*arguments)

    assert list_ends(Expiring(), "store1.data") == expected


def test_a_renewal_fails_for_an_expired_key_or_another_value():
    def script(store):
        yield from store.put("k", "me")
        assert not (yield from store.renew("k", if_value="other"))
        assert (yield from store.renew("k", if_value="me"))
        return (yield from store.renew("k"))

    assert run(script) == [False, True]


def test_a_key_expires_in_the_end_unless_it_is_always_renewed():
    class Renewing(Base):
        def setup(self):
            super().setup()
            self.store.put("renewed", 1, expires=True)
            self.store.put("abandoned", 1, expires=True)

        @action
        def renew(self):
            self.store.renew("renewed")

        @eventually
        def abandoned_expires(self):
            return "abandoned" not in self.store.data

        @eventually
        def renewed_expires(self):
            return "renewed" not in self.store.data

    assert explore(Renewing(), properties=["abandoned_expires"]).verdict is Verdict.HOLDS
    assert find_violated(Renewing()) == "renewed_expires"


def test_a_late_request_may_come_after_a_delete_and_a_retry_may_fail_on_its_own_write():
    def script(store):
        try:
            return (yield from store.put("k", 1, if_absent=True))
        except TimeoutError:
            is_written = yield from store.put("k", 1, if_absent=True)
            yield from store.delete("k")
            return is_written, (yield from store.get("k"))

    assert run(script, losses=1) == [(False, None), (True, 1), (True, None), True]


def test_stale_reads_may_go_back_in_time_and_catch_up_in_the_end():
    def script(store):
        yield from store.put("k", 1)
        assert (yield from store.get("k", consistent=True)) == 1
        return (yield from store.get("k")), len((yield from store.list()))

    class Settling(Base):
        def setup(self):
            super().setup()
            self.store.stale_reads = True
            self.store.put("k", 1)

        @action
        def read(self):
            self.result = self.store.get("k")

        @always_eventually
        def sees_the_write(self):
            return self.result == 1

    assert run(script) == [(1, 1)]
    assert run(script, stale_reads=True) == [(1, 0), (1, 1), (None, 0), (None, 1)]
    assert_holds(Settling())


@pytest.mark.parametrize("is_action", [False, True])
def test_a_script_never_reads_a_replica(is_action):
    class Redis(Store):
        stale_reads = True

        @remote
        def take(self):
            if self.get("stock") > 0:
                self.increment("stock", -1)

    class Selling(Base):
        def setup(self):
            [self.store] = self.make(Redis, 1, "store")
            self.store.data["stock"] = 1

        @process
        async def buy(self):
            await self.store.take()
            await self.store.take()

        @action
        def buy_at_once(self):
            require(is_action)
            self.store.take()

        @always
        def is_not_oversold(self):
            return self.store.data["stock"] >= 0

    assert explore(Selling(), accept="never-enabled:buy_at_once").verdict is Verdict.HOLDS


def test_a_failover_loses_only_the_latest_writes():
    def script(store):
        yield from store.put("a", 1)
        yield from store.put("b", 1)
        return "".join(key for key, _ in (yield from store.list()))

    assert run(script, failovers=1) == ["", "a", "ab", "b"]  # "b" if it comes between the two


def test_a_method_of_a_subclass_is_a_transaction_and_stores_are_independent():
    class Bank(Store):
        @remote
        def transfer(self):
            self.increment("from", -1)
            self.increment("to")

    class Transferring(Base):
        def setup(self):
            self.store, self.other = self.make(Bank, 2, "store")

        @process
        async def run(self):
            await self.store.transfer()

        @always
        def is_balanced(self):
            return sum(self.store.data.values()) == 0 and not self.other.data

    assert_holds(Transferring())


class Watching(Base):
    def setup(self):
        super().setup()
        [self.controller] = self.make(Controller, 1, "c")
        self.controller.watch(self.store, "a/", "b/")


@pytest.mark.parametrize(("second", "is_ordered"), [("a/2", True), ("b/2", False)])
def test_events_are_in_order_only_within_a_watch(second, is_ordered):
    class Ordering(Watching):
        @process
        async def write(self):
            await self.store.put("a/1", 1)
            await self.store.put(second, 1)

        @always
        def is_in_order(self, c: Controller):
            return second not in c.cache or "a/1" in c.cache

        @eventually
        def catches_up(self, c: Controller):
            return len(c.cache) == 2

    assert explore(Ordering(crashes=1)).verdict is (Verdict.HOLDS if is_ordered else Verdict.VIOLATED)


def test_a_controller_lists_again_after_a_crash_before_it_reads():
    class Restarting(Watching):
        is_written: bool = var(False)

        @process
        async def run(self, c: Controller):
            if self.is_written:
                self.result = "restarted", await c.list_cached("a/")
            else:
                await self.store.put("a/1", 1)
                self.is_written = True
                self.result = "first", await c.get_cached("a/1")

    assert list_ends(Restarting(crashes=1)) == [("first", 1), ("first", None), ("restarted", (("a/1", 1),))]


def test_a_worker_gets_the_last_change_but_may_miss_a_short_lived_key():
    class Working(Watching):
        def setup(self):
            super().setup()
            self.result = ()

        @process
        async def write(self):
            await self.controller.get_cached("a/1")  # waits until the watches have started
            await self.store.put("a/1", 1)
            await self.store.delete("a/1")

        @process
        async def work(self, c: Controller):
            while True:
                value = await c.get_cached(await c.wait_for_change())
                self.result += (value,)

    assert list_ends(Working()) == [(), (1, None), (None, None), (None,)]


def test_a_cached_value_is_a_copy_with_the_same_nodes():
    class Changing(Watching):
        def setup(self):
            super().setup()
            self.store.data["a/1"] = {"count": 0, "owners": [self.controller]}

        accepted_doubts = ("inspection:run",)

        @process
        async def run(self, c: Controller):
            value = await c.get_cached("a/1")
            assert value["owners"][0] is c
            value["count"] += 1
            self.result = self.store.data["a/1"]["count"], c.cache["a/1"]["count"]

    assert list_ends(Changing()) == [(0, 0)]


@pytest.mark.parametrize(
    ("misuse", "message"),
    [
        (lambda store, _: store.get(1), "the key 1 is not a string"),
        (lambda store, _: store.put("k", None), "None stands for an absent key"),
        (lambda store, _: store.put("k", 1, if_version=None), "write if_absent=True"),
        (lambda _, controller: controller.get_cached("c/1"), "watches only"),
    ],
)
def test_a_wrong_call_is_refused(misuse, message):
    class Misusing(Watching):
        @process
        def run(self):
            yield from misuse(self.store, self.controller)

    with pytest.raises(ModelError, match=message):
        explore(Misusing())


def test_a_wrong_setup_is_refused():
    class Overlapping(Base):
        def setup(self):
            super().setup()
            self.make(Controller, 1, "c")[0].watch(self.store, "a", "a/b")

    def script(store):
        yield from store.get_versioned("k")

    with pytest.raises(ModelError, match="includes another prefix"):
        explore(Overlapping())
    with pytest.raises(ModelError, match="set it to one of"):
        run(script, versions="minio")


class ExpiringLock(Model):
    """A holder that pauses loses its lock, so only a conditional write protects the counter."""

    checks_version: bool = param(False)
    losses: int = budget("lose", 1)
    acknowledged: int = var(0)

    def setup(self):
        [self.store] = self.make(Store, 1, "store")
        self.store.data["count"] = 0
        self.make(Client, 2, "c")

    @process
    async def run(self, c: Client):
        with suppress(TimeoutError):
            if await self.store.put("lock", c, if_absent=True, expires=True):
                count, version = await self.store.get_versioned("count")
                condition = {"if_version": version} if self.checks_version else {}
                if await self.store.put("count", count + 1, **condition):
                    self.acknowledged += 1
                await self.store.delete("lock", if_value=c)

    @always
    def no_lost_update(self):
        return self.store.data["count"] >= self.acknowledged


@pytest.mark.exhaustive
def test_a_lock_that_expires_needs_a_conditional_write():
    assert find_violated(ExpiringLock()) == "no_lost_update"
    assert_holds(ExpiringLock(checks_version=True))


class PatientStore(Store):
    def may_expire(self, key):
        return self.data[key].has_crashed


class LockWithoutTtl(Model):
    """A client that crashes between SETNX and EXPIRE leaves the lock forever."""

    is_atomic: bool = param(False)
    crashes: int = budget("crash", 1)

    def setup(self):
        [self.store] = self.make(PatientStore, 1, "store")
        self.clients = self.make(Client, 2, "c")

    @process
    def run(self, c: Client):
        while not (yield from self.store.put("lock", caller(), if_absent=True, expires=self.is_atomic)):
            pass
        yield from self.store.renew("lock")
        yield "critical"
        yield from self.store.delete("lock", if_value=caller())  # it may arrive after a crash

    @always
    def excludes(self):
        return not all(at("critical", self.run, c) for c in self.clients)

    @eventually
    def finishes(self, c: Client):
        return at("done", self.run, c)


def test_a_lock_must_get_its_ttl_atomically():
    assert find_violated(LockWithoutTtl()) == "finishes"
    assert_holds(LockWithoutTtl(is_atomic=True))


class MissingPod(Model):
    """The cache of jobs is ahead of the cache of pods, so a controller takes a new pod for a deleted one."""

    confirms: bool = param(False)
    crashes: int = budget("crash", 1)

    def setup(self):
        [self.store] = self.make(Store, 1, "store")
        self.store.versions, self.store.data["job"] = "kubernetes", "new"
        [controller] = self.make(Controller, 1, "controller")
        controller.watch(self.store, "job", "pod")

    @process
    async def reconcile(self, c: Controller):
        while True:
            await c.wait_for_change()
            job, version = await c.get_cached_versioned("job")
            if job == "new":
                await self.store.put("pod", "running", if_absent=True)
                await self.store.put("job", "started", if_version=version)
            elif job == "started":
                pod = await c.get_cached("pod")
                if pod is None and self.confirms:
                    pod = await self.store.get("pod")
                if pod != "running":
                    await self.store.put("job", pod or "failed", if_version=version)

    @action
    def finish_pod(self):
        require(self.store.put("pod", "succeeded", if_value="running"))

    @eventually
    def succeeds(self):
        return self.store.data["job"] == "succeeded"


def test_a_controller_must_confirm_that_a_pod_is_missing():
    assert find_violated(MissingPod()) == "succeeds"
    assert_holds(MissingPod(confirms=True))
