"""No error of a watched call hides a violation, or causes a false alarm."""

from __future__ import annotations

import errno
from contextlib import suppress

import pytest

from dscheck import Recorder, verify
from history_checker.histories.watched_store import Cell, Store


def make_error(name, base=Exception, message="x"):
    return type(name, (base,), {})(message)


def record_error(error, key, function="load", no_effect=(), **options):
    """Record a read of `key` that raises the error, after the key x was lost."""
    recorder, store = Recorder(no_effect=no_effect), Store(error)
    watched = recorder.watch(store, **options)
    watched.put("x", 1), getattr(watched, function)("x")
    store.values.clear()
    with pytest.raises(type(error)):
        getattr(watched, function)(key)
    return recorder


ABSENT = [
    make_error("Missing", LookupError),
    make_error("NotFound"),
    make_error("Nope", message="no such key: timeout"),
    make_error("Gone", RuntimeError),
    FileNotFoundError(errno.ENOENT, "x"),
]
TRANSIENT = [
    TimeoutError(),
    ConnectionResetError("empty reply"),
    OSError(errno.EHOSTUNREACH, "x"),
    make_error("ReadTimeout"),
    make_error("ConnectionError"),
    make_error("LeaderNotFound"),
    RuntimeError("the request timed out"),
]


@pytest.mark.slow
@pytest.mark.parametrize("error", ABSENT, ids=repr)
def test_any_error_of_a_read_may_mean_not_found(error):
    options = {"functions": "load=get"}
    lost = verify(record_error(error, "x").history, **options)
    assert str(lost.verdict) == "undecided"
    assert type(error).__name__ in lost.sentence()
    assert "not_found=" in str(lost)
    assert verify(record_error(error, "y").history, **options)
    declared = record_error(error, "x", not_found=type(error))
    assert str(verify(declared.history, **options).verdict) == "violated"
    assert verify(record_error(error, "x", not_found=()).history, **options)


@pytest.mark.sampled(7)
@pytest.mark.parametrize("error", TRANSIENT, ids=repr)
def test_a_timeout_or_a_lost_connection_is_indeterminate(error):
    assert verify(record_error(error, "x").history, functions="load=get")


@pytest.mark.sampled(30)
@pytest.mark.parametrize(("key", "verdict"), [("x", "undecided"), ("y", "holds")])
@pytest.mark.parametrize("no_effect", [(), Exception])
def test_errors_of_a_read_of_own_specification(key, verdict, no_effect, check):
    assert check(record_error(ABSENT[1], key, "balance", no_effect), model=Cell()) == verdict


def test_an_error_of_a_write_is_indeterminate():
    recorder = Recorder()
    watched = recorder.watch(Store())
    watched.put("x", 1)
    for write_badly in (lambda: watched.delete("y"), lambda: watched.put([], 2)):
        with suppress(KeyError, TypeError):
            write_badly()
    watched.get("x")
    assert verify(recorder.history)


def test_not_found_takes_only_exception_types():
    with pytest.raises(TypeError, match="not_found"):
        Recorder().watch(Store(), not_found="NotFound")


@pytest.mark.slow
def test_an_error_in_no_effect_may_mean_not_found_unless_writes_raise_it():
    error = make_error("Gone")
    recorder = record_error(error, "x", no_effect=type(error))
    assert str(verify(recorder.history, functions="load=get").verdict) == "undecided"

    def put(key, value):
        raise error

    with pytest.raises(type(error)):
        recorder.wrap(put)("y", 2)
    assert verify(recorder.history, functions="load=get")
