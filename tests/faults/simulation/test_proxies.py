"""The calls between dscheck and the client program, here between two threads."""

import sys
from contextlib import contextmanager, suppress
from decimal import Decimal
from queue import SimpleQueue
from threading import Thread
from types import SimpleNamespace
from urllib.error import HTTPError

import pytest

from dscheck.common.user_frames import last_user_frame
from dscheck.recording import NotLeader
from dscheck.recording.processes import NotReadyError
from dscheck.simulation.servers.client_program.proxies import Channel, Peer, encode_frame, take_frames


class QueuePeer(Peer, Channel):
    def __init__(self, root, inbox, outbox):
        super().__init__(root)
        self.inbox, self.outbox = inbox, outbox

    def get_channel(self):
        return self

    def send(self, message):
        self.outbox.put(message)

    def receive(self):
        if (message := self.inbox.get()) is None:
            raise GeneratorExit
        return message


class Store:
    def __init__(self):
        self.error, self.seen = None, []

    def itself(self):
        return self

    def apply(self, function, *arguments):
        return function(*arguments)

    def fail(self):
        raise self.error

    @contextmanager
    def transaction(self):
        try:
            yield 7
        except Exception as error:
            self.seen.append(error)
            raise


@contextmanager
def open_proxy(store):
    requests, replies = SimpleQueue(), SimpleQueue()
    server = QueuePeer(SimpleNamespace(get=lambda: store), requests, replies)

    def serve():
        with suppress(GeneratorExit):
            while True:
                server.serve(server)

    thread = Thread(target=serve)
    thread.start()
    try:
        yield QueuePeer(None, replies, requests).call_root("get")
    finally:
        requests.put(None)
        thread.join()


@pytest.fixture
def pair():
    """Return an object and its proxy."""
    with open_proxy(store := Store()) as proxy:
        yield store, proxy


def test_data_is_copied_and_other_objects_keep_their_identity(pair):
    store, proxy = pair
    proxy.seen = data = [{1: (None, b"a", Decimal("1.5"))}, {True}]
    assert (store.seen, proxy.seen, store.seen is data) == (data, data, False)
    assert (proxy.itself() is proxy, isinstance(proxy, Store), hasattr(proxy, "missing")) == (
        True,
        True,
        False,
    )


def test_callback_can_call_again(pair):
    _, proxy = pair
    assert proxy.apply(lambda number: proxy.apply(lambda: number + 1), 1) == 2


def test_exception_keeps_class_text_fields_cause_and_line(pair):
    store, proxy = pair
    store.error = NotLeader("go to 2", 2)
    store.error.__cause__ = HTTPError("url", 503, "busy", None, None)
    store.error.__cause__.close()
    store.error.__cause__.__context__ = TimeoutError(110, "timed out")
    with pytest.raises(NotLeader, match=r"^go to 2$") as raised:
        proxy.fail()
    error, cause = raised.value, raised.value.__cause__
    assert (error.leader, last_user_frame(error).line) == (2, "raise self.error")
    assert (isinstance(cause, HTTPError), cause.code, str(cause)) == (True, 503, "HTTP Error 503: busy")
    assert (isinstance(cause.__context__, TimeoutError), cause.__context__.errno) == (True, 110)


def test_timeout_of_a_server_keeps_its_parts(pair):
    store, proxy = pair
    store.error = NotReadyError("node was not ready", "starting", "wait longer")
    with pytest.raises(NotReadyError, match=r"^node was not ready: starting; wait longer$") as raised:
        proxy.fail()
    assert (raised.value.problem, raised.value.advice) == ("node was not ready: starting", "wait longer")


def test_exception_of_a_class_without_a_name_matches_that_class(pair):
    store, proxy = pair
    store.seen = [type("Generated", (KeyError,), {})]
    store.error = store.seen[0]()
    with pytest.raises(proxy.seen[0]) as raised:
        proxy.fail()
    assert isinstance(raised.value, KeyError)


def test_classes_of_a_file_that_is_loaded_again_replace_those_of_the_same_names(monkeypatch):
    for _ in range(2):
        module = SimpleNamespace(
            Mine=type("Mine", (Store,), {"__module__": "reloaded"}),
            Busy=type("Busy", (Exception,), {"__module__": "reloaded"}),
        )
        monkeypatch.setitem(sys.modules, "reloaded", module)
        store = module.Mine()
        store.error = module.Busy()
        with open_proxy(store) as proxy:
            with pytest.raises(module.Busy):
                proxy.fail()
            assert proxy.__class__ is module.Mine


def test_substitute_class_stays_if_its_module_is_imported_during_a_run(pair, monkeypatch):
    store, proxy = pair
    store.seen = [type("Late", (KeyError,), {"__module__": "late"})]
    store.error = store.seen[0]()
    (substitute,) = proxy.seen
    monkeypatch.setitem(sys.modules, "late", SimpleNamespace(Late=store.seen[0]))
    with pytest.raises(substitute):
        proxy.fail()


def test_context_manager_gets_its_own_exception_back(pair):
    store, proxy = pair
    store.error = OSError("lost")
    with pytest.raises(OSError, match="lost"), proxy.transaction() as value:
        proxy.fail()
    assert (value, store.seen) == (7, [store.error])


def test_frames_are_taken_once_they_are_complete():
    data, buffer, taken = encode_frame(-1, b"abc") + encode_frame(2, b""), bytearray(), []
    for byte in data:
        buffer.append(byte)
        taken += take_frames(buffer)
    assert (taken, buffer) == ([(-1, b"abc"), (2, b"")], b"")
