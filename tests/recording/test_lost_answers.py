"""A client may only say what it knows: whichever answer is lost, and nobody asks twice."""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import closing, suppress

import pytest

from dscheck import Recorder
from dscheck.recording.systems import system_class
from dscheck.recording.systems.system import NoEffect, System
from dscheck.recording.workloads import workload_class
from recording.available import on
from recording.children import listening
from recording.proxy import Proxy

KEY = 0


def lead_through(system: System, port: int) -> int:
    """Clients come to this port from now on; the one that they came to."""
    if system.url:
        before = int(re.findall(r":(\d+)/", system.url)[0])
        system.url = system.url.replace(f":{before}/", f":{port}/")
    else:
        before, system.ports[0] = system.ports[0], port  # type: ignore[attr-defined]
    return before


def increment(system: System, recorder: Recorder, proxy: Proxy, after: int) -> str:
    """How an increment ends, of which one answer is lost."""
    with closing(system.session()) as session, suppress(NoEffect, *session.errors):
        session.read(KEY)  # now there is a connection
        proxy.lose(after)
        with recorder.call("inc", 1) as call, session.transaction():
            session.increment(KEY)
    proxy.left = None
    return call.outcome


SYSTEMS = ("postgres", "postgres-replica", "mariadb", "etcd", "zookeeper", "redis", "memcached", "nats")


@pytest.fixture(scope="module", params=[*map(on, SYSTEMS)])
def system(request: pytest.FixtureRequest) -> Iterator[System]:
    with system_class(request.param).started() as started:
        with closing(started.session()) as session:
            workload_class("counter")(2).prepare(session)
        yield started


def test_what_is_told_is_known(system: System, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("dscheck.recording.systems.system.PATIENCE", 30)  # only the proxy loses replies
    server = lead_through(system, 0)
    with Recorder(no_effect=NoEffect) as recorder, Proxy(server) as proxy:
        lead_through(system, proxy.port)
        counted, outcomes = 0, []
        for after in range(20):
            outcome = increment(system, recorder, proxy, after)
            with closing(system.session()) as session:
                now = session.read(KEY) or 0
            assert now - counted in {"ok": {1}, "fail": {0}, "info": {0, 1}}[outcome], (outcome, after)
            outcomes.append((outcome, now - counted))
            counted = now
            if not proxy.has_lost:
                break
        lead_through(system, server)
    assert outcomes[-1] == ("ok", 1), "none was left to lose"
    assert ("info", 1) in outcomes, "it happened, and the client could not know"


def loses_an_offset(system: System) -> None:
    """Who does not hear where a record is cannot know that it is there, and does not send it again."""
    with Proxy(server := lead_through(system, 0)) as proxy, closing(system.session()) as session:
        lead_through(system, proxy.port)
        assert session.send(7) == 1
        proxy.lose(0)
        with pytest.raises(session.errors):
            session.send(8)
        session.close()
        assert session.send(9) == 3
        assert session.poll(1) == [(2, 8), (3, 9)]
        lead_through(system, server)
    system.servers[0].kill()
    with pytest.raises(NoEffect):
        session.send(10)


@pytest.mark.filterwarnings("ignore:.*_text is deprecated")  # how kafka-python reads its own files
@pytest.mark.parametrize("name", [on("kafka")])
def test_a_record_is_sent_once(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """And its server, which takes too long to be started again for that, is on the loopback."""
    monkeypatch.setattr("dscheck.recording.systems.system.PATIENCE", 30)
    with system_class(name).started() as started:
        assert {at.partition(":")[0] for at in listening(started.servers[0].processes)} == {"127.0.0.1"}
        loses_an_offset(started)


def test_who_reaches_nobody_has_done_nothing(system: System) -> None:
    system.servers[0].kill()
    with closing(system.session()) as session:
        for _ in range(2):
            with pytest.raises(NoEffect), session.transaction():
                session.increment(KEY)
            assert not session.is_open
    system.restart()
