"""A `LibrarySystem` classifies the outcomes of a library's calls soundly, and refuses a wrong class."""

from __future__ import annotations

import json
import os
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager, suppress
from decimal import Decimal
from pathlib import Path
from threading import Event
from typing import Any

import pytest

from dscheck import Verdict, verify
from dscheck.common.errors import DscheckError
from dscheck.recording import LibrarySystem, NoEffect, Run, faults, load_workload_class
from dscheck.recording.network.namespaces import NamespaceNetwork
from dscheck.recording.network.proxies import ProxyNetwork
from dscheck.recording.processes import Server, wait_until
from dscheck.recording.systems.library_session import LibrarySession, UnknownOutcomeError
from faults.recording import library_system
from faults.recording.available import require_network
from faults.recording.conftest import TIMEOUT_SECONDS
from faults.recording.library_system import Store, StoreError
from support.command import dscheck


def define(base: type[LibrarySystem] = LibrarySystem, **members: Any) -> type[LibrarySystem]:
    defaults = {"command": None, "connect": lambda *_: object()} if base is LibrarySystem else {}
    return type("Mine", (base,), defaults | members)


@contextmanager
def open_session(**members: Any) -> Iterator[LibrarySession]:
    """Yield a session of a system with these members, which has no servers."""
    system = define(**{"timeout_seconds": 200} | members)(Path())
    system._consumers = {}
    with closing(LibrarySession(system, 0)) as session:
        yield session


def fail(error: Exception) -> Any:
    def method(*_: object) -> None:
        raise error

    return method


@pytest.mark.parametrize(
    ("methods", "offers", "workload"),
    [
        ("read write", ("registers",), "read-write"),
        ("read write cas add elements", ("registers", "set"), "cas"),
        ("enqueue receive acknowledge", ("queue",), "queue"),
    ],
)
def test_methods_decide_the_workloads(methods: str, offers: tuple[str, ...], workload: str) -> None:
    system = define(**dict.fromkeys(methods.split(), print))
    assert (system.name, system.offers, system.default_workload) == ("mine", offers, workload)


def test_a_subclass_inherits_what_was_set_but_not_what_was_derived() -> None:
    subclass = define(define(name="own", read=print, write=print), cas=print)
    assert (subclass.name, subclass.default_workload) == ("own", "cas")


@pytest.mark.parametrize("value", [17, 17.0, "17", b"17\n", memoryview(b"17"), Decimal(17)])
def test_numbers_are_converted(value: object) -> None:
    with open_session(read=lambda *_: value, elements=lambda *_: {value}) as session:
        assert (type(session.read(0)), session.read(0), session.elements()) == (int, 17, [17])


@pytest.mark.parametrize("value", [b"", "not found", 17.5, float("nan"), True, [17], (None, None)])
def test_other_values_are_refused(value: object) -> None:
    with open_session(read=lambda *_: value) as session, pytest.raises(DscheckError, match="`read` returned"):
        session.read(0)


@pytest.mark.parametrize("value", [None, "false", b"0", (False, [])])
def test_cas_must_return_a_boolean(value: object) -> None:
    with open_session(cas=lambda *_: value) as session, pytest.raises(DscheckError, match="`cas` returned"):
        session.cas(0, 1, 2)


@pytest.mark.parametrize(
    ("members", "outcome"),
    [
        ({"write": fail(ConnectionRefusedError())}, UnknownOutcomeError),
        ({"write": fail(StoreError()), "errors": StoreError}, UnknownOutcomeError),
        ({"write": lambda *_: False}, UnknownOutcomeError),
        ({"write": fail(NoEffect()), "errors": (Exception,)}, NoEffect),
        ({"write": print, "connect": fail(StoreError()), "errors": (StoreError,)}, NoEffect),
        ({"write": print, "connect": fail(TypeError())}, DscheckError),
        ({"errors": (Exception,)}, DscheckError),
    ],
)
def test_outcomes(members: dict[str, Any], outcome: type[Exception]) -> None:
    with open_session(**members) as session, pytest.raises(outcome) as caught:
        session.write(0, 1)
    assert isinstance(caught.value, session.errors) is (outcome is UnknownOutcomeError)


