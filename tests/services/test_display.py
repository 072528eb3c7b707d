"""Traces show a service as its user knows it, and never its private variables."""

import inspect
import json
import subprocess
import sys
from contextlib import suppress
from dataclasses import replace
from random import Random
from typing import Literal

import pytest

from dscheck import (
    Caller,
    Model,
    Node,
    Stepper,
    action,
    always,
    budget,
    choose,
    explore,
    follow,
    process,
    services,
    var,
)
from dscheck.checker.notation.code_index.imports import ImportWatch
from dscheck.checker.notation.presentation import load_presentation
from dscheck.checker.rules.system import System
from dscheck.checker.stepping.browser import view
from dscheck.checker.traces.pictures.dot import render_dot
from dscheck.checker.traces.pictures.mermaid import render_mermaid
from dscheck.checker.traces.pictures.page import render_evidence
from dscheck.checker.traces.replay import Retraced
from dscheck.checker.traces.terminal import format_counterexample
from dscheck.checker.traces.trace import Trace
from dscheck.services import Deadlock, Etcd, Informer, Log, MariaDB, Postgres, Queue, Store
from dscheck.services.display.sql_locks import describe_wait, format_key
from dscheck.services.sql_engine import Blocked, Connection
from services import sql_programs

pytestmark = pytest.mark.slow


class App(Node): ...


def run(stepper, *labels):
    """Let each process make its next remote call, or take another step; return the notes of the last."""
    for label in labels:
        step = stepper.take(next(one for one in stepper.enabled if one.label == label))
        while step.process and not any(call.is_remote for call in step.calls):
            step = stepper.take(next(one for one in stepper.enabled if one.label == label))
    return step.notes


def get_listing(stepper, name):
    return list(stepper.trace.shown_state()[name])


class Bank(Model):
    database = Postgres
    crashes = budget("crash", 1)

    def setup(self):
        [self.db] = self.make(self.database, 1, "db")
        self.db.create_table("accounts")
        self.db.insert("accounts", balance=5)
        self.db.insert("accounts", balance=5)
        self.make(App, 1, "app")

    async def move(self, source, target):
        with suppress(Deadlock, ConnectionError):
            async with self.db.transaction() as tx:
                await tx.update("accounts", lambda row: {"balance": row.balance - 1}, id=source)
                await tx.update("accounts", lambda row: {"balance": row.balance + 1}, id=target)

    @process
    async def pay(self, app: App):
        await self.move(1, 2)

    @process
    async def refund(self, app: App):
        await self.move(2, 1)


class MariaBank(Bank):
    database = MariaDB


PAY, REFUND = "pay(app1)", "refund(app1)"
each_bank = pytest.mark.parametrize("bank", [Bank, MariaBank])


@each_bank
def test_commit_shows_its_rows(bank):
    stepper = Stepper(bank)
    assert run(stepper, PAY, PAY) == []
    assert get_listing(stepper, "db1.rows('accounts')") == ["Row(id=1, balance=5)", "Row(id=2, balance=5)"]
    assert get_listing(stepper, "db1.transactions")[1:] == [
        "pay(app1) has not committed an update of accounts(id=1): balance 5 => 4",
        "pay(app1) has not committed an update of accounts(id=2): balance 5 => 6",
        "pay(app1) holds an exclusive lock on accounts(id=1), accounts(id=2)",
    ]
    assert run(stepper, PAY) == [
        "db1 commits an update of accounts(id=1): balance 5 => 4",
        "db1 commits an update of accounts(id=2): balance 5 => 6",
    ]
    assert get_listing(stepper, "db1.transactions") == []


@each_bank
def test_wait_names_lock_and_holder_and_deadlock_its_victim(bank):
    stepper = Stepper(bank)
    wait = "pay(app1) waits for the lock on accounts(id=2), which refund(app1) holds"
    assert run(stepper, PAY, REFUND, PAY) == [wait]
    [blocked] = [step for step in stepper.disabled if step.label == PAY]
    assert blocked.reasons[0].values == (("db1.transactions", wait),)
    assert stepper.preview("crash(app1)").notes == []
    assert run(stepper, REFUND) == [
        "db1 rolls back the changes of pay(app1): an update of accounts(id=1): balance 5 => 4"
    ]


def test_crashed_client_keeps_its_transaction_until_the_disconnect():
    stepper = Stepper(Bank)
    assert run(stepper, PAY, "crash(app1)") == []
    assert "app1 has crashed, but its connection is still open" in get_listing(stepper, "db1.transactions")
    assert run(stepper, "disconnect(db1)")[0].startswith("db1 rolls back the changes of app1")


