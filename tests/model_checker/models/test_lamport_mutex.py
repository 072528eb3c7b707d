"""Lamport's mutex: TLC's state count, and violations when messages or requests are reordered."""

from __future__ import annotations

import pytest

from dscheck import Verdict, explore, param, require
from dscheck.models.mutual_exclusion.lamport_mutex import BothLoseTies, LamportMutex, NonFifoChannels, Process

pytestmark = pytest.mark.slow


class RepeatingMutex(LamportMutex):
    """As in the TLA+ model: processes request the lock repeatedly, up to a bound on the clocks."""

    clocks: int = param(6, "highest clock", least=1)
    all_served = None

    def request(self, p: Process) -> None:
        super().request(p)
        p.asked = 0

    def advance_clock(self, p: Process, time: int) -> None:
        super().advance_clock(p, time)
        require(p.clock <= self.clocks)


def test_state_count_matches_tlc() -> None:
    """MCLamportMutex of tlaplus/Examples, lamport_mutex: 724,274 states in 61 levels."""
    result = explore(RepeatingMutex(nodes=3, clocks=6))
    assert (result.verdict, result.states, len(result.levels)) == (Verdict.HOLDS, 724_274, 61)


@pytest.mark.parametrize("mutant", [m for m in LamportMutex.mutants if m is not BothLoseTies])
def test_every_mutant_violates_mutual_exclusion(mutant: type[LamportMutex]) -> None:
    result = explore(mutant(), properties=["mutual_exclusion"])
    assert (result.verdict, result.finding and result.finding.name) == (Verdict.VIOLATED, "mutual_exclusion")


def test_reply_overtakes_request_without_fifo_channels() -> None:
    result = explore(NonFifoChannels(turns=1))
    assert result.trace is not None
    assert [step.label for step in result.trace.steps] == [
        "request(p1)",
        "request(p2)",
        "on_request(p1) Request(time=1) p2->p1",
        "on_reply(p2) Reply() p1->p2",
        "enter(p2)",
    ]


def test_unbroken_tie_deadlocks() -> None:
    result = explore(BothLoseTies(turns=1))
    assert result.sentence().startswith("BothLoseTies deadlocks after 6 steps")
