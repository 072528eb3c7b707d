"""A replica whose primary has lost power fails to converge only if nothing ever ends its connection."""

from __future__ import annotations

import sys
from pathlib import Path

import pytest

from dscheck import Simulation, Verdict, simulate_system
from dscheck.recording.systems.lines import JsonLinesSystem
from dscheck.simulation.servers import half_open

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("needs_supervisor")]


def simulate(mode: str, fault: str = "power:leader", **options: float) -> Simulation:
    class Replicated(JsonLinesSystem):
        name = "replicated"
        has_leader = False
        default_workload = "set"

        def command(self, node: int) -> list[object]:
            script = Path(__file__).with_name("replica_node.py")
            return [sys.executable, "-IS", script, mode, self.clients[node], self.clients[0]]

    options |= {"nodes": 2, "runs": 1, "seconds": 1.5, "rate": 20, "shrink": 0, "workers": 1}
    return simulate_system(
        Replicated, faults=[fault], consistency="convergent", accept="few-writes", **options
    )


@pytest.fixture
def short_wait(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(half_open, "_FURTHER_EVENTS", 50)


@pytest.mark.exhaustive
def test_replica_without_any_timer_does_not_converge() -> None:
    result = simulate("never")
    assert result.verdict is Verdict.VIOLATED
    assert "no timeout of n1 ends its half-open connection to n0" in " ".join(result.account.assumptions)


@pytest.mark.exhaustive
def test_same_replica_converges_after_a_kill() -> None:
    assert simulate("never", "kill:leader").verdict is Verdict.HOLDS


@pytest.mark.parametrize("mode", ["keep-alive", pytest.param("timeout", marks=pytest.mark.exhaustive)])
def test_replica_whose_timer_outlasts_the_run_converges(mode: str) -> None:
    result = simulate(mode)
    assert result.verdict is Verdict.HOLDS, str(result)
    assert ("probes were sent early" in " ".join(result.account.assumptions)) == (mode == "keep-alive")


@pytest.mark.usefixtures("short_wait")
def test_busy_replica_whose_timeout_outlasts_the_wait_is_undecided() -> None:
    result = simulate("timeout busy", recovery_timeout=2)
    assert (result.verdict, result.failure) == (Verdict.UNDECIDED, None)
    assert "n1 may still catch up" in result.undecided[0]
    assert "raise recovery_timeout" in str(result)


@pytest.mark.exhaustive
def test_same_replica_converges_in_a_longer_wait() -> None:
    assert simulate("timeout busy", recovery_timeout=601).verdict is Verdict.HOLDS


@pytest.mark.exhaustive
@pytest.mark.usefixtures("short_wait")
def test_write_that_no_final_read_has_may_be_behind_the_connection() -> None:
    result = simulate("timeout busy forgetful", recovery_timeout=2)
    assert (result.verdict, "n1 may still catch up" in result.undecided[0]) == (Verdict.UNDECIDED, True)


@pytest.mark.exhaustive
def test_same_write_is_lost_once_the_connection_has_ended() -> None:
    assert simulate("timeout busy forgetful", recovery_timeout=601).verdict is Verdict.VIOLATED


@pytest.mark.exhaustive
def test_run_that_does_not_recover_is_repeated_with_the_wait() -> None:
    assert simulate("timeout gated", recovery_timeout=2).verdict is Verdict.HOLDS
