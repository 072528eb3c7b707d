"""For each promise of each workload, a server that breaks only that promise is caught.

The promises are those of docs/reference/node-protocol.md.
"""

from __future__ import annotations

from collections.abc import Iterator
from random import Random
from typing import NamedTuple

import pytest

from dscheck.common.verdict import Verdict
from dscheck.simulation.drawing.plan import draw_plan
from dscheck.simulation.drawing.shapes import draw_shape
from dscheck.simulation.execution.run import execute
from dscheck.simulation.execution.workloads import WORKLOADS, find_workload
from dscheck.simulation.settings import Settings
from dscheck.simulation.verdict.checking import RunCheck, check_run
from faults.simulation import broken_servers as broken
from faults.simulation.broken_servers import (
    Flaw,
    at_update,
    change_polls,
    change_reply,
    change_request,
    since,
)
from faults.simulation.fake_machines import FakeHost
from faults.simulation.servers import Server, create_program

MAX_RUNS = 20
"""The default of `--runs`."""
SETS, COUNTERS = "broadcast g-set", "g-counter pn-counter"
TRANSACTIONS = "txn-list-append txn-rw-register"


class Promise(NamedTuple):
    workloads: str
    text: str
    flaw: Flaw


def without_newest(_, reply):
    return {"value": reply["value"][:-1], "messages": reply["messages"][:-1]}


def first_key(body):
    return {"offsets": dict(list(body["offsets"].items())[:1])}


def stall_at_newest(log, start):
    return since(log, start) if log and start < log[-1][0] else []


PROMISES = [
    Promise(
        "echo", "the string is the same", change_request("echo", lambda body: {"echo": body["echo"][:-1]})
    ),
    Promise("echo", "every node echoes", change_reply("echo", lambda *_: {"echo": ""}, "n2")),
    Promise("unique-ids", "ids differ between nodes", broken.unreplicated),
    Promise(
        "unique-ids", "ids never repeat", change_reply("generate", lambda _, reply: {"id": reply["id"] % 90})
    ),
    Promise(f"{SETS} {COUNTERS} lin-kv {TRANSACTIONS} kafka", "updates reach all nodes", broken.unreplicated),
    Promise(
        f"{SETS} {COUNTERS} lin-kv {TRANSACTIONS}",
        "an acknowledged update is kept",
        at_update(5, broken.only_acknowledge),
    ),
    Promise(
        f"{SETS} {COUNTERS} lin-kv {TRANSACTIONS} kafka",
        "a failed update has no effect",
        at_update(5, broken.apply_but_refuse),
    ),
    Promise(
        f"{COUNTERS} txn-list-append kafka", "an update is applied once", at_update(5, broken.apply_twice)
    ),
    Promise(SETS, "every final read is complete", change_reply("read", without_newest, "n2")),
    Promise(SETS, "an element that was read is kept", broken.forgets_a_read_element),
    Promise(SETS, "every element was sent", broken.wrong_first_read([-7])),
    Promise(
        COUNTERS,
        "every final read is the sum",
        change_reply("read", lambda _, reply: {"value": max(0, reply["value"] - 1)}, "n2"),
    ),
    Promise(COUNTERS, "no read is above the positive deltas", broken.wrong_first_read(100)),
    Promise(COUNTERS, "no read is below the negative deltas", broken.wrong_first_read(-100)),
    Promise(
        COUNTERS, "deltas go up to 4", change_request("add", lambda body: {"delta": min(body["delta"], 3)})
    ),
    Promise(
        "g-counter", "a delta may be 0", change_request("add", lambda body: {"delta": body["delta"] or 1})
    ),
    Promise(
        "pn-counter",
        "deltas go down to -5",
        change_request("add", lambda body: {"delta": max(body["delta"], -4)}),
    ),
    Promise(f"lin-kv {TRANSACTIONS}", "reads are not stale", broken.stale_reads),
    Promise(f"lin-kv {TRANSACTIONS}", "every key is read on every node", broken.forgets_old_keys),
    Promise(
        "lin-kv", "values may exceed 4", change_request("write", lambda body: {"value": body["value"] % 5})
    ),
    Promise("lin-kv", "cas compares", broken.cas_ignores_from),
    Promise("lin-kv", "cas is atomic", broken.racing_cas),
    Promise("lin-kv", "cas creates no key", broken.cas_creates),
    Promise("lin-kv", "error 22 means another value", change_request("cas", lambda _: {"from": -1})),
    Promise("lin-kv", "error 22 means that the key exists", broken.change_code("cas", 20, 22)),
    Promise("lin-kv", "error 21 means that the key exists", broken.change_code("cas", 20, 21)),
    Promise("lin-kv", "error 20 to a write means a missing key", broken.refuses_overwrites),
    Promise("lin-kv", "error 20 means that the key is missing", broken.change_code("cas", 22, 20)),
    Promise(TRANSACTIONS, "no update is lost", broken.snapshots(detects_conflicts=False)),
    Promise(TRANSACTIONS, "there is no write skew", broken.snapshots(detects_conflicts=True)),
    Promise(TRANSACTIONS, "writes appear together", broken.commits_in_two_parts),
    Promise(TRANSACTIONS, "a transaction sees its writes", broken.misses_own_writes),
    Promise(TRANSACTIONS, "there are up to four steps", broken.drops_fourth_step),
    Promise(
        "txn-rw-register",
        "a missing key is not 0",
        change_reply(
            "txn", lambda _, reply: {"txn": [[f, key, value or 0] for f, key, value in reply["txn"]]}
        ),
    ),
    Promise("kafka", "an acknowledged record is kept", at_update(5, broken.lose_record)),
    Promise("kafka", "an offset has one record", at_update(5, broken.only_acknowledge)),
    Promise("kafka", "the first record is delivered", change_polls(lambda log, start: since(log[1:], start))),
    Promise(
        "kafka", "the newest record is delivered", change_polls(lambda log, start: since(log[:-1], start))
    ),
    Promise(
        "kafka",
        "a poll from the newest record delivers it",
        change_polls(stall_at_newest),
    ),
    Promise(
        "kafka", "a poll from a later offset delivers", change_polls(lambda log, start: [] if start else log)
    ),
    Promise(
        "kafka",
        "a poll from the middle delivers",
        change_polls(lambda log, start: [] if start == 9 else since(log, start)),
    ),
    Promise("kafka", "a poll includes its offset", change_polls(lambda log, start: since(log, start + 1))),
    Promise("kafka", "a poll starts at its offset", change_polls(lambda log, start: log)),
    Promise("kafka", "a poll is in order", change_polls(lambda log, start: since(log, start)[::-1])),
    Promise(
        "kafka",
        "a poll has no gap",
        change_polls(lambda log, start: since(log, start)[:1] + since(log, start)[2:]),
    ),
    Promise("kafka", "a poll may have several keys", change_request("poll", first_key)),
    Promise("kafka", "a commit may have several keys", change_request("commit_offsets", first_key)),
    Promise("kafka", "a commit is kept", change_request("commit_offsets", lambda _: {"offsets": {}})),
    Promise(
        "kafka",
        "a listed offset was committed",
        change_request(
            "commit_offsets",
            lambda body: {"offsets": {key: offset + 4 for key, offset in body["offsets"].items()}},
        ),
    ),
]
CASES = [
    pytest.param(workload, promise, id=f"{workload}: {promise.text}")
    for promise in PROMISES
    for workload in promise.workloads.split()
]


