"""Each workload finds what a weak level permits, and nothing where a strong one is kept."""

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
from dscheck.recording.run import Run
from dscheck.recording.systems import system_class
from dscheck.recording.workloads import WORKLOADS, workload_class
from dscheck.recording.workloads.workload import Client, Progress
from recording.available import on

URL = Callable[[str], str]
WEAK = [
    *("append", "registers", "lost-update", "write-skew", "phantom", "bank", "counter", "sorted-set", "cas"),
    *("lock", "unique-ids", "rate-limiter", "payments", "outbox", "log"),
]
"""Where a client reads and then writes, read committed lets two do it at once."""


@pytest.fixture(scope="module")
def url() -> Iterator[URL]:
    """The URL of a server that all tests here use; none where a system has no servers."""
    with ExitStack() as servers:
        yield cache(lambda name: servers.enter_context(system_class(name).started()).url)


@pytest.fixture(autouse=True)
def enough_operations(at_least) -> None:
    at_least(100)


def judged(folder: Path, url: str, name: str, work: str, level: str = "", seed: int = 0) -> Verdict:
    """The verdict on a short run, in which clients meet all the time."""
    run = Run(
        database=system_class(name),
        workload=workload_class(work)(2),
        level=level,
        url=url,
        seconds=0,
        seed=seed,
    )
    history = read(run.record(folder / str(seed)))
    assert len(history)
    return verify(history).verdict


@pytest.mark.parametrize("work", [work for work in WORKLOADS if work != "lease"])
@pytest.mark.parametrize(
    ("name", "level"), [on("sqlite", ""), on("postgres", "serializable"), on("mariadb", "serializable")]
)
def test_no_false_alarm(name: str, level: str, work: str, url: URL, tmp_path: Path) -> None:
    assert judged(tmp_path, url(name), name, work, level) is Verdict.HOLDS


@pytest.mark.parametrize(
    ("name", "level", "work"),
    [
        *(on("postgres", "read-committed", work) for work in WEAK),
        *(on("postgres", "repeatable-read", work) for work in ("write-skew", "phantom", "payments")),
        *(on("mariadb", "repeatable-read", work) for work in ("lost-update", "outbox")),
    ],
)
def test_what_a_level_permits_is_found(name: str, level: str, work: str, url: URL, tmp_path: Path) -> None:
    verdicts = (judged(tmp_path, url(name), name, work, level, seed) for seed in range(20))
    assert Verdict.VIOLATED in verdicts


@pytest.mark.parametrize("name", [on("postgres"), on("mariadb")])
def test_who_skips_what_is_locked_takes_nothing_twice(name: str, url: URL, tmp_path: Path) -> None:
    assert judged(tmp_path, url(name), name, "queue", "read-committed") is Verdict.HOLDS


def test_a_seed_repeats_what_a_client_does(tmp_path: Path) -> None:
    numbers, work = count(), workload_class("append")(4, skew=1.0, longest=6)

    def asked(seed: int) -> list[object]:
        run = Run(database=system_class("sqlite"), workload=work, seconds=0, clients=1, seed=seed)
        history = read(run.record(tmp_path / str(next(numbers))))
        return [history.operation(row).micro for row in range(20)]

    assert asked(1) == asked(1) != asked(2)


def test_a_rate_is_kept() -> None:
    """The pauses that a client takes add up to its share of the rate."""
    pauses = []

    def wait(pause: float) -> bool:
        pauses.append(pause)
        return len(pauses) > 1000

    idle = SimpleNamespace(act=lambda _: None)
    client = Client(SimpleNamespace(errors=()), None, Random(3), Progress(), count())
    run = Run(database=system_class("sqlite"), workload=idle, rate=50, clients=8)
    run._repeat(SimpleNamespace(wait=wait), client)
    assert 45 < 8 * client.progress.done / sum(pauses) < 55
