"""No process of a node erases what another has reported, or else the run is undecided."""

import os
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from itertools import cycle
from pathlib import Path
from threading import current_thread

import pytest

from dscheck.recording import assertion_files
from dscheck.recording.assertions.programs import ProgramAssertions
from dscheck.recording.processes import wait_until
from faults.recording.test_assertions import report

FAILURE, SUCCESS = report("always"), report("always", condition=True) + b"\n"
with_leases = pytest.mark.skipif(sys.platform != "linux", reason="only Linux has leases")


@pytest.fixture
def files():
    with assertion_files.collect_assertions() as files:
        yield files


def read(files):
    reader = ProgramAssertions()
    for written in files.read():
        reader.add(*written)
    return reader


@with_leases
@pytest.mark.parametrize(("mode", "truncates"), [("wb", False), ("r+b", False), ("r+b", True), ("ab", True)])
def test_failure_survives_another_writer(files, mode, truncates):
    path = files.create("api")
    with path.open(mode, buffering=0) as first:
        first.write(FAILURE)
        with path.open(mode, buffering=0) as second:
            if truncates:
                second.truncate(0)
            second.write(SUCCESS)
        os.truncate(path, 0)
    reader = read(files)
    assert reader.failure
    assert (list(reader.counts.invariants.values()), reader.account.untested) == ([2], ())


def test_file_may_be_deleted_and_created_again(files):
    path = files.create("api")
    path.write_bytes(SUCCESS)
    path.unlink()
    path.write_bytes(FAILURE)
    assert list(read(files).counts.invariants.values()) == [2]


def test_without_leases_an_emptied_file_is_read_again_and_is_a_doubt(files, monkeypatch):
    monkeypatch.delattr(assertion_files.fcntl, "F_SETLEASE", raising=False)
    path = files.create("api")
    for content in (SUCCESS, 2 * SUCCESS):
        path.write_bytes(content)
        assert [news for _, news, _ in files.read()] == [SUCCESS]
    path.write_bytes(FAILURE)
    reader = read(files)
    assert reader.failure
    assert "overwritten" in str(reader.account.untested)


@contextmanager
def open_at_the_same_moment(files, path, mode):
    """Yield two writers that have waited for the same lease."""
    with ThreadPoolExecutor() as pool, files._lock:
        opened = [pool.submit(path.open, mode, buffering=0) for _ in range(2)]
        assert wait_until(lambda: len(assertion_files._list_lease_breakers(path)) == 2, 40)
    with opened[0].result() as first, opened[1].result() as second:
        yield first, second


@with_leases
@pytest.mark.slow
@pytest.mark.parametrize("mode", ["wb", "ab"])
def test_writers_that_open_at_the_same_moment_must_append(files, mode):
    path = files.create("api")
    with path.resolve().open("rb"), open_at_the_same_moment(files, path, mode) as (first, second):
        first.write(FAILURE)
        second.write(SUCCESS)
        reader = read(files)  # a descriptor that only reads, like that of the lease, overwrites nothing
    assert (bool(reader.failure), bool(reader.account.untested)) == (mode == "ab", mode == "wb")


@with_leases
@pytest.mark.slow
def test_lease_that_a_listing_of_locks_skips_is_looked_up_again(files, monkeypatch):
    read_text, is_skipping = Path.read_text, cycle([True, False])

    def skip_lease_every_other_time(path, *arguments):
        is_skipped = path == Path("/proc/locks") and current_thread() is files._thread and next(is_skipping)
        return "" if is_skipped else read_text(path, *arguments)

    monkeypatch.setattr(Path, "read_text", skip_lease_every_other_time)
    with open_at_the_same_moment(files, files.create("api"), "wb") as (first, second):
        first.write(FAILURE)
        second.write(SUCCESS)
        assert "overwritten" in str(read(files).account.untested)