def check_runs(workload: str, flaw: Flaw, runs: int) -> Iterator[RunCheck]:
    """Check the first runs of `dscheck simulate` with its default options."""
    for seed in range(runs):
        settings = draw_shape(Settings(drawn=("duration", "rate", "keys")), seed)
        factory = find_workload(workload).configure(settings)
        host = FakeHost(create_program(flaw(Server(workload))))
        yield check_run(execute(host, factory, settings, draw_plan(settings, seed)), factory)


def test_every_workload_has_a_promise() -> None:
    assert {workload for promise in PROMISES for workload in promise.workloads.split()} == set(WORKLOADS)


@pytest.mark.sampled(120, ci=2)
@pytest.mark.parametrize(("workload", "promise"), CASES)
def test_broken_promise_is_caught(workload: str, promise: Promise) -> None:
    checks = check_runs(workload, promise.flaw, MAX_RUNS)
    check = next(check for check in checks if check.verdict is Verdict.VIOLATED)
    assert "broken line" not in check.signature, "the server must keep to the protocol"


@pytest.mark.slow
@pytest.mark.parametrize("workload", WORKLOADS)
def test_correct_server_passes(workload: str) -> None:
    [check] = check_runs(workload, lambda server: server, 1)
    assert check.verdict is Verdict.HOLDS


@pytest.mark.slow
@pytest.mark.parametrize("sizes", [[0, 1, 2, 99], [1], [99], [0, 99]], ids=str)
def test_poll_may_return_any_prefix(sizes: list[int]) -> None:
    random = Random(0)
    [check] = check_runs(
        "kafka", change_polls(lambda log, start: since(log, start)[: random.choice(sizes)]), 1
    )
    assert check.verdict is Verdict.HOLDS


@pytest.mark.slow
def test_committed_offsets_may_be_stale() -> None:
    random = Random(0)
    flaw = change_reply("list_committed_offsets", lambda *_: random.choice([{}, {"offsets": None}]))
    assert next(check_runs("kafka", flaw, 1)).verdict is Verdict.HOLDS


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("is_stale", "signature"), [(False, set()), (True, {"forgotten-commit"})])
def test_durable_acks_forbids_stale_committed_offsets(is_stale: bool, signature: set[str]) -> None:
    settings = Settings(rate=5, records_offsets=True)
    flaw = change_reply(
        "list_committed_offsets", lambda _, reply: {"offsets": dict.fromkeys(reply["offsets"], 0)}
    )
    factory, server = find_workload("kafka").configure(settings), Server("kafka")
    host = FakeHost(create_program(flaw(server) if is_stale else server))
    check = check_run(execute(host, factory, settings, draw_plan(settings, 0)), factory, ["durable-acks"])
    assert check.signature == signature
    assert check.verdict is (Verdict.VIOLATED if is_stale else Verdict.HOLDS)


@pytest.mark.slow
def test_the_final_read_polls_from_the_newest_record() -> None:
    flaw = change_polls(stall_at_newest)
    assert next(check_runs("kafka", flaw, 1)).signature == {"lost-write"}
