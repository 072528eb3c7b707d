"""Whichever reply is lost, the recorded outcome is truthful and the request is not retried."""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import closing, suppress

import pytest

from dscheck import Recorder
from dscheck.recording.systems import load_system_class
from dscheck.recording.systems.system import NoEffect, System
from dscheck.recording.workloads import load_workload_class
from faults.recording.available import system_param
from faults.recording.process_info import list_listening_addresses
from faults.recording.proxy import Proxy

KEY = 0


def redirect_clients(system: System, port: int) -> int:
    """Make clients connect to this port, and return the previous port."""
    if system.url:
        before = int(re.findall(r":(\d+)/", system.url)[0])
        system.url = system.url.replace(f":{before}/", f":{port}/")
    else:
        before, system.ports[0] = system.ports[0], port  # type: ignore[attr-defined]
    return before


def increment(system: System, recorder: Recorder, proxy: Proxy, after: int) -> str:
    """Run an increment during which one reply is dropped, and return its outcome."""
    with closing(system.session()) as session, suppress(NoEffect, *session.errors):
        session.read(KEY)  # opens the connection
        proxy.drop_reply(after)
        with recorder.call("inc", 1) as call, session.transaction():
            session.increment(KEY)
    proxy.replies_left = None
    return call.outcome


SYSTEMS = ("postgres", "postgres-replica", "mariadb", "etcd", "zookeeper", "redis", "memcached", "nats")


@pytest.fixture(scope="module", params=[*map(system_param, SYSTEMS)])
def system(request: pytest.FixtureRequest) -> Iterator[System]:
    with load_system_class(request.param).started() as started:
        with closing(started.session()) as session:
            load_workload_class("counter")(2).prepare(session)
        yield started


def test_recorded_outcome_matches_the_effect(system: System, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(
        "dscheck.recording.systems.system.REQUEST_TIMEOUT_SECONDS", 30
    )  # only the proxy loses replies
    server = redirect_clients(system, 0)
    with Recorder(no_effect=NoEffect) as recorder, Proxy(server) as proxy:
        redirect_clients(system, proxy.port)
        counted, outcomes = 0, []
        for after in range(20):
            outcome = increment(system, recorder, proxy, after)
            with closing(system.session()) as session:
                now = session.read(KEY) or 0
            assert now - counted in {"ok": {1}, "fail": {0}, "info": {0, 1}}[outcome], (outcome, after)
            outcomes.append((outcome, now - counted))
            counted = now
            if not proxy.has_dropped:
                break
        redirect_clients(system, server)
    assert outcomes[-1] == ("ok", 1), "the last attempt lost no reply"
    assert ("info", 1) in outcomes, "an indeterminate increment took effect"


def check_lost_send_reply(system: System) -> None:
    """Check that a send whose reply is lost is indeterminate, and is not retried."""
    with Proxy(server := redirect_clients(system, 0)) as proxy, closing(system.session()) as session:
        redirect_clients(system, proxy.port)
        assert session.send(7) == 1
        proxy.drop_reply(0)
        with pytest.raises(session.errors):
            session.send(8)
        session.close()
        assert session.send(9) == 3
        assert session.poll(1) == [(2, 8), (3, 9)]
        redirect_clients(system, server)
    system.servers[0].kill()
    with pytest.raises(NoEffect):
        session.send(10)


@pytest.mark.filterwarnings("ignore:.*_text is deprecated")  # how kafka-python reads its own files
@pytest.mark.parametrize("name", [system_param("kafka")])
def test_a_record_is_sent_once(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Also check that Kafka listens only on loopback, because it is too slow to start in another test."""
    monkeypatch.setattr("dscheck.recording.systems.system.REQUEST_TIMEOUT_SECONDS", 30)
    with load_system_class(name).started() as started:
        assert {
            address.partition(":")[0] for address in list_listening_addresses(started.servers[0].processes)
        } == {"127.0.0.1"}
        check_lost_send_reply(started)


def test_unreachable_server_is_a_definite_failure(system: System) -> None:
    system.servers[0].kill()
    with closing(system.session()) as session:
        for _ in range(2):
            with pytest.raises(NoEffect), session.transaction():
                session.increment(KEY)
            assert not session.is_open
    system.restart()
