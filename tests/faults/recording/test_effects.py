"""A call is a definite failure only if none of its requests can have had an effect."""

import gc
import json
import socket
import subprocess
import sys
from contextlib import closing, contextmanager, suppress
from itertools import count
from random import Random
from types import SimpleNamespace

import pytest

from dscheck.recording import Application, NoEffect, Role, Session, open_connection
from dscheck.recording.network.hosts import Network
from dscheck.recording.systems import load_system_class
from dscheck.recording.workloads.workload import Client, Progress
from dscheck.simulation.execution.recorder import SimulatedRecorder
from dscheck.simulation.execution.rpc import DefiniteError, NodeSession, Reply


@pytest.fixture(autouse=True)
def without_garbage_collection():
    """A library's finalizer or callback of the collector would count as a request that may have written."""
    was_enabled = gc.isenabled()
    gc.disable()
    yield
    if was_enabled:
        gc.enable()


class Store(Session):
    errors, is_open = (OSError,), True

    def run(self, statement, *values):
        if statement == "SLOW":
            raise TimeoutError
        self.check(statement)

    def check(self, reply):
        if reply == "REFUSED":
            raise NoEffect("refused")

    def name_key(self, key):
        return str(key)

    def write(self, key, value):
        self.run(self.name_key(key))
        self.check(value)

    def cas(self, key, old, new):
        self.run(self.name_key(old))
        self.run(new)

    def close(self):
        pass


def create_client(session):
    return Client(session, SimulatedRecorder({}, lambda: 0), Random(0), Progress(), count())


def get_outcome(client):
    return json.loads(client.recorder.lines[-1])["type"]


def record_failure(client, block):
    """Return the outcome of a call. A workload that catches NoEffect must get it only for a failure."""
    with pytest.raises((NoEffect, OSError)) as raised, client.call("write", 1):
        block(client.session)
    if OSError in client.session.errors:
        assert (raised.type is NoEffect) == (get_outcome(client) == "fail")
    assert sys.getprofile() is None
    return get_outcome(client)


def refuse_after(statement):
    def block(session):
        with suppress(NoEffect, OSError):
            session.run(statement)
        session.run("REFUSED")

    return block


@pytest.mark.parametrize(
    ("block", "outcome"),
    [
        (lambda session: session.run("REFUSED"), "fail"),
        (refuse_after("GET"), "fail"),
        (refuse_after("REFUSED"), "fail"),
        (refuse_after("SELECT count(*) FROM jobs"), "fail"),
        (refuse_after("SELECT enqueue(1)"), "info"),
        (refuse_after("SET"), "info"),
        (refuse_after("SLOW"), "info"),
        (lambda session: session.write("SET", "REFUSED"), "fail"),
        (lambda session: session.cas(0, "GET", "REFUSED"), "fail"),
        (lambda session: session.cas(0, "SET", "REFUSED"), "info"),
    ],
)
def test_requests_of_a_session(block, outcome):
    assert record_failure(create_client(Store()), block) == outcome


def test_own_transaction_undoes_its_requests():
    class Transactional(Store):
        @contextmanager
        def transaction(self):
            yield

    assert record_failure(create_client(Transactional()), refuse_after("SET")) == "fail"


@pytest.mark.parametrize(("first", "outcome"), [("read", "fail"), ("write", "info")])
def test_requests_to_a_node_program(first, outcome):
    replies = iter([Reply("n0", {"type": f"{first}_ok"}), DefiniteError("unavailable", 11)])
    client = create_client(NodeSession("n0", lambda _: next(replies)))
    assert record_failure(client, lambda one: [one.request({"type": x}) for x in (first, "cas")]) == outcome


@pytest.mark.parametrize(
    ("between", "outcome"),
    [
        (lambda session: None, "fail"),
        (lambda session: session.run("COMMIT"), "info"),
        (lambda session: (session.commit(), session.begin()), "info"),
    ],
)
def test_sql_undoes_only_its_last_transaction(between, outcome):
    with load_system_class("sqlite").started() as system, closing(system.session()) as session:
        session.prepare()
        client = create_client(session)
        assert record_failure(client, lambda _: (session.add(1), between(session), session.add(1))) == outcome
        assert session.elements() == ([1] if outcome == "info" else [])
        assert record_failure(client, lambda _: (session.add(2), session.add(2))) == "fail"


class Shop(Application):
    roles = dict.fromkeys(["db"], Role(system="redis", serves_clients=True))

    def perform(self, node):
        for action in self.actions:
            action(self)

    async def perform_later(self, node):
        self.perform(node)

    def post(self):
        try:
            socket.create_connection(self.closed_address)
        except ConnectionRefusedError:
            raise NoEffect("down") from None


def refuse(shop):
    shop.run_on("db", "REFUSED")


def connect(shop):
    open_connection(Network(1).hosts[0], *shop.closed_address)


def send(shop):
    shop.connection.sendall(b"write")


use_library = eval(compile("lambda _: None", "driver.py", "eval"), {"__name__": "driver"})


@pytest.mark.parametrize("method", ["perform", "perform_later"])
@pytest.mark.parametrize(
    ("actions", "outcome"),
    [
        ([lambda _: json.dumps([1]), refuse], "fail"),
        ([lambda shop: shop.run_on("db", "GET"), refuse], "fail"),
        ([connect], "fail"),
        ([use_library, Shop.post], "fail"),
        ([send, lambda _: Store().check("REFUSED")], "fail"),
        ([lambda shop: shop.run_on("db", "SET"), refuse], "info"),
        ([lambda shop: shop.run_on("db", "SET"), Shop.post], "info"),
        ([use_library, refuse], "info"),
        ([send, refuse], "info"),
        ([send, connect], "info"),
        ([send, Shop.post], "info"),
    ],
)
def test_requests_of_an_application(tmp_path, method, actions, outcome):
    shop = Shop(tmp_path)
    shop.nodes = shop._reached = shop._create_nodes(is_reached=True)
    shop._systems, shop._consumers, shop.actions = {"db": SimpleNamespace(session=Store)}, {}, actions
    shop.connection, peer = socket.socketpair()
    with shop.connection, peer, socket.socket() as closed, closing(shop.session()) as session:
        closed.bind(("127.0.0.1", 0))
        shop.closed_address, client = closed.getsockname(), create_client(session)
        with pytest.raises(NoEffect if outcome == "fail" else ConnectionError):
            client.run(method)
    assert get_outcome(client) == outcome


SWITCHES_THREADS = """
import sys, threading
from dscheck.recording.systems.effects import Request

def make_request():
    with Request("write", module="application"):
        print(sys.getprofile() is not None)

def run_other_thread(event, _):
    if event == "sys.setprofile" and other.ident is None:
        other.start()
        other.join()

other = threading.Thread(target=make_request)
sys.addaudithook(run_other_thread)
make_request()
"""


@pytest.mark.slow
def test_two_threads_may_begin_a_request_at_once_under_an_audit_hook():
    done = subprocess.run(
        [sys.executable, "-c", SWITCHES_THREADS], capture_output=True, text=True, check=True
    )
    assert (done.stdout.split(), done.stderr) == (["True", "True"], "")
