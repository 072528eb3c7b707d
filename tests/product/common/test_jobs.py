"""The pool of jobs, with threads and with processes."""

from __future__ import annotations

import multiprocessing
from threading import Event

import pytest

from dscheck.common.jobs import ProcessPool, ThreadPool, can_fork

POOLS = [ThreadPool, pytest.param(ProcessPool, marks=pytest.mark.skipif(not can_fork(), reason="forks"))]


def ignore(*_):
    pass


@pytest.mark.sampled(2)
@pytest.mark.parametrize("pool", POOLS)
def test_a_job_is_taken_only_when_a_worker_is_free(pool):
    jobs = iter([-1, -2, -3, -4])
    results = pool(abs, 2, ignore).run(jobs)
    first = next(results)
    assert next(jobs) == -3
    assert sorted([first, *results]) == [1, 2, 4]


@pytest.mark.parametrize("pool", POOLS)
def test_an_error_reaches_the_caller_and_ends_the_workers(pool):
    before = set(multiprocessing.active_children())
    with pytest.raises((ValueError, RuntimeError), match="invalid literal"):
        list(pool(int, 2, ignore).run(["1", "two", "3"]))
    assert set(multiprocessing.active_children()) <= before


def test_closing_cancels_the_running_threads():
    finished, cancelled = Event(), Event()
    finished.set()
    results = ThreadPool(Event.wait, 2, cancelled.set).run([cancelled, finished])
    next(results)
    results.close()
    assert cancelled.is_set()
