"""The calls of mocks and Django's mails, compared with those of the serial orders."""

import asyncio
import logging
import random
import re
import subprocess
import sys
import time
import uuid
from datetime import datetime
from functools import partial
from types import SimpleNamespace
from unittest.mock import AsyncMock, MagicMock, Mock, create_autospec, patch

import pytest

from dscheck.testing import concurrently, database
from dscheck.testing.handlers.comparison.effects import is_harmless
from handlers.checks import fails, passes, sql

slow = pytest.mark.slow


@pytest.fixture
def db():
    with database("sqlite") as db:
        sql(db, "CREATE TABLE orders AS SELECT 0 AS paid")
        sql(db, "CREATE TABLE receipts (id INTEGER PRIMARY KEY, owner)")
        yield db


class Gateway:
    def charge(self, amount, idempotency_key=None):
        raise NotImplementedError


def send_email(address):
    raise NotImplementedError


def race(db, action):
    """Results and data are always those of a serial order, but both handlers may do the action."""

    def pay():
        if sql(db, "SELECT paid FROM orders") == [0]:
            action()
            sql(db, "UPDATE orders SET paid = 1")

    concurrently(pay, pay)


def claim(db):
    return bool(sql(db, "UPDATE orders SET paid = 1 WHERE paid = 0 RETURNING 1"))


@slow
@pytest.mark.parametrize(
    "create",
    [
        Mock,
        MagicMock,
        partial(Mock, spec=Gateway),
        partial(create_autospec, Gateway, instance=True),
        lambda: SimpleNamespace(charge=Mock(side_effect=lambda amount: uuid.uuid4())),
    ],
    ids=["Mock", "MagicMock", "spec", "autospec", "side effect"],
)
@pytest.mark.parametrize("is_fixture", [False, True])
def test_double_charge_fails(db, create, is_fixture):
    def body(older):
        gateway = older or create()
        race(db, lambda: gateway.charge(10))

    report = fails(body, db, fixtures={"older": create() if is_fixture else None})
    assert "gateway.charge is called 2 times, but at most once in a serial order" in report
    assert len(re.findall(r"test_calls.py:\d+ +-- calls gateway.charge\((amount=)?10\)", report)) == 2


@slow
@pytest.mark.parametrize("autospec", [None, True])
def test_patched_function_with_generated_arguments(db, autospec):
    def body():
        with patch(f"{__name__}.send_email", autospec=autospec):
            race(db, lambda: send_email(f"{uuid.uuid4()}@example.org"))

    assert 'accept=["more calls of send_email"]' in fails(body, db)


@slow
def test_mocks_from_one_line_are_distinct(db):
    def body():
        log, charge = [Mock() for _ in range(2)]
        race(db, lambda: (log("paying"), charge(10)))

    assert "charge is called 2 times" in fails(body, db)


@slow
def test_async_mock_without_a_database():
    async def pause(_):
        await asyncio.sleep(0)

    async def body():
        charge, paid = AsyncMock(side_effect=pause), []

        async def pay():
            if not paid:
                await charge(10)
                paid.append(True)

        await concurrently(pay, pay)

    assert fails(body).count("charge(10)") >= 4


@slow
def test_threads_without_a_database():
    def body():
        gateway, order = Mock(), SimpleNamespace(paid=False)

        def pay():
            if not order.paid:
                gateway.charge(10)
                order.paid = True

        concurrently(pay, pay)

    assert "gateway.charge is called 2 times" in fails(body)


@slow
def test_a_difference_can_be_accepted_or_left_out(db):
    def body():
        gateway = Mock()
        race(db, lambda: gateway.charge(10))

    accepted = passes(body, db, accept=["more calls of gateway.charge"], strict=True)
    assert "accepted  more calls of gateway.charge" in accepted
    assert "without: gateway.*" in passes(body, db, ignore=["gateway.*"], strict=True)
    assert "gateway" not in passes(body, db, compare=False, strict=True)


