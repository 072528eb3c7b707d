"""Queues and logs of real systems: no job is lost, whoever dies, and a client says only what it knows."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import closing, suppress
from pathlib import Path

import pytest

from dscheck import Recorder, Verdict, read, verify
from dscheck.recording.processes import descendants, wait_until
from dscheck.recording.systems import nats, rabbitmq, redis, system_class
from dscheck.recording.systems.system import NoEffect, Session, System
from recording.available import on
from recording.children import listening
from recording.conftest import FOREVER
from recording.proxy import Proxy
from recording.test_lost_answers import lead_through
from recording.test_record import recorded


@pytest.fixture(scope="module", params=[on("redis"), on("nats"), on("rabbitmq")])
def system(request: pytest.FixtureRequest) -> Iterator[System]:
    """One with an empty queue, in which jobs that nobody acknowledges come back soon."""
    with pytest.MonkeyPatch.context() as patch, system_class(request.param).started() as started:
        patch.setattr(redis, "_PATIENCE", 300)
        patch.setattr(rabbitmq, "PATIENCE", 30)  # its disk may be busy
        patch.setattr(nats, "_PATIENCE", 300_000_000)
        with closing(started.session()) as session:
            session.prepare()
        yield started


def left(session: Session) -> list[int | None]:
    """All jobs that are still there, also those that others were taking."""
    found = list[int | None]()

    def is_empty() -> bool:
        with suppress(NoEffect), session.transaction():
            found.append(session.dequeue())
        return None in found

    assert wait_until(is_empty, FOREVER)
    return found[:-1]


def test_what_is_told_of_a_job_is_known(system: System) -> None:
    """Whichever answer is lost."""
    outcomes = []
    with Recorder(no_effect=NoEffect) as recorder, Proxy(server := lead_through(system, 0)) as proxy:
        lead_through(system, proxy.port)
        for after in range(20):
            with closing(system.session()) as session, suppress(NoEffect, *session.errors):
                session.enqueue(after)
                proxy.lose(after)
                with recorder.call("dequeue") as call, session.transaction():
                    assert session.dequeue() == after
            proxy.left = None
            with closing(system.session()) as session:
                is_there = left(session) == [after]
            assert is_there in {"ok": {False}, "fail": {True}, "info": {False, True}}[call.outcome], after
            outcomes.append((call.outcome, is_there))
            if not proxy.has_lost:
                break
        lead_through(system, server)
    assert outcomes[0] == ("fail", True), "who never heard of a job has not done it"
    assert outcomes[-1] == ("ok", False), "none was left to lose"
    assert ("info", False) in outcomes, "it was acknowledged, and the client could not know"


def test_a_job_is_put_there_once(system: System) -> None:
    with Proxy(server := lead_through(system, 0)) as proxy:
        lead_through(system, proxy.port)
        with closing(system.session()) as session:
            session.enqueue(98)
            proxy.lose(0)
            with pytest.raises(session.errors):
                session.enqueue(99)
        lead_through(system, server)
    with closing(system.session()) as session:
        assert left(session) == [98, 99]


def test_a_queue_is_on_loopback(system: System) -> None:
    """And nothing that a server has started besides it."""
    ours = listening(descendants(os.getpid()))
    assert len(ours) >= 1
    assert all(address.startswith("127.0.0.1:") for address in ours)


def test_others_get_the_job_of_who_dies(system: System) -> None:
    """A worker, and then the server.  The crash may also bring back jobs that earlier tests acknowledged."""
    jobs = range(1000, 1009)
    with closing(system.session()) as session:
        for job in jobs:
            session.enqueue(job)
        assert session.dequeue() is not None, "and nobody acknowledges it"
    system.servers[0].kill()
    system.restart()
    with closing(system.session()) as session:
        assert sorted(job for job in left(session) if job in jobs) == [*jobs]


@pytest.mark.parametrize("name", [on("redis"), on("nats")])
@pytest.mark.parametrize("work", ["queue", "log"])
def test_nothing_is_lost_in_a_crash(name: str, work: str, tmp_path: Path) -> None:
    history = read(recorded(tmp_path, name, work, faults=("kill", "pause")))
    assert [event.name for event in history.events] == ["kill", "pause"]
    assert verify(history, consistency=["at-least-once"]).verdict is Verdict.HOLDS
