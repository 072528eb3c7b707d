"""Published liveness specifications: dscheck gives the same state counts and verdicts as TLC.

They are from github.com/tlaplus/Examples (commit 32a32c7), with its configurations and fairness. The failing
variants are described there too, or only weaken fairness. TLC (commit cc6b616, one worker) checked all of
them. "Steps" is the length of the reported counterexample. "Seconds" is the CPU time of the whole process,
including a start-up of about 2 s for TLC and 0.3 s for dscheck:

    model                 states   violates           steps: TLC   dscheck    seconds: TLC   dscheck
    DijkstraMutex         90,882                                                      45.7       0.9
                                   starvation_free            86        31            26.2       0.5
    DiningPhilosophers        67                                                       2.4       0.3
    ReadersWriters        21,527                                                       7.9       1.3
    SimpleAllocator          400                                                       6.0       0.3
    WeakAllocator            400   obtains                     4         4             3.9       0.3
                                   is_satisfied               10         4             2.7       0.3
    HoldingClients           400   obtains                     5         4             4.0       0.3
                                   is_satisfied                5         4             2.6       0.3
    SchedulingAllocator    1,690                                                       8.5       0.4
    AlternatingBit           240                                                       2.6       0.3
    WeaklyFairBit             240   arrives                     6         6             2.3       0.4
    TerminationDetection     302                                                       2.1       0.3
    RestlessMachines         302   ends                       10         6             3.4       0.5
    RingElection             137                                                       2.0       0.3
    ReplicatedLog             37   in_sync                     6         4             2.3       0.3
    TokenRing             46,656                                                       7.3       5.0
      counts=5            15,625                                                       4.4       1.9
      counts=4             4,096   one_token                  24        24             2.9       0.8

The models with @temporal formulas were not run in TLC. Their verdicts are those of the repository's
manifests and of the comments in the specifications. Of their state counts, DiffusionBroadcast's is not
published.
"""

from __future__ import annotations

import pytest

from dscheck import Model, Verdict, explore
from dscheck.checker.notation.properties import PROPERTIES
from model_checker.liveness.allocator import (
    HoldingClients,
    SchedulingAllocator,
    SimpleAllocator,
    WeakAllocator,
)
from model_checker.liveness.alternating_bit import AlternatingBit, WeaklyFairBit
from model_checker.liveness.coffee_can import CoffeeCan
from model_checker.liveness.diffusion_broadcast import DiffusionBroadcast
from model_checker.liveness.dijkstra_mutex import DijkstraMutex
from model_checker.liveness.dining_philosophers import DiningPhilosophers
from model_checker.liveness.readers_writers import ReadersWriters
from model_checker.liveness.replicated_log import GrowingLogs, ReplicatedLog
from model_checker.liveness.ring_election import RingElection
from model_checker.liveness.termination_detection import (
    FairMachines,
    FalseLiveness,
    RestlessMachines,
    TerminationDetection,
)
from model_checker.liveness.token_ring import TokenRing
from support.doubts import decide_without_coverage

pytestmark = pytest.mark.slow


@pytest.mark.sampled(ci=9)
@pytest.mark.parametrize(
    ("model", "states", "broken"),
    [
        pytest.param(DijkstraMutex, 90_882, {"starvation_free"}, marks=pytest.mark.slow),
        (DiningPhilosophers, 67, set()),
        pytest.param(ReadersWriters, 21_527, set(), marks=pytest.mark.slow),
        (SimpleAllocator, 400, set()),
        (WeakAllocator, 400, {"obtains", "is_satisfied"}),
        (HoldingClients, 400, {"obtains", "is_satisfied"}),
        (SchedulingAllocator, 1_690, set()),
        (AlternatingBit, 240, set()),
        (WeaklyFairBit, 240, {"arrives"}),
        (TerminationDetection, 302, set()),
        (RestlessMachines, 302, {"ends"}),
        (RingElection, 137, set()),
        (ReplicatedLog, 37, {"in_sync"}),
        (FalseLiveness, 302, {"passive_machines_are_detected", "silence_terminates"}),
        (FairMachines, 302, {"passive_machines_are_detected"}),
        pytest.param(GrowingLogs, 37, {"in_sync"}, marks=pytest.mark.slow),
        pytest.param(CoffeeCan, 5_150, set(), marks=pytest.mark.slow),
        pytest.param(DiffusionBroadcast, 3_700, set(), marks=pytest.mark.slow),
    ],
)
def test_states_and_verdicts_match_tlc(model: type[Model], states: int, broken: set[str]) -> None:
    instance = model()
    satisfied = {method.name for kind in PROPERTIES for method in instance.declared(kind)} - broken
    result = explore(instance, properties=satisfied)
    assert (decide_without_coverage(result), result.states) == (Verdict.HOLDS, states)
    for name in broken:
        assert explore(instance, properties=[name]).verdict is Verdict.VIOLATED, name


@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize(
    ("counts", "verdict"),
    [(4, Verdict.VIOLATED), (5, Verdict.HOLDS), pytest.param(6, Verdict.HOLDS, marks=pytest.mark.slow)],
)
def test_a_ring_needs_enough_counts(counts: int, verdict: Verdict) -> None:
    """The published model has six; with four for six stations, several tokens may circulate forever."""
    result = explore(TokenRing(counts=counts))
    assert (result.verdict, result.states) == (verdict, counts**6)
