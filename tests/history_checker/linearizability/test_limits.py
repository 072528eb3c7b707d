"""Time, memory and concurrency limits of the linearizability checker."""

from __future__ import annotations

import time
from dataclasses import replace
from threading import Thread
from typing import Any
from unittest.mock import patch

import numpy as np
import pytest

from dscheck.common.errors import DscheckError
from dscheck.common.limits import Limits
from dscheck.common.verdict import Verdict
from dscheck.consistency.linearizability.check import check
from dscheck.histories.history import OK
from dscheck.histories.values import NIL
from dscheck.specifications.catalogue import by_name
from dscheck.specifications.specification import Call, OneOf, Specification
from history_checker.linearizability.builders import build_sequential
from history_checker.linearizability.small import build_history


class Slow(Specification):
    """Each step takes a tenth of a second."""

    name = "slow"
    functions = ("add",)

    def initial(self) -> Any:
        return ()

    def step(self, state: Any, call: Call) -> Any:
        time.sleep(0.1)
        return OneOf.of([(*state, call.argument)])


def test_the_time_limit_applies_to_slow_steps() -> None:
    choices = [("add", number, None, OK) for number in range(8)]
    history = build_history(choices, range(8), range(8, 16), range(8))
    slow = Slow()
    with patch.object(Slow, "step", autospec=True, side_effect=Slow.step) as step:
        assert check(history, slow, limits=Limits(seconds=0.3))[0].verdict is Verdict.UNDECIDED
    assert step.call_count < 30, "three steps use up the time; a slower machine takes fewer"


@pytest.mark.slow
def test_a_long_history_respects_the_time_limit() -> None:
    """Neither the witness of a near-linear check nor the preparation of the search overruns its time."""
    count = 200_000
    choices = [("write", 0, None, OK), ("read", None, 1, OK)]
    two = build_history(choices, [0, 1], [2, 3], [0, 1])
    argument = np.where(np.arange(count) % 2, NIL, np.arange(count))
    result = np.where(np.arange(count) % 2, np.arange(count) + 1, NIL)
    columns = {
        "process": np.arange(count),
        "key": np.full(count, NIL),
        "argument": argument,
        "result": result,
    }
    columns |= {
        "invoked": 2 * np.arange(count),
        "returned": 2 * np.arange(count) + 1,
        "line": np.arange(count),
    }
    columns |= {"function": (np.arange(count) % 2).astype(np.uint16), "outcome": np.zeros(count, np.uint8)}
    history = replace(two, **columns)
    assert check(history, level="linearizable")[0].verdict is Verdict.VIOLATED
    [limited] = check(history, level="sequentially-consistent", limits=Limits(seconds=0.0))
    assert limited.verdict is Verdict.UNDECIDED


@pytest.mark.exhaustive
def test_too_many_concurrent_operations_are_undecided() -> None:
    count = 16_500
    choices = [("add", number, None, OK) for number in range(count)] + [("read", None, -1, OK)]
    history = build_history(choices, range(count + 1), range(count + 1, 2 * count + 2), range(count + 1))
    [result] = check(history, by_name("counter"))
    assert result.verdict is Verdict.UNDECIDED
    assert "one object has more concurrent operations" in result.covered


def test_rejects_a_negative_memory_limit() -> None:
    with pytest.raises(DscheckError, match="must not be negative"):
        check(build_sequential(("read", None, 1)), limits=Limits(memory=-1))


@pytest.mark.slow
def test_checks_in_several_threads_with_an_infinite_time_limit() -> None:
    spec = by_name("register")
    history = build_sequential(("write", 1, None), ("write", 1, None), ("read", None, 1))
    verdicts: list[Verdict] = []

    def run() -> None:
        verdicts.extend(
            check(history, spec, limits=Limits(seconds=float("inf")))[0].verdict for _ in range(50)
        )

    threads = [Thread(target=run) for _ in range(4)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert verdicts == [Verdict.HOLDS] * 200
