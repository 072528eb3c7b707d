"""How the built-in workloads treat errors, malformed replies and levels."""

from __future__ import annotations

from dataclasses import replace
from itertools import cycle
from types import SimpleNamespace
from typing import Any

import pytest

from dscheck.common.account import Account
from dscheck.common.errors import DscheckError
from dscheck.common.verdict import Verdict
from dscheck.harness.plan import MILLISECOND, CallStep
from dscheck.simulation.execution.rpc import Body, MalformedReplyError, NodeSession, Reply, WrongResultError
from dscheck.simulation.execution.workloads import WORKLOADS, find_workload
from dscheck.simulation.trace import Run
from dscheck.simulation.verdict.checking import check_run, conclude_check
from dscheck.simulation.verdict.levels import resolve_levels
from faults.simulation.fake_machines import FakeHost
from faults.simulation.servers import (
    Exchange,
    Handler,
    Server,
    create_program,
    make_unreliable,
    make_unreplicated,
)


def override(workload: str, request: str, **fields: Any) -> Handler:
    """Return a correct server, except for some fields in the replies to one type of request."""
    server = Server(workload)
    return lambda node, body: server(node, body) | (fields if body["type"] == request else {})


@pytest.mark.slow
@pytest.mark.parametrize("workload", WORKLOADS)
def test_correct_server_passes_despite_errors_and_timeouts(workload: str) -> None:
    assert Exchange(workload, make_unreliable(Server(workload), 1)).check().verdict is Verdict.HOLDS


@pytest.mark.sampled(4)
@pytest.mark.parametrize(
    ("workload", "request_type", "fields", "problem"),
    [
        ("echo", "echo", {"echo": 1}, "the same as in the request"),
        ("echo", "echo", {"type": "echo"}, 'must be "echo_ok"'),
        ("broadcast", "read", {"messages": [False]}, "array of integers"),
        ("g-counter", "read", {"value": 1.0}, "must be an integer"),
        ("lin-kv", "read", {"type": "read_ok", "value": True}, "only integers"),
        ("txn-list-append", "txn", {"txn": []}, "repeat the request"),
        ("txn-rw-register", "txn", {"txn": [["r"], 3]}, "repeat the request"),
        ("kafka", "send", {"offset": "1"}, "must be an integer"),
        ("kafka", "poll", {"msgs": {"0": [None]}}, "arrays of"),
    ],
)
def test_invalid_reply_is_a_failure(workload: str, request_type: str, fields: Body, problem: str) -> None:
    with pytest.raises(MalformedReplyError, match=problem) as raised:
        Exchange(workload, override(workload, request_type, **fields), range(100))
    assert not isinstance(raised.value, WrongResultError)


def run_server(workload: str, handle: Handler, **settings: Any) -> Run:
    calls = [CallStep(number * MILLISECOND, "n0", number) for number in range(1, 25)]
    return FakeHost(create_program(handle)).run(*calls, workload=workload, nodes=1, **settings)


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("workload", "request_type", "fields", "problem", "functions"),
    [
        ("echo", "echo", {"echo": "\ud800"}, "the same as in the request", "echo"),
        ("g-set", "read", {"value": [7]}, "no client has sent 7", "read"),
        ("g-counter", "read", {"value": -1}, "deltas so far", "inc read"),
        ("pn-counter", "read", {"value": 10**30}, "deltas so far", "inc read"),
        ("kafka", "list_committed_offsets", {"offsets": {}}, "acknowledged a commit", "send commit assign"),
        ("kafka", "list_committed_offsets", {"offsets": {"0": 99, "1": 99}}, "has committed", "send assign"),
    ],
)
def test_well_formed_reply_is_a_wrong_result_of_the_history(
    workload: str, request_type: str, fields: Body, problem: str, functions: str
) -> None:
    check = check_run(
        run_server(workload, override(workload, request_type, **fields)), find_workload(workload)
    )
    assert (check.phrase, check.signature) == ("has a wrong result", {"wrong result"})
    history = check.verification.history
    witness = check.verification.level_result("valid-results").anomalies[0].witness
    assert problem in witness.sentence
    assert {history.operation(row).function for row in witness.operations} == set(functions.split())
    assert [history.operation(row).function for row in witness.impossible] == functions.split()[-1:]
    assert not history.metadata.node_failures


def test_no_request_follows_a_wrong_result() -> None:
    session = NodeSession("n0", lambda _: Reply("n0", {"type": "take_ok"}))
    session.request({"type": "take"})
    session.require_result(False, "the ticket is sold")
    with pytest.raises(WrongResultError, match="but the ticket is sold"):
        session.request({"type": "take"})