def test_an_unlisted_exception_names_the_line_and_the_class_to_add() -> None:
    message = r"(?s)test_library_systems.py, line .* add json.decoder.JSONDecodeError to `errors`.* absent"
    with open_session(read=lambda *_: json.loads("")) as session, pytest.raises(DscheckError, match=message):
        session.read(0)


def test_a_blocked_client_is_replaced_and_closed_once_it_returns() -> None:
    release, closed = Event(), Event()
    members = {"write": lambda *_: release.wait(), "disconnect": lambda *_: closed.set()}
    with open_session(**members, read=lambda *_: 1) as session:
        session.open()
        session._system.timeout_seconds = 0
        with pytest.raises(UnknownOutcomeError, match="did not return"):
            session.write(0, 1)
        session._system.timeout_seconds = 200
        session.close()
        assert session.read(0) == 1
        assert not closed.is_set()
        release.set()
        assert closed.wait(200)


def test_coroutines_are_awaited_even_if_they_are_only_returned() -> None:
    async def put() -> None:
        raise TimeoutError

    async def write(*_: object) -> object:
        return put()

    with open_session(write=write) as session, pytest.raises(UnknownOutcomeError):
        session.write(0, 1)


def test_a_queue_is_empty_only_in_a_drain_which_releases_the_jobs_of_other_clients() -> None:
    jobs: list[tuple[bytes, None]] = []
    members = {
        "receive": lambda *_: jobs.pop() if jobs else None,
        "disconnect": lambda *_: jobs.append((b"5", None)),
    }
    with open_session(**members, redelivery_seconds=-1) as session:
        with pytest.raises(NoEffect):
            LibrarySession(session._system, 0).dequeue()
        session._begin_drain()
        assert [session.dequeue(), session.dequeue()] == [5, None]


def write_twice(system: Store, *arguments: Any) -> None:
    try:
        Store.write(system, *arguments)
    except StoreError:
        Store.write(system, *arguments)


def ignore_errors(system: Store, *arguments: Any) -> None:
    with suppress(StoreError):
        Store.write(system, *arguments)