class Flag(Model):
    def setup(self):
        [self.db] = self.make(Postgres, 1, "db")
        self.db.create_table("flags")
        self.db.insert("flags", on=False)

    @process
    async def switch_on(self):
        async with self.db.transaction() as tx:
            await tx.update("flags", {"on": True})

    @process
    async def switch_off(self):
        await self.db.update("flags", {"on": False})


def test_commit_that_a_waiter_undoes_is_no_rollback():
    stepper = Stepper(Flag)
    on, off = (step.label for step in stepper.enabled)
    assert run(stepper, on, off) == [f"{off} waits for the lock on flags(id=1), which {on} holds"]
    assert run(stepper, on) == []


@each_bank
def test_no_report_has_private_variables(bank):
    stepper = Stepper(bank)
    run(stepper, PAY, REFUND, PAY, "crash(db1)")
    trace, position = stepper.trace, stepper._current.position
    stepper.back()
    reports = [
        str(format_counterexample(trace, None, shows_states=True)),
        render_evidence(trace, None, shows_states=True),
        stepper.to_html(),
        render_mermaid(trace),
        render_dot(trace),
        json.dumps(view.describe_state(position)),
    ]
    for report in reports:
        assert "waits for the lock on accounts(id=2)" in report
        assert not [name for name in trace.internal if name.removeprefix("db1.") in report]
    assert not [report for report in reports if "_isolation" in report]
    assert "self._" not in str(stepper.disabled)
    assert "db1._tables" in trace.internal
    assert "db1._tables" in trace.to_json()["start"]
    assert Trace.from_json(json.loads(json.dumps(trace.to_json()))) == trace


class Audited(Postgres):
    transactions: int = var(0)
    _audits: int = var(0)


class Direct(Model):
    """It has no process, and its set-up chooses a row."""

    def setup(self):
        [self.db] = self.make(Audited, 1, "db")
        self.db.create_table("notes")
        self.db.insert("notes", text=choose(["a", "b"]))

    @action
    def rewrite(self):
        self.db.delete("notes")
        self.db.insert("notes", text="</script>\n")

    @always
    def has_first_note(self):
        return bool(self.db.rows("notes", id=1))


def test_action_and_setup_show_rows():
    result = explore(Direct)
    assert [line.text.strip() for line in format_counterexample(result.trace, None)] == [
        "0  set-up",
        "db1.rows('notes'): Row(id=1, text='a')",
        "db1.transactions (built in): none",
        "1  rewrite()",
        "db1 commits a delete from notes: Row(id=1, text='a')",
        "db1 commits an insert into notes: Row(id=2, text='</script>\\n')",
    ]
    assert "'</script>" not in result.to_html()
    assert result.trace.hide(["rows"]).steps[0].notes == []
    initial = view.describe_initial_states(Stepper(Direct)._current.position, 2)
    assert list(initial)[1].startswith("db1.rows('notes') = Row(id=1, text='b')")


def test_ids_of_two_states_need_not_be_comparable():
    class Rekeyed(Direct):
        @action
        def rekey(self):
            self.db.delete("notes")
            self.db.insert("notes", id=Caller(None))

    assert len(Stepper(Rekeyed).take("rekey").notes) == 2


def test_follow_shows_rows():
    trace = follow(Direct, [{"action": "rewrite"}]).trace
    assert trace.steps[0].notes[-1] == "db1 commits an insert into notes: Row(id=2, text='</script>\\n')"
    assert trace.steps[0].shown_changes == []
    assert trace.shown_state(0)["db1.rows('notes')"][0].startswith("Row(id=1")


def test_variables_of_a_subclass_are_shown():
    state = Stepper(Direct).trace.shown_state()
    assert state["db1.transactions"] == state["db1._audits"] == "0"


def test_broken_override_does_not_lose_the_trace():
    class Unversioned(Store):
        def version(self, key):
            raise KeyError(key)

    class Broken(Model):
        def setup(self):
            [self.store] = self.make(Unversioned, 1, "store")
            self.store.data["k"] = 1

    assert get_listing(Stepper(Broken), "store1.(state)") == ["cannot be shown: KeyError('k')"]


class Pipeline(Model):
    def setup(self):
        [self.queue] = self.make(Queue, 1, "queue")
        [self.log] = self.make(Log, 1, "log")
        self.queue.publish("good")
        self.queue.order = "fifo"
        self.queue.publish("bad")
        self.make(App, 1, "app")

    @process
    async def work(self, app: App):
        message = await self.queue.receive()
        await self.log.append(message.body, key="k")
        await self.queue.ack(message)
        await self.queue.reject(await self.queue.receive())

    @process
    async def bill(self, app: App):
        consumer = self.log.subscribe("billing")
        await consumer.poll()
        await consumer.commit()
        await consumer.poll()