@slow
@pytest.mark.parametrize(
    ("arguments", "keywords"),
    [
        (["EUR"], {}),
        ([], {"token": "tok_visa"}),
        ([], {"key": "order 1"}),
        ([], {"idempotency_key": ""}),
        ([], {"idempotency_key": None}),
        ([], {"idempotent": True}),
        ([], {"dedupe_seconds": 60}),
    ],
)
def test_a_payment_without_a_key_fails(db, arguments, keywords):
    def body():
        gateway = Mock()
        race(db, lambda: gateway.charge(10, *arguments, **keywords))

    assert "gateway.charge is called 2 times" in fails(body, db)


@slow
@pytest.mark.parametrize("name", ["ship", "load_card", "decr", "get_or_create", "__setitem__"])
def test_any_other_repeated_call_fails_even_if_the_test_supplies_its_result(db, name):
    def body():
        method = getattr(MagicMock(name="cache"), name)
        method.return_value = "ok"
        race(db, lambda: [method("a", 1)])

    assert f'accept=["more calls of cache.{name}"]' in fails(body, db)


@slow
def test_the_report_has_one_line_that_accepts_all_differences_of_its_run(db):
    def body():
        notify, announce = Mock(), Mock()

        def finish():
            [before] = sql(db, "SELECT paid FROM orders")
            sql(db, "UPDATE orders SET paid = paid + 1")
            announce(before)
            if before == 1:
                notify("all done")

        concurrently(finish, finish)

    report = fails(body, db)
    assert "the serial order: notify('all done')" in report
    assert 'accept=["other calls of announce", "fewer calls of notify"]' in report
    assert 'accept=["fewer calls of notify"]' in fails(body, db, accept="other calls of announce")
    assert passes(body, db, accept=["other calls of announce", "fewer calls of notify"])


@slow
def test_calls_must_fit_the_order_that_has_the_same_data(db):
    def body():
        gateway = Mock()

        def pay():
            if sql(db, "SELECT paid FROM orders") == [0]:
                gateway.charge(10)
                sql(db, "UPDATE orders SET paid = 1 WHERE paid = 0")

        concurrently(pay, lambda: sql(db, "UPDATE orders SET paid = -1 WHERE paid = 0"))

    assert "gateway.charge gets more calls than in a serial order with the same" in fails(body, db)


@slow
def test_order_ids_and_times_do_not_matter(db):
    def body():
        gateway = Mock()

        def pay(owner):
            [receipt] = sql(db, "INSERT INTO receipts (owner) VALUES (?) RETURNING id", owner)
            gateway.charge(owner, receipt, uuid.uuid4(), at=datetime.now(), note=f"receipt {receipt}")
            gateway.submit({"at": time.time(), "number": random.random()}, gateway, object())

        concurrently(partial(pay, "ann"), partial(pay, "bob"))

    assert "calls, in any order: gateway.charge, gateway.submit" in passes(body, db, strict=True)


@slow
def test_harmless_extra_calls_are_only_listed(db):
    def body():
        logger, metrics, sleep, audit = Mock(), MagicMock(), Mock(), Mock(spec=logging.Logger)
        clock, prices, http = Mock(), Mock(), Mock()
        clock.now.return_value = prices.fetch.return_value = http.get.return_value.json.return_value = 3

        def act():
            logger.warning("again")
            with metrics.timer("payment"):
                sleep(clock.now())
            audit.error("again")
            return prices.fetch("tea") + http.get("/tax").json()

        race(db, act)

    assert "extra calls of these mocks do no harm: audit.error, clock.now, " in passes(body, db, strict=True)


@slow
def test_a_patched_method_of_a_logger_is_harmless(db):
    def body():
        logger = logging.getLogger("shop")
        with patch.object(logger, "info"):
            race(db, lambda: logger.info("again"))

    assert "do no harm: info" in passes(body, db)


@slow
def test_a_read_needs_a_result_that_the_test_supplies_and_the_handler_uses(db):
    def body():
        bank, cache = Mock(), {}
        bank.get_rate.return_value = bank.get_loan.return_value = 3

        def fill():
            cache["rate"] = bank.get_rate()
            cache["cash"] = bank.get_cash(10)
            bank.get_loan(10)

        race(db, fill)

    assert 'accept=["more calls of bank.get_cash", "more calls of bank.get_loan"]' in fails(body, db)


