"""The ABD register: state counts, and the need for the write-back phase."""

from __future__ import annotations

from typing import Any

import pytest

from dscheck import Verdict, explore
from dscheck.models.registers.abd_register import AbdRegister, NoWriteBack
from model_checker.monitor.peers import LinearizableRegister
from model_checker.oracle import search

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("params", "states"), [({"servers": 2}, 464), ({"servers": 2, "writers": 2}, 24_520), ({}, 102_102)]
)
def test_state_counts_without_the_monitor(params: dict[str, Any], states: int) -> None:
    """The monitor's state would add a few per cent more states."""
    assert explore(AbdRegister(**params), properties=["all_done"]).states == states


def test_state_count_matches_stateright() -> None:
    """Stateright counts 544 with the history in the state. We add one state before the clients start."""
    oracle_result = search(LinearizableRegister())
    assert (oracle_result.states, oracle_result.findings) == (544 + 1, [])
    result = explore(LinearizableRegister())
    assert (result.verdict, result.states) == (Verdict.HOLDS, 466)


def test_read_without_write_back_returns_new_then_old_value() -> None:
    result = explore(NoWriteBack())
    assert result.finding is not None
    operations, possible = result.finding.reasons
    assert [operation for operation, _ in operations.values] == ["w1 write('A1')", "r1 read()", "r1 read()"]
    assert [text.split(",")[0] for _, text in operations.values] == ["pending since step 1", "'A1'", "None"]
    assert possible.condition == "possible states before step 16: 'A1' by w1's write('A1')"
    assert explore(NoWriteBack(servers=2)).verdict is Verdict.HOLDS, "a majority of two is every server"