def test_queue_shows_where_each_message_is(monkeypatch):
    # A model with an import in a method leaves this watch, which must not stop that of the presentation.
    monkeypatch.setattr(sys, "meta_path", [ImportWatch, *sys.meta_path])
    monkeypatch.delitem(sys.modules, "dscheck.services.display.queue", raising=False)
    stepper, work = Stepper(Pipeline), "work(app1)"
    assert run(stepper, work) == ["queue1: 'good' is in flight at work(app1)"]
    assert get_listing(stepper, "queue1.ready") == ["'bad'"]
    assert run(stepper, work, work) == ["queue1: 'good' is removed"]
    assert run(stepper, work, work) == ["queue1: 'bad' is a dead letter"]
    assert get_listing(stepper, "queue1.dead_letters") == ["'bad'"]
    assert get_listing(stepper, "queue1.in_flight") == []


def test_log_shows_records_offsets_and_assignments():
    stepper, work, bill = Stepper(Pipeline), "work(app1)", "bill(app1)"
    assert run(stepper, work, work) == ["log1: partition 0 gets 'good' with the key 'k' at offset 0"]
    stepper.take(bill)
    assert get_listing(stepper, "log1.consumers") == ["bill(app1) of 'billing' has not joined yet"]
    assert run(stepper, "rebalance(log1)", bill) == ["log1: 'billing' has committed offset 1 of partition 0"]
    assert get_listing(stepper, "log1.consumers") == ["bill(app1) of 'billing' reads partition 0 at offset 1"]


class Watched(Model):
    def setup(self):
        [self.store] = self.make(Etcd, 1, "store")
        self.store.stale_reads = True
        self.store.data["k"] = 1
        [controller] = self.make(Informer, 1, "controller")
        controller.watch(self.store)
        self.make(App, 1, "app")

    @process
    async def write(self, app: App):
        await self.store.put("k", 2)


def test_store_and_informer():
    stepper = Stepper(Watched)
    run(stepper, "start_watch(controller1)", "write(app1)")
    state = stepper.trace.shown_state()
    assert state["store1.data"] == "{'k': 2}"
    assert state["store1.version"] == ("'k' has 2",)
    assert state["store1.lagging_replicas"] == ("{'k': 1}",)
    assert (state["controller1.cache"], state["controller1.pending_events"]) == (("'k' = 1",), ("'k' = 2",))
    assert not [name for name in state if "._" in name]
    assert "store1.version" not in stepper.trace.listings
    assert stepper.trace.hide(["version"]).steps[0].hidden == {"store1.version"}


MARKUP = '<img src="x">'


class WithMarkup(Model):
    def setup(self):
        [self.db] = self.make(MariaDB, 1, "db")
        [self.queue] = self.make(Queue, 1, "queue")
        [self.log] = self.make(Log, 1, "log")
        self.db.create_table(MARKUP)
        self.make(App, 1, "app")

    @process
    async def write(self, app: App, text: Literal['<img src="x">', "plain"]):
        await self.db.transaction().insert(MARKUP, id=text, **{MARKUP: text})
        await self.queue.publish(text)
        self.log.subscribe(text)
        await self.log.append(text, key=text)


def test_pages_escape_the_text_of_a_model():
    stepper = Stepper(WithMarkup)
    run(stepper, "write(app1, 'plain')", *[f"write(app1, {MARKUP!r})"] * 3)
    for page in (stepper.to_html(), render_evidence(stepper.trace, None, shows_states=True)):
        assert "&lt;img" in page
        assert "<img" not in page
    assert "<img" not in render_mermaid(stepper.trace)


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    "name", ["MariaDB", "RabbitMQ", "SQSFifo", "Kafka", "Redis", "DynamoDB", "Kubernetes"]
)
def test_service_is_shown_in_a_random_run_with_faults(name):
    cls = getattr(services, name)

    class Faulty(Model):
        crashes = budget("crash", 2)
        losses = budget("lose", 2)

        def setup(self):
            [self.service] = self.make(cls, 1, "service")
            self.make(App, 2, "app")
            if issubclass(cls, services.Sql):
                self.service.create_table("t", unique=["name"])
            elif name == "Kubernetes":
                self.make(Informer, 1, "informer")[0].watch(self.service)

        @process
        async def work(self, app: App):
            with suppress(TimeoutError, services.SqlError, services.CommitFailed, services.ReceiptExpired):
                await use(self.service, app.name)

    stepper = Stepper(Faulty)
    assert stepper.walk(15, seed=1) > 5
    text = str(format_counterexample(stepper.trace, None, shows_states=True))
    assert "cannot be shown" not in text
    assert "service1._" not in text


