"""Each workload finds the anomalies of a weak level, and none at a strong level."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import cache
from itertools import count
from pathlib import Path
from random import Random
from types import SimpleNamespace

import pytest

from dscheck import Verdict, read, verify
from dscheck.harness.account import count_outcomes
from dscheck.histories.capture import recorder as capture
from dscheck.recording import Workload
from dscheck.recording.load import RealLoad
from dscheck.recording.run import Run
from dscheck.recording.systems import load_system_class
from dscheck.recording.systems.system import Session
from dscheck.recording.workloads import load_workload_class
from dscheck.recording.workloads.objects import CompareAndSet
from dscheck.recording.workloads.workload import Client, Progress
from dscheck.simulation.execution.recorder import SimulatedRecorder
from faults.recording.available import SQL_WORKLOADS, system_param

UrlLookup = Callable[[str], str]
READ_MODIFY_WRITE_WORKLOADS = [
    *("append", "registers", "lost-update", "write-skew", "phantom", "bank", "counter", "sorted-set", "cas"),
    *("lock", "unique-ids", "rate-limiter", "payments", "outbox", "log"),
]
"""Read committed lets two of their transactions interleave."""


@pytest.fixture(scope="module")
def url() -> Iterator[UrlLookup]:
    """Yield a function that returns the URL of a shared server, or an empty string for an embedded system."""
    with ExitStack() as servers:
        yield cache(lambda name: servers.enter_context(load_system_class(name).started()).url)


@pytest.fixture(autouse=True)
def enough_operations(require_steps) -> None:
    require_steps(100)


def record_and_verify(
    folder: Path, url: str, name: str, workload: str, level: str = "", seed: int = 0
) -> Verdict:
    """Return the verdict on a short, highly contended run."""
    run = Run(
        database=load_system_class(name),
        workload=load_workload_class(workload)(2),
        level=level,
        url=url,
        seconds=0,
        seed=seed,
    )
    history = read(run.record(folder / str(seed)))
    assert len(history)
    return verify(history).verdict


@pytest.mark.parametrize("workload", SQL_WORKLOADS)
@pytest.mark.parametrize(
    ("name", "level"),
    [
        system_param("postgres", "serializable"),
        system_param("mariadb", "serializable"),
    ],
)
def test_no_false_alarm(name: str, level: str, workload: str, url: UrlLookup, tmp_path: Path) -> None:
    assert record_and_verify(tmp_path, url(name), name, workload, level) is Verdict.HOLDS


@pytest.mark.parametrize(
    ("name", "level", "workload"),
    [
        *(
            system_param("postgres", "read-committed", workload, smoke=workload in ("append", "bank"))
            for workload in READ_MODIFY_WRITE_WORKLOADS
        ),
        *(
            system_param("postgres", "repeatable-read", workload)
            for workload in ("write-skew", "phantom", "payments")
        ),
        *(system_param("mariadb", "repeatable-read", workload) for workload in ("lost-update", "outbox")),
    ],
)
def test_anomalies_of_weak_levels_are_found(
    name: str, level: str, workload: str, url: UrlLookup, tmp_path: Path
) -> None:
    verdicts = (record_and_verify(tmp_path, url(name), name, workload, level, seed) for seed in range(20))
    assert Verdict.VIOLATED in verdicts


@pytest.mark.parametrize("name", [system_param("postgres"), system_param("mariadb")])
def test_skip_locked_dequeues_no_job_twice(name: str, url: UrlLookup, tmp_path: Path) -> None:
    assert record_and_verify(tmp_path, url(name), name, "queue", "read-committed") is Verdict.HOLDS


@pytest.mark.exhaustive
def test_seed_reproduces_the_operations(tmp_path: Path) -> None:
    numbers, workload = count(), load_workload_class("append")(4, skew=1.0, longest=6)

    def record_operations(seed: int) -> list[object]:
        run = Run(database=load_system_class("sqlite"), workload=workload, seconds=0, clients=1, seed=seed)
        history = read(run.record(tmp_path / str(next(numbers))))
        return [history.operation(row).micro for row in range(20)]

    assert record_operations(1) == record_operations(1) != record_operations(2)


def test_clients_keep_to_the_rate() -> None:
    """The pauses that a client takes add up to its share of the rate."""
    pauses = []

    def wait(pause: float) -> bool:
        pauses.append(pause)
        return len(pauses) > 1000

    idle = type("Idle", (Workload,), {"needs": "set", "act": lambda *_: None})(2)
    session = SimpleNamespace(errors=(), close=lambda: None)
    system = SimpleNamespace(_node_roles=["api"], _called_roles=["api"], session=lambda _: session)
    load = RealLoad(system, idle, None, None, clients=8, processes=1, rate=50, seed=3, timeout=30)
    load._run_client(1, SimpleNamespace(wait=wait))
    assert 45 < 8 * load.progress.done / sum(pauses) < 55


@pytest.mark.parametrize("writes", [False, True])
def test_cas_that_returns_none_is_a_success_only_if_its_value_is_there(writes: bool) -> None:
    class Silent(Session):
        value, errors, is_open = None, (), True
        run = close = None

        def read(self, key: int) -> int | None:
            return self.value

        def write(self, key: int, value: int) -> None:
            pass

        def cas(self, key: int, old: int | None, new: int) -> None:
            self.value = new if writes else None

    class OneKey(CompareAndSet):
        def key(self, client: Client, uses: int) -> int:
            return 0

    recorder = SimulatedRecorder({}, lambda: 0)
    recorder.current_client = capture.Client("c1")
    client = Client(Silent(), recorder, Random(0), Progress(), count(1), {})
    for _ in range(20):
        OneKey(3).act(client)
    outcomes = count_outcomes(recorder.lines)["cas"]
    assert {name for name, number in outcomes.items() if number} == {"ok" if writes else "unknown"}
