"""Ctrl-C ends `verify` with a result, or with KeyboardInterrupt if `raise_on_interrupt` is set."""

from __future__ import annotations

import json
import signal
from concurrent.futures import ThreadPoolExecutor

import pytest

from dscheck import Verdict, verify
from dscheck.common.limits import LimitReached
from dscheck.specifications.register import Register
from history_checker.consistency.builders import STALE_READ, build_sequential

OPERATIONS = [
    {"process": 0, "f": "write", "argument": 1, "call": 0, "return": 1},
    {"process": 1, "f": "read", "result": 1, "call": 2, "return": 3},
]


def press_ctrl_c(*_):
    signal.raise_signal(signal.SIGINT)


class Interrupted(Register):
    def step(self, state, call):
        press_ctrl_c()
        return super().step(state, call)


class Raising(Register):
    error: BaseException = LimitReached("time")

    def step(self, state, call):
        raise self.error


@pytest.mark.parametrize("disk", [None, "partitions"])
def test_ctrl_c_returns_undecided_unless_the_exception_is_requested(disk, tmp_path):
    path, handler = tmp_path / "run.jsonl", signal.getsignal(signal.SIGINT)
    path.write_text("".join(f"{json.dumps(line)}\n" for line in OPERATIONS))
    options = {"model": Interrupted(), "disk": disk and tmp_path / disk}
    assert verify(path, **options).verdict is Verdict.UNDECIDED
    with pytest.raises(KeyboardInterrupt):
        verify(path, raise_on_interrupt=True, **options)
    assert signal.getsignal(signal.SIGINT) is handler


def test_ctrl_c_during_the_minimisation_of_a_witness_raises_too(monkeypatch):
    monkeypatch.setattr("dscheck.consistency.linearizability.near_linear.witness.build_witness", press_ctrl_c)
    history = build_sequential(*STALE_READ)
    assert verify(history, consistency=["linearizable"]).verdict is Verdict.VIOLATED
    with pytest.raises(KeyboardInterrupt):
        verify(history, consistency=["linearizable"], raise_on_interrupt=True)


def test_a_limit_never_raises():
    assert verify(OPERATIONS, raise_on_interrupt=True)
    for options in ({"time": 0.0}, {"model": Raising()}):
        assert verify(OPERATIONS, raise_on_interrupt=True, **options).verdict is Verdict.UNDECIDED


def test_an_interrupt_in_another_thread_raises_there(monkeypatch):
    monkeypatch.setattr(Raising, "error", KeyboardInterrupt())
    with ThreadPoolExecutor(1) as pool:
        future = pool.submit(verify, OPERATIONS, model=Raising(), raise_on_interrupt=True)
    assert type(future.exception()) is KeyboardInterrupt