def test_zero_for_a_missing_register_is_explained() -> None:
    server = Server("txn-rw-register")
    server.values = dict.fromkeys(range(10), 0)
    with pytest.raises(WrongResultError, match="missing key must read as null"):
        Exchange("txn-rw-register", server)


@pytest.mark.slow
def test_ids_are_compared_as_json() -> None:
    def check(*ids: Any) -> Verdict:
        replies = ({"type": "generate_ok", "id": one} for one in ids)
        return Exchange("unique-ids", lambda *_: next(replies), range(len(ids) - 2)).check().verdict

    distinct = [1, 1.0, True, "1", [1], [True], None, "", {"json": "true"}, 2**80, 2**80 + 1, "\ud800"]
    assert check(*distinct) is Verdict.HOLDS
    assert check({"a": 1, "b": 2}, {"b": 2, "a": 1}) is Verdict.VIOLATED
    assert check("", "") is Verdict.VIOLATED


@pytest.mark.slow
def test_set_may_list_an_element_twice() -> None:
    server = Server("g-set")
    assert Exchange("g-set", lambda *call: server(*call) and server(*call)).check().verdict is Verdict.HOLDS


@pytest.mark.sampled(4)
@pytest.mark.parametrize("workload", [name for name in WORKLOADS if name != "unique-ids"])
def test_run_without_steps_is_vacuous(workload: str) -> None:
    check = Exchange(workload, Server(workload), ()).check()
    assert (check.verdict, check.is_vacuous) == (Verdict.UNDECIDED, True)


def test_an_untested_level_does_not_make_an_undecided_run_vacuous() -> None:
    run = Exchange("lin-kv", Server("lin-kv")).check()
    [checked] = run.verification.level_results
    untested = replace(checked, level="monotonic-reads", vacuous=True)

    def is_vacuous(verdict: Verdict) -> bool:
        results, levels = (replace(checked, verdict=verdict), untested), (checked.level, untested.level)
        verification = replace(run.verification, level_results=results, requested_levels=levels)
        return conclude_check(
            SimpleNamespace(failure=None, limit=None, account=Account()), verification
        ).is_vacuous

    assert (is_vacuous(Verdict.HOLDS), is_vacuous(Verdict.UNDECIDED)) == (True, False)


def test_check_that_gave_up_is_not_vacuous() -> None:
    check = Exchange("lin-kv", Server("lin-kv")).check(seconds=1e-9)
    assert (check.verdict, check.is_vacuous) == (Verdict.UNDECIDED, False)
    assert "time" in check.doubt.reason


def test_shorter_run_has_the_same_violation() -> None:
    long, short = (Exchange("g-set", make_unreplicated("g-set"), range(steps)).check() for steps in (20, 1))
    other = Exchange("g-set", override("g-set", "add", type="error", code=14), range(1)).check()
    assert long.is_same_violation(short)
    assert not long.is_same_violation(other)


def test_weaker_level_replaces_the_default() -> None:
    exchange = Exchange("txn-rw-register", make_unreplicated("txn-rw-register"))
    assert exchange.check("read-committed", "available:total").verdict is Verdict.HOLDS


@pytest.mark.slow
def test_level_names() -> None:
    factory = find_workload("txn-list-append")
    assert resolve_levels(factory, ["PL-2, causal-cerone"]) == ("read-committed", "causal")
    assert resolve_levels(factory, ["available:total"]) == ("strict-serializable", "available:total")
    with pytest.raises(DscheckError, match="unknown consistency level"):
        resolve_levels(factory, ["serialisable"])
    with pytest.raises(DscheckError, match="does not wait"):
        resolve_levels(find_workload("lin-kv"), ["eventual"])


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("workload", "level"),
    [
        ("broadcast", "serializable"),
        ("echo", "convergent"),
        ("kafka", "sequential"),
        ("txn-list-append", "linearizable"),
    ],
)
def test_unfit_level_is_refused_without_a_run(workload: str, level: str) -> None:
    with pytest.raises(DscheckError, match=f"the workload {workload} has"):
        resolve_levels(find_workload(workload), [level])


@pytest.mark.slow
def test_final_read_that_fails_after_a_stale_poll_shows_no_loss() -> None:
    replies: list[Body] = [{"msgs": None}, {"type": "error", "code": 11}]
    server, faults = Server("kafka"), cycle(replies)
    exchange = Exchange(
        "kafka", lambda node, body: server(node, body) | (next(faults) if body["type"] == "poll" else {})
    )
    assert exchange.check().verdict is Verdict.UNDECIDED