async def use(service, value):
    if isinstance(service, Queue):
        await service.publish(value)
        await service.ack(await service.receive())
    elif isinstance(service, Log):
        consumer = service.subscribe("group")
        await service.append(value)
        await consumer.poll()
        await consumer.commit()
    elif isinstance(service, Store):
        await service.put("k", value, expires=not isinstance(service, services.Kubernetes))
        await service.get_versioned("k")
        await service.delete("k")
    else:
        async with service.transaction() as tx:
            await tx.insert("t", name="a", value=value)
            await tx.delete("t", value=value)


def test_each_action_of_a_service_has_its_requirement_in_words():
    for cls in vars(services).values():
        if isinstance(cls, type) and issubclass(cls, Node):
            methods = inspect.getmembers(cls, inspect.isfunction)
            actions = {name for name, method in methods if "@action" in inspect.getsource(method)[:20]}
            assert actions
            assert actions <= load_presentation(cls).requirements.keys(), cls


@pytest.mark.exhaustive
def test_search_does_not_import_the_presentations(tmp_path):
    (tmp_path / "holds.py").write_text(
        "import sys, dscheck\n"
        "from dscheck.services import Postgres\n"
        "class M(dscheck.Model):\n"
        "    def setup(self):\n"
        "        [self.db] = self.make(Postgres, 1, 'db')\n"
        "        self.db.create_table('t')\n"
        "    @dscheck.process\n"
        "    async def add(self):\n"
        "        await self.db.insert('t')\n"
        "assert dscheck.explore(M).states > 1\n"
        "assert 'dscheck.services.display' not in sys.modules\n"
    )
    subprocess.run([sys.executable, "holds.py"], cwd=tmp_path, check=True)


def _observe_waits(engine_class, random):
    """Return an engine that chooses at random, and notes in `wanted` the key for which each session waits."""

    class Observed(engine_class):
        def choose(self, options):
            return random.choice(options)

        def insert(self, session, statement):
            return self._observe(super().insert, session, statement)

        def scan(self, session, statement):
            return self._observe(super().scan, session, statement)

        def commit(self, session):
            return self._observe(super().commit, session)

        def _observe(self, method, session, *arguments):
            try:
                return method(session, *arguments)
            except Blocked:
                frame = inspect.trace()[-1].frame
                lock, is_gap = frame.f_locals.get("lock"), frame.f_code.co_name.startswith("_wait_for_")
                key = frame.f_locals.get("entry") if is_gap else lock.key
                wanted = ["a gap lock" if key is None else format_key(key)]
                if request := getattr(session, "request", None):  # it is still queued for this lock too
                    wanted.append(format_key(request.key))
                self.wanted[session.connection] = wanted
                raise

    Observed.wanted = {}
    return Observed


@pytest.mark.parametrize("product", ["postgres", "mariadb"])
def test_wait_names_the_lock_that_the_engine_has_requested(product):
    waits = 0
    for seed in range(300):
        random = Random(seed)
        engine_class = _observe_waits(sql_programs.ENGINES[product], random)
        for schema, program in (
            (sql_programs.ONE_TABLE, sql_programs.generate_program(product, seed)),
            (sql_programs.ONE_TABLE, sql_programs.generate_contended_program(product, seed)),
            sql_programs.generate_family_program(product, seed),
        ):
            engine = engine_class(schema.create_storage())
            pending = {Connection(Caller(None), n): list(one.operations) for n, one in enumerate(program)}
            while ready := [one for one in pending if pending[one] and not _is_waiting(engine, one)]:
                connection = random.choice(ready)
                client = program[connection.number]
                statement = pending[connection].pop(0).call(sql_programs._Builder())
                settings = {"isolation": client.isolation, "is_autocommit": client.is_autocommit}
                engine.execute(replace(statement, connection=connection, **settings))
                engine.store()
                engine = engine_class(engine.storage)
                for session in (one for one in engine.sessions if one.waits_for):
                    text = describe_wait(engine, session, dict.fromkeys(pending, "it"))
                    # Later, the holder may take another lock that the statement needs, and that may be named.
                    wanted = engine.wanted.pop(session.connection, ["the lock on", "a gap lock"])
                    is_named = any(key in text for key in wanted)
                    assert is_named, (text, sql_programs.describe(product, program))
                    waits += 1
    assert waits > 200


def _is_waiting(engine, connection):
    session = engine.find_session(connection)
    return session is not None and bool(session.waits_for)


def test_replay_ignores_only_the_private_variables_of_a_service():
    class Empty(Model):
        orders: int = var(0)

        def setup(self):
            [self.db] = self.make(Postgres, 1, "db")

    trace = Stepper(Empty).trace
    changed = replace(trace, listings={}, start={**trace.start, trace.internal[0]: "other", "orders": "1"})
    [difference] = Retraced(System(Empty()), changed).differences
    assert difference.startswith("at the start orders is")