@pytest.fixture
def few_attempts(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make the checks of registers give up after their first attempt."""
    check = LibrarySystem._check_registers

    def check_once(system: LibrarySystem, members: Any) -> None:
        monkeypatch.setattr("dscheck.recording.processes.wait_until", lambda condition, _: condition())
        check(system, members)

    monkeypatch.setattr(LibrarySystem, "_check_registers", check_once)


@pytest.mark.slow
@pytest.mark.usefixtures("few_attempts")
@pytest.mark.parametrize(
    ("members", "message"),
    [
        ({"write": write_twice}, "sends a write again"),
        ({"write": ignore_errors}, "returned although its reply was lost"),
        ({"write": lambda *_: None}, "`read` returned None after a write of 1"),
        ({"read": lambda *arguments: Store.read(*arguments) or 0}, "a key that was never written"),
        (
            {"cas": lambda _, client, key, old, new: client.request("read", key) == old},
            "`cas` returned False",
        ),
        ({"command": lambda *_: "./no-such-server"}, "cannot run the command of mine"),
    ],
)
def test_a_wrong_class_is_refused_at_the_start(members: dict[str, Any], message: str) -> None:
    with pytest.raises(DscheckError, match=message), define(Store, **members).started():
        pass


@pytest.mark.parametrize(
    ("has_ended", "end"),
    [
        (False, "for a write. The client's last error: refused. From the log: error: new; to wait longer"),
        (True, "error: new (its last line: waiting) (its first error: error: old). The client's last"),
    ],
)
def test_a_failed_start_names_the_latest_errors(
    has_ended: bool, end: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "log").write_text("error: old\n\x1b[31merror\x1b[0m: new\nwaiting\n", "utf-8")
    monkeypatch.setattr(Server, "_has_ended", False)

    def try_once(condition: Any, _: float) -> bool:
        condition()
        monkeypatch.setattr(Server, "_has_ended", has_ended)
        return has_ended

    monkeypatch.setattr("dscheck.recording.processes.wait_until", try_once)
    system = define()(tmp_path)
    system.servers.append(Server(["node"], tmp_path / "log"))
    monkeypatch.setattr(system, "_try", lambda *_: "refused")
    with pytest.raises(DscheckError) as caught:
        system._repeat([0], "a write", lambda _: None)
    assert end in str(caught.value)


@pytest.mark.slow
def test_nodes_join_in_order_and_setup_is_repeated_until_it_succeeds() -> None:
    events: list[str] = []

    def join(system: Store, client: Any, node: Any) -> None:
        Store.join(system, client, node)
        events.append(f"{node.name} of {len(system.servers)}")

    def setup(*_: object) -> bool:
        events.append("setup")
        return events.count("setup") == 2

    system = define(Store, join=join, setup=setup, write=write_twice, retries_safely=True, sizes=range(2, 3))
    with system.started() as started:
        assert started.leader() == 0
    assert events == ["n0 of 1", "n1 of 2", "setup", "setup"]


@pytest.mark.slow
def test_a_restarted_node_whose_reads_fail_has_not_crashed() -> None:
    with define(Store, sizes=range(2, 3)).started() as system:
        with faults._kill(system, [1]):  # after which it is no member
            pass
        assert not system.answers(1)
        assert not system.servers[1].describe_failure()


@pytest.mark.slow
@pytest.mark.parametrize(
    "network_class",
    [pytest.param(NamespaceNetwork, marks=[pytest.mark.server, pytest.mark.smoke]), ProxyNetwork],
)
def test_clients_reach_every_node_during_a_partition(network_class: Any) -> None:
    if network_class is NamespaceNetwork:
        require_network()
    namespace = os.stat("/proc/thread-self/ns/net").st_ino if network_class is NamespaceNetwork else None
    with closing(network_class(2)) as network, Store.started(network=network) as system:
        network.shape(cut=[(0, 1), (1, 0)])
        assert system.leader() == 0  # both nodes reply
        with closing(system.session(1)) as session, pytest.raises(UnknownOutcomeError):
            session.read(0)  # which needs the other node
    assert namespace is None or os.stat("/proc/thread-self/ns/net").st_ino == namespace


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize(("mode", "verdict"), [("", Verdict.HOLDS), ("stale", Verdict.VIOLATED)])
def test_stale_followers_are_found_in_real_time(
    mode: str, verdict: Verdict, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Clients leave the follower at each write, so the run lasts until it has served enough reads."""
    read, follower_reads = Store.read, []

    def read_and_count(system: Store, client: Any, key: int) -> Any:
        value = read(system, client, key)
        if value and not system.is_leader(client):
            follower_reads.append(value)
        return value

    def wait(_run, _progress, clients) -> None:
        assert wait_until(lambda: len(follower_reads) >= 20 or bool(clients.failure), TIMEOUT_SECONDS)

    monkeypatch.setattr(Store, "read", read_and_count)
    monkeypatch.setattr(Run, "_wait_for_first_success", wait)
    workload = load_workload_class(Store.default_workload)(1)
    monkeypatch.setattr(workload, "key", lambda *_, **__: 0)  # a new key would replace the stale one
    run = Run(database=Store, workload=workload, nodes=2, seconds=0, server_settings={"mode": mode})
    assert (
        verify(run.record(tmp_path / "run", raise_on_violation=False), consistency=["linearizable"]).verdict
        is verdict
    )


@pytest.mark.exhaustive
@pytest.mark.usefixtures("needs_supervisor")
@pytest.mark.parametrize(
    ("arguments", "summary"),
    [
        ("Store --fault partition --fault pause --runs 3", "no violation"),
        ("Store --setting mode=stale --runs 3", "it repeats exactly"),
        ("Growing --fault grow:all --runs 2", "no violation"),
    ],
)
def test_the_same_class_is_simulated(arguments: str, summary: str, tmp_path: Path) -> None:
    options = "--simulate --nodes 2 --workers 1 --shrink 0 --for 2s --rate 20"
    name, *words = f"{arguments} {options}".split()
    result = dscheck("record", f"{library_system.__file__}:{name}", *words, "--into", tmp_path / "run")
    assert summary in result.output, result.output
    assert "the client library sends no write twice" in result.output


def test_second_thread_waits_for_the_client_that_is_being_opened():
    is_connecting, may_connect = Event(), Event()

    def connect(*_):
        is_connecting.set()
        return may_connect.wait()

    def echo(client):
        return client

    second = property(lambda _: may_connect.set() or echo)
    with (
        open_session(connect=connect, first=staticmethod(echo), second=second) as session,
        ThreadPoolExecutor() as pool,
    ):
        first = pool.submit(session.run, "first")
        is_connecting.wait()
        assert session.run("second") is first.result() is True
