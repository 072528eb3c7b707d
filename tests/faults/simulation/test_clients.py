"""The clients of a simulated run, and users' workloads."""

from __future__ import annotations

import pickle
import threading
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from dscheck.common.errors import DscheckError
from dscheck.common.verdict import Verdict
from dscheck.harness.account import count_outcomes
from dscheck.recording.workloads.transactions import Append
from dscheck.simulation.execution.clients import Clients
from dscheck.simulation.execution.rpc import MalformedReplyError
from dscheck.simulation.execution.workloads import find_workload
from faults.simulation.servers import NODES, Exchange, Server, make_unreliable

OWN_WORKLOAD = """from contextlib import suppress
from dscheck.recording.workloads.workload import Workload
class Tickets(Workload):
    header = dict(datatype="unique-ids")
    def act(self, client):
        with client.call("generate", key=self.key(client, uses=10)) as call:
            {}
"""


def write_workload(folder: Path, statement: str) -> str:
    (folder / "tickets.py").write_text(OWN_WORKLOAD.format(statement))
    return f"{folder}/tickets.py:Tickets"


def create_clients(workload: str) -> Clients:
    return Clients(find_workload(workload), NODES, 0, lambda: 7, lambda *_: None, lambda *_: None)


@pytest.mark.slow
def test_seed_determines_the_history() -> None:
    runs = (Exchange("kafka", make_unreliable(Server("kafka"), 0), range(20), seed) for seed in (1, 1, 2))
    first, second, other = (run.clients.recorder.to_bytes() for run in runs)
    assert first == second != other


def test_step_does_not_depend_on_other_steps() -> None:
    whole, part = (Exchange("txn-list-append", Server("txn"), steps) for steps in (range(30), (4, 29)))
    assert part.clients.descriptions == {number: whole.clients.descriptions[number] for number in (4, 29)}


@pytest.mark.sampled(12)
@pytest.mark.parametrize(
    ("code", "outcome", "second_client"),
    [(11, "failed", "c1"), *((code, "unknown", "c2") for code in (0, 13, 2, 1000, True, "11", None, [11]))],
)
def test_only_listed_codes_are_definite(code: Any, outcome: str, second_client: str) -> None:
    exchange = Exchange("echo", lambda *_: {"type": "error", "code": code}, (0, 20))
    assert count_outcomes(exchange.clients.recorder.lines)["echo"][outcome] == 2
    assert [client for client, _ in exchange.requests] == ["c1", second_client]


def test_timeout_replaces_the_client_and_names_an_unmatched_reply() -> None:
    exchange = Exchange("echo", lambda *_: {"type": "echo_ok", "in_reply_to": True}, (0, 20))
    assert [client for client, _ in exchange.requests] == ["c1", "c2"]
    assert 'has no integer "in_reply_to"' in exchange.clients.progress.last_error


def test_malformed_reply_is_a_failure_of_its_sender() -> None:
    with closing(create_clients("echo")) as clients:
        clients.start_step("n0", 0)
        with pytest.raises(MalformedReplyError, match='"echo" is missing') as raised:
            clients.deliver({"src": "n1", "dest": "c1", "body": {"type": "echo_ok", "in_reply_to": 1}})
    assert raised.value.node == "n1"


def test_close_ends_the_threads_and_keeps_pending_transactions() -> None:
    before = set(threading.enumerate())
    with closing(create_clients("txn-list-append")) as clients:
        clients.start_step("n0", 0)
        assert not clients.is_idle
    assert set(threading.enumerate()) <= before
    assert clients.recorder.lines[-1].startswith(b'{"type":"info","time":7,"process":"c1","txn":[[')


@pytest.mark.slow
def test_own_workload(tmp_path: Path) -> None:
    source = write_workload(tmp_path, 'call.result = client.session.request({"type": "generate"})["id"]')
    assert Exchange(source, Server("unique-ids")).check().verdict is Verdict.HOLDS
    factory = pickle.loads(pickle.dumps(find_workload(source)))
    assert (factory.name, factory.source, factory.has_final_read) == ("Tickets", source, False)


@pytest.mark.sampled(5)
@pytest.mark.parametrize(
    ("statement", "problem"),
    [
        ("1 / 0", "line 7: ZeroDivisionError"),
        ("raise SystemExit", "line 7: SystemExit"),
        ('client.session.request("read")', "line 7: TypeError: a request is a dict"),
        ('client.session.request({"type": "add", "element": {1}})', "line 7: TypeError"),
        ("yield", "must be a plain function"),
    ],
)
def test_error_in_own_workload(tmp_path: Path, statement: str, problem: str) -> None:
    with pytest.raises(DscheckError, match=problem):
        Exchange(write_workload(tmp_path, statement), Server("unique-ids"))


def test_workload_cannot_hide_a_malformed_reply(tmp_path: Path) -> None:
    source = write_workload(tmp_path, 'with suppress(Exception): client.session.request({"type": "take"})')
    with pytest.raises(MalformedReplyError):
        Exchange(source, lambda *_: {"type": "done"})


@pytest.mark.parametrize(
    ("workload", "problem"),
    [
        ("linkv", "lin-kv"),
        ("missing.py", "no file"),
        (int, "not a workload"),
        (Append, "must define an `act`"),
    ],
)
def test_invalid_workload(workload: Any, problem: str) -> None:
    with pytest.raises(DscheckError, match=problem):
        find_workload(workload)