@slow
def test_only_a_repeated_idempotency_key_makes_a_second_charge_harmless(db):
    def body(create_key):
        gateway = create_autospec(Gateway, instance=True)
        race(db, lambda: gateway.charge(10, create_key()))

    assert passes(partial(body, lambda: "order 1"), db)
    assert "called 2 times" in fails(partial(body, uuid.uuid4), db)
    assert "called 2 times" in fails(partial(body, lambda: None), db)


@slow
def test_a_second_charge_fails_even_if_it_is_refunded(db):
    def body():
        gateway = Mock()

        def pay():
            if sql(db, "SELECT paid FROM orders") == [0]:
                gateway.charge(10)
                if not claim(db):
                    gateway.refund(10)

        concurrently(pay, pay)

    assert 'accept=["more calls of gateway.charge", "more calls of gateway.refund"]' in fails(body, db)


@slow
def test_call_that_a_retry_repeats_needs_an_idempotency_key(db):
    def body(**keywords):
        gateway = Mock()

        def pay():
            gateway.charge(10, **keywords)
            try:
                claim(db)
            except Exception:
                gateway.refund(10)  # a crashed process would not get here
                raise

        concurrently(pay)

    entry = "more calls of gateway.charge after a crash"
    assert f'accept=["{entry}"]' in fails(body, db, crash=True)
    for accepted in entry, "more calls of gateway.charge":
        assert "refund" not in passes(body, db, crash=True, accept=accepted)
    assert passes(partial(body, headers={"Idempotency-Key": "order 1"}), db, crash=True)


@slow
@pytest.mark.parametrize("create", [Mock, partial(create_autospec, Gateway, instance=True)])
def test_mock_of_a_fixture_forgets_earlier_runs(db, create):
    def body(gateway):
        concurrently(*[lambda: claim(db) and gateway.charge(10) is not None] * 2)
        gateway.charge.assert_called_once_with(10)
        assert len(gateway.mock_calls) == len(gateway.charge.call_args_list) == 1

    assert passes(body, db, fixtures={"gateway": create()})


def test_harmless_names():
    harmless = "time.sleep mock_sleep statsd.send _log.debug logging.getLogger().info session.__enter__"
    others = "log_payment log.append printer.print pager.critical cache.set usage_metrics.bill get_charge"
    assert list(filter(is_harmless, f"{harmless} {others}".split())) == harmless.split()


MAIL_TESTS = """
import secrets, sqlite3
import pytest
from django.core import mail
from dscheck.testing import concurrently, database, interleavings

db = database("sqlite")

def sql(statement):
    with sqlite3.connect(db.path) as connection:
        return connection.execute(statement).fetchall()

def welcome():
    mail.send_mail("Welcome", f"Your code is {secrets.token_hex(8)}.", None, ["ann@example.org"])

def check_then_send():
    if sql("SELECT sent FROM users") == [(0,)]:
        welcome()
        sql("UPDATE users SET sent = 1")

def claim_then_send():
    if sql("UPDATE users SET sent = 1 WHERE sent = 0 RETURNING 1"):
        welcome()

@interleavings(db)
def test_racy():
    sql("CREATE TABLE users AS SELECT 0 AS sent")
    concurrently(check_then_send, check_then_send)

@interleavings(db, strict=True)
def test_correct(mailoutbox):
    sql("CREATE TABLE users AS SELECT 0 AS sent")
    concurrently(claim_then_send, claim_then_send)
    assert len(mailoutbox) == len(mail.outbox) == 1
"""


@slow
def test_the_outbox_of_django(tmp_path):
    (tmp_path / "settings.py").write_text("")
    (tmp_path / "test_mail.py").write_text(MAIL_TESTS)
    command = [sys.executable, "-m", "pytest", "-q", "--ds=settings"]
    output = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True).stdout
    assert "1 failed, 1 passed" in output
    assert "mail.send is called 2 times" in output
    assert "mail.send(to=['ann@example.org'], subject='Welcome'" in output
