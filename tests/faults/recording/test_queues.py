"""Queues and logs of real systems: crashes lose no job, and recorded outcomes are truthful."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import closing, suppress
from pathlib import Path

import pytest

from dscheck import Recorder, Verdict, read, verify
from dscheck.recording.processes import descendants, wait_until
from dscheck.recording.systems import load_system_class
from dscheck.recording.systems.brokers import nats, rabbitmq
from dscheck.recording.systems.key_value import redis
from dscheck.recording.systems.system import NoEffect, Session, System
from faults.recording.available import system_param
from faults.recording.conftest import TIMEOUT_SECONDS
from faults.recording.process_info import list_listening_addresses
from faults.recording.proxy import Proxy
from faults.recording.test_lost_replies import redirect_clients
from faults.recording.test_record import record_run


@pytest.fixture(
    scope="module", params=[system_param("redis"), system_param("nats"), system_param("rabbitmq")]
)
def system(request: pytest.FixtureRequest) -> Iterator[System]:
    """A system with an empty queue that redelivers unacknowledged jobs quickly."""
    with pytest.MonkeyPatch.context() as patch, load_system_class(request.param).started() as started:
        patch.setattr(redis, "_REDELIVERY_MS", 300)
        patch.setattr(rabbitmq, "REQUEST_TIMEOUT_SECONDS", 30)  # its disk may be busy
        patch.setattr(nats, "_ACK_WAIT_NS", 300_000_000)
        with closing(started.session()) as session:
            session.prepare()
        yield started


def drain(session: Session) -> list[int | None]:
    """Dequeue and return all remaining jobs, including those that other clients held."""
    jobs = list[int | None]()

    def is_empty() -> bool:
        with suppress(NoEffect), session.transaction():
            jobs.append(session.dequeue())
        return None in jobs

    assert wait_until(is_empty, TIMEOUT_SECONDS)
    return jobs[:-1]


def test_dequeue_outcome_matches_the_effect(system: System) -> None:
    """Drop each reply in turn."""
    outcomes = []
    with Recorder(no_effect=NoEffect) as recorder, Proxy(server := redirect_clients(system, 0)) as proxy:
        redirect_clients(system, proxy.port)
        for after in range(20):
            with closing(system.session()) as session, suppress(NoEffect, *session.errors):
                session.enqueue(after)
                proxy.drop_reply(after)
                with recorder.call("dequeue") as call, session.transaction():
                    assert session.dequeue() == after
            proxy.replies_left = None
            with closing(system.session()) as session:
                is_queued = drain(session) == [after]
            assert is_queued in {"ok": {False}, "fail": {True}, "info": {False, True}}[call.outcome], after
            outcomes.append((call.outcome, is_queued))
            if not proxy.has_dropped:
                break
        redirect_clients(system, server)
    assert outcomes[0] == ("fail", True), "a job that was never received stays queued"
    assert outcomes[-1] == ("ok", False), "the last attempt lost no reply"
    assert ("info", False) in outcomes, "an indeterminate dequeue took effect"


def test_enqueue_is_not_retried(system: System) -> None:
    with Proxy(server := redirect_clients(system, 0)) as proxy:
        redirect_clients(system, proxy.port)
        with closing(system.session()) as session:
            session.enqueue(98)
            proxy.drop_reply(0)
            with pytest.raises(session.errors):
                session.enqueue(99)
        redirect_clients(system, server)
    with closing(system.session()) as session:
        assert drain(session) == [98, 99]


def test_broker_listens_only_on_loopback(system: System) -> None:
    """This includes any helper process that the server starts."""
    if isinstance(system, rabbitmq.RabbitMQ):  # the server makes this call every minute
        assert system._eval_erlang("Result = rpc:call(Node, rabbit_nodes, ensure_epmd, [])") == "ok"
    addresses = list_listening_addresses(descendants(os.getpid()))
    assert len(addresses) >= 1
    assert all(address.startswith("127.0.0.1:") for address in addresses)


def test_job_is_redelivered_after_a_crash(system: System) -> None:
    """Crash a worker, then the server. That may also bring back jobs that earlier tests acknowledged."""
    jobs = range(1000, 1009)
    with closing(system.session()) as session:
        for job in jobs:
            session.enqueue(job)
        assert session.dequeue() is not None, "dequeued but never acknowledged"
    system.servers[0].kill()
    system.restart()
    with closing(system.session()) as session:
        assert sorted(job for job in drain(session) if job in jobs) == [*jobs]


@pytest.mark.parametrize("name", [system_param("redis"), system_param("nats")])
@pytest.mark.parametrize("workload", ["queue", "log"])
def test_nothing_is_lost_in_a_crash(name: str, workload: str, tmp_path: Path) -> None:
    history = read(record_run(tmp_path, name, workload, faults=("kill", "pause")))
    assert [event.name for event in history.events] == ["kill", "pause"]
    assert verify(history, consistency=["at-least-once"]).verdict is Verdict.HOLDS


def test_job_survives_many_redeliveries(system: System) -> None:
    """By default, RabbitMQ 4 drops a job after 20."""
    if system.name != "rabbitmq":
        pytest.skip("only RabbitMQ limits deliveries by default")

    def take_and_crash() -> bool:
        with closing(system.session()) as worker, suppress(NoEffect):
            assert worker.dequeue() == 7
            return True
        return False

    with closing(system.session()) as session:
        session.enqueue(7)
    for _ in range(25):
        assert wait_until(take_and_crash, TIMEOUT_SECONDS)
    with closing(system.session()) as session:
        assert drain(session) == [7]
